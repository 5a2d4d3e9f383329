package manual

import (
	"net/http"
	"strings"

	"barnabas/test/kit"
)

// moveFromManaged lets a node stand in for the managed cluster. It has a login without TLS, a registry, and a
// topic with a vendor's name.
func moveFromManaged(d *drill) {
	source := d.cluster(kit.ClusterOptions{Combined: 1}).Node(1)
	target := d.startEmptyCluster(source)
	d.stop(source)
	managed, err := source.AddListener("MANAGED")
	d.must(err)
	d.services = append(d.services, managed)
	d.configure(source, "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,MANAGED:SASL_PLAINTEXT", "sasl.enabled.mechanisms=PLAIN",
		`listener.name.managed.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_KEY="SECRET";`)
	d.start(source)
	d.create(source, "__amazon_msk_canary", "1")
	d.create(source, "orders", "1")
	d.produce(source, "orders", "first", "second")
	d.commitOffset(source, "orders", 1)
	oldRegistry := d.startRegistry(source)
	d.register(oldRegistry, "early", "string")

	store := "file://" + target.Dir + "/store"
	fill := []string{"managed:9092", managed, "standby:9092", target.Address(), "s3://bucket/prefix", store, "SASL_SSL", "SASL_PLAINTEXT"}
	d.read("backup.md#managed-services")
	d.write(target, "source.properties", "sasl.mechanism", fill...)
	d.find(d.run(target, "barnabas topics", fill...), "__amazon_msk_canary")
	d.sh(target, "mkdir store")
	d.write(target, "backup.properties", "topics.exclude", fill...)
	d.run(target, "sed")
	d.sh(source, "cp FILE .", "FILE", target.Dir+"/backup.properties")
	d.background(source, "barnabas backup", "backup.properties", "backup.properties --override interval.ms=100"+anyPort)

	d.read("standby.md#set-it-up")
	d.write(target, "standby.properties", "store=", fill...)
	d.sh(target, "echo skip.acls=true >>standby.properties")
	d.background(target, "barnabas standby", "standby.properties", "standby.properties"+anyPort)
	d.awaitStandby(target, "orders", 2)

	d.read("standby.md#move-from-a-managed-kafka")
	registry := d.startRegistry(target)
	d.write(target, "registry.properties", "schema.registry.url", "https://registry.example.com", oldRegistry.URL)
	copySchemas := d.take("schema copy")
	d.sh(target, copySchemas, "http://localhost:8081", registry.URL)

	d.find(d.run(target, "cluster promote", fill...), "Nothing was changed")
	d.register(oldRegistry, "late", "long")
	d.produce(source, "orders", "third")
	d.sh(target, copySchemas, "http://localhost:8081", registry.URL)
	d.must(oldRegistry.Stop())
	d.find(d.sh(target, d.take("cluster promote")+" --execute --idle-time 3s", fill...), sameAtSource)

	d.expectOffset(target, "orders", 1)
	d.produce(target, "orders", "fourth")
	d.expectRecords(target, "orders", "first", "second", "third", "fourth")
	_, schema, err := registry.Call("GET /schemas/ids/2", "", "")
	d.must(err)
	d.find(schema, "long")
	if topics := d.sh(target, "barnabas topics --bootstrap-server localhost:9092 --list"); strings.Contains(topics, "canary") {
		d.t.Errorf("the vendor's topic was moved:\n%s", topics)
	}
}

func (d *drill) startRegistry(on *kit.Node) *kit.Service {
	registry, err := d.server.StartService(d.t, on.Dir, "schema-registry", "kafkastore.bootstrap.servers="+on.Address())
	d.must(err)
	d.services = append(d.services, strings.TrimPrefix(registry.URL, "http://"))
	return registry
}

func (d *drill) register(registry *kit.Service, subject, avroType string) {
	d.t.Helper()
	status, response, err := registry.Call("POST /subjects/"+subject+"/versions", "", `{"schema":"\"`+avroType+`\""}`)
	d.must(err)
	if status != http.StatusOK {
		d.t.Fatalf("register a schema: %d %s", status, response)
	}
}

package securechart

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The release that the test upgrades from.
const releasedCommit, releasedImage = "b5cf7162", "barnabas:0.5.0"

// releasedValues have the environment provider as that release's manual describes it.
const releasedValues = `
security: {enabled: true, passwordSecret: kafka-users}
external: {enabled: true}
connect:
  enabled: true
  replicas: 2
  config:
    offset.flush.interval.ms: 2000
    config.providers: env
    config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.env.param.allowlist.pattern: REGISTRY_USER_INFO
schemaRegistry: {enabled: true, config: {authentication.skip.paths: /metrics}}
restProxy: {enabled: true}
`

const releasedConverter = `, "value.converter.schema.registry.url": "` + registryURL + `",
	"value.converter.schema.registry.ssl.truststore.location": "/etc/barnabas/credentials/ca.crt",
	"value.converter.basic.auth.credentials.source": "USER_INFO", "value.converter.basic.auth.user.info": "${env:REGISTRY_USER_INFO}"`

// installReleased installs the last release with the file values.yaml.
func (r *release) installReleased() {
	source := filepath.Join(r.t.TempDir(), "source")
	if out, err := exec.Command("git", "-C", root, "archive", "--format=tar.gz", "-o", source+".tar.gz", releasedCommit).CombinedOutput(); err != nil {
		r.t.Fatalf("git archive: %v\n%s", err, out)
	}
	must(r.t, kit.Untar(source+".tar.gz", source))
	binary := *prebuiltRelease
	if binary == "" {
		built, err := kit.BuildBarnabasFrom(source, source)
		must(r.t, err)
		binary = built.Binary
	}
	must(r.t, r.LoadImage(source, binary, releasedImage))
	r.run("helm install kafka " + source + "/contrib/helm/barnabas --wait --timeout 10m -f values.yaml")
}

func TestUpgradeFromTheLastRelease(t *testing.T) {
	r := startKubernetes(t)
	r.writeFile("values.yaml", releasedValues+storeValues+"  enabled: true\n")
	r.run(manualCommands(t, "Add a user for an application")[0])
	r.installReleased()
	r.saveProfile("admin")
	r.run("barnabas profile use admin")
	r.createReleasedWork()
	writers := r.startWriters()
	load := r.startSchemaLoad()
	progress := func() {
		r.awaitProgress(writers)
		load.awaitProgress(r)
		r.awaitConnectors()
	}
	progress()

	// While the registry is held back, old pods must start with the new keeper's Secrets, and new ones must wait.
	r.run("kubectl rollout pause deployment " + name + "-schema-registry " + name + "-rest-proxy")
	r.run("helm upgrade kafka contrib/helm/barnabas -f values.yaml")
	r.await("barnabas user list", "barnabas-rest-proxy")
	r.await("kubectl get pods -l barnabas/logins,app.kubernetes.io/component=connect -o yaml", "couldn't find key may-start")
	const oldPods = " -l '!barnabas/logins,app.kubernetes.io/component in (connect,schema-registry,rest-proxy)'"
	r.run("kubectl delete pods" + oldPods)
	r.await("kubectl wait --for condition=Ready pods"+oldPods, "condition met")
	progress()

	// The old proxy then uses the new registry.
	r.run("kubectl rollout resume deployment/" + name + "-schema-registry")
	r.await("kubectl get pods -l '!barnabas/logins,app.kubernetes.io/component=schema-registry' 2>&1", "No resources")
	progress()
	r.run("kubectl rollout resume deployment/" + name + "-rest-proxy")

	r.run("helm upgrade kafka contrib/helm/barnabas -f values.yaml --wait --timeout 15m")
	r.await("kubectl get pods"+oldPods+" 2>&1", "No resources")
	r.await("barnabas user list | grep -c barnabas-rest-proxy || true", "0")
	progress()
	load.finish(r)
	for _, w := range writers {
		w.finish(r)
	}
	r.expectNoAdministratorInServices()
	r.awaitResponse(request{user: "shop", method: "GET", url: connectorsURL}, `200 \[\]`)
	r.awaitResponse(request{user: "shop", method: "DELETE", url: registryURL + "/subjects/pay.events-value"}, "403")
}

// createReleasedWork creates the users, topics and connectors. The file of the released registry lacks the user pay,
// and only pay may write to the topics of its source.
func (r *release) createReleasedWork() {
	r.run("barnabas user create pay --password sesame")
	r.run("barnabas acl create shop --producer --topic shop. --prefixed && barnabas acl create pay --producer --topic pay. --prefixed")
	r.follow("The administrators' connectors")
	for _, topic := range []string{"shop.views", "pay.views", "pay.events"} {
		r.run("barnabas topic create " + topic)
	}
	const asPay = `, "producer.override.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"pay\" password=\"sesame\";"`
	for connector, config := range map[string]string{
		"shop-views": datagen("shop.views", releasedConverter),
		"pay-views":  datagen("pay.views", releasedConverter+asPay),
		"sink": `{"connector.class": "FileStreamSink", "topics.regex": ".*views", "key.converter": "org.apache.kafka.connect.storage.StringConverter",
			"value.converter": "io.confluent.connect.avro.AvroConverter"` + releasedConverter + "}",
	} {
		r.awaitResponse(putConnector("admin", connector, config), "20[01]")
	}
	r.awaitResponse(request{user: "admin", method: "GET", url: connectorsURL + "/sink/offsets"}, "200 .*shop.views")
}

// awaitConnectors waits until the sink has gone on, and checks that its pattern leaves out the topic without an ACL.
func (r *release) awaitConnectors() {
	r.t.Helper()
	offsets := request{user: "admin", password: r.password("admin"), method: "GET", url: connectorsURL + "/sink/offsets"}
	var first string
	testwait.NoError(r.t, "progress of the sink", func() error {
		got, err := r.send(offsets)
		if strings.Contains(got, "pay.views") {
			r.t.Fatalf("the pattern matches another topic: %s", got)
		}
		if err != nil || !strings.Contains(got, "shop.views") {
			return fmt.Errorf("%.300s, %v", got, err)
		}
		if first == "" {
			first = got
		}
		if got == first {
			return fmt.Errorf("the offsets stay %s", got)
		}
		return nil
	})
	for _, connector := range []string{"shop-views", "pay-views"} {
		r.awaitResponse(request{user: "admin", method: "GET", url: connectorsURL + "/" + connector + "/status"}, `200 .*"tasks":\[\{"id":0,"state":"RUNNING"`)
	}
}

// schemaLoad registers a new schema with every request, directly and through the proxy.
type schemaLoad struct {
	stop     context.CancelFunc
	senders  sync.WaitGroup
	accepted [2]atomic.Int64
	repeated atomic.Int64
}

func (r *release) startSchemaLoad() *schemaLoad {
	ctx, stop := context.WithCancel(r.t.Context())
	l := &schemaLoad{stop: stop}
	r.t.Cleanup(l.senders.Wait)
	const schema = `"{\"type\": \"record\", \"name\": \"R\", \"fields\": [{\"name\": \"n\", \"type\": \"int\", \"default\": NUMBER}]}"`
	client := r.newClient()
	client.Timeout = 10 * time.Second
	// A pod that stops may cause a timeout or status 5xx, which applications repeat. They give up after a refusal.
	refusal := regexp.MustCompile(`(?i)^40[0-7]|^42|\b40[13]\d*\b|credentials|password`)
	for i, q := range []request{
		{user: "shop", password: r.password("shop"), method: "POST", url: registryURL + "/subjects/shop.events-value/versions", contentType: schemaType, body: `{"schema": ` + schema + "}"},
		{user: "pay", password: "sesame", method: "POST", url: proxyURL + "pay.events", contentType: avroType, body: `{"value_schema": ` + schema + `, "records": [{"value": {"n": 1}}]}`},
	} {
		l.senders.Go(func() {
			for retry.Sleep(ctx, 500*time.Millisecond) {
				next := q
				next.body = strings.Replace(q.body, "NUMBER", fmt.Sprint(l.accepted[i].Load()), 1)
				got, err := r.sendWith(client, next)
				switch {
				case err == nil && strings.HasPrefix(got, "200"):
					l.accepted[i].Add(1)
				case refusal.MatchString(got):
					r.t.Errorf("%s as %s: %.400s", q.url, q.user, got)
					return
				default:
					l.repeated.Add(1)
					r.t.Logf("repeating %s: %.200s, %v", q.url, got, err)
				}
			}
		})
	}
	return l
}

func (l *schemaLoad) awaitProgress(r *release) {
	r.t.Helper()
	for i := range l.accepted {
		before := l.accepted[i].Load()
		testwait.Until(r.t, "new schemas", func() bool { return l.accepted[i].Load() >= before+5 })
	}
}

func (l *schemaLoad) finish(r *release) {
	l.stop()
	l.senders.Wait()
	r.t.Logf("%d schemas directly, %d through the proxy, %d requests repeated", l.accepted[0].Load(), l.accepted[1].Load(), l.repeated.Load())
}

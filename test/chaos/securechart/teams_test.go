package securechart

import (
	"crypto/md5"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	jsonType   = "application/json"
	schemaType = "application/vnd.schemaregistry.v1+json"
	avroType   = "application/vnd.kafka.avro.v2+json"

	registryURL   = "https://" + name + "-schema-registry.default.svc.cluster.local:8081"
	connectorsURL = "https://" + name + "-connect.default.svc.cluster.local:8083/connectors"
	proxyURL      = "https://" + name + "-rest-proxy.default.svc.cluster.local:8082/topics/"
	consoleURL    = "https://" + name + "-console.default.svc.cluster.local:8080/api/"

	// servicePods prints the containers of the services that check logins.
	servicePods = "kubectl get pods -l 'app.kubernetes.io/component in (connect,schema-registry,rest-proxy,backup)' -o jsonpath='{.items[*].status.containerStatuses[*].containerID}'"
)

const teamValues = `
security: {enabled: true, passwordSecret: kafka-users}
external: {enabled: true, type: LoadBalancer, schemaRegistry: {enabled: true}, connect: {enabled: true}}
connect:
  enabled: true
  volumes: [{name: files, emptyDir: {}}]
  volumeMounts: [{name: files, mountPath: /etc/barnabas/owners/shop}]
schemaRegistry: {enabled: true}
restProxy: {enabled: true}
console: {service: true, config: {host.name: kafka-barnabas-console.default.svc.cluster.local}}
`

// step runs a part of a scenario as a subtest, so that the later ones run after its failure.
func (r *release) step(title string, check func(*release)) {
	r.t.Run(title, func(t *testing.T) {
		own := *r
		own.t = t
		check(&own)
	})
}

func (r *release) writeFile(file, text string) {
	must(r.t, os.WriteFile(filepath.Join(r.dir, file), []byte(text), 0o644))
}

// saveProfile saves a user's outside profile under the user's name.
func (r *release) saveProfile(user string) {
	r.t.Helper()
	read := fmt.Sprintf(`kubectl get secret %s-profiles -o go-template='{{index .data "%s.external.properties" | base64decode}}'`, name, user)
	r.await(read, "bootstrap.servers")
	r.run(read + " | barnabas profile create " + user + " --command-config /dev/stdin")
}

func TestTwoTeams(t *testing.T) {
	r := startKubernetes(t)
	r.StartLoadBalancers()
	r.writeFile("teams.yaml", teamValues+storeValues+"  enabled: true\n")
	r.run(manualCommands(t, "Add a user for an application")[0])
	r.run(install + "-f teams.yaml")
	r.saveProfile("admin")
	r.run("barnabas profile use admin && barnabas schema list && barnabas connect list")
	r.run("barnabas acl create shop --allow all --topic shop. --group shop. --prefixed")
	r.follow("Add a team")
	r.follow("Give its connectors secrets")
	r.saveProfile("shop")
	r.saveProfile("pay")
	r.await("kubectl get pods -l app.kubernetes.io/component=connect -o name | wc -l", "1")
	running := r.run(servicePods)

	r.step("Subjects", checkSubjects)
	r.step("Connectors", checkConnectors)
	r.step("Console", checkConsole)
	r.step("Secrets", checkSecrets)
	r.step("Listeners", checkListeners)
	r.step("Revocation", checkRevocation)
	if after := r.run(servicePods); after != running {
		t.Errorf("the containers have changed from %s to %s", running, after)
	}
	r.step("MistakesOfTheOperator", checkMistakes)
	r.step("PasswordOfAService", checkServicePassword)
}

func checkSubjects(r *release) {
	const records = `{"value_schema": "\"string\"", "records": [{"value": "paid"}]}`
	r.await("barnabas topic create pay.orders --profile pay", "")
	r.run("barnabas topic create shop.orders --profile shop")
	r.awaitResponse(request{user: "pay", method: "POST", url: proxyURL + "pay.orders", contentType: avroType, body: records}, `200 .*"offset":\d`)
	r.awaitResponse(request{user: "shop", method: "POST", url: proxyURL + "pay.orders", contentType: avroType, body: records}, "403")
	r.await("barnabas consume pay.orders --profile pay", `"paid"`)
	r.await("barnabas schema list --profile pay", "pay.orders-value")
	r.awaitResponse(request{user: "shop", method: "GET", url: registryURL + "/subjects"}, `200 \[\]`)
	r.awaitResponse(request{user: "shop", method: "DELETE", url: registryURL + "/subjects/pay.orders-value"}, "403")
	r.awaitResponse(request{user: "shop", method: "PUT", url: registryURL + "/mode", contentType: schemaType, body: `{"mode": "READONLY"}`}, "403")
	r.await("kubectl logs deployment/"+name+"-schema-registry | grep RegisterSchema", "User:pay")
}

// datagen returns the configuration of a source of Avro records, with further members.
func datagen(topic, members string) string {
	return fmt.Sprintf(`{"connector.class": "io.confluent.kafka.connect.datagen.DatagenConnector", "quickstart": "pageviews", "max.interval": "400", "kafka.topic": %q,
		"key.converter": "org.apache.kafka.connect.storage.StringConverter", "value.converter": "io.confluent.connect.avro.AvroConverter"%s}`, topic, members)
}

func putConnector(user, connector, config string) request {
	return request{user: user, method: "PUT", url: connectorsURL + "/" + connector + "/config", contentType: jsonType, body: config}
}

func checkConnectors(r *release) {
	r.run("barnabas topic create pay.views --profile pay")
	r.awaitResponse(putConnector("pay", "pay-views", datagen("pay.views", "")), "20[01]")
	r.await("barnabas consume pay.views --profile pay", "pageid")
	r.await("barnabas connect list --profile pay", "pay-views")
	r.awaitResponse(request{user: "shop", method: "GET", url: connectorsURL}, `200 \[\]`)
	r.awaitResponse(request{user: "shop", method: "DELETE", url: connectorsURL + "/pay-views"}, "404")

	r.run("echo sold | barnabas produce shop.orders --profile shop")
	r.awaitResponse(putConnector("shop", "shop-orders", `{"connector.class": "FileStreamSink", "topics.regex": ".*orders", "file": "orders.txt",
		"value.converter": "org.apache.kafka.connect.storage.StringConverter"}`), "20[01]")
	r.awaitResponse(request{user: "shop", method: "GET", url: connectorsURL + "/shop-orders/topics"}, `200 .*"topics":\["shop.orders"\]`)
}

func checkConsole(r *release) {
	login := fmt.Sprintf(`{"user": "shop", "password": %q}`, r.password("shop"))
	r.awaitResponse(request{method: "POST", url: consoleURL + "session", contentType: jsonType, body: login}, "20[04]")
	for page, own := range map[string]string{"schemas": "", "connectors": "shop-orders"} {
		if got, err := r.send(request{method: "GET", url: consoleURL + page}); !strings.HasPrefix(got, "200") || !strings.Contains(got, own) || strings.Contains(got, "pay") {
			r.t.Errorf("shop's page of %s is %.600s, %v", page, got, err)
		}
	}
}

func checkSecrets(r *release) {
	const asTeam = " --as somebody --as-group pay"
	r.run(manualCommands(r.t, "Change a secret")[0] + asTeam)
	r.expectRefusal("kubectl get secret "+name+"-profiles"+asTeam, "forbidden")
	const members = `, "transforms": "t", "transforms.t.type": "org.apache.kafka.connect.transforms.InsertField$Value",
		"transforms.t.static.field": "secret", "transforms.t.static.value": "${directory:/etc/barnabas/owners/pay:db-password}"`
	r.run("barnabas topic create pay.secret --profile pay")
	r.awaitResponse(putConnector("pay", "pay-secret", datagen("pay.secret", members)), "20[01]")
	r.await("barnabas consume pay.secret --profile pay", "sesame")

	r.awaitResponse(putConnector("shop", "shop-secret", datagen("shop.orders", members)), "400")
	for _, file := range []string{"/etc/barnabas/owners/pay/db-password", "/etc/barnabas/credentials/server.pem"} {
		r.awaitResponse(putConnector("shop", "shop-file", `{"connector.class": "FileStreamSource", "topic": "shop.orders", "file": "`+file+`"}`), "400")
	}
	r.expectNoAdministratorInServices()
}

func (r *release) expectNoAdministratorInServices() {
	password := r.password("admin")
	for _, component := range []string{"connect", "schema-registry", "rest-proxy", "backup", "console", "updater"} {
		content := r.run("kubectl get secret " + name + "-" + component + "-credentials -o go-template='{{range .data}}{{base64decode .}}{{end}}'")
		if strings.Contains(content, password) || strings.Contains(content, fmt.Sprintf("%x", md5.Sum([]byte(password)))) {
			r.t.Errorf("the Secret of %s has the administrator's password", component)
		}
	}
}

func checkListeners(r *release) {
	admin := "https://" + nodeHost(0) + ":9095"
	backup := "https://" + serviceHost("-backup") + ":8084"
	for _, base := range []string{admin, backup, registryURL, strings.TrimSuffix(connectorsURL, "/connectors")} {
		r.awaitResponse(request{user: "barnabas-metrics", method: "GET", url: base + "/metrics"}, "200 .*barnabas_tls_certificate_expiry")
	}
	r.awaitResponse(request{user: "barnabas-metrics", method: "GET", url: registryURL + "/subjects"}, "401")
	r.awaitResponse(request{user: "admin", method: "GET", url: backup + "/status"}, "200")
	r.awaitResponse(request{user: "shop", method: "GET", url: backup + "/status"}, "403")
	r.awaitResponse(request{user: "admin", method: "PUT", url: admin + "/loglevel", body: "info"}, "403 .*port-forward")

	r.writeFile("ca.crt", r.secret("-trust", "ca.crt"))
	r.writeFile("login", "user = admin:"+r.password("admin"))
	r.await("kubectl port-forward "+name+"-0 9095 >/dev/null & trap 'kill $!' EXIT; "+
		"curl -sS --noproxy '*' --retry 5 --retry-connrefused --cacert ca.crt -K login -X PUT -d info -w '%{http_code}' https://127.0.0.1:9095/loglevel", "200")
}

// expectLogin waits until the registry, Connect and the proxy respond to a login with a status.
func (r *release) expectLogin(user, password, status string) {
	r.t.Helper()
	for _, url := range []string{registryURL + "/subjects", connectorsURL, strings.TrimSuffix(proxyURL, "/")} {
		r.awaitResponse(request{user: user, password: password, method: "GET", url: url}, status)
	}
}

func checkRevocation(r *release) {
	old := r.password("pay")
	r.expectLogin("pay", old, "200")
	r.run(`kubectl patch secret kafka-users -p '{"stringData": {"pay": "changed"}}'`)
	r.expectLogin("pay", "changed", "200")
	r.expectLogin("pay", old, "401")
	r.run(`kubectl patch secret kafka-users -p '{"data": {"pay": null}}'`)
	r.expectLogin("pay", "changed", "401")
	r.awaitResponse(request{user: "admin", method: "GET", url: connectorsURL + "/pay-views/status"}, "200 .*FAILED")
}

func checkMistakes(r *release) {
	r.expectRefusal(upgrade+"--set security.passwordSecret=", "the users shop came from such a Secret")
	r.run(`kubectl patch secret kafka-users -p '{"stringData": {"careless": "a$b"}}'`)
	r.run("kubectl rollout restart deployment/" + name + "-secrets && kubectl rollout status --timeout 3m deployment/" + name + "-secrets")
	r.await(keeperLog, "the password of careless")

	must(r.t, r.Apply(`{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"}, "spec": {"podSelector": {}}}`))
	r.run("kubectl delete networkpolicy " + name + "-nodes")
	r.await("helm upgrade kafka contrib/helm/barnabas --reuse-values --dry-run=server", "The NetworkPolicy closed selects the nodes")
}

func checkServicePassword(r *release) {
	const containers = "kubectl get pods -l app.kubernetes.io/component=schema-registry -o jsonpath='{.items[*].metadata.uid}'"
	before := r.run(containers)
	r.run(`kubectl patch secret kafka-users -p '{"stringData": {"barnabas-schema-registry": "changed"}}'`)
	r.await(containers+" | grep -v "+before, "")
	r.awaitResponse(request{user: "shop", method: "POST", url: registryURL + "/subjects/shop.later-value/versions", contentType: schemaType, body: `{"schema": "\"int\""}`}, "200")
}

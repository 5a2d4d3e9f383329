package securechart

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// serviceValues adds all services.
const serviceValues = `
connect: {enabled: true, replicas: 2, config: {exactly.once.source.support: enabled, barnabas.file.allowed.directories: /licenses}}
schemaRegistry: {enabled: true}
restProxy: {enabled: true}
console: {service: true, config: {host.name: kafka-barnabas-console.default.svc.cluster.local}}
security: {passwordSecret: kafka-users}
`

// storeValues gives values-production.yaml a store in the backup's pod.
const storeValues = `
backup:
  store: file:///store
  volumes: [{name: store, emptyDir: {}}]
  volumeMounts: [{name: store, mountPath: /store}]
`

// definition lets the API server accept a kind of the Prometheus operator.
const definition = `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "%[1]s.monitoring.coreos.com"},
	"spec": {"group": "monitoring.coreos.com", "scope": "Namespaced", "names": {"plural": %[1]q, "kind": %[2]q}, "versions": [{"name": "v1", "served": true,
	"storage": true, "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}]}}`

func TestProductionValues(t *testing.T) {
	r := startKubernetes(t)
	r.StartLoadBalancers()
	for _, kind := range []string{"ServiceMonitor", "PrometheusRule"} {
		must(t, r.Apply(fmt.Sprintf(definition, strings.ToLower(kind)+"s", kind)))
	}
	must(t, os.WriteFile(filepath.Join(r.dir, "store.yaml"), []byte(storeValues), 0o644))
	must(t, os.WriteFile(filepath.Join(r.dir, "services.yaml"), []byte(serviceValues), 0o644))
	r.run(manualCommands(t, "Add a user for an application")[0])
	notes := r.run(install + "-f contrib/helm/barnabas/values-production.yaml -f store.yaml")
	r.run(regexp.MustCompile(`kubectl .* profile create .*`).FindString(notes))
	r.run("barnabas acl create shop --producer --topic shop. --prefixed")

	r.step("Doctor", func(r *release) { checkDoctor(r, regexp.MustCompile(`kubectl .* doctor .*`).FindString(notes)) })
	r.run(upgrade + "-f services.yaml")
	r.step("NothingWithoutALogin", checkStrangers)
	r.step("Services", checkServices)
	r.step("Scrapes", checkScrapes)
	r.step("NoPasswordInLogs", checkLogs)
	r.step("Writers", checkWriters)
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

// checkStrangers sends each listener a request without a login.
func checkStrangers(r *release) {
	outside := r.run("kubectl get service " + name + "-external -o jsonpath='{.status.loadBalancer.ingress[0].ip}:9094'")
	listeners := map[string]dialer{outside: r.Outside.Dial, nodeHost(0) + ":9092": r.DialInside, nodeHost(1) + ":9093": r.DialInside, nodeHost(2) + ":9096": r.DialInside}
	for address, dial := range listeners {
		conn, err := dial(r.t.Context(), "tcp", address)
		must(r.t, err) // otherwise the failures below would show nothing
		must(r.t, conn.Close())
		for _, config := range []*tls.Config{nil, {InsecureSkipVerify: true}} {
			if response, err := describeCluster(r.t, address, dial, config); err == nil {
				r.t.Errorf("%s responds without a login: %+v", address, response)
			}
		}
	}
	pages := map[string]string{nodeHost(0) + ":9095": "/groups/stuck", serviceHost("-connect") + ":8083": "/connectors", serviceHost("-schema-registry") + ":8081": "/subjects",
		serviceHost("-rest-proxy") + ":8082": "/topics", serviceHost("-backup") + ":8084": "/status", serviceHost("-console") + ":8080": "/api/topics"}
	for address, path := range pages {
		for path, status := range map[string]string{path: "401", "/metrics": "401", "/livez": "200"} {
			if got, err := r.send(request{method: "GET", url: "https://" + address + path}); !strings.HasPrefix(got, status) {
				r.t.Errorf("%s%s: want %s, got %.200s, %v", address, path, status, got, err)
			}
		}
		if got, _ := r.send(request{method: "GET", url: "http://" + address + "/livez"}); strings.HasPrefix(got, "200") {
			r.t.Errorf("%s responds without TLS", address)
		}
	}
}

// describeCluster sends a request that brokers and controllers both serve. config is nil without TLS.
func describeCluster(t *testing.T, address string, dial dialer, config *tls.Config) (kmsg.Response, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil || config == nil {
			return conn, err
		}
		return tls.Client(conn, config), nil
	}))
	must(t, err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return client.SeedBrokers()[0].Request(ctx, kmsg.NewPtrDescribeClusterRequest())
}

func checkServices(r *release) {
	r.run("barnabas topic create shop.events")
	records := `{"value_schema": "\"string\"", "records": [{"value": "from the proxy"}]}`
	proxy := "https://" + serviceHost("-rest-proxy") + ":8082/topics/"
	r.awaitResponse(request{user: "shop", method: "POST", url: proxy + "shop.events", contentType: avroType, body: records}, `200 .*"offset":\d`)
	r.awaitResponse(request{user: "shop", method: "POST", url: proxy + "_schemas", contentType: avroType, body: records}, "403")
	r.awaitResponse(request{user: "shop", method: "GET", url: "https://" + serviceHost("-schema-registry") + ":8081/subjects"}, "200 .*shop.events-value")

	connect := "https://" + serviceHost("-connect") + ":8083/connectors"
	r.awaitResponse(request{user: "shop", method: "GET", url: connect}, `200 \[\]`)
	r.follow("Who may do what")
	r.follow("The administrators' connectors")
	r.run("barnabas topic create shop.copied")
	for connector, config := range map[string]string{
		"source": `{"connector.class": "FileStreamSource", "file": "/licenses/LICENSE", "topic": "shop.copied"}`,
		"sink":   `{"connector.class": "FileStreamSink", "topics": "shop.copied"}`,
	} {
		r.awaitResponse(request{user: "admin", method: "PUT", url: connect + "/" + connector + "/config", contentType: jsonType, body: config}, "20[01]")
	}
	r.awaitResponse(request{user: "admin", method: "GET", url: connect + "/sink/offsets"}, "200 .*kafka_offset")

	console := "https://" + serviceHost("-console") + ":8080"
	login := fmt.Sprintf(`{"user": "admin", "password": %q}`, r.password("admin"))
	r.awaitResponse(request{method: "POST", url: console + "/api/session", contentType: jsonType, body: login}, "20[04]")
	for page, text := range map[string]string{"topics": "shop.events", "schemas": "shop.events-value", "connectors": "sink", "backup": `"protectedUntil".*"topics":[1-9]`} {
		r.awaitResponse(request{method: "GET", url: console + "/api/" + page}, "200 .*"+text)
	}
	r.awaitResponse(request{method: "DELETE", url: console + "/api/session"}, "20[04]")

	if denials := regexp.MustCompile(`.*authorization denied.*User:barnabas-.*`).FindAllString(r.logs(), -1); len(denials) > 0 {
		r.t.Errorf("a service lacks rights:\n%s", strings.Join(denials, "\n"))
	}
}

// checkScrapes requests the metrics as the ServiceMonitors say.
func checkScrapes(r *release) {
	var monitors struct {
		Items []struct {
			Spec struct {
				Endpoints []struct {
					Scheme, Path string
					TLSConfig    struct{ ServerName string }
				}
			}
		}
	}
	must(r.t, r.Request("GET", "/apis/monitoring.coreos.com/v1/namespaces/default/servicemonitors", "", &monitors))
	user := r.secret("-metrics-credentials", "username")
	if len(monitors.Items) != 3 || r.secret("-metrics-credentials", "password") != r.password(user) {
		r.t.Fatalf("the monitors are %+v, with the user %q", monitors.Items, user)
	}
	addresses := map[string]string{serviceHost(""): nodeHost(1) + ":9095", serviceHost("-connect"): serviceHost("-connect") + ":8083", serviceHost("-backup"): serviceHost("-backup") + ":8084"}
	for _, monitor := range monitors.Items {
		endpoint := monitor.Spec.Endpoints[0]
		base := endpoint.Scheme + "://" + addresses[endpoint.TLSConfig.ServerName]
		r.awaitResponse(request{user: user, method: "GET", url: base + endpoint.Path}, "200 .*barnabas_tls_certificate_expiry")
		refusal := "401" // Kafka, which a service asks about other paths, has no such user
		if endpoint.TLSConfig.ServerName == serviceHost("") {
			refusal = "403"
		}
		r.awaitResponse(request{user: user, method: "GET", url: base + "/openapi.json"}, refusal)
	}
}

func checkDoctor(r *release, command string) {
	r.run("barnabas topic create orders && echo hello | barnabas produce orders")
	r.awaitResponse(request{user: "admin", method: "GET", url: "https://" + serviceHost("-backup") + ":8084/status"}, `200 .*"protectedUntil".*"topics":[1-9].*"unprotectedTopics":0`)
	var report struct {
		Brokers  int
		Findings []struct{ Severity, Problem string }
	}
	out := r.run(command + " --json || true")
	must(r.t, json.Unmarshal([]byte(out), &report))
	// Two findings describe the machine that runs the test: its disk holds the volumes, and no field
	// of a pod raises its limit of descriptors.
	findings := slices.DeleteFunc(report.Findings, func(f struct{ Severity, Problem string }) bool {
		return strings.Contains(f.Problem, "low limit of file descriptors") || strings.Contains(f.Problem, "is nearly full")
	})
	if report.Brokers != 3 || len(findings) > 0 {
		r.t.Errorf("doctor reports:\n%s", out)
	}
}

func (r *release) logs() string {
	return r.run("kubectl logs --all-containers --prefix --tail=-1 -l app.kubernetes.io/instance=kafka")
}

func checkLogs(r *release) {
	text := r.logs() + r.run("kubectl get pods -o yaml; helm get all kafka")
	for _, user := range []string{"admin", "shop", "barnabas-connect", "barnabas-connect-owners", "barnabas-schema-registry", "barnabas-rest-proxy", "barnabas-backup", "barnabas-metrics"} {
		if strings.Contains(text, r.password(user)) {
			r.t.Errorf("a log or a manifest has the password of %s", user)
		}
	}
	for _, warning := range regexp.MustCompile(`.*no effect.*`).FindAllString(r.logs(), -1) {
		r.t.Errorf("the chart gives a needless setting: %s", warning)
	}
}

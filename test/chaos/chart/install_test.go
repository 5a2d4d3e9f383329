package chart

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/rig"
)

// platformValues turn on all services. The registry has a password, which the proxy reads from a Secret.
const platformValues = `
brokers: 1
env: [{name: KAFKA_LISTENERS, value: "$(KAFKA_LISTENERS)"}]
connect: {enabled: true, replicas: 2}
schemaRegistry:
  enabled: true
  config: {authentication.method: BASIC, authentication.users.file: /secret/users, authentication.roles: "**"}
  volumes: [{name: secret, secret: {secretName: registry}}]
  volumeMounts: [{name: secret, mountPath: /secret}]
restProxy:
  enabled: true
  env: [{name: KAFKA_REST_BASIC_AUTH_USER_INFO, valueFrom: {secretKeyRef: {name: registry, key: login}}}]
console:
  service: true
  config: {authentication.method: NONE}
`

func TestInstallation(t *testing.T) {
	o := newObserver(t)
	o.write("values.yaml", platformValues)
	values := "--values=" + o.dir + "/values.yaml"
	must(t, o.send("POST", corePath+"/secrets", `{"metadata": {"name": "registry"}, "stringData": {"users": "proxy: sesame", "login": "proxy:sesame"}}`, nil))

	// No voter of the first revision starts, and its cluster id may still be corrected.
	must(t, o.helm("install", release, chartDir, values, "--set", `config.log\.retention\.ms=soon,clusterId=AAAAAAAAAAAAAAAAAAAAAg`))
	o.await(nodePods[0], "the first node fails", func(r *running) bool { return r.starts >= 2 })
	must(t, o.helm("upgrade", release, chartDir, values, "--wait"))
	o.awaitNodes(anyPod)
	o.takeStops()
	o.expectServices()

	for value, want := range map[string]string{
		"replicas=1": "replicas cannot change from 3 to 1", "replicas=5": "replicas cannot change from 3 to 5",
		"brokers=0": "would remove broker 100", "clusterId=AAAAAAAAAAAAAAAAAAAAAg": "the cluster id cannot change",
		`config.log\.dirs=/data/other`: "log.dirs cannot change",
	} {
		expectRefusal(t, o.upgrade("--set", value), want)
	}
	o.expectStops("refused values", "")

	if o.upgrade("--wait", "--timeout=15s", "--set", "image.tag="+missingTag) == nil {
		t.Error("an upgrade to a missing image succeeds")
	}
	must(t, o.helm("rollback", release, "--wait"))
	o.expectStops("a missing image and its rollback", "")

	must(t, o.upgrade("--wait", "--set", "brokers=0,drainedBrokers={100}"))
	testwait.NoError(t, "the broker has stopped", func() error {
		if o.find(nodePods[3]) != nil {
			return fmt.Errorf("%s runs", nodePods[3])
		}
		return nil
	})
	must(t, o.upgrade("--wait", "--set", "brokers=1", "--set-json", "drainedBrokers=[]"))
	o.awaitNodes(anyPod)
	o.expectStops("a broker is removed and added", "broker-100")

	must(t, o.helm("uninstall", release, "--wait"))
	expectRefusal(t, o.helm("install", release, chartDir, "--set", "replicas=1"), "does not fit the existing volumes")
	must(t, o.helm("install", release, chartDir, "--dry-run=server"))
}

// TestOnlyRemovedVotersAreScaledAway runs no pod, because the chart reads only the StatefulSets.
func TestOnlyRemovedVotersAreScaledAway(t *testing.T) {
	m := newMachine(t)
	upgrade := func(values ...string) error {
		if !strings.HasPrefix(*helmVersion, "3.") {
			values = append(values, "--force-conflicts") // the scale request has become an owner of spec.replicas
		}
		return m.helm(append([]string{"upgrade", release, chartDir, "--reset-values"}, values...)...)
	}
	const refusal = "would stop the voters 3,4 with their replicas. To keep them, set replicas=5."

	must(t, m.helm("install", release, releasedChart(lastRelease)))
	must(t, m.send("PATCH", appsPath+"/statefulsets/"+prefix+"/scale", `{"spec": {"replicas": 5}}`, nil))
	expectRefusal(t, upgrade(), refusal)
	must(t, upgrade("--set", "replicas=5"))

	expectRefusal(t, upgrade(), refusal)
	expectRefusal(t, upgrade("--set", "removedVoters={4}"), refusal)
	must(t, upgrade("--set", "removedVoters={3,4}"))
	var set struct{ Spec struct{ Replicas int } }
	must(t, m.send("GET", appsPath+"/statefulsets/"+prefix, "", &set))
	if set.Spec.Replicas != 3 {
		t.Errorf("the StatefulSet has %d pods", set.Spec.Replicas)
	}
	must(t, upgrade())
}

// TestUpgradeAndBack upgrades the last release's chart and its image in one step, and rolls that back.
func TestUpgradeAndBack(t *testing.T) {
	o := newObserver(t)
	o.installReleased(lastRelease, "--wait")
	w := startWriter(t)
	must(t, o.upgrade("--wait", "--set", "image.tag=next"))
	o.expectStops("the upgrade", "broker-100 2 1 0")
	must(t, o.helm("rollback", release, "--wait"))
	o.awaitNodes(func(r *running) bool { return strings.HasSuffix(r.Spec.Containers[0].Image, ":"+lastRelease) })
	o.expectStops("the rollback", "broker-100 2 1 0")
	w.stop()
	w.expectRecords()
}

// TestUpgradeToTheUpdaterAndBack does the same from the chart without an updater.
func TestUpgradeToTheUpdaterAndBack(t *testing.T) {
	o := newObserver(t)
	const variable = "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR"
	value := "3"
	var values []string
	if strings.HasPrefix(*helmVersion, "3.") { // Helm 4 refuses the variable that the released chart then has twice
		value = "2"
		values = []string{"--set-json", `env=[{"name": "` + variable + `", "value": "2"}]`}
	}
	o.installReleased(releaseWithoutUpdater, values...)
	must(t, o.upgrade("--wait", "--set", "image.tag=next"))
	o.expectStops("the upgrade", "broker-100 2 1 0")
	if p, err := o.prepare(o.find(nodePods[0])); err != nil || !slices.Contains((&exec.Cmd{Env: p.env}).Environ(), variable+"="+value) { // the last entry of a name counts
		t.Errorf("%v, want %s=%s in %q", err, variable, value, p.env)
	}

	must(t, o.helm("rollback", release))
	o.await(nodePods[2], "Kubernetes updates the pods again", func(r *running) bool {
		return strings.HasSuffix(r.Spec.Containers[0].Image, releaseWithoutUpdater) && r.ready
	})
}

func expectRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func (o *observer) expectServices() {
	o.expectResponse("rest-proxy", "POST", ":8082/topics/orders", `{"value_schema": "\"string\"", "records": [{"value": "tea"}]}`, `"value_schema_id":1`)
	o.expectResponse("schema-registry", "GET", ":8081/subjects", "", "401")
	o.expectResponse("connect", "GET", ":8083/connectors", "", "[]")
	o.expectResponse("console", "GET", ":8080/", "", "<html")
	names := []string{"_schemas", "_connect-configs", "_connect-offsets", "_connect-status"}
	topics, err := kadm.NewClient(connect(o.t)).ListTopics(o.t.Context(), names...)
	must(o.t, err)
	for _, name := range names {
		if replicas := topics[name].Partitions.NumReplicas(); replicas != 3 {
			o.t.Errorf("%s has %d replicas", name, replicas)
		}
	}
}

// expectResponse repeats a request to a pod of a component until the response contains want.
func (o *observer) expectResponse(component, method, portAndPath, body, want string) {
	host := 0
	o.locked(func() {
		for _, r := range o.pods {
			if r.Metadata.Labels["app.kubernetes.io/component"] == component {
				host = r.host
			}
		}
	})
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	testwait.NoError(o.t, component+" responds", func() error {
		request, err := http.NewRequest(method, "http://"+rig.Address(host, 0)+portAndPath, strings.NewReader(body))
		must(o.t, err)
		request.Header.Set("Content-Type", "application/vnd.kafka.avro.v2+json")
		response, err := client.Do(request)
		if err != nil {
			return err
		}
		defer func() { must(o.t, response.Body.Close()) }()
		if text, err := io.ReadAll(response.Body); err != nil || !strings.Contains(string(text), want) {
			return fmt.Errorf("%v, want %q in %s", err, want, text)
		}
		return nil
	})
}

package chart

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/base/testwait"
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
	values := valuesFlag(t, platformValues)
	must(t, o.Request("POST", corePath+"/secrets", `{"metadata": {"name": "registry"}, "stringData": {"users": "proxy: sesame", "login": "proxy:sesame"}}`, nil))

	// No voter of the first revision starts, and its cluster id may still be corrected.
	must(t, o.helm("install", release, chartDir, values, "--set", `config.log\.retention\.ms=soon,clusterId=AAAAAAAAAAAAAAAAAAAAAg`))
	o.await(nodePods[0], "the first node fails", func(r *apiPod) bool { return r.restarts() >= 1 })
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

// TestOnlyRemovedVotersAreScaledAway loads no image, because the chart reads only the StatefulSets.
func TestOnlyRemovedVotersAreScaledAway(t *testing.T) {
	k := newInstallation(t)
	upgrade := func(values ...string) error {
		if !strings.HasPrefix(*helmVersion, "3.") {
			values = append(values, "--force-conflicts") // the scale request has become an owner of spec.replicas
		}
		return k.helm(append([]string{"upgrade", release, chartDir, "--reset-values"}, values...)...)
	}
	const refusal = "would stop the voters 3,4 with their replicas. To keep them, set replicas=5."

	must(t, k.helm("install", release, releasedChart(lastRelease)))
	must(t, k.Request("PATCH", appsPath+"/statefulsets/"+prefix+"/scale", `{"spec": {"replicas": 5}}`, nil))
	expectRefusal(t, upgrade(), refusal)
	must(t, upgrade("--set", "replicas=5"))

	expectRefusal(t, upgrade(), refusal)
	expectRefusal(t, upgrade("--set", "removedVoters={4}"), refusal)
	must(t, upgrade("--set", "removedVoters={3,4}"))
	var set struct{ Spec struct{ Replicas int } }
	must(t, k.Request("GET", appsPath+"/statefulsets/"+prefix, "", &set))
	if set.Spec.Replicas != 3 {
		t.Errorf("the StatefulSet has %d pods", set.Spec.Replicas)
	}
	must(t, upgrade())
}

// TestUpgradeAndBack upgrades the last release's chart and its image in one step, and rolls that back.
func TestUpgradeAndBack(t *testing.T) {
	o := newObserver(t)
	o.installReleased(lastRelease, "--wait")
	w := o.startWriter()
	must(t, o.upgrade("--wait", "--set", "image.tag=next"))
	o.expectStops("the upgrade", "broker-100 2 1 0")
	must(t, o.helm("rollback", release, "--wait"))
	o.awaitNodes(func(r *apiPod) bool { return strings.HasSuffix(r.Spec.Containers[0].Image, ":"+lastRelease) })
	o.expectStops("the rollback", "broker-100 2 1 0")
	w.stop()
	w.expectRecords()
}

// TestUpgradeToTheUpdater starts from the chart without an updater. There is no way back, because the controllers refuse its brokers.
func TestUpgradeToTheUpdater(t *testing.T) {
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
	if spec := o.containerd(o.find(nodePods[0]), "containers", "info", "--spec"); !strings.Contains(spec, `"`+variable+"="+value+`"`) {
		t.Errorf("want %s=%s in %s", variable, value, spec)
	}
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
	topics, err := kadm.NewClient(o.connect()).ListTopics(o.t.Context(), names...)
	must(o.t, err)
	for _, name := range names {
		if replicas := topics[name].Partitions.NumReplicas(); replicas != 3 {
			o.t.Errorf("%s has %d replicas", name, replicas)
		}
	}
}

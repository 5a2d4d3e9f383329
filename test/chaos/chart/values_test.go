package chart

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// expectText fails unless a run of Helm has the expected outcome and prints want.
func expectText(t *testing.T, succeeds bool, want string, args ...string) {
	t.Helper()
	out, err := helm(args...)
	if (err == nil) != succeeds || !strings.Contains(string(out), want) {
		t.Errorf("%q: %v, want success=%t and %q in:\n%.600s", args, err, succeeds, want, out)
	}
}

// With Helm 3 the API server drops an unknown field, and what remains allows more.
func TestSlipsThatOpenAccessAreRefused(t *testing.T) {
	for values, want := range map[string]string{
		`connect.allowFrom=[{"podSelector":{"app":"web"}}]`:                                                        "app",
		`console.allowFrom=[{"namespaceSelector":{"name":"prod"}}]`:                                                "namespaceSelector",
		`restProxy.allowFrom=[{"namespaceSelector":{},"podselector":{}}]`:                                          "podselector",
		`connect.allowFrom=[{"namespaceSelector":{"matchLabels":null}}]`:                                           "matchLabels",
		`schemaRegistry.allowFrom=[{"ipBlock":{"cidr":"10.0.0.0/8","exept":["10.1.0.0/16"]}}]`:                     "exept",
		`connect.allowFrom=[{"podSelector":{"matchExpressions":[{"key":"a","operator":"Exists","value":["b"]}]}}]`: "matchExpressions",
		`podSecurityContext={"runAsNonroot":true}`:                                                                 "runAsNonroot",
		`securityContext={"capabilities":{"dorp":["ALL"]}}`:                                                        "dorp",
	} {
		expectText(t, false, want, "template", chartDir, "--is-upgrade", "--set-json", values)
	}
	expectText(t, true, "10.1.0.0/16", "template", chartDir, "--set", "connect.enabled=true", "--set-json", `connect.allowFrom=[
		{"namespaceSelector":{},"podSelector":{"matchLabels":{"app":"web"},"matchExpressions":[{"key":"a","operator":"In","values":["b"]}]}},
		{"ipBlock":{"cidr":"10.0.0.0/8","except":["10.1.0.0/16"]}}]`)
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// chartWithNotes copies the chart and adds a template with the notes, which helm template omits.
func chartWithNotes(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(chartDir)))
	writeFile(t, filepath.Join(dir, "templates", "notes.yaml"), `notes: {{ include "barnabas/templates/NOTES.txt" . | toJson }}`)
	return dir
}

// expectMistakes checks that each values file fails an installation and an upgrade.
func expectMistakes(t *testing.T, cases map[string]string) {
	t.Helper()
	for values, want := range cases {
		file := writeFile(t, filepath.Join(t.TempDir(), "values.yaml"), values)
		expectText(t, false, want, "template", chartDir, "-f", file)
		expectText(t, false, want, "template", chartDir, "-f", file, "--is-upgrade")
	}
}

func TestValuesThatWouldBeIgnored(t *testing.T) {
	expectMistakes(t, map[string]string{
		`persistence: {storageClassName: fast}`: "'/persistence': additional properties 'storageClassName'",
		`image: {registry: my.registry}`:        "'/image': additional properties 'registry'",
		`image: {tag: 1.10}`:                    "image.tag must be quoted",
		`image: {tag: 1.0}`:                     "image.tag must be quoted",
		`image: {tag: true}`:                    "'/image/tag'",
		`console: {enable: false}`:              "'/console': additional properties 'enable'",
		`console: {service: {type: NodePort}}`:  "'/console/service'",
		`console: {env: {A: b}}`:                "'/console/env'",
		`serviceMonitor: {interval: 30s}`:       "'/serviceMonitor': additional properties 'interval'",
		`serviceMonitor: {enabled: "false"}`:    "'/serviceMonitor/enabled'",
		`serviceMonitor: {labels: [a]}`:         "'/serviceMonitor/labels'",
	})
	empty := writeFile(t, filepath.Join(t.TempDir(), "values.yaml"), "console:\n  config:\n  env:\nserviceMonitor:\n  enabled: true\n  labels:\n")
	expectText(t, true, "kind: ServiceMonitor", "template", chartDir, "-f", empty)
	expectText(t, true, `"barnabas:7"`, "template", chartDir, "--set", "image.tag=7,persistence.storageClass=fast,console.replicas=2,console.podLabels.a=b")
}

func TestTheDefaultImageHasTheTreesVersion(t *testing.T) {
	version, err := exec.Command("../../../contrib/package/version").Output()
	must(t, err)
	expectText(t, true, `"barnabas:`+strings.TrimSpace(string(version))+`"`, "template", chartDir)
}

func TestValuesThatWouldStopANode(t *testing.T) {
	const mount = "config: {log.dirs: '/data/kafka, /disk/kafka'}\nvolumeMounts: [{name: disk, mountPath: /disk/}]\n"
	expectMistakes(t, map[string]string{
		`config: {log.retention.bytes: 9007199254740993}`:             "config: log.retention.bytes must be quoted",
		`config: {log.dirs: /var/lib/kafka/data}`:                     "the directory /var/lib/kafka/data is on no",
		`env: [{name: KAFKA_METADATA_LOG_DIR, value: /database/log}]`: "the directory /database/log is on no",
		mount + `volumes: [{name: disk, emptyDir: {}}]`:               "the directory /disk/kafka is on no",
	})
	file := writeFile(t, filepath.Join(t.TempDir(), "values.yaml"), strings.Replace(mount, "{", "{log.retention.bytes: 9223372036854775807, ", 1)+
		"volumes: [{name: disk, hostPath: {path: /mnt}}]\nimage: {pullSecrets: [first, {name: second}]}")
	expectText(t, true, "log.retention.bytes=9223372036854775807", "template", chartDir, "-f", file)
	expectText(t, true, `imagePullSecrets: [{"name":"first"},{"name":"second"}]`, "template", chartDir, "-f", file)
}

// The copy of the chart reads the installed voters from a file instead of an API server.
func TestValuesThatChangeWhereTheDataIs(t *testing.T) {
	chart := chartWithNotes(t)
	installed, err := helm("template", chart, "--show-only", "templates/nodes.yaml")
	must(t, err)
	_, voters, _ := strings.Cut(string(installed), "apiVersion: apps/v1")
	voters, _, _ = strings.Cut(voters, "\n---")
	writeFile(t, filepath.Join(chart, "voters.yaml"), voters+"\nstatus: {readyReplicas: 3}\n")
	path := filepath.Join(chart, "templates", "_guards.tpl")
	guards, err := os.ReadFile(path)
	must(t, err)
	writeFile(t, path, strings.ReplaceAll(string(guards), `lookup "apps/v1" "StatefulSet" .Release.Namespace $name`, `.Files.Get "voters.yaml" | fromYaml`))

	const otherID = `"value":"AAAAAAAAAAAAAAAAAAAAAg"}]`
	for values, want := range map[string]string{
		`env=[{"name":"KAFKA_CLUSTER_ID",` + otherID:             "the cluster id cannot change",
		`env=[{"name":"KAFKA_KRAFT_CLUSTER_ID",` + otherID:       "the cluster id cannot change",
		`env=[{"name":"BARNABAS_LOG_DIRS","value":"/data/new"}]`: "log.dirs cannot change",
		`config={"metadata.log.dir":"/data/meta"}`:               "metadata.log.dir cannot change",
	} {
		expectText(t, false, want, "template", chart, "--is-upgrade", "--set-json", values)
	}
	expectText(t, true, "WARNING: clusterDomain changes", "template", chart, "--is-upgrade", "--set", "clusterDomain=other.test")
	out, err := helm("template", chart, "--is-upgrade", "--set", `config.metadata\.log\.dir=/data/kafka/`)
	if err != nil || strings.Contains(string(out), "WARNING") {
		t.Errorf("naming the same directory: %v\n%s", err, out)
	}
}

func TestOnlyTheNodesGetTheirServiceAccount(t *testing.T) {
	text, err := helm("template", chartDir, "--set", "serviceAccountName=tiering,brokers=1,connect.enabled=true")
	must(t, err)
	var holders []string
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		if strings.Contains(document, `serviceAccountName: "tiering"`) {
			_, rest, _ := strings.Cut(document, "\nkind: ")
			holders = append(holders, strings.Fields(rest)[0])
		}
	}
	if got := strings.Join(holders, " "); got != "StatefulSet StatefulSet" {
		t.Errorf("the account is that of %q, want the two StatefulSets", got)
	}
}

func TestTheConsoleAcceptsTheNameOfItsService(t *testing.T) {
	expectText(t, true, "host.name=kafka-barnabas-console", "template", "kafka", chartDir, "--set", "console.service=true,security.enabled=true")
}

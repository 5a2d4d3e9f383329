package backupservice

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/backup/status"
	"barnabas/internal/base/testwait"
	"barnabas/internal/httpd"
	"barnabas/internal/objectstore"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// instance is a running service.
type instance struct {
	t    *testing.T
	url  string
	stop func() error
	log  testwait.Log
}

// command is Run or RunStandby.
type command func(context.Context, objectstore.Opener, map[string]string, httpd.Environment) error

// tryStart returns the error of a backup that does not become ready.
func tryStart(t *testing.T, open objectstore.Opener, lines ...string) (*instance, error) {
	return tryCommand(t, Run, open, lines...)
}

func tryCommand(t *testing.T, run command, open objectstore.Opener, lines ...string) (*instance, error) {
	properties := map[string]string{"listeners": "http://127.0.0.1:0", "interval.ms": "20"}
	for _, line := range lines {
		key, value, _ := strings.Cut(line, "=")
		properties[key] = value
	}
	i := &instance{t: t}
	ctx, cancel := context.WithCancel(context.Background())
	ready := make(chan string, 1)
	done := make(chan error, 1)
	go func() {
		log := slog.New(slog.NewTextHandler(&i.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
		done <- run(ctx, open, properties, httpd.Environment{Log: log, Ready: func(urls []string) { ready <- urls[0] }})
	}()
	select {
	case err := <-done:
		cancel()
		return i, err
	case i.url = <-ready:
	}
	i.stop = sync.OnceValue(func() error {
		cancel()
		return <-done
	})
	t.Cleanup(func() { check(t, i.stop()) })
	return i, nil
}

func start(t *testing.T, node *kafkatest.Node, dir string, lines ...string) *instance {
	i, err := tryStart(t, nil, append(lines, "bootstrap.servers="+node.Addr(), "store=file://"+dir)...)
	check(t, err)
	return i
}

func (i *instance) get(path string) (code int, body string) {
	resp := must(http.Get(i.url + path))
	text, err := io.ReadAll(resp.Body)
	check(i.t, errors.Join(err, resp.Body.Close()))
	return resp.StatusCode, string(text)
}

// await returns the first status for which done holds.
func (i *instance) await(what string, done func(status.Report) bool) status.Report {
	i.t.Helper()
	return awaitReport(i, what, done)
}

func awaitReport[R any](i *instance, what string, done func(R) bool) R {
	i.t.Helper()
	var report R
	err := testwait.Poll(i.t.Context(), func() error {
		report = *new(R)
		_, body := i.get(status.Path)
		check(i.t, json.Unmarshal([]byte(body), &report))
		if !done(report) {
			return fmt.Errorf("the status is %s", body)
		}
		return nil
	})
	if err != nil {
		i.t.Fatalf("waiting for %s: %v\n%s", what, err, i.log.String())
	}
	return report
}

// awaitProtection waits for a complete round that begins after the call.
func (i *instance) awaitProtection() status.Report {
	i.t.Helper()
	now := time.Now()
	return i.await("a complete round", func(r status.Report) bool { return r.ProtectedUntil.After(now) })
}

func (i *instance) wantReadiness(want int) {
	i.t.Helper()
	if code, body := i.get("/readyz"); code != want {
		i.t.Errorf("/readyz responds with %d %s, want %d", code, body, want)
	}
}

func produce(t *testing.T, node *kafkatest.Node, topic, key, value string) {
	p := must(client.NewProducer(client.Properties{"bootstrap.servers": node.Addr()}))
	must(p.SendSync(t.Context(), client.ProducerRecord{Topic: topic, Key: []byte(key), Value: []byte(value)}))
	check(t, p.Close())
}

// copied returns the ends of the topics whose records the newest point has.
func copied(t *testing.T, dir string) map[string]int {
	newest := must(journal.Open(t.Context(), journal.Location{Store: objectstore.Files(dir)})).Newest()
	ends := map[string]int{}
	for id, topic := range newest.Topics {
		if topic.Kind == state.Copied {
			ends[topic.Name] = int(newest.Partitions[state.PartitionID{Topic: id}].End)
		}
	}
	return ends
}

func TestTwoLinesProtectAllTopics(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("orders", 1), kafkatest.Topic("configs", 1, "cleanup.policy=compact"))
	produce(t, node, "configs", "connector-db", `{"properties":{"password":"hunter2"}}`)
	dir := t.TempDir()
	i := start(t, node, dir)
	produce(t, node, "orders", "k", "v")
	report := i.awaitProtection()
	if got := copied(t, dir); !maps.Equal(got, map[string]int{"orders": 1}) {
		t.Errorf("the backup has %v", got)
	}
	// Connect's configurations are left out as the user chose, which must raise no alert.
	urgent := slices.ContainsFunc(report.Problems, func(p status.Problem) bool { return p.Severity != status.Note })
	if urgent || report.UnprotectedTopics > 0 || report.ClusterID == "" || report.Oldest.Number != 1 || report.Newest.Number == 0 {
		t.Errorf("the status is %+v", report)
	}
	i.log.Await(t, "include.connect.configs") // how to copy the configurations
	i.wantReadiness(http.StatusOK)
	checkNamesOfMetrics(t, i, namespace, "docs/operate/backup-monitoring.md")
	if _, document := i.get("/openapi.json"); !strings.Contains(document, `"protectedUntil"`) {
		t.Errorf("the status is not described: %s", document)
	}
}

// checkNamesOfMetrics compares those that are served with the manual, the alerts and the dashboard.
func checkNamesOfMetrics(t *testing.T, i *instance, prefix, manualPage string) {
	pattern := regexp.MustCompile(`\b` + prefix + `_\w+`)
	namesIn := func(path string) []string {
		return pattern.FindAllString(string(must(os.ReadFile("../../../"+path))), -1)
	}
	_, page := i.get("/metrics")
	served := pattern.FindAllString(page, -1)
	manual := namesIn(manualPage)
	for _, name := range slices.Concat(manual, namesIn("contrib/prometheus/alerts.yml"), namesIn("contrib/grafana/barnabas.json")) {
		if !slices.Contains(served, name) {
			t.Errorf("%s is not served", name)
		}
	}
	for _, name := range served {
		if !slices.Contains(manual, name) && !strings.HasPrefix(name, prefix+"_http_") {
			t.Errorf("%s is not in the manual", name)
		}
	}
}

func TestTopicsAreChosenByWholeNames(t *testing.T) {
	t.Parallel()
	var topics []kafkatest.Option
	for _, name := range []string{"orders", "orders2", "app.a", "app.tmp", "my-app.a"} {
		topics = append(topics, kafkatest.Topic(name, 1))
	}
	node := testnode.Start(t, topics...)
	produce(t, node, "orders2", "k", "v")
	dir := t.TempDir()
	report := start(t, node, dir, `topics=orders, app\..*, ordres`, "topics.exclude=.*tmp").awaitProtection()
	if text := fmt.Sprint(report.Problems); strings.Count(text, "no topic that matches") != 1 || !strings.Contains(text, `"ordres"`) {
		t.Errorf("the problems are %s", text)
	}
	if got := copied(t, dir); !maps.Equal(got, map[string]int{"orders": 0, "app.a": 0}) || report.UnprotectedTopics > 0 {
		t.Errorf("the backup has %v, and the status is %+v", got, report)
	}
	if report.Topics != 2 || report.ClusterTopics != 5 {
		t.Errorf("it covers %d of %d topics", report.Topics, report.ClusterTopics)
	}
}

func TestAnOutageIsReportedAndOutlasted(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("orders", 1))
	dir := t.TempDir()
	i := start(t, node, dir, "client.default.api.timeout.ms=1000", "client.request.timeout.ms=1000")
	i.awaitProtection()
	check(t, node.Stop())
	i.await("a failure", func(r status.Report) bool {
		return slices.ContainsFunc(r.Problems, func(p status.Problem) bool { return strings.Contains(p.Text, "has failed") })
	})
	i.wantReadiness(http.StatusServiceUnavailable)
	check(t, node.Restart())
	produce(t, node, "orders", "k", "v")
	i.awaitProtection()
	if got := copied(t, dir); got["orders"] != 1 {
		t.Errorf("the backup has %v, and the log is\n%s", got, i.log.String())
	}
	i.log.Await(t, "will be repeated")
}

func TestTheBackupOfAnotherClusterEndsTheService(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first := start(t, testnode.Start(t, kafkatest.Topic("orders", 1)), dir)
	first.awaitProtection()
	check(t, first.stop())
	properties := map[string]string{"listeners": "http://127.0.0.1:0", "bootstrap.servers": testnode.Start(t).Addr(), "store": "file://" + dir}
	err := Run(t.Context(), nil, properties, httpd.Environment{Log: slog.New(slog.DiscardHandler), Ready: func([]string) {}})
	if err == nil || !strings.Contains(err.Error(), "another cluster") {
		t.Error(err)
	}
}

func TestMistakesAreNamedWithoutSecrets(t *testing.T) {
	t.Parallel()
	// No request is sent to the brokers, which are this server.
	nobody := httptest.NewServer(http.NotFoundHandler())
	defer nobody.Close()
	brokers := "bootstrap.servers=" + nobody.Listener.Addr().String()
	store := " store=file://" + t.TempDir()
	absent := filepath.Join(t.TempDir(), "absent")
	for lines, want := range map[string]string{
		store:   "bootstrap.servers is required",
		brokers: "store is required",
		brokers + " store=s3://key:hunter2@bucket":                                      "without credentials",
		brokers + " store=file://" + absent:                                             absent,
		brokers + store + " topics=*":                                                   "topics: error parsing",
		brokers + store + " topics=,":                                                   "topics must be a list",
		brokers + store + " topics.exclude=a)(b":                                        "topics.exclude: error parsing",
		brokers + store + " retention.ms=-1":                                            "retention.ms",
		brokers + store + " security.protocol=SSL ssl.key.password=hunter2":             "client.security.protocol",
		brokers + " store=s3://bucket rsm.config.storage.aws.secret.access.key=hunter2": "must be set together",
	} {
		i, err := tryStart(t, nil, strings.Fields(lines)...)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error()+i.log.String(), "hunter2") {
			t.Errorf("%s: %v, want %q\n%s", lines, err, want, i.log.String())
		}
	}
}

func TestNoSecretReachesTheLogOrARoute(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("orders", 1))
	dir := objectstore.Files(t.TempDir())
	open := func(objectstore.Config) (objectstore.Archive, error) { return dir, nil }
	i, err := tryStart(t, open, "bootstrap.servers="+node.Addr(), "store=s3://bucket/prod", "client.ssl.key.password=hunter2", "unknown.password=hunter2",
		"rsm.config.storage.aws.access.key.id=id", "rsm.config.storage.aws.secret.access.key=hunter2")
	check(t, err)
	if report := i.awaitProtection(); report.Store != "s3://bucket/prod/" {
		t.Errorf("the store is %s", report.Store)
	}
	for _, path := range []string{status.Path, "/metrics", "/readyz"} {
		if _, body := i.get(path); strings.Contains(body+i.log.String(), "hunter2") {
			t.Errorf("%s: %s\n%s", path, body, i.log.String())
		}
	}
}

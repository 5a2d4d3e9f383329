package streams_test

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/streams"
	"barnabas/streams/internal/state/disk"
)

// metric returns the value of one of an application's metrics.
func (r *running) metric(t *testing.T, name string) float64 {
	t.Helper()
	registry := prometheus.NewPedanticRegistry()
	check(t, registry.Register(r.Metrics()))
	families, err := registry.Gather()
	check(t, err)
	for _, f := range families {
		if m := f.GetMetric()[0]; f.GetName() == "kafka_streams_"+name {
			return m.GetCounter().GetValue() + m.GetGauge().GetValue()
		}
	}
	t.Fatalf("there is no metric %s", name)
	return 0
}

func startWordCount(t *testing.T, addr string, properties client.Properties, options ...streams.StoreOption) *running {
	t.Helper()
	b, _ := wordCount(options...)
	return start(t, addr, b, properties)
}

func TestMetricsCountTheWork(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	produceLines(t, addr, 7)
	app := startWordCount(t, addr, nil)
	awaitCounts(t, addr, 7)
	testwait.Until(t, "the application is ready and has committed", func() bool { return app.Ready() && app.metric(t, "commits_total") >= 2 })
	for name, want := range map[string]float64{"records_processed_total": 77, "assigned_tasks": 8, "active_tasks": 8, "standby_tasks": 0, "restored_records_total": 0} {
		testwait.Equal(t, name, want, func() float64 { return app.metric(t, name) })
	}
	app.stop(t)
	if app.Ready() || app.metric(t, "active_tasks") != 0 {
		t.Error("a stopped application is ready or has tasks")
	}
}

func TestAStandbyTakesOverWithoutRestoring(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	properties := client.Properties{"num.standby.replicas": "1"}
	first := startWordCount(t, addr, properties)
	second := startWordCount(t, addr, properties)
	testwait.Until(t, "both instances have tasks and standbys", func() bool {
		return first.Ready() && second.Ready() && first.metric(t, "standby_tasks") == 2 && second.metric(t, "standby_tasks") == 2
	})
	produceLines(t, addr, 1)
	awaitCounts(t, addr, 1)
	restored := func(r *running) float64 { return r.metric(t, "restored_records_total") }
	testwait.Until(t, "the standbys have all ten words", func() bool { return restored(first)+restored(second) == 10 })
	before := restored(second)
	first.stop(t)
	produceLines(t, addr, 1)
	awaitCounts(t, addr, 2)
	if after := restored(second); before == 0 || after != before {
		t.Errorf("the standby had applied %v records, and %v after taking over", before, after)
	}
}

func TestAStoreInMemoryIsRestoredAtEachStart(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	properties := client.Properties{"state.dir": t.TempDir()}
	for round := range 2 {
		app := startWordCount(t, addr, properties, streams.InMemory())
		produceLines(t, addr, 1)
		awaitCounts(t, addr, int64(round+1))
		testwait.Equal(t, "the restored records", float64(10*round), func() float64 { return app.metric(t, "restored_records_total") })
		app.stop(t)
	}
}

// A copy of the directory of a running instance is what a crash leaves.
func TestStateReachesTheDiskWithoutAStop(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	dir := t.TempDir()
	produceLines(t, addr, 1)
	startWordCount(t, addr, client.Properties{"state.dir": dir})
	awaitCounts(t, addr, 1)
	image := filepath.Join(t.TempDir(), "image")
	testwait.Until(t, "a copy of the directory has the stores", func() bool {
		check(t, os.RemoveAll(image))
		if tables, _ := filepath.Glob(filepath.Join(dir, "app", "pebble", "*.sst")); len(tables) == 0 || os.CopyFS(image, os.DirFS(dir)) != nil {
			return false
		}
		db, err := disk.Open(filepath.Join(image, "app", "pebble"), disk.Options{MemoryBytes: 1 << 20, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			return false // the copy was made during a flush
		}
		partitions, err := db.Partitions()
		check(t, err)
		check(t, db.Close())
		return len(partitions) == 4
	})
}

func TestTwoInstancesCannotShareAStateDirectory(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	properties := client.Properties{"state.dir": t.TempDir()}
	testwait.Until(t, "the first instance runs", startWordCount(t, addr, properties).Ready)
	startWordCount(t, addr, properties).failsWith(t, "each instance needs its own state.dir")
	produceLines(t, addr, 1)
	awaitCounts(t, addr, 1)
}

func (r *running) failsWith(t *testing.T, text string) {
	t.Helper()
	if err := r.wait(); err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("Run returned %v, want an error with %q", err, text)
	}
}

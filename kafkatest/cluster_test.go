package kafkatest

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
)

// clusterClient notices a new leader sooner than a client with default settings.
func clusterClient(t *testing.T, c *Cluster, more ...kgo.Opt) *kgo.Client {
	return newClient(t, c.Node(1), append(more, kgo.SeedBrokers(c.Addrs()...), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...)
}

func TestClusterKeepsRecordsThroughStopsAndCrashes(t *testing.T) {
	t.Parallel()
	// After all nodes crash, each waits for its old session to end.
	c := StartCluster(t, 3, Topic("a", 1), Config("broker.session.timeout.ms", "2000"), Config("broker.heartbeat.interval.ms", "200"))
	producer := clusterClient(t, c, kgo.DefaultProduceTopic("a"))
	var want []string
	write := func(value string) {
		t.Helper()
		if err := producer.ProduceSync(testwait.Context(t), kgo.StringRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
		want = append(want, value)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	write("first")
	for name, end := range map[string]func(*Node) error{"crash": (*Node).Crash, "stop": (*Node).Stop} {
		leader := c.Leader("a", 0)
		must(end(c.Node(leader)))
		write("after a leader's " + name)
		if c.Leader("a", 0) == leader {
			t.Errorf("node %d still leads after its %s", leader, name)
		}
		must(c.Node(leader).Restart())
		write("after the restart that followed its " + name)
	}
	for id := 1; id <= 3; id++ {
		must(c.Node(id).Crash())
	}
	if c.Controller() != -1 || c.Leader("a", 0) != -1 {
		t.Error("a cluster that is down has a controller or a leader")
	}
	for id := 1; id <= 3; id++ {
		must(c.Node(id).Restart())
	}
	write("after all crashed")
	consumer := clusterClient(t, c, kgo.ConsumeTopics("a"))
	var got []string
	for ctx := testwait.Context(t); len(got) < len(want) && ctx.Err() == nil; {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) || c.Node(c.Controller()) == nil {
		t.Errorf("read %q, want %q; controller %d", got, want, c.Controller())
	}
}

func TestClusterRefusesWhatItCannotRun(t *testing.T) {
	if _, err := OpenCluster(0); err == nil {
		t.Error("a cluster without nodes")
	}
	dir := Dir(t.TempDir())
	if err := StartCluster(t, 1, dir).Stop(); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenCluster(1, dir); err == nil {
		t.Error("a cluster on the data of an earlier one")
	}
}

package release

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// A cluster of 0.2 gets share groups only on request, and only when both nodes are upgraded.
// A share group keeps its place while the cluster goes back to that release and returns.
func TestShareGroupsAreEnabledAfterTheLastUpgrade(t *testing.T) {
	needLong(t)
	previous := numbered("0.2").binary(t)
	current := binary(t)
	c, err := kit.NewCluster(previous, t.TempDir(), kit.ClusterOptions{Combined: 1, Brokers: 1, Properties: []string{"share.coordinator.state.topic.num.partitions=2"}})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	check(t, c.CreateTopic("jobs", 1, 2))
	run := func(server kit.Server, ids ...int32) {
		for _, id := range ids {
			check(t, errors.Join(c.Node(id).Stop(), c.Node(id).Switch(server)))
			check(t, errors.Join(c.Start(), c.WaitFullISR()))
		}
	}
	tool := func(name string, args ...string) string {
		out, err := current.Tool(append([]string{name, "--bootstrap-server", c.Node(1).Address()}, args...)...)
		check(t, err)
		return out.Stdout + out.Stderr
	}
	expect := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Fatalf("got %q, want %q in it", got, want)
		}
	}
	enable := []string{"upgrade", "--feature", "share.version=2", "--feature", "streams.version=1"}

	run(current, 1)
	expect(tool("features", enable...), "Broker 2 does not serve share groups")
	check(t, c.Node(2).Stop())
	expect(tool("features", enable...), "Brokers [2] are not known to serve")
	run(current, 2)
	for line := range strings.Lines(tool("features", "describe")) {
		if strings.Contains(line, "share.version") || strings.Contains(line, "streams.version") {
			expect(line, "FinalizedVersionLevel: 0")
		}
	}
	expect(tool("features", enable...), "share.version was upgraded to 2")
	expect(tool("configs", "--alter", "--entity-type", "groups", "--entity-name", "workers", "--add-config", "share.auto.offset.reset=earliest"), "Completed")
	workOff(t, c, 0)

	expect(tool("features", "disable", "--feature", "share.version", "--feature", "streams.version"), "share.version was disabled")
	run(previous, 2, 1)
	run(current, 1, 2)
	expect(tool("features", enable...), "share.version was upgraded to 2")
	workOff(t, c, 10)
}

// workOff writes ten records, and checks that a share consumer gets exactly those. It accepts them.
func workOff(t *testing.T, c *kit.Cluster, first int64) {
	t.Helper()
	ctx := testwait.Context(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Addresses()...), kgo.DefaultProduceTopic("jobs"), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	check(t, err)
	defer cl.Close()
	var got, want []int64
	for i := range int64(10) {
		check(t, cl.ProduceSync(ctx, &kgo.Record{Value: []byte("job")}).FirstErr())
		want = append(want, first+i)
	}
	for len(got) < len(want) {
		fetches := cl.PollFetches(ctx)
		check(t, ctx.Err())
		for r := range fetches.RecordsAll() {
			got = append(got, r.Offset)
			r.Ack(kgo.AckAccept)
		}
	}
	check(t, cl.FlushAcks(ctx))
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("got offsets %v, want %v", got, want)
	}
	check(t, c.Await("a lag of 0", func() error {
		groups, err := kadm.NewClient(cl).DescribeShareGroupOffsets(ctx, "workers")
		if offset, ok := groups["workers"].Offsets["jobs"][0]; !ok || offset.Lag != 0 {
			return errors.Join(err, fmt.Errorf("got %+v", groups))
		}
		return nil
	}))
}

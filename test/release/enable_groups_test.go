package release

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestShareGroupsAreEnabledOnRequest opens the directories of the releases that formatted a cluster without share
// and streams groups. Once they are enabled, a share group works, and keeps its place across a restart.
func TestShareGroupsAreEnabledOnRequest(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, []release{numbered("0.1"), numbered("0.2")}, func(t *testing.T, r release) {
		node := openDirectory(t, b, r.file("stopped.tar.gz"))
		tool := func(name string, args ...string) string {
			return execute(t, node.Dir, append([]string{b.Binary, name, "--bootstrap-server", node.Address()}, args...)...)
		}
		createTopic(t, kadm.NewClient(newClient(t, node.Address())), "jobs", 1)
		features := tool("features", "describe")
		for _, feature := range []string{"share.version", "streams.version"} {
			_, rest, _ := strings.Cut(features, feature)
			if line, _, _ := strings.Cut(rest, "\n"); !strings.Contains(line, "FinalizedVersionLevel: 0") {
				t.Fatalf("%s is not at level 0:\n%s", feature, features)
			}
		}
		tool("features", "upgrade", "--feature", "share.version=2", "--feature", "streams.version=1")
		tool("configs", "--alter", "--entity-type", "groups", "--entity-name", "workers", "--add-config", "share.auto.offset.reset=earliest")
		workOff(t, node, 0)
		check(t, node.Stop())
		check(t, node.Start())
		workOff(t, node, 10)
	})
}

// workOff writes ten records, and checks that a share consumer gets exactly those. It accepts them.
func workOff(t *testing.T, node *kit.Node, first int64) {
	t.Helper()
	ctx := testwait.Context(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(node.Address()), kgo.DefaultProduceTopic("jobs"), kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"),
		kgo.FetchMaxWait(100*time.Millisecond))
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
	testwait.NoError(t, "a lag of 0", func() error {
		groups, err := kadm.NewClient(cl).DescribeShareGroupOffsets(ctx, "workers")
		if offset, ok := groups["workers"].Offsets["jobs"][0]; !ok || offset.Lag != 0 {
			return errors.Join(err, fmt.Errorf("got %+v", groups))
		}
		return nil
	})
}

package release

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// A broker of 0.2 that leads a tiered topic makes the next leader delete its remote segments.
// Node 1 has both roles, and node 2 is a broker that is upgraded and downgraded.
func TestReleaseWithoutTieringIsKeptOut(t *testing.T) {
	needLong(t)
	previous := numbered("0.2").binary(t)
	current := binary(t)
	tiering := kit.TieredDirectory(t.TempDir(), 1)
	c, err := kit.NewCluster(current, t.TempDir(), kit.ClusterOptions{Combined: 1, Brokers: 1,
		Properties: []string{"initial.broker.registration.timeout.ms=10000"}, Servers: map[int32]kit.Server{2: previous}, NodeProperties: map[int32][]string{1: tiering}})
	check(t, err)
	second := c.Node(2)
	c.Node(1).EndWith(t)
	second.EndWith(t)
	check(t, c.Start())
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Node(1).Address()), kgo.DefaultProduceTopic("tiered"),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
	check(t, err)
	defer cl.Close()
	admin := kadm.NewClient(cl)

	// The old broker blocks tiering, also after it has stopped.
	for range 2 {
		resp, err := admin.CreateTopic(t.Context(), 1, 1, map[string]*string{"remote.storage.enable": new("true")}, "tiered")
		if !errors.Is(err, kerr.InvalidConfig) || !strings.Contains(resp.ErrMessage, "brokers [2]") {
			t.Fatalf("got %v: %s", err, resp.ErrMessage)
		}
		check(t, second.Stop())
	}

	without, err := os.ReadFile(second.Properties())
	check(t, err)
	restart := func(server kit.Server, properties []byte) {
		check(t, errors.Join(second.Stop(), second.Switch(server), os.WriteFile(second.Properties(), properties, 0o644)))
		check(t, second.Launch())
	}
	with := append(slices.Clone(without), strings.Join(tiering, "\n")...)
	restart(current, with)
	check(t, c.WaitBrokers())
	check(t, c.CreateTopic("tiered", 1, 2, "remote.storage.enable=true", "segment.bytes=1048576", "local.retention.bytes=1"))
	const records = 4000
	for i := range records {
		cl.Produce(t.Context(), &kgo.Record{Value: fmt.Appendf(nil, "%01000d", i)}, nil)
	}
	check(t, cl.Flush(t.Context()))
	check(t, c.Await("the deletion of uploaded segments", func() error {
		start, err := kit.LocalStart(filepath.Join(second.DataDir(), "tiered-0"))
		if err == nil && start == 0 {
			err = errors.New("the local log starts at 0")
		}
		return err
	}))

	// The old broker is refused, and gives up.
	restart(previous, without)
	check(t, c.Await("the end of the old broker", func() error {
		if second.Crashed() == nil {
			return errors.New("it runs")
		}
		return nil
	}))
	testwait.Contains(t, logOf(t, c.Node(1)), "would destroy tiered topics such as 'tiered'")

	// Upgraded again, the same directory serves everything as the only replica.
	_ = second.Kill() // it has ended
	restart(current, with)
	check(t, errors.Join(c.WaitBrokers(), c.WaitFullISR()))
	check(t, c.Await("the reassignment", func() error {
		_, err := admin.AlterPartitionAssignments(t.Context(), kadm.AlterPartitionAssignmentsReq{"tiered": {0: {2}}})
		if leader, leaderErr := c.Leader("tiered", 0); leader != second {
			return errors.Join(err, leaderErr, errors.New("node 2 does not lead"))
		}
		return nil
	}))
	reader, err := kgo.NewClient(kgo.SeedBrokers(second.Address()), kgo.ConsumeTopics("tiered"))
	check(t, err)
	defer reader.Close()
	ctx := testwait.Context(t)
	for next := 0; next < records; {
		fetches := reader.PollFetches(ctx)
		check(t, ctx.Err())
		for _, r := range fetches.Records() {
			if r.Offset != int64(next) || string(r.Value) != fmt.Sprintf("%01000d", next) {
				t.Fatalf("got offset %d, want %d", r.Offset, next)
			}
			next++
		}
	}
}

package mixed

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const absenceTopic = "compacted"

// followerFetchWait is the default of replica.fetch.wait.max.ms.
const followerFetchWait = 500 * time.Millisecond

// TestNothingReturnsAfterALongAbsence stops a follower while a key is deleted and a transaction is
// aborted. It returns after the leader has removed the tombstone and the marker, and then leads.
func TestNothingReturnsAfterALongAbsence(t *testing.T) {
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	check(t, err)
	t.Run("barnabas", func(t *testing.T) { testLongAbsence(t, barnabas, barnabas) })
	t.Run("apache", func(t *testing.T) {
		apache, err := kit.InstallApache()
		check(t, err)
		testLongAbsence(t, barnabas, apache)
	})
}

func testLongAbsence(t *testing.T, barnabas, leading kit.Server) {
	c, err := kit.NewCluster(barnabas, t.TempDir(), kit.ClusterOptions{
		Controllers: 1, Brokers: 2, Servers: map[int32]kit.Server{2: leading},
		Properties: []string{
			"log.cleanup.policy=compact", "log.cleaner.delete.retention.ms=2000", "log.roll.ms=200", "log.cleaner.min.cleanable.ratio=0",
			"log.cleaner.backoff.ms=200", "transaction.state.log.num.partitions=1", "log.initial.task.delay.ms=0",
		},
	})
	check(t, err)
	c.EndWith(t)
	check(t, c.Start())
	leader := c.Node(2)
	absent := c.Node(3)
	createLedBy(t, leader, absent, []string{absenceTopic})
	plain := absenceClient(t, leader)
	transactional := absenceClient(t, leader, kgo.TransactionalID("absence"))
	put := func(client *kgo.Client, key string, value []byte) {
		check(t, client.ProduceSync(t.Context(), &kgo.Record{Key: []byte(key), Value: value}).FirstErr())
	}
	value := []byte("value")
	put(plain, "kept", value)
	put(plain, "deleted", value)
	check(t, transactional.BeginTransaction())
	put(transactional, "aborted", value)
	check(t, absent.Stop())
	// The follower's last fetch may still wait on the leader. If it returned the tombstone, the leader would
	// take the follower for one that catches up, and keep all tombstones for an hour.
	time.Sleep(4 * followerFetchWait)

	put(plain, "deleted", nil)
	check(t, transactional.EndTransaction(t.Context(), kgo.TryAbort))
	check(t, c.Await("the removal of the tombstone and the marker", func() error {
		check(t, transactional.BeginTransaction())
		put(transactional, "last", value)
		check(t, transactional.EndTransaction(t.Context(), kgo.TryCommit))
		records := readAbsenceTopic(t, leader, kgo.KeepControlRecords())
		if len(records) < 2 || records[1].Offset <= 4 {
			return fmt.Errorf("the leader has %d records, and not only the first of offsets 0 to 4", len(records))
		}
		return nil
	}))
	put(plain, "last", value)

	check(t, absent.Start())
	check(t, c.WaitFullISR())
	check(t, leader.Stop())
	var keys []string
	for _, r := range readAbsenceTopic(t, absent, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords()) {
		if !r.Attrs.IsControl() {
			keys = append(keys, string(r.Key))
		}
	}
	keys = slices.Compact(keys)
	if !slices.Equal(keys, []string{"kept", "last"}) {
		t.Errorf("the new leader serves the keys %q", keys)
	}
}

func absenceClient(t *testing.T, n *kit.Node, opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(n.Address()), kgo.DefaultProduceTopic(absenceTopic), kgo.MetadataMinAge(100*time.Millisecond))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// readAbsenceTopic reads the topic up to its high watermark.
func readAbsenceTopic(t *testing.T, n *kit.Node, opts ...kgo.Opt) (records []*kgo.Record) {
	ctx := testwait.Context(t)
	client := absenceClient(t, n, append(opts, kgo.ConsumeTopics(absenceTopic))...)
	defer client.PauseFetchTopics(absenceTopic)
	for end := int64(-1); end < 0 || records[len(records)-1].Offset < end-1; {
		fetches := client.PollFetches(ctx)
		check(t, fetches.Err())
		records = append(records, fetches.Records()...)
		fetches.EachPartition(func(p kgo.FetchTopicPartition) { end = p.HighWatermark })
	}
	return records
}

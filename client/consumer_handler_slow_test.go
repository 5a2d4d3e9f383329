package client_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// slowDatabase counts the inserts of each record. Until it is released, each takes a while.
type slowDatabase struct {
	released chan struct{}

	mu      sync.Mutex
	inserts map[[2]int64]int // by partition and offset; guarded by mu
	total   int64            // guarded by mu
}

func newSlowDatabase() *slowDatabase {
	return &slowDatabase{released: make(chan struct{}), inserts: map[[2]int64]int{}}
}

func (d *slowDatabase) insert(ctx context.Context, r *client.Record) error {
	select {
	case <-time.After(100 * time.Millisecond): // the work; the tests pass with any duration
	case <-d.released:
	case <-ctx.Done():
		return ctx.Err()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.inserts[[2]int64{int64(r.Partition), r.Offset}]++
	d.total++
	return nil
}

func (d *slowDatabase) counts() (distinct, total int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return int64(len(d.inserts)), d.total
}

// consumeInBackground runs Consume until stop is called.
func consumeInBackground(t *testing.T, c *client.Consumer, handle func(context.Context, *client.Record) error) (stop func()) {
	ctx, cancel := context.WithCancel(testwait.Context(t))
	ended := make(chan error, 1)
	go func() { ended <- c.Consume(ctx, handle) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-ended; !errors.Is(err, context.Canceled) {
			t.Errorf("Consume ended with %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// The first poll of each test has records for longer than a test may wait.
func startWithLongPoll(t *testing.T) (node *kafkatest.Node, records int64) {
	const perPartition = 2000
	node = testnode.Start(t, quickGroups(kafkatest.Topic("a", 2))...)
	writeTo(t, with(node), a0, make([]string, perPartition)...)
	writeTo(t, with(node), a1, make([]string, perPartition)...)
	return node, 2 * perPartition
}

func TestSlowHandlerIsCommittedWithinAPoll(t *testing.T) {
	t.Parallel()
	node, _ := startWithLongPoll(t)
	for _, automatic := range []string{"true", "false"} {
		t.Run("auto-commit "+automatic, func(t *testing.T) {
			t.Parallel()
			db := newSlowDatabase()
			consumer := readerOfA(t, node, "enable.auto.commit", automatic, "auto.commit.interval.ms", "1", "max.poll.records", "4000")
			consumeInBackground(t, consumer, db.insert)
			testwait.Until(t, "some records are committed", func() bool {
				commit := committedRecords(t, node, t.Name())
				if finished, _ := db.counts(); commit > finished {
					t.Fatalf("%d records are committed, and %d finished", commit, finished)
				}
				return commit > 0
			})
		})
	}
}

func TestRebalanceWithinAPollNeitherLosesNorRepeatsRecords(t *testing.T) {
	withEachProtocol(t, func(t *testing.T, member func(...string) client.Properties) {
		for name, setup := range commitSetups {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				node, records := startWithLongPoll(t)
				db := newSlowDatabase()
				join := func() (*client.Consumer, func()) {
					c := setup.subscribe(t, and(member(node.Addr()), "max.poll.records", "4000"))
					return c, consumeInBackground(t, c, db.insert)
				}
				first, stopFirst := join()
				testwait.Until(t, "the first member is at work", func() bool {
					finished, _ := db.counts()
					return finished > 0
				})
				second, stopSecond := join()
				testwait.Until(t, "each member has a partition", func() bool { return len(first.Assignment()) == 1 && len(second.Assignment()) == 1 })
				close(db.released)
				testwait.Equal(t, "the finished records", records, func() int64 {
					finished, _ := db.counts()
					return finished
				})
				stopFirst()
				stopSecond()
				_, inserts := db.counts()
				expectEqual(t, "the inserts", inserts, records)
				expectEqual(t, "committed", committedRecords(t, node, "g"), records)
			})
		}
	})
}

func TestHandlerThatOutlastsItsMembershipLosesNoRecord(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	consumer := readerOfA(t, node, "max.poll.interval.ms", "1000", "heartbeat.interval.ms", "20")
	var seen []int64
	failsWith(t, consumer.Consume(testwait.Context(t), func(ctx context.Context, r *client.Record) error {
		seen = append(seen, r.Offset)
		if len(seen) > 1 {
			return errDatabaseDown
		}
		testwait.Until(t, "the member has left its group", func() bool { return errors.Is(consumer.CommitSync(ctx, nil), client.ErrCommitFailed) })
		return nil
	}), errDatabaseDown)
	expectEqual(t, "the offsets", seen, []int64{0, 0})
}

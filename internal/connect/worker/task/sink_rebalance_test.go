package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/client"
	"barnabas/connect"
)

const (
	quickHeartbeats = "consumer.heartbeat.interval.ms=50"
	cooperative     = "consumer.partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
)

// recordCalls returns a function that lists the calls of OpenSink, Flush and Close. It suits one task.
func (w *world) recordCalls() func() string {
	var calls []string
	var current connect.SinkTask
	record := func(call string) { w.locked(func() { calls = append(calls, call) }) }
	w.open = func(task connect.SinkTask) error {
		current = task
		record("open")
		return nil
	}
	w.flush = func(read client.Offsets) (client.Offsets, error) {
		record(fmt.Sprint("flush,closing=", current.Closing()))
		return read, nil
	}
	w.close = func() { record("close") }
	return func() (all string) {
		w.locked(func() { all = strings.Join(calls, " ") })
		return all
	}
}

// With uncommitted records, the check of ownership before each call also prevents the flush. An idle sink has no such check.
func TestSinkThatHasLostItsPartitionsIsClosedWithoutAFlush(t *testing.T) {
	t.Parallel()
	for name, values := range map[string][]string{"uncommitted": {"a"}, "idle": nil} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, false, onDemand, quickHeartbeats)
			w.produce("data", 0, values...)
			calls := w.recordCalls()
			task := w.start(sinkConfig())
			awaitOpened := func(times int) {
				w.await("an open sink", func() bool { return strings.Count(calls(), "open") == times })
				w.awaitReceived(strings.Join(slices.Repeat(values, times), " "))
			}
			awaitOpened(1)
			must(t, w.runner.withAdmin(w.connection(), func(admin *client.Admin) error {
				groups, err := admin.DescribeConsumerGroups(t.Context(), "connect-snk")
				return errors.Join(err, admin.RemoveMembersFromConsumerGroup(t.Context(), "connect-snk", "", groups["connect-snk"].Members...))
			}))
			awaitOpened(2)
			task.Stop()
			if got := calls(); got != "open close open flush,closing=true close" {
				t.Errorf("the calls are %q", got)
			}
		})
	}
}

// After a rebalance each partition continues at what the last flush made durable, whether it has
// moved or stayed. A durable offset of 0 stands for a flush that returns nothing.
func TestRebalanceContinuesAtTheResultOfTheLastFlush(t *testing.T) {
	t.Parallel()
	for durable := range int64(2) {
		t.Run(fmt.Sprint(durable), func(t *testing.T) {
			w := newWorld(t, false, onDemand, quickHeartbeats, cooperative)
			first := map[int32]int64{}
			w.put = func(_ context.Context, task connect.SinkTask, records []connect.Record) error {
				w.locked(func() {
					if _, seen := first[*records[0].Partition]; !seen && len(task.Partitions()) == 1 {
						first[*records[0].Partition] = records[0].Origin.Offset
					}
				})
				return nil
			}
			w.flush = func(read client.Offsets) (client.Offsets, error) {
				if durable == 0 {
					return nil, nil
				}
				for p := range read {
					read[p] = client.At(durable)
				}
				return read, nil
			}
			w.start(sinkConfig("topics=two"))
			for _, want := range []string{"x x", "x x x x"} {
				w.produce("two", 0, "x")
				w.produce("two", 1, "x")
				w.awaitReceived(want)
			}
			w.start(sinkConfig("topics=two"))
			var got map[int32]int64
			w.await("both partitions", func() bool {
				w.locked(func() { got = maps.Clone(first) })
				return len(got) == 2
			})
			if got[0] != durable || got[1] != durable {
				t.Errorf("the partitions continue at %v", got)
			}
		})
	}
}

func TestFlushThatFailsInARebalanceFailsTheTask(t *testing.T) {
	w := newWorld(t, false, onDemand, quickHeartbeats)
	w.produce("data", 0, "a")
	var failed atomic.Bool
	w.flush = func(read client.Offsets) (client.Offsets, error) {
		if failed.Swap(true) {
			return nil, nil
		}
		return read, connect.Fatal(errors.New("disk full"))
	}
	w.start(sinkConfig())
	w.awaitReceived("a")
	w.start(sinkConfig())
	w.awaitStatus(Failed, "disk full")
	w.expectNoSinkOffset()
}

func TestSinkLearnsOfAFailedCommitAndMayMoveItsOffsetBack(t *testing.T) {
	w := newWorld(t, false, onDemand)
	w.produce("data", 0, "a", "b")
	w.put = func(ctx context.Context, task connect.SinkTask, _ []connect.Record) error {
		if task.Commit(ctx, client.Offsets{data: {Offset: 2, Metadata: strings.Repeat("x", 5000)}}) == nil {
			t.Error("metadata that the broker refuses counts as committed")
		}
		return task.Commit(ctx, client.Offsets{data: client.At(2)})
	}
	w.flush = func(client.Offsets) (client.Offsets, error) { return client.Offsets{data: client.At(1)}, nil }
	task := w.start(sinkConfig())
	w.awaitReceived("a b")
	task.Stop()
	if got := w.offset(sinkConfig()); got != "1" {
		t.Errorf("the offset is %q", got)
	}
}

package share

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/broker/share/inflight"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// storeDeliveries stores that the first records of a partition were delivered count times.
func (b *bench) storeDeliveries(partition int32, records int, count int16) {
	b.logs[partition].append(records)
	code := b.store.merge(partition, sharestate.State{
		StateEpoch: 2,
		Batches:    []sharestate.Batch{{Last: kafka.Offset(records - 1), State: sharestate.Available, Count: count}},
	})
	if code != kafka.ErrNone {
		b.t.Fatal(code)
	}
}

// A record that crashes its consumer must not take a record of another partition along.
func TestALastDeliveryIsAloneInItsResponse(t *testing.T) {
	b := newBench(t)
	b.storeDeliveries(0, 1, 4)
	b.storeDeliveries(1, 1, 4)
	b.logs[2].append(3)
	a := b.member("a")
	a.send(from(0, 1, 2)).want("0:0-0#5")
	a.send().want("1:0-0#5")
	a.send().want("2:0-2#1")
}

func TestBusyPartitionsDoNotStarveALastDelivery(t *testing.T) {
	b := newBench(t)
	b.logs[0].append(1)
	b.storeDeliveries(1, 1, 4)
	b.logs[2].append(1)
	a := b.member("a")
	a.send(from(0, 1, 2)).want("0:0-0#1")
	b.logs[0].append(1)
	a.send().want("1:0-0#5")
	a.send().want("0:1-1#1 2:0-0#1")
}

// logLines receives the lines of a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func TestRecordsAtTheDeliveryLimitAreReported(t *testing.T) {
	lines := make(logLines, 100)
	b := newBench(t, func(o *Options) {
		o.Log = slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{Level: slog.LevelWarn}))
		o.TopicName = func(kafka.UUID) string { return "jobs" }
	})
	wantLine := func(want string) {
		t.Helper()
		if got := testwait.Receive(t, "a warning", lines); !strings.Contains(got, "group=g topic=jobs partition=0 "+want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	b.storeDeliveries(0, 5, 4)
	a := b.member("a")
	for i, ackType := range []int8{inflight.Release, inflight.Release, inflight.Reject, inflight.Release} {
		a.send(from(0)).want(fmt.Sprintf("0:%d-%d#5", i, i))
		a.send(ack(kafka.Offset(i), kafka.Offset(i), ackType), onlyAcks).want("")
	}
	wantLine("records=1 lowestOffset=0 highestOffset=0")
	b.pass(exhaustedLogInterval)
	wantLine("records=2 lowestOffset=1 highestOffset=3")
	a.send().want("0:4-4#5")
	a.disconnect()
	wantLine("records=1 lowestOffset=4 highestOffset=4")

	testwait.Until(b.t, "the share partition leaves memory", func() bool { return b.Stats().Partitions == 0 })
	if got := b.Exhaustions()[sharestate.Key{Group: "g"}]; got.Exhausted != (inflight.Exhausted{Records: 4, Highest: 4}) {
		t.Errorf("got %+v", got)
	}
	b.nanos.Add(int64(exhaustionMemory) + 1)
	if got := b.Exhaustions(); len(got) > 0 {
		t.Errorf("after a day: %+v", got)
	}
}

package backlogtest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed")
	seeds     = flag.Uint64("seeds", 0, "the number of seeds; by default each test has its own")
	visits    = flag.Int("visits", 6000, "the number of visits in the day")
)

func TestBacklogGivesTheResultsOfLiveInput(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+cmp.Or(*seeds, 4); seed++ {
		// Twelve seeds in a row have all combinations.
		threads := 1 + int(seed%4)
		instances := 1 + int(seed%3)
		t.Run(fmt.Sprintf("seed=%d,threads=%d,instances=%d", seed, threads, instances), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			var topics []kafkatest.Option
			for _, name := range []string{"visits", "payments", "badges", "logins", "levels"} {
				topics = append(topics, kafkatest.Topic(name, partitions))
			}
			addr := testnode.Start(t, append(topics, kafkatest.Topic("out", 1))...).Addr()
			d := newDay(random, *visits)
			produce(t, addr, d.records)
			var crashes atomic.Int64
			for range instances {
				keepRunning(t, planRuns(t, random, addr, threads, *visits/instances), &crashes)
			}
			awaitResults(t, addr, d.results(), d.end)
			t.Logf("%d crashes", crashes.Load())
		})
	}
}

// planRuns returns the runs of one instance: two that crash, and one that does not. Some lose their state.
func planRuns(t *testing.T, random *rand.Rand, addr string, threads, share int) (runs []instance) {
	dir := t.TempDir()
	for run := range 3 {
		if random.IntN(3) == 0 {
			dir = t.TempDir()
		}
		in := instance{Properties: client.Properties{
			"application.id": "app", "bootstrap.servers": addr, "state.dir": dir, "processing.guarantee": "exactly_once_v2",
			"num.stream.threads": fmt.Sprint(threads), "num.standby.replicas": fmt.Sprint(random.IntN(2)),
			"session.timeout.ms": "6000", "heartbeat.interval.ms": "50", "transaction.timeout.ms": "10000",
			// Small steps, so that the tasks commit many times within the day.
			"commit.interval.ms": "10", "main.consumer.max.poll.records": "100", "main.consumer.max.partition.fetch.bytes": "2000",
		}}
		if run < 2 {
			in.CrashAfter = 1 + random.Int64N(int64(share/2))
		}
		runs = append(runs, in)
	}
	return runs
}

func produce(t *testing.T, addr string, records []client.ProducerRecord) {
	t.Helper()
	p, err := client.NewProducer(client.Properties{"bootstrap.servers": addr, "batch.size": "1000"})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range records {
		p.Send(t.Context(), r, func(_ client.RecordMetadata, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	if err := errors.Join(p.Flush(t.Context()), p.Close()); err != nil {
		t.Fatal(err)
	}
}

// readOutput passes the committed output to done until it returns true.
func readOutput(t *testing.T, addr string, done func(*client.Record) bool) error {
	c, err := client.NewConsumer(client.Properties{"bootstrap.servers": addr, "isolation.level": "read_committed", "auto.offset.reset": "earliest"})
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	for err = c.Assign(client.TopicPartition{Topic: "out"}); err == nil; {
		ctx, cancel := context.WithTimeout(t.Context(), testwait.Limit)
		var records client.Records
		records, err = c.Poll(ctx)
		cancel()
		for r := range records.All() {
			if done(r) {
				return nil
			}
		}
	}
	return err
}

// awaitResults reads the committed output until it has every missing result, and fails at any other
// whose timestamp is not after end.
func awaitResults(t *testing.T, addr string, missing map[string]int, end time.Time) {
	t.Helper()
	err := readOutput(t, addr, func(r *client.Record) bool {
		line := string(r.Value)
		if r.Timestamp.After(end) {
			return false
		}
		if missing[line] == 0 {
			t.Fatalf("the model does not have the result %q, or not again; it has %q", line, similar(missing, line))
		}
		missing[line]--
		if missing[line] == 0 {
			delete(missing, line)
		}
		return len(missing) == 0
	})
	if err != nil {
		lines := slices.Sorted(maps.Keys(missing))
		t.Fatalf("%d results are missing, such as %q and %q: %v", len(lines), lines[0], lines[len(lines)-1], err)
	}
}

// similar returns the lines that differ from line only in the last word.
func similar(lines map[string]int, line string) []string {
	prefix := line[:strings.LastIndex(line, " ")+1]
	return slices.DeleteFunc(slices.Sorted(maps.Keys(lines)), func(other string) bool { return !strings.HasPrefix(other, prefix) || strings.Count(prefix, " ") < 2 })
}

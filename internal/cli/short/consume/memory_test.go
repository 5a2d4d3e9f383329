package consume_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

// liveBytes counts the bytes of the objects that are in use. The second collection empties the pools.
func liveBytes() int64 {
	runtime.GC()
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// heapWatcher is an output that keeps the first word of each line, and the most live bytes at a write.
type heapWatcher struct {
	words []string
	most  int64
}

func (w *heapWatcher) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		word, _, _ := bytes.Cut(line, []byte(" "))
		w.words = append(w.words, string(word))
	}
	w.most = max(w.most, liveBytes())
	return len(p), nil
}

func TestHighlyCompressedRecordsStayWithinTheMemoryLimit(t *testing.T) {
	// The large records take 128 MiB, and a few kilobytes in the log.
	const partitions, largeBytes = 64, 2 << 20
	// Two responses, each with its last batch, and the output; and then the records of --last.
	const limit, limitOfLast = 32 << 20, 64 << 20
	c := start(t, partitions)
	producer := c.newProducer(client.Properties{"compression.type": "zstd", "linger.ms": "10000", "batch.size": "4000000", "max.request.size": "4000000"})
	var small, large []string
	for p := range int32(partitions) {
		small = append(small, fmt.Sprint("small", p))
		large = append(large, fmt.Sprint("large", p))
		send := func(timestampMs int32, value string) {
			record := client.ProducerRecord{Topic: "t", Partition: &p, Timestamp: time.UnixMilli(int64(timestampMs)), Value: []byte(value)}
			producer.Send(t.Context(), record, nil)
		}
		send(1000+p, small[p]+" x")
		send(3000-p, large[p]+strings.Repeat(" ", largeBytes))
		check(producer.Flush(t.Context()))
	}
	slices.Reverse(large) // oldest first
	all := slices.Concat(small, large)
	for _, test := range []struct {
		args  string
		want  []string
		limit int64
	}{
		{args: "t", want: all, limit: limit},
		// Each partition is complete while the consumer still has its large record.
		{args: "t --until @2 -X max.poll.records=1", want: small, limit: limit},
		{args: "t --until @2 -X max.poll.records=1 -g g", want: small, limit: limit},
		{args: "t --last 100", want: all[len(all)-100:], limit: limitOfLast},
		{args: "t --last 64 -n 20", want: large[:20], limit: limitOfLast},
	} {
		before := liveBytes()
		out := &heapWatcher{}
		if stderr, exit := c.runTo(testwait.Context(t), out, withTimes(test.args)...); exit != 0 {
			t.Fatalf("%s: exit %d: %s", test.args, exit, stderr)
		}
		if used := out.most - before; used > test.limit {
			t.Errorf("%s: %d MiB are in use, want at most %d", test.args, used>>20, test.limit>>20)
		}
		if !strings.Contains(test.args, "--last") { // the partitions come in any order
			slices.Sort(out.words)
			test.want = slices.Sorted(slices.Values(test.want))
		}
		if !slices.Equal(out.words, test.want) {
			t.Errorf("%s: got %q, want %q", test.args, out.words, test.want)
		}
	}
}

package catalog

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// uploads returns the records of n segments of 100 offsets, in ten leader epochs, and their leader.
func uploads(t testing.TB, n int) ([][]byte, remotelog.View) {
	f := newFixture(t)
	var values [][]byte
	var history []kafka.EpochStart
	for i := range n {
		s := f.segment(kafka.Offset(i+1)*100, i*10/n, i*100)
		if len(history) <= i*10/n {
			history = append(history, s.Epochs[0])
		}
		values = append(values, must(EncodeSegment(s)))
		s.State = remotelog.CopyFinished
		values = append(values, must(EncodeUpdate(s)))
	}
	end := kafka.Offset(n) * 100
	return values, leader(history, end-100, end, end+10)
}

func replayed(values [][]byte) *Catalog {
	c := New()
	for _, value := range values {
		must(c.Replay(value))
	}
	return c
}

func filled(t testing.TB, n int) (*fixture, remotelog.View) {
	values, v := uploads(t, n)
	return &fixture{Catalog: replayed(values), t: t, uploaded: uint64(n)}, v
}

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func bytesPerSegment(values [][]byte) int {
	before := liveBytes()
	c := replayed(values)
	after := liveBytes()
	runtime.KeepAlive(c)
	runtime.KeepAlive(values)
	return (after - before) / (len(values) / 2)
}

// The map of ids has just grown at this size.
func TestASegmentTakesAtMost200Bytes(t *testing.T) {
	values, _ := uploads(t, 16000)
	if size := bytesPerSegment(values); size > 200 {
		t.Errorf("a segment takes %d bytes", size)
	}
}

func benchmarkSizes(b *testing.B, run func(b *testing.B, n int)) {
	for _, n := range []int{100_000, 1_000_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) { run(b, n) })
	}
}

func BenchmarkReplay(b *testing.B) {
	benchmarkSizes(b, func(b *testing.B, n int) {
		values, _ := uploads(b, n)
		for b.Loop() {
			replayed(values)
		}
		b.ReportMetric(float64(bytesPerSegment(values)), "B/segment")
	})
}

func BenchmarkFind(b *testing.B) {
	benchmarkSizes(b, func(b *testing.B, n int) {
		f, v := filled(b, n)
		var offset kafka.Offset
		for b.Loop() {
			offset = (offset + 7654321) % v.History.LocalStart
			must(f.Find(v.History, offset))
		}
	})
}

// BenchmarkPlan plans for a log that is just within both limits of retention.
func BenchmarkPlan(b *testing.B) {
	benchmarkSizes(b, func(b *testing.B, n int) {
		f, v := filled(b, n)
		v.AllInSync = true
		v.Policy.Retention = time.Hour
		v.Policy.RetentionBytes = int64(v.History.LogEnd)
		for b.Loop() {
			f.Plan(v, 0)
		}
	})
}

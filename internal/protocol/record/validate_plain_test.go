package record

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
)

// checkPlain fails if acceptPlain and walk disagree about a batch, and reports whether acceptPlain accepts it.
func checkPlain(t *testing.T, batch Batch, o *ValidateOptions) bool {
	t.Helper()
	slow := &validator{opts: o, batch: batch, consecutive: true, maxTimestamp: kafka.NoTimestamp}
	highest, got := acceptPlain(batch, o)
	refusal := slow.walk()
	slow.walker.Close()
	if want := refusal == nil && slow.consecutive; got != want || (got && highest != slow.maxTimestamp) {
		t.Fatalf("accepted %v with timestamp %d, want %v with %d (%v): %x", got, highest, want, slow.maxTimestamp, refusal, batch)
	}
	return got
}

func TestPlainBatchesAreJudgedAsAnyOther(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	field := func() []byte {
		if n := []int{-1, 0, 1, 63, 64, 200, 8191, 8192}[rng.IntN(8)]; n >= 0 {
			return bytes.Repeat([]byte{byte(rng.IntN(3))}, n)
		}
		return nil
	}
	counts := map[bool]int{}
	for range 400 {
		o := &ValidateOptions{Now: 1e12, TimestampBeforeMaxMs: 1 << 20, TimestampAfterMaxMs: 1 << 20,
			Compacted: rng.IntN(8) == 0, TimestampType: TimestampType(rng.IntN(2))}
		records := make([]Record, 1+rng.IntN(4))
		for i := range records {
			records[i] = Record{Timestamp: o.Now + []int64{0, 0, 1, -70, 9000, 1 << 20, 1<<20 + 1}[rng.IntN(7)], Key: field(), Value: field()}
			if rng.IntN(4) == 0 {
				records[i].Headers = MakeHeaders(RecordHeader{Key: []byte("h"), Value: field()})
			}
		}
		batch := batchOf(t, BatchOptions{}, records...)
		counts[checkPlain(t, batch, o)]++
		for range 100 { // the numbers of the first and the last record are near the ends
			at := HeaderSize + rng.IntN(min(12, len(batch)-HeaderSize))
			if rng.IntN(2) == 0 {
				at = len(batch) - 1 - (at - HeaderSize)
			}
			old := batch[at]
			batch[at] = []byte{0, 1, 2, 3, 0x80, 0xff, old ^ 1<<rng.IntN(8)}[rng.IntN(7)]
			counts[checkPlain(t, batch, o)]++
			batch[at] = old
		}
	}
	if counts[true] < 1000 || counts[false] < 1000 {
		t.Errorf("the cases are one-sided: %v", counts)
	}
}

func TestPlainBatchesNearTheLimitsOfTimestamps(t *testing.T) {
	const limit = 20_000
	value := bytes.Repeat([]byte{'v'}, 20)
	for _, now := range []int64{0, 1e12} {
		for _, before := range []int64{limit, math.MaxInt64} {
			o := &ValidateOptions{Now: now, TimestampBeforeMaxMs: before, TimestampAfterMaxMs: limit}
			for _, edge := range []int64{now - limit, now + limit, kafka.NoTimestamp, math.MinInt64, math.MaxInt64, math.MinInt64 + now} {
				for _, delta := range []int64{-8193, -8192, -1, 0, 1, 8191, 8192} {
					batch := batchOf(t, BatchOptions{}, Record{Timestamp: 1e6, Value: value}, Record{Timestamp: 1e6 + delta, Value: value})
					for _, beyond := range []int64{-1, 0, 1} {
						binary.BigEndian.PutUint64(batch[posBaseTimestamp:], uint64(edge+beyond-delta))
						checkPlain(t, batch, o)
					}
				}
			}
		}
	}
}

func TestPlainBatchWithOffsetsOfThreeBytes(t *testing.T) {
	records := slices.Repeat([]Record{{Timestamp: 5, Value: []byte("a value")}}, 8200)
	if !checkPlain(t, batchOf(t, BatchOptions{}, records...), &ValidateOptions{TimestampBeforeMaxMs: 1e6, TimestampAfterMaxMs: 1e6}) {
		t.Error("the batch was not accepted")
	}
}

func FuzzPlain(f *testing.F) {
	valid := batchOf(f, BatchOptions{}, keyed(5, "k", "v"), keyed(900, "key", "value"), keyed(7, "k", strings.Repeat("v", 70)))
	f.Add([]byte(valid.Payload()), uint8(2))
	f.Fuzz(func(t *testing.T, payload []byte, count uint8) {
		batch := append(Batch(bytes.Clone(valid[:HeaderSize])), payload...)
		put32(8, uint32(len(batch)-12))(batch)
		put32(57, uint32(count)+1)(batch)
		for _, limit := range []int64{1000, 1e6} {
			checkPlain(t, batch, &ValidateOptions{TimestampBeforeMaxMs: limit, TimestampAfterMaxMs: limit})
			checkPlain(t, batch, &ValidateOptions{TimestampBeforeMaxMs: limit, TimestampAfterMaxMs: limit, Compacted: true})
		}
	})
}

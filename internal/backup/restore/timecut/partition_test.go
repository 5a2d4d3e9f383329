package timecut

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// The outage of these tests lasts from second 1,000 to second 2,000.
var testBounds = timeBounds{since: 1_000_000, at: 1_500_000, until: 2_000_000}

// outageLog builds the batches of a partition, and cuts them.
type outageLog struct {
	t   *testing.T
	cut *partitionCut
	end kafka.Offset
}

func newOutageLog(t *testing.T) *outageLog {
	saved := state.Partition{Extents: []state.Extent{{Copy: 1}}}
	return &outageLog{t: t, cut: newPartitionCut(state.PartitionID{}, saved, saved, testBounds)}
}

func (l *outageLog) add(options record.BatchOptions, records ...record.Record) {
	l.t.Helper()
	options.BaseOffset = l.end
	builder := record.NewBuilder(options)
	for _, r := range records {
		builder.Append(r)
	}
	batch, err := builder.Build()
	if err == nil {
		err = l.cut.addBatches(batch)
	}
	if err != nil {
		l.t.Fatal(err)
	}
	l.end += kafka.Offset(len(records))
}

func TestTheRecordsOfAClockThatWasSeenAheadAreAmbiguous(t *testing.T) {
	plain := state.Partition{Extents: []state.Extent{{Copy: 1}}}
	before := plain
	before.Progress.Newest = testBounds.since + 60_000
	after := plain
	after.Progress.Newest = testBounds.until + 60_000
	for _, points := range [][2]state.Partition{{before, plain}, {plain, after}} {
		l := &outageLog{t: t, cut: newPartitionCut(state.PartitionID{}, points[0], points[1], testBounds)}
		for _, second := range []int64{1490, 1510, 1540, 1570} {
			l.add(record.BatchOptions{}, record.Record{Timestamp: second * 1000})
		}
		if l.cut.end != 1 || l.cut.ambiguous != 2 {
			t.Errorf("with a clock that is a minute ahead, the cut ends at %d, and %d records are undecided", l.cut.end, l.cut.ambiguous)
		}
	}
}

func TestALogIsCutWhereItsTimestampsDecide(t *testing.T) {
	// Each batch lists the seconds of its records. A negative one is a broker's time, and no batch is a removed offset.
	for _, test := range []struct {
		name    string
		batches [][]int64
		want    string
	}{
		{name: "in order", batches: [][]int64{{1100, 1200}, {1500}, {1501}}, want: "end 3, undecided 0, removed 0"},
		{name: "a batch across the time", batches: [][]int64{{1100}, {1499, 1501}}, want: "end 1, undecided 0, removed 0"},
		{name: "an old record in that batch", batches: [][]int64{{1100}, {1200, 1501}}, want: "end 1, undecided 1, removed 0"},
		{name: "slightly out of order", batches: [][]int64{{1495}, {1490}, {1501}, {1499}}, want: "end 2, undecided 0, removed 0"},
		{name: "a clock that is ahead", batches: [][]int64{{1100}, {1600}, {1200}, {1700}}, want: "end 1, undecided 1, removed 0"},
		{name: "far in the future", batches: [][]int64{{1100}, {9000}, {1200}, {1600}}, want: "end 1, undecided 2, removed 0"},
		{name: "a replay through the outage", batches: [][]int64{{1400}, {10}, {1450}, {1600}}, want: "end 1, undecided 2, removed 0"},
		{name: "a replay that begins within a batch", batches: [][]int64{{1400}, {10, 1450}}, want: "end 1, undecided 2, removed 0"},
		{name: "a replay from within it", batches: [][]int64{{1400}, {1100}, {1450}}, want: "end 1, undecided 2, removed 0"},
		{name: "a replay after the time", batches: [][]int64{{1400}, {1600}, {10}}, want: "end 1, undecided 0, removed 0"},
		{name: "a broker decides", batches: [][]int64{{10}, {9000}, {-1400}, {-1501}, {1200}}, want: "end 3, undecided 0, removed 0"},
		{name: "a broker's later time is final", batches: [][]int64{{-1400}, {-1501}, {-1450}}, want: "end 1, undecided 0, removed 0"},
		{name: "compacted", batches: [][]int64{{1100}, {}, {1200}, {}, {1600}, {}, {1700}}, want: "end 3, undecided 0, removed 2"},
	} {
		l := newOutageLog(t)
		for _, seconds := range test.batches {
			var options record.BatchOptions
			var records []record.Record
			for _, second := range seconds {
				records = append(records, record.Record{Timestamp: second * 1000})
			}
			if len(seconds) == 0 {
				l.end++
				continue
			}
			if seconds[0] < 0 {
				options = record.BatchOptions{TimestampType: record.LogAppendTime, AppendTime: -seconds[0] * 1000}
			}
			l.add(options, records...)
		}
		if got := fmt.Sprintf("end %d, undecided %d, removed %d", l.cut.end, l.cut.ambiguous, l.cut.removed); got != test.want {
			t.Errorf("%s: %s, want %s", test.name, got, test.want)
		}
	}
}

func TestALogThatWasCopiedAgainIsNotCut(t *testing.T) {
	base := state.Partition{End: 10, Wanted: 10, Extents: []state.Extent{{Copy: 1}}}
	truncated := state.Partition{End: 9, Wanted: 9, Extents: []state.Extent{{Copy: 1}, {Copy: 2, From: 6}}}
	if newPartitionCut(state.PartitionID{}, base, truncated, testBounds) != nil || offsetsSince(base, truncated) != 3 {
		t.Errorf("a truncated log is cut, or has %d new offsets", offsetsSince(base, truncated))
	}
	renewed := state.Partition{End: 20, Wanted: 20, Extents: []state.Extent{{Copy: 2}, {Copy: 1, From: 15}}}
	if c := newPartitionCut(state.PartitionID{}, base, renewed, testBounds); c == nil || !slices.Equal(c.saved.Extents, base.Extents) {
		t.Errorf("after a recopy, the cut is %+v", c)
	}
}

// writtenTransaction has the offset of a transaction's record in each of its logs.
type writtenTransaction struct {
	offsets                 map[*outageLog]kafka.Offset
	firstMarker, lastMarker kafka.TimestampMs
}

// writeTransactions writes those of one producer around the requested time, and returns the committed ones.
func writeTransactions(random *rand.Rand, logs []*outageLog, version int) (committed []writtenTransaction) {
	now := testBounds.at - 100
	producer := record.Producer{ID: 1}
	for range 10 {
		txn := writtenTransaction{offsets: map[*outageLog]kafka.Offset{}}
		order := random.Perm(len(logs))[:1+random.IntN(len(logs))]
		for _, i := range order {
			now += 1 + random.Int64N(10)
			txn.offsets[logs[i]] = logs[i].end
			logs[i].add(record.BatchOptions{Transactional: true, Producer: &producer}, record.Record{Timestamp: now})
		}
		producer.Epoch += kafka.ProducerEpoch(version - 1)
		marker := record.EndTxnMarker{Commit: random.IntN(4) > 0}
		for n, i := range order {
			now += random.Int64N(10)
			logs[i].add(record.BatchOptions{Transactional: true, Control: true, Producer: &record.Producer{ID: 1, Epoch: producer.Epoch, BaseSequence: record.NoSequence}}, marker.Record(now))
			if n == 0 {
				txn.firstMarker = now
			}
			txn.lastMarker = now
		}
		if marker.Commit {
			committed = append(committed, txn)
		}
	}
	return committed
}

func (w writtenTransaction) countRestored() (count int) {
	for l, offset := range w.offsets {
		leftOut := slices.ContainsFunc(l.cut.leftOut(), func(t state.Transaction) bool { return t.First <= offset })
		if offset < l.cut.end && !leftOut {
			count++
		}
	}
	return count
}

func TestACutByTimeSplitsNoTransactionUnnoticed(t *testing.T) {
	const histories = 400
	uncertainHistories := 0
	for seed := range uint64(histories) {
		version := 1 + int(seed%2)
		logs := []*outageLog{newOutageLog(t), newOutageLog(t), newOutageLog(t)}
		committed := writeTransactions(rand.New(rand.NewPCG(seed, 0)), logs, version)
		o := &outage{at: time.UnixMilli(testBounds.at), base: archive.NoPoint(), later: archive.NoPoint()}
		o.later.Began = time.UnixMilli(testBounds.until)
		o.topics = []*outageTopic{{cuts: []*partitionCut{logs[0].cut, logs[1].cut, logs[2].cut}}}
		uncertain := o.settleTransactions() > 0
		split := false
		for i, txn := range committed {
			restored := txn.countRestored()
			split = split || (restored > 0 && restored < len(txn.offsets))
			if (txn.lastMarker <= testBounds.at && restored < len(txn.offsets)) || (txn.firstMarker > testBounds.at && restored > 0) {
				t.Errorf("seed %d: transaction %d has %d of %d records", seed, i, restored, len(txn.offsets))
			}
		}
		if split != uncertain || (split && version == 2) {
			t.Errorf("seed %d, version %d: split: %v, reported: %v", seed, version, split, uncertain)
		}
		if uncertain {
			uncertainHistories++
		}
	}
	if uncertainHistories == 0 {
		t.Error("no history has a transaction across the time")
	}
}

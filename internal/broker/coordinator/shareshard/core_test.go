package shareshard

import (
	"math"
	"strings"
	"testing"

	"barnabas/internal/base/timeline"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharerec"
	"barnabas/internal/protocol/sharestate"
)

func TestLateWriteUndoesNothing(t *testing.T) {
	const early = "write 0 1 0 0 0 0,9,0,1"
	newRig(t, 500).run("initialize 0 1 0", early, "write 0 1 0 4 2 8,9,2,1 4,5,0,2", early,
		"read 0 0 => 1 4 4,5,0,2 6,7,0,1 8,9,2,1", "summary 0 => 1 0 4 2")
}

func TestLateInitializationKeepsTheStartOffsetOfTheLeader(t *testing.T) {
	newRig(t, 500).run("initialize 0 1 -1", "write 0 1 0 40 1 42,42,2,1", "initialize 0 1 -1", "read 0 0 => 1 40 42,42,2,1",
		"initialize 0 2 -1", "read 0 0 => 2 -1")
}

// Apache Kafka 4.4 sends each AlterShareGroupOffsets of an unchanged group with the same state epoch.
func TestResetThatRepeatsTheStateEpochIsApplied(t *testing.T) {
	newRig(t, 500).run("initialize 0 1 0", "write 0 1 0 5 0", "initialize 0 1 0", "read 0 0 => 1 0")
}

func TestResultsWaitForTheCommitOfWhatTheyShow(t *testing.T) {
	r := newRig(t, 500)
	r.run("initialize 0 1 0")
	r.Hold = true
	var results []*string
	for _, text := range []string{"write 0 1 0 5 0", "summary 0", "read 0 2", "write 0 1 1 6 0"} {
		results = append(results, r.begin(r.parse(text)))
	}
	r.Fail(kafka.ErrNotCoordinator)
	for i, result := range results {
		if !strings.HasPrefix(*result, "NOT_COORDINATOR") {
			t.Errorf("operation %d: %q", i, *result)
		}
	}
	r.Hold = false
	r.run("read 0 1 => 1 0")
}

func TestLimits(t *testing.T) {
	r := newRig(t, 500)
	r.run("initialize 0 1 0", "write 0 1 0 0 0 5,4,2,1 => INVALID_REQUEST",
		"write 0 1 0 0 0 7,9223372036854775807,0,1 9,9223372036854775807,2,1", "read 0 0 => 1 0 7,8,0,1 9,9223372036854775807,2,1")

	r.run("initialize 1 1 0")
	full := r.parse("write 1 1 0 0 0")
	for i := range kafka.Offset(MaxBatches) {
		full.Batches = append(full.Batches, sharestate.Batch{First: 2 * i, Last: 2 * i, State: sharestate.Acknowledged, Count: 1})
	}
	if result := *r.begin(full); result != "ok" {
		t.Fatal(result)
	}
	r.run("write 1 1 0 0 0 1,1,0,1 => INVALID_REQUEST", "write 1 1 0 1 0 1,1,0,1")
	e, _ := timeline.Get(r.core.entries, full.Key)
	longest := sharestate.Key{Group: strings.Repeat("g", math.MaxInt16)}
	if record := snapshot(longest, &e); len(record.Key)+len(record.Value) > 1<<20 {
		t.Errorf("the largest snapshot has %d bytes", len(record.Key)+len(record.Value))
	}

	r.key.Group = longest.Group + "g"
	r.run("initialize 0 1 0 => INVALID_REQUEST")
}

func TestQuietSharePartitionGetsOneColdSnapshot(t *testing.T) {
	r := newRig(t, 500)
	created := r.Now.UnixMilli()
	r.run("initialize 0 1 0", "read 0 3 => 1 0", "write 0 1 3 5 1 6,6,2,1")
	r.Pass(10 * interval)
	if len(r.Log) != 4 || r.logStart != 3 {
		t.Fatalf("the log has offsets %d to %d, want only 3", r.logStart, len(r.Log)-1)
	}
	v := must(sharerec.DecodeValue(sharerec.TypeShareSnapshot, r.Log[3].Value)).(*sharerec.ShareSnapshotValue)
	if v.SnapshotEpoch != 1 || v.CreateTimestamp != created || v.WriteTimestamp != created+interval.Milliseconds() {
		t.Errorf("cold snapshot %+v", v)
	}
	r.restart()
	r.run("summary 0 => 1 3 5 1", "read 0 2 => FENCED_LEADER_EPOCH", "read 0 3 => 1 5 6,6,2,1")
}

func TestRecordsArePrunedOneIntervalAfterTheyBecameObsolete(t *testing.T) {
	r := newRig(t, 500)
	r.run("initialize 0 1 0", "initialize 0 2 0")
	for _, want := range []kafka.Offset{0, 1} {
		r.Pass(interval)
		if r.logStart != want {
			t.Errorf("the log starts at %d, want %d", r.logStart, want)
		}
	}
}

func TestSnapshotThatIsNotCommittedMakesNothingObsolete(t *testing.T) {
	r := newRig(t, 500)
	r.run("initialize 0 1 7")
	r.Hold = true
	r.Pass(5 * interval)
	r.restart()
	r.Hold = false
	r.run("read 0 0 => 1 7")
}

func TestTopicDeletedWithoutACoordinatorIsDroppedAfterTheLoad(t *testing.T) {
	r := newRig(t, 500)
	r.run("initialize 0 1 0", "initialize 1 1 0")
	r.topics = map[kafka.UUID]int32{{2}: 1}
	r.key.TopicID = kafka.UUID{2}
	r.run("initialize 0 1 7")
	r.Now = r.Now.Add(interval) // so that cold snapshots are due as well
	r.restart()
	r.Pass(0)
	if r.core.Len() != 1 {
		t.Errorf("%d share partitions are left, want 1", r.core.Len())
	}
	r.run("read 0 0 => 1 7")
}

package leaderrecovery

import (
	"testing"

	"barnabas/internal/protocol/kafka"
)

// A replica that still follows the previous leader could take further records after its report.
func TestEveryRequestNamesTheLeaderEpoch(t *testing.T) {
	q := queryOf(1, replica{epochs: "0"}.asLeader(true))
	listed := q.ListOffsets().Topics[0].Partitions[0].CurrentLeaderEpoch
	fetched := q.Fetch().Topics[0].Partitions[0].CurrentLeaderEpoch
	if listed != 9 || fetched != 9 {
		t.Errorf("the leader epochs are %d and %d", listed, fetched)
	}
}

func TestSuccessorHasTheHighestWatermarkAndThenTheLongestLog(t *testing.T) {
	reports := []Report{
		{Replica: 1, End: 9, HighWatermark: 1},
		{Replica: 2, End: 4, HighWatermark: 3},
		{Replica: 3, End: 5, HighWatermark: 3},
		{Replica: 4, End: 3, HighWatermark: 3},
	}
	empty := replica{}.asLeader(true)
	if best, _ := empty.Successor(reports); best.Replica != 3 {
		t.Errorf("the successor is %d", best.Replica)
	}
}

// The logs diverge at offset 2. Compaction can hide that from either probe, so each must see it alone.
func TestEachProbeFindsASingleCommittedRecordThatTheLeaderLacks(t *testing.T) {
	leader := timed{replica: replica{epochs: "012"}}
	log := leader.asLeader(true)
	log.RecordFrom = leader.recordFrom
	for highWatermark, want := range map[kafka.Offset]Evidence{2: {}, 3: {Uncovered: true, Divergence: 2}} {
		byEpoch := Report{HighWatermark: highWatermark}
		log.checkCommitted(&byEpoch, 2, Report{Epoch: 1, EpochEnd: 3})
		bySample := Report{HighWatermark: highWatermark}
		log.checkSample(&bySample, Record{Offset: 2, Epoch: 1})
		if byEpoch.Evidence != want || bySample.Evidence != want {
			t.Errorf("high watermark %d: %+v by the epoch, %+v by a sample", highWatermark, byEpoch.Evidence, bySample.Evidence)
		}
	}
}

func TestCommittedRecordsAreGivenUpOnlyForCommittedOnesOfALaterEpoch(t *testing.T) {
	evidence := Evidence{Shared: true, Uncovered: true, Divergence: 2}
	earlierEpoch := Report{End: 4, Epoch: 0, EpochEnd: 4, HighWatermark: 4, Evidence: evidence}
	laterEpoch := Report{End: 4, Epoch: 0, EpochEnd: 2, HighWatermark: 2, Evidence: evidence}
	for _, tc := range []struct {
		highWatermark kafka.Offset // of the leader
		other         Report
		conflict      bool
	}{
		{highWatermark: 3, other: earlierEpoch},
		{highWatermark: 2, other: earlierEpoch, conflict: true},
		{highWatermark: 3, other: laterEpoch, conflict: true},
	} {
		log := replica{epochs: "0022", highWatermark: tc.highWatermark}.asLeader(true)
		if got := log.Conflict([]Report{tc.other}); (got != "") != tc.conflict {
			t.Errorf("%+v: the conflict is %q", tc, got)
		}
	}
}

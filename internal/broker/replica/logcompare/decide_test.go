package logcompare

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"barnabas/internal/protocol/kafka"
)

// nobody is the result of settle if the partition waits for an operator.
const nobody = -1

// settle lets the first replica lead, follows the handovers, and returns the index of the one that serves.
func settle(t rapid.TB, lastServed kafka.LeaderEpoch, unclean bool, replicas []replica) int {
	leader := 0
	for range replicas {
		s := replicas[leader].subject(lastServed)
		var reports []Report
		for id, r := range replicas {
			if id != leader {
				reports = append(reports, reportOf(t, s, id, r))
			}
		}
		switch d := s.Log.Decide(reports); {
		case d.Conflict != "" && !unclean:
			return nobody
		case !d.HandOver:
			return leader
		default:
			leader = int(d.Successor.Replica)
		}
	}
	t.Fatalf("the handovers among %v do not end", replicas)
	return nobody
}

func TestWhichReplicaServes(t *testing.T) {
	// These logs agree up to offset 100.
	epoch5 := strings.Repeat("4", 100) + "55"
	epoch6 := strings.Repeat("4", 100) + "66"
	for _, c := range []struct {
		name          string
		lastServed    kafka.LeaderEpoch
		replicas      []replica
		want, unclean int
	}{
		{"equal logs", 9, []replica{own("0011", 0), own("0011", 4)}, 0, 0},
		{"empty logs", 9, []replica{own("", 0), own("", 0)}, 0, 0},
		{"a follower that lags", 9, []replica{own("0011", 0), own("001", 3), own("00", 2), own("", 0)}, 0, 0},
		{"a replaced disk", 9, []replica{own("", 0), own("00", 2), own("0011", 0)}, 2, 2},
		{"a power cut", 9, []replica{own("001", 2), own("0011", 2)}, 1, 1},
		{"a backup from before a leader change", 9, []replica{own("00", 2), own("0022", 0)}, 1, 1},
		{"a backup whose end was never committed", 9, []replica{own("00000", 2), own("0022", 3)}, 1, 1},
		{"the same before that commit was stored", 9, []replica{own("00000", 2), own("0022", 2)}, nobody, 1},
		{"a longer log of a deposed leader", 9, []replica{own("", 0), own("000000", 0), own("0011", 3)}, 2, 2},
		{"the same without a high watermark", 9, []replica{own("", 0), own("000000", 0), own("0011", 0)}, nobody, 2},
		{"records that the last leader committed without appending", 9, []replica{own("01111", 5), own("012", 1)}, 0, 0},
		{"the same if the other has committed up to the divergence", 9, []replica{own("01111", 5), own("012", 2)}, 0, 0},
		{"the same before it has stored that", 9, []replica{own("01111", 1), own("012", 1)}, nobody, 1},
		{"the same after that leader has lost its disk", 9, []replica{own("01", 1), own("0122222", 1), own("01111", 5)}, 2, 2},
		{"a high watermark that a shorter replica has", 9, []replica{own("01111", 1), own("012", 1), own("0111", 4)}, 0, 0},
		{"the last leader's own records", 2, []replica{own("012", 1), own("01111", 1)}, 0, 0},
		{"the same if another may have served since", 3, []replica{own("012", 1), own("01111", 1)}, nobody, 0},
		{"the same after a handover", 2, []replica{own("01111", 1), own("012", 1)}, 1, 1},
		{"a third log that decides", 9, []replica{own("012", 1), own("01111", 1), own("0122", 4)}, 2, 2},
		{"a later epoch alone, with both high watermarks at the divergence", 7, []replica{own(epoch5, 100), own(epoch6, 100)}, nobody, 1},
		{"one committed record of the earlier epoch", 7, []replica{own(epoch5, 101), own(epoch6, 100)}, 0, 0},
		{"one committed record of the later epoch", 7, []replica{own(epoch5, 100), own(epoch6, 101)}, 1, 1},
		{"the last leader beside a high watermark at the divergence", 6, []replica{own(epoch6, 100), own(epoch5, 100)}, 0, 0},
		{"the last leader beside one just above it", 6, []replica{own(epoch6, 100), own(epoch5, 101)}, nobody, 0},
		{"no shared batch, and nothing committed in the earlier epoch", 9, []replica{own("00", 0), own("11", 2)}, 1, 1},
		{"the same with one committed record", 9, []replica{own("00", 1), own("11", 2)}, nobody, 1},
		{"the same if that record is deleted", 9, []replica{own("00", 1).from(1), own("11", 2)}, 1, 1},
	} {
		if got := settle(t, c.lastServed, false, c.replicas); got != c.want {
			t.Errorf("%s: replica %d serves, want %d", c.name, got, c.want)
		}
		if got := settle(t, c.lastServed, true, c.replicas); got != c.unclean {
			t.Errorf("%s: with unclean elections replica %d serves, want %d", c.name, got, c.unclean)
		}
	}
}

func TestHandoversEnd(t *testing.T) {
	unrelated := rapid.Custom(func(t *rapid.T) replica {
		epochs := rapid.StringMatching(`0{0,3}1{0,3}2{0,3}3{0,3}`).Draw(t, "epochs")
		return own(epochs, kafka.Offset(rapid.IntRange(0, len(epochs)).Draw(t, "high watermark")))
	})
	rapid.Check(t, func(t *rapid.T) {
		settle(t, 5, true, rapid.SliceOfN(unrelated, 2, 5).Draw(t, "replicas"))
		settle(t, 5, true, logs(t))
	})
}

// Any one of the logs may be the last leader's, with all its records committed and stale high watermarks.
func TestNoLogThatMayBeCommittedIsGivenUp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		replicas := logs(t)
		committed := rapid.SampledFrom(replicas).Draw(t, "committed").epochs
		for i, r := range replicas {
			for !strings.HasPrefix(committed, r.epochs[:replicas[i].highWatermark]) {
				replicas[i].highWatermark--
			}
		}
		if leader := settle(t, 9, false, replicas); leader != nobody && !strings.HasPrefix(replicas[leader].epochs, committed) {
			t.Fatalf("of %v, replica %d serves without %q", replicas, leader, committed)
		}
	})
}

func TestWhichLogsConflict(t *testing.T) {
	const history, leaderLacks, successorLacks, undecided = "another history", "the leader lacks", "is ahead but lacks", "no stored high watermark"
	const uncompared = ", and the last common batch could not be compared"
	for _, c := range []struct {
		name          string
		leader, other replica
		want          string
	}{
		{"equal logs", own("0011", 4), own("0011", 4), ""},
		{"an empty leader", own("", 0), own("0011", 4), ""},
		{"a follower that lags by epochs", own("00113", 0), own("001", 3), ""},
		{"a follower that lags behind retention", own("001133", 6).from(4), own("001", 3), ""},
		{"an end that was never committed", own("0022", 4), own("00000", 2), ""},
		{"nothing in common and nothing committed", own("22", 2), own("000", 0), ""},
		{"an earlier unclean election", own("0022", 4), own("00000", 5), ""},
		{"the same with the other leader", own("00000", 5), own("0022", 4), ""},
		{"the same after retention", own("000022", 6).from(2), own("0000000", 7), ""},
		{"the same if the last common batch is deleted", own("0022", 4).from(2), own("00000", 5), "high watermark 5 of broker 1" + uncompared},
		{"the same if the other replica has deleted it", own("00000", 5), own("0022", 4).from(2), "the leader's high watermark 5" + uncompared},
		{"a later epoch that was never committed", own("012", 1), own("01111", 5), leaderLacks},
		{"a copy with a later epoch", foreign("22222", 3), own("000", 3), leaderLacks},
		{"the same on the other replica", own("000", 3), foreign("22222", 3), successorLacks},
		{"nothing in common, and nothing committed in the leader's", own("00", 0), own("11", 2), ""},
		{"the same with one committed record", own("00", 1), own("11", 2), successorLacks},
		{"a longer copy of the same epoch", foreign("00000", 0), own("000", 0), history},
		{"the same on the other replica", own("000", 0), foreign("00000", 0), history},
		{"a copy of the same length", foreign("000", 3), own("000", 3), history},
		{"a copy that begins in the same epoch", foreign("02222", 0), own("000", 0), history},
		{"an epoch that begins at two offsets", foreign("00022", 0), own("122", 0), undecided},
	} {
		s := c.leader.subject(9)
		got := s.Log.Decide([]Report{reportOf(t, s, 1, c.other)}).Conflict
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s: the conflict is %q, want %q", c.name, got, c.want)
		}
	}
}

// It would hand over to the longer log, which would hand back to this one.
func TestEmptiedReplicaIsNoSuccessorBesideALongerLog(t *testing.T) {
	s := own("011", 3).subject(9)
	emptied := Report{Replica: 1, Start: 5, End: 5, HighWatermark: 5, CommonEnd: 3}
	deposed := Report{Replica: 2, End: 9, HighWatermark: 1, CommonEnd: 1}
	if d := s.Log.Decide([]Report{emptied}); !d.HandOver || d.Successor.Replica != 1 {
		t.Errorf("alone: %+v", d)
	}
	if d := s.Log.Decide([]Report{emptied, deposed}); d.HandOver {
		t.Errorf("beside a longer log: %+v", d)
	}
}

// The leader ends at 100, replica 1 is empty at 150, and replica 2 has an earlier epoch than the leader's.
func TestEmptiedReplicaSucceedsUnlessAnotherLogEndsAfterIt(t *testing.T) {
	leader := own(strings.Repeat("0", 50)+strings.Repeat("1", 50), 100).subject(9).Log
	emptied := Report{Replica: 1, Start: 150, End: 150, HighWatermark: 150, CommonEnd: 100}
	for end, want := range map[kafka.Offset]bool{150: true, 151: false, 200: false} {
		d := leader.Decide([]Report{emptied, {Replica: 2, End: end, HighWatermark: 50, CommonEnd: 50, LastCommonBatch: BatchEqual}})
		if d.HandOver != want || (want && d.Successor != emptied) || d.Conflict != "" {
			t.Errorf("beside a log that ends at %d: %+v", end, d)
		}
	}
}

func TestFirstOfEqualLogsIsTheSuccessor(t *testing.T) {
	reports := []Report{{Replica: 1, End: 5, HighWatermark: 3}, {Replica: 2, End: 5, HighWatermark: 3}}
	if best := own("", 0).subject(9).Log.Decide(reports).Successor; best.Replica != 1 {
		t.Errorf("the successor is %d", best.Replica)
	}
}

func TestSuccessorHasTheHighestWatermarkAndThenTheLongestLog(t *testing.T) {
	reports := []Report{
		{Replica: 1, End: 9, HighWatermark: 1},
		{Replica: 2, End: 4, HighWatermark: 3},
		{Replica: 3, End: 5, HighWatermark: 3},
		{Replica: 4, End: 3, HighWatermark: 3},
	}
	if best := own("", 0).subject(9).Log.Decide(reports).Successor; best.Replica != 3 {
		t.Errorf("the successor is %d", best.Replica)
	}
}

func TestCommittedRecordsAreGivenUpOnlyForCommittedOnesOfALaterEpoch(t *testing.T) {
	other := Report{End: 4, HighWatermark: 4, CommonEnd: 2, LastCommonBatch: BatchEqual}
	for highWatermark, conflict := range map[kafka.Offset]bool{3: false, 2: true} {
		// The leader's records are those of the last epoch with a leader, which must not count here.
		if d := own("0022", highWatermark).subject(2).Log.Decide([]Report{other}); (d.Conflict != "") != conflict || d.HandOver {
			t.Errorf("high watermark %d: %+v", highWatermark, d)
		}
	}
}

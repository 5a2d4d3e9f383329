package isr

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// sender reports whether a broker sends a request just before the check at some time.
type sender func(elapsed time.Duration) bool

func always(time.Duration) bool { return true }

func until(last time.Duration) sender {
	return func(elapsed time.Duration) bool { return elapsed <= last }
}

// checkFor checks every millisecond from after(0) to after(d), and passes each Liveness to see. The senders are the
// brokers from 2 on.
func checkFor(lv *Liveness, d, maxLag time.Duration, senders []sender, see func(*Liveness)) {
	activity := make([]Activity, len(senders))
	for elapsed := time.Duration(0); elapsed <= d; elapsed += time.Millisecond {
		for i, sends := range senders {
			activity[i].Broker = kafka.BrokerID(i + 2)
			if sends(elapsed) {
				activity[i].Received++
				activity[i].Responded++
			}
		}
		lv = lv.Check(after(elapsed), activity, maxLag)
		see(lv)
	}
}

// The leader of three replicas is at offset 100, with min.insync.replicas=2.
func TestWhichFollowerHasStalled(t *testing.T) {
	const ms, timeout = time.Millisecond, progress.Timeout
	for _, c := range []struct {
		name              string
		end, otherEnd     kafka.Offset
		sends, otherSends sender
		waited            time.Duration
		want              Cause // empty if nobody has stalled
	}{
		{"at 90 while the other is at 100 and still fetches", 90, 100, until(0), always, timeout, Silent},
		{"both at 90", 90, 90, until(0), always, timeout, ""},
		{"both at 90, and both fetch other partitions", 90, 90, always, always, OmittedPartitionTimeout, ""},
		{"the other has one more record", 90, 91, until(0), always, timeout, Silent},
		{"it lacks one record", 99, 100, until(0), always, timeout, Silent},
		{"it has all that the leader has synced", 100, 101, until(0), always, timeout, ""},
		{"it has not fetched from this leader", kafka.NoOffset, 100, until(0), always, timeout, ""},
		{"the other is silent for half of the timeout", 90, 100, until(0), until(timeout / 2), timeout, ""},
		{"the other is silent for just less", 90, 100, until(0), until(timeout/2 + ms), timeout, Silent},
		{"silent for the timeout", 90, 100, until(500 * ms), always, 500*ms + timeout, Silent},
		{"silent for just less", 90, 100, until(501 * ms), always, 500*ms + timeout, ""},
		{"it omits the partition for the longer timeout", 90, 100, always, always, OmittedPartitionTimeout, OmitsPartition},
		{"it omits the partition for just less", 90, 100, always, always, OmittedPartitionTimeout - ms, ""},
	} {
		l := leaderAt100("1,2,3", Start{MinISR: 2})
		if c.end != kafka.NoOffset {
			fetchAt(l, 2, c.end, 0)
		}
		fetchAt(l, 3, c.otherEnd, 0)
		var got, want []Stall
		checkFor(&Liveness{}, c.waited, maxLag, []sender{c.sends, c.otherSends}, func(lv *Liveness) { got, _ = l.FindStalls(lv) })
		if c.want != "" {
			want = []Stall{{Replica: 2, Epoch: 4, Cause: c.want}}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: the stalls are %v, want %v", c.name, got, want)
		}
	}
}

func TestLeaderWaitsOnlyWhileARecordIsUncommitted(t *testing.T) {
	for end, want := range map[kafka.Offset]bool{99: true, 100: false} {
		l := leaderAt100("1,2,3", Start{MinISR: 2})
		fetchAt(l, 2, end, 0)
		fetchAt(l, 3, 100, 0)
		if l.WaitsWithThreeOrMoreReplicas() != want {
			t.Errorf("with a follower at %d, WaitsWithThreeOrMoreReplicas = %v", end, l.WaitsWithThreeOrMoreReplicas())
		}
	}
}

func TestBrokerThatHasStalledInAnotherPartitionIsNotWaitedForAgain(t *testing.T) {
	for _, c := range []struct {
		name    string
		epoch   kafka.BrokerEpoch // in which it has stalled
		sends   sender
		removed bool
	}{
		{"it is still silent", 4, until(0), true},
		{"it fetches again", 4, always, false},
		{"it has restarted since", 3, until(0), false},
	} {
		l := leaderAt100("1,2,3", Start{MinISR: 2})
		fetchAt(l, 2, 90, 0)
		fetchAt(l, 3, 100, 0)
		var last *Liveness
		checkFor(&Liveness{}, progress.Timeout, maxLag, []sender{c.sends, always}, func(lv *Liveness) { last = lv })
		last, _ = last.StartProbation(Stall{Replica: 2, Epoch: c.epoch})
		l.SetLiveness(last)
		l.RemoveStalled()
		if got := proposes(l); got != c.removed {
			t.Errorf("%s: it is removed: %v", c.name, got)
		}
	}
}

func TestWhenAProbationEnds(t *testing.T) {
	const lag = 7 * time.Second
	never := func(time.Duration) bool { return false }
	inBursts := func(elapsed time.Duration) bool { return elapsed%(2*time.Second) < progress.Period }
	for _, c := range []struct {
		name        string
		sends       sender
		waited      time.Duration
		onProbation bool
	}{
		{"it fetches for the probation", always, ProbationPeriod, false},
		{"it fetches for just less", always, ProbationPeriod - time.Millisecond, true},
		{"it runs briefly every two seconds", inBursts, 2 * ProbationPeriod, true},
		{"it is silent for the maximal lag", never, lag, true},
		{"it is silent for just longer", never, lag + time.Millisecond, false},
	} {
		last, _ := new(Liveness).Check(after(0), nil, lag).StartProbation(Stall{Replica: 2, Epoch: 4})
		checkFor(last, c.waited, lag, []sender{c.sends}, func(lv *Liveness) { last = lv })
		if last.AnyOnProbation() != c.onProbation {
			t.Errorf("%s: it is on probation: %v", c.name, last.AnyOnProbation())
		}
	}
}

package isr

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// sender reports whether a broker sends a request just before the look at some time.
type sender func(elapsed time.Duration) bool

func always(time.Duration) bool { return true }

func until(last time.Duration) sender {
	return func(elapsed time.Duration) bool { return elapsed <= last }
}

// lookFor looks every millisecond from after(0) to after(d), and passes each Watch to see. The senders are the
// brokers from 2 on.
func lookFor(w *Watch, d, maxLag time.Duration, senders []sender, see func(*Watch)) {
	activity := make([]Activity, len(senders))
	for elapsed := time.Duration(0); elapsed <= d; elapsed += time.Millisecond {
		for i, sends := range senders {
			activity[i].Broker = kafka.BrokerID(i + 2)
			if sends(elapsed) {
				activity[i].Received++
				activity[i].Answered++
			}
		}
		w = w.Look(after(elapsed), activity, maxLag)
		see(w)
	}
}

// The leader of three replicas is at offset 100, with min.insync.replicas=2.
func TestWhichFollowerHasStalled(t *testing.T) {
	const ms, patience = time.Millisecond, progress.Patience
	for _, c := range []struct {
		name              string
		end, otherEnd     kafka.Offset
		sends, otherSends sender
		waited            time.Duration
		want              Cause // empty if nobody has stalled
	}{
		{"at 90 while the other is at 100 and still fetches", 90, 100, until(0), always, patience, Silent},
		{"both at 90", 90, 90, until(0), always, patience, ""},
		{"both at 90, and both fetch other partitions", 90, 90, always, always, PartitionPatience, ""},
		{"the other has one more record", 90, 91, until(0), always, patience, Silent},
		{"it lacks one record", 99, 100, until(0), always, patience, Silent},
		{"it has all that the leader has synced", 100, 101, until(0), always, patience, ""},
		{"it has not fetched from this leader", kafka.NoOffset, 100, until(0), always, patience, ""},
		{"the other is silent for half of the patience", 90, 100, until(0), until(patience / 2), patience, ""},
		{"the other is silent for just less", 90, 100, until(0), until(patience/2 + ms), patience, Silent},
		{"silent for the patience", 90, 100, until(500 * ms), always, 500*ms + patience, Silent},
		{"silent for just less", 90, 100, until(501 * ms), always, 500*ms + patience, ""},
		{"it omits the partition for the longer patience", 90, 100, always, always, PartitionPatience, OmitsPartition},
		{"it omits the partition for just less", 90, 100, always, always, PartitionPatience - ms, ""},
	} {
		l := leaderAt100("1,2,3", Start{MinISR: 2})
		if c.end != kafka.NoOffset {
			fetchAt(l, 2, c.end, 0)
		}
		fetchAt(l, 3, c.otherEnd, 0)
		var got, want []Stall
		lookFor(&Watch{}, c.waited, maxLag, []sender{c.sends, c.otherSends}, func(w *Watch) { got, _ = l.Inspect(w) })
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
		if l.Waiting() != want {
			t.Errorf("with a follower at %d, Waiting = %v", end, l.Waiting())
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
		var last *Watch
		lookFor(&Watch{}, progress.Patience, maxLag, []sender{c.sends, always}, func(w *Watch) { last = w })
		last, _ = last.Suspect(Stall{Replica: 2, Epoch: c.epoch})
		l.SetWatch(last)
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
		name    string
		sends   sender
		waited  time.Duration
		suspect bool
	}{
		{"it fetches for the probation", always, Probation, false},
		{"it fetches for just less", always, Probation - time.Millisecond, true},
		{"it runs briefly every two seconds", inBursts, 2 * Probation, true},
		{"it is silent for the maximal lag", never, lag, true},
		{"it is silent for just longer", never, lag + time.Millisecond, false},
	} {
		last, _ := new(Watch).Look(after(0), nil, lag).Suspect(Stall{Replica: 2, Epoch: 4})
		lookFor(last, c.waited, lag, []sender{c.sends}, func(w *Watch) { last = w })
		if last.HasSuspects() != c.suspect {
			t.Errorf("%s: it is a suspect: %v", c.name, last.HasSuspects())
		}
	}
}

package isr

import (
	"testing"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/protocol/kafka"
)

// watched is the leader 1 of a partition whose followers have fetched, and its broker's Liveness.
type watched struct {
	*Leader
	liveness *Liveness
	now      time.Time
	activity []Activity // by broker, from 2 on
}

func newWatched(replicas string, minISR int) *watched {
	x := &watched{liveness: &Liveness{}, now: time.Unix(1_000_000, 0)}
	r := Registration{Replicas: ids(replicas), ISR: ids(replicas)}
	x.Leader = NewLeader(Start{Local: 1, Registration: r, MinISR: minISR, MaxLag: 30 * time.Second, Now: x.now})
	for _, id := range r.Replicas[1:] {
		x.SetBroker(id, Broker{Epoch: 1, Alive: true})
		x.Fetched(Fetch{Replica: id, Epoch: 1, Time: x.now})
		x.activity = append(x.activity, Activity{Broker: id})
	}
	x.LocalEnd(1)
	return x
}

// run checks for a while, in which the given brokers fetch and the controller accepts every proposal.
func (x *watched) run(d time.Duration, fetching ...kafka.BrokerID) {
	for end := x.now.Add(d); x.now.Before(end); x.now = x.now.Add(progress.Period) {
		for _, id := range fetching {
			x.activity[id-2].Received++
			x.activity[id-2].Responded++
			x.Fetched(Fetch{Replica: id, Epoch: 1, Offset: x.localEnd, Time: x.now})
		}
		x.liveness = x.liveness.Check(x.now, x.activity, x.maxLag)
		stalls, _ := x.FindStalls(x.liveness)
		for _, s := range stalls {
			x.liveness, _ = x.liveness.StartProbation(s)
		}
		x.SetLiveness(x.liveness)
		x.RemoveStalled()
		if p, ok := x.Proposal(); ok {
			r := Registration{PartitionEpoch: p.PartitionEpoch + 1}
			for _, m := range p.ISR {
				r.ISR = append(r.ISR, m.ID)
			}
			x.Accepted(p.PartitionEpoch, r)
		}
	}
}

func TestEarlyRemovalLeavesMinISRAndAMajority(t *testing.T) {
	for _, c := range []struct {
		replicas, fetching string
		minISR, want       int
	}{
		{replicas: "1,2", minISR: 1, want: 2},
		{replicas: "1,2,3", fetching: "2", minISR: 1, want: 2},
		{replicas: "1,2,3", fetching: "2", minISR: 3, want: 3},
		{replicas: "1,2,3,4", fetching: "2", minISR: 1, want: 4},
		{replicas: "1,2,3,4", fetching: "2,3", minISR: 1, want: 3},
		{replicas: "1,2,3,4,5", fetching: "2,3", minISR: 2, want: 3},
		{replicas: "1,2,3,4,5", fetching: "2,3", minISR: 4, want: 5},
	} {
		x := newWatched(c.replicas, c.minISR)
		x.run(10*time.Second, ids(c.fetching)...)
		if len(x.ISR()) != c.want {
			t.Errorf("%+v: the ISR is %v", c, x.ISR())
		}
	}
}

func TestPausedLeaderJudgesNobody(t *testing.T) {
	x := newWatched("1,2,3", 2)
	x.run(progress.Timeout/2, 2)
	x.now = x.now.Add(10 * time.Second)
	x.run(progress.Timeout, 2)
	if len(x.ISR()) != 3 {
		t.Fatalf("the ISR is %v after the leader's own pause", x.ISR())
	}
	x.run(progress.Period, 2)
	if len(x.ISR()) != 2 {
		t.Fatalf("the ISR is %v after a full wait", x.ISR())
	}
}

func TestProbationOfABrokerThatStaysSilentEnds(t *testing.T) {
	x := newWatched("1,2,3", 2)
	x.run(x.maxLag, 2)
	if !x.liveness.AnyOnProbation() {
		t.Fatal("no broker is on probation within the maximal lag")
	}
	x.run(2*progress.Timeout, 2)
	if x.liveness.AnyOnProbation() {
		t.Fatal("the owner would check for ever")
	}
}

func TestBrokerOnProbationJoinsOnlyASmallISR(t *testing.T) {
	x := newWatched("1,2,3", 1)
	x.run(2*progress.Timeout, 2)
	x.run(progress.Timeout, 2, 3)
	if x.InSync(3) {
		t.Fatal("the broker on probation has joined a majority")
	}
	x.Update(Registration{Replicas: ids("1,2,3"), ISR: ids("1"), PartitionEpoch: x.PartitionEpoch() + 1})
	x.run(progress.Period, 3)
	if !x.InSync(3) {
		t.Fatalf("the broker on probation has not joined the ISR %v", x.ISR())
	}
}

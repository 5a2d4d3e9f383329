package isr

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

// leaderOfThree has ten records and no report of a follower. The brokers have epoch 1.
func leaderOfThree(isr string) (*Leader, Registration) {
	r := Registration{Replicas: ids("1,2,3"), ISR: ids(isr), LeaderEpoch: 5, PartitionEpoch: 7}
	l := NewLeader(Start{Local: 1, Registration: r, LogEnd: 10, MinISR: 1, MaxLag: time.Second, Now: time.Unix(1000, 0)})
	l.SetBroker(2, Broker{Epoch: 1, Alive: true})
	l.SetBroker(3, Broker{Epoch: 1, Alive: true})
	return l, r
}

func expectShown(t *testing.T, l *Leader, want string) {
	t.Helper()
	if got := show(l); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
}

func TestFollowerThatHasLostRecordsCountsOnlyAsFarAsItSays(t *testing.T) {
	l, _ := leaderOfThree("1,2,3")
	l.Fetched(Fetch{Replica: 2, Epoch: 1, Offset: 10})
	l.Fetched(Fetch{Replica: 2, Epoch: 1, Offset: 4})
	l.Fetched(Fetch{Replica: 3, Epoch: 1, Offset: 10})
	expectShown(t, l, "hw=4 isr=[1 2 3]")
}

func TestFollowerJoinsOnlyInItsRegisteredBrokerEpoch(t *testing.T) {
	l, _ := leaderOfThree("1")
	l.Fetched(Fetch{Replica: 2, Epoch: 2, Offset: 10})
	expectShown(t, l, "hw=10 isr=[1]")
}

func TestStaleInputDoesNotEndAProposal(t *testing.T) {
	l, registration := leaderOfThree("1")
	l.Fetched(Fetch{Replica: 2, Epoch: 1, Offset: 10})
	l.SetBroker(2, Broker{Epoch: 1}) // only the proposal makes it count now
	expectShown(t, l, "hw=10 isr=[1] propose=1/-1,2/1 at=7")
	l.Update(registration)
	l.Refused(6, kafka.ErrIneligibleReplica)
	l.Accepted(6, registration)
	l.LocalEnd(11)
	expectShown(t, l, "hw=10 isr=[1]")
}

func TestWhichPartitionEpochEndsAProposal(t *testing.T) {
	respond := func(l *Leader, r Registration) { l.Accepted(7, r) }
	for _, c := range []struct {
		name    string
		deliver func(*Leader, Registration)
		epoch   kafka.PartitionEpoch // the proposal is made at 7
		taken   bool
	}{
		{"metadata of the same epoch", (*Leader).Update, 7, false},
		{"metadata of the next epoch", (*Leader).Update, 8, true},
		{"a response with the epoch before", respond, 6, false},
		{"a response with the same epoch, for which the controller has changed nothing", respond, 7, true},
	} {
		l, registration := leaderOfThree("1")
		l.Fetched(Fetch{Replica: 2, Epoch: 1, Offset: 10})
		registration.PartitionEpoch = c.epoch
		c.deliver(l, registration)
		if pending := proposes(l); pending == c.taken {
			t.Errorf("%s: the proposal is pending: %v", c.name, pending)
		}
	}
}

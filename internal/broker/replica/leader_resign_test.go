package replica

import (
	"strings"
	"testing"
	"time"

	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// followWithISR adds a partition that broker 2 leads, of which this broker has a replica.
func (n *node) followWithISR(members ...kafka.BrokerID) {
	n.createReplicated("b", 1)
	r := metarec.NewPartitionChangeRecord()
	r.TopicID = topicID("b")
	r.PartitionID = 0
	r.Leader = 2
	r.Isr = members
	n.replay(r)
}

func (n *node) answerAlters(code kafka.ErrorCode) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.answer = func(q *kmsgAlter) (*kmsgAltered, error) { return alteredAs(q, code), nil }
}

func TestWhichLeaderResigns(t *testing.T) {
	for _, c := range []struct {
		name     string
		otherISR []kafka.BrokerID
		before   func(n *leased)
		want     string
	}{
		{name: "another leader has dropped it", otherISR: []kafka.BrokerID{2, 3}, want: "0:[2 3]"},
		{name: "its one in-sync follower is silent", otherISR: []kafka.BrokerID{2, 3}, want: "0:[2]", before: func(n *leased) { n.changeISR(0, 1, 2) }},
		{name: "the other leader still has it", otherISR: []kafka.BrokerID{2, 3, 1}},
		{name: "the other leader has no follower either", otherISR: []kafka.BrokerID{2}},
		{name: "a follower is fenced", otherISR: []kafka.BrokerID{2, 3}, before: func(n *leased) { n.registerFollower(3, 103, true) }},
		{name: "it has acknowledged a record that only it has", otherISR: []kafka.BrokerID{2, 3}, before: func(n *leased) { n.write() }},
	} {
		t.Run(c.name, func(t *testing.T) {
			inLeased(t, nil, func(t *testing.T, n *leased) {
				n.longestWait(100 * time.Millisecond)
				n.answerAlters(kafka.ErrNewLeaderElected)
				n.followWithISR(c.otherISR...)
				freeze(n.two, n.three)
				if c.before != nil {
					c.before(n)
				}
				n.appendAll(0, 1)
				time.Sleep(isr.CutOffTimeout - time.Second)
				expect(t, "early proposals", n.proposals(), "")
				time.Sleep(5 * time.Second)
				expect(t, "proposals", n.proposals(), c.want)
				resigned := c.want != ""
				expect(t, "warned", strings.Contains(n.settledLog(), "it hands over the partitions"), resigned)
				p := n.write()
				expect(t, "acks=1 waits", !isDone(p.done), resigned)
			})
		})
	}
}

func TestLeaderWhoseResignationIsRefusedGoesOn(t *testing.T) {
	for _, code := range []kafka.ErrorCode{kafka.ErrInvalidRequest, kafka.ErrIneligibleReplica} {
		inLeased(t, nil, func(t *testing.T, n *leased) {
			n.longestWait(100 * time.Millisecond)
			n.answerAlters(code)
			n.followWithISR(2, 3)
			freeze(n.two, n.three)
			n.appendAll(0, 1)
			time.Sleep(2 * isr.CutOffTimeout)
			n.answerAlters(kafka.ErrNone)
			expectWithin(t, "acks=1", n.longestWait(time.Second), 0, 10*time.Millisecond)
			time.Sleep(45 * time.Second)
			expect(t, "proposals", n.proposals(), "0:[2 3]; 0:[1]")
		})
	}
}

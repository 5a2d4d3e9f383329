package raft

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

// writeVoters appends and flushes a record with a voter set.
func (n *node) writeVoters(set VoterSet) {
	offset := n.log.End().Offset
	n.log = append(n.log, n.Epoch())
	n.SetMembership(n.now, Membership{KRaftVersion: 1, Voters: set, Offset: offset})
	n.Flushed(offset + 1)
	n.after(0)
}

// addVoter asks for node 4 as a voter and responds to the leader's probes.
func (n *node) addVoter() {
	n.ChangeVoters(n.now, 1, Request{Kind: AddVoter, From: voter(4), Wait: time.Minute, AckWhenCommitted: true})
	n.after(0)
	n.receive(n.last(APIVersions, 4), func(r *Response) { r.MaxKRaftVersion = 1 })
	if !n.traced("Reply") {
		n.receive(n.last(BeginEpoch, 4), deny)
	}
}

func TestInvalidVoterChangesAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		request Request
	}{
		"a second disk of a voter":    {voters: 3, request: Request{Kind: AddVoter, From: newDisk(2), Wait: time.Minute}},
		"the removal of another disk": {voters: 3, request: Request{Kind: RemoveVoter, From: newDisk(2)}},
		"the removal of the last one": {voters: 1, request: Request{Kind: RemoveVoter, From: voter(1)}},
	} {
		n := startLeaderOf(t, c.voters, 1)
		n.fetchBy(2, position(2, 5))
		n.ChangeVoters(n.now, 1, c.request)
		n.after(0)
		if !n.traced("Reply") || n.traced("AppendVoters") {
			t.Errorf("%s: %v", name, n.trace)
		}
	}
	n := startLeader(t, 1)
	n.fetchBy(2, position(2, 5))
	if resp := n.handle(Request{Kind: UpdateVoter, From: newDisk(2), Epoch: 5}); resp.Err != kafka.ErrVoterNotFound {
		t.Errorf("an update by another disk: %+v", resp)
	}
}

func TestAVoterIsAddedOnceItHasCaughtUpAndConfirmedOnceThatIsCommitted(t *testing.T) {
	n := startLeader(t, 1)
	n.fetchBy(2, position(2, 5))
	n.fetchBy(4, position(1, 1))
	n.addVoter()
	if n.traced("AppendVoters") {
		t.Fatalf("an observer that is behind is added: %v", n.trace)
	}
	n.trace = nil
	n.fetchBy(4, position(2, 5))
	n.addVoter()
	n.writeVoters(n.members.Voters.With(voter(4)))
	n.fetchBy(2, position(3, 5))
	if !n.traced("AppendVoters") || n.traced("Reply") {
		t.Fatalf("with two of four voters: %v", n.trace)
	}
	n.fetchBy(4, position(3, 5))
	if !n.traced("Reply") {
		t.Errorf("with three of four voters: %v", n.trace)
	}
}

func TestANewDiskOfAVoterInheritsNoAcknowledgements(t *testing.T) {
	n := startLeaderOf(t, 5, 1)
	n.fetchBy(2, position(2, 5))
	n.writeVoters(n.members.Voters.With(newDisk(2)))
	if resp := n.fetchBy(3, position(2, 5)); resp.HighWatermark != kafka.NoOffset {
		t.Errorf("high watermark %d with two of five voters", resp.HighWatermark)
	}
}

func TestARemovedLeaderResignsOnceItsRemovalIsCommitted(t *testing.T) {
	n := startLeader(t, 1)
	n.fetchBy(2, position(2, 5))
	n.writeVoters(n.members.Voters.Without(1))
	n.fetchBy(2, position(3, 5))
	n.expect(Leader, 5)
	n.fetchBy(3, position(3, 5))
	n.expect(Resigned, 5)
}

package raft

import (
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

func position(offset kafka.Offset, epoch kafka.LeaderEpoch) Position {
	return Position{Offset: offset, Epoch: epoch}
}

// newDisk is a voter after its disk was replaced.
func newDisk(id kafka.BrokerID) Voter {
	v := voter(id)
	v.Directory = kafka.UUID{99}
	return v
}

// traced reports whether an effect has the text.
func (n *node) traced(text string) bool {
	return slices.ContainsFunc(n.trace, func(effect string) bool { return strings.Contains(effect, text) })
}

// startLeaderOf is node 1 of the voters, elected in epoch 5.
func startLeaderOf(t *testing.T, voters int, log ...kafka.LeaderEpoch) *node {
	t.Helper()
	n := startNode(t, 1, voters, state(4, -1, NoReplica()), log...)
	for _, role := range []Role{Prospective, Candidate} {
		for id := range voters / 2 {
			if n.Role() != role {
				t.Fatalf("%s with %d of %d votes, want %s", n.Role(), id+1, voters, role)
			}
			n.receive(n.last(Vote, kafka.BrokerID(id+2)), grant)
		}
	}
	n.expect(Leader, 5)
	return n
}

func TestElectionsCommitsAndLeadershipNeedMoreThanHalfOfTheVoters(t *testing.T) {
	for voters := 2; voters <= 6; voters++ {
		for followers := range voters {
			n := startLeaderOf(t, voters)
			n.after(2 * time.Second)
			for id := range followers {
				n.fetchBy(kafka.BrokerID(id+2), position(1, 5))
			}
			committed := n.HighWatermark() == 1
			n.after(2 * time.Second)
			if want := 2*(followers+1) > voters; committed != want || (n.Role() == Leader) != want {
				t.Errorf("%d of %d voters have the record: committed %v, role %s", followers+1, voters, committed, n.Role())
			}
		}
	}
}

func TestVotesGoOnlyToALogThatIsAtLeastAsRecent(t *testing.T) {
	for _, preVote := range []bool{true, false} {
		for end, want := range map[Position]bool{
			position(9, 2): false, position(1, 3): false, position(2, 3): true, position(3, 3): true, position(1, 4): true,
		} {
			n := startNode(t, 1, 3, state(4, -1, NoReplica()), 1, 3)
			if got := n.handle(Request{Kind: Vote, PreVote: preVote, From: voter(2), Epoch: 5, Position: end}).Granted; got != want {
				t.Errorf("pre-vote %v for a log that ends at %+v: granted %v", preVote, end, got)
			}
		}
	}
}

func TestAVoteRequestNamesTheVoterAndTheEndOfTheLog(t *testing.T) {
	n := startNode(t, 1, 3, state(4, -1, NoReplica()), 1, 3)
	for range 2 {
		s := n.last(Vote, 2)
		if s.Request.Position != position(2, 3) || s.Request.To != voter(2).ReplicaKey {
			t.Errorf("%+v", s.Request)
		}
		n.receive(s, grant)
	}
}

func TestInvalidSendersGetNoVoteAndNoFollower(t *testing.T) {
	self := voter(1).ReplicaKey
	for name, r := range map[string]Request{
		"an earlier epoch":               {Kind: Vote, From: voter(2), To: self, Epoch: 3, Position: position(9, 2)},
		"a leader of an earlier epoch":   {Kind: BeginEpoch, From: voter(2), To: self, Epoch: 3},
		"a resignation in such an epoch": {Kind: EndEpoch, From: voter(2), To: self, Epoch: 3},
		"a request for another disk":     {Kind: Vote, From: voter(2), To: newDisk(1).ReplicaKey, Epoch: 5, Position: position(9, 2)},
		"a voter's id with another disk": {Kind: Vote, From: newDisk(2), To: self, Epoch: 5, Position: position(1, 1)},
		"a log from before a recovery":   {Kind: Vote, From: voter(2), To: self, Epoch: RecoveryEpochGap, Position: position(9, 2)},
	} {
		n := startNode(t, 1, 3, state(4, -1, NoReplica()), 1)
		resp := n.Handle(n.now, r)
		n.after(0)
		if resp.Err == kafka.ErrNone || resp.Granted || n.disk != state(4, -1, NoReplica()) {
			t.Errorf("%s: %+v, and %+v on disk", name, resp, n.disk)
		}
	}
}

func TestAVoteIsNotRepeatedForAnotherDiskOfTheCandidate(t *testing.T) {
	n := startNode(t, 1, 3, state(5, -1, voter(2).ReplicaKey), 1)
	if n.handle(Request{Kind: Vote, From: newDisk(2), Epoch: 5, Position: position(9, 4)}).Granted {
		t.Error("two candidates have the vote of one epoch")
	}
}

func TestAnEpochKeepsItsLeader(t *testing.T) {
	n := startFollower(t, 2, 1)
	n.after(3 * time.Second)
	n.expect(Prospective, 5)
	if resp := n.handle(Request{Kind: BeginEpoch, From: voter(3), Epoch: 5}); resp.Err == kafka.ErrNone || n.disk.LeaderID != 1 {
		t.Errorf("%+v, and %+v on disk", resp, n.disk)
	}
}

func TestAResponseOfAnEarlierEpochChangesNothing(t *testing.T) {
	n := startNode(t, 1, 3, state(4, -1, NoReplica()))
	n.receive(n.last(Vote, 2), grant)
	n.receive(n.last(Vote, 2), func(r *Response) {
		r.Epoch = 4
		r.Granted = true
	})
	n.expect(Candidate, 5)
	n.receive(n.last(Vote, 3), func(r *Response) {
		r.Epoch = 4
		r.LeaderID = 3
	})
	n.expect(Candidate, 5)
}

// A voter that has lost its disk relies on this: it waits until earlier candidacies have ended.
func TestAGrantAfterTheElectionTimeoutIsNoVote(t *testing.T) {
	n := startNode(t, 1, 3, state(4, -1, NoReplica()))
	n.receive(n.last(Vote, 2), grant)
	n.now = n.now.Add(1600 * time.Millisecond)
	n.receive(n.last(Vote, 2), grant)
	n.expect(Prospective, 5)
}

func TestAPreVoteOfAnEarlierRoleIsNotCounted(t *testing.T) {
	n := startNode(t, 2, 3, state(5, 1, NoReplica()), 1)
	late := n.last(Vote, 3)
	n.handle(Request{Kind: BeginEpoch, From: voter(1), Epoch: 5})
	n.receive(late, grant)
	if n.ballot.answer(3) == granted {
		t.Error("the pre-vote was counted")
	}
	n.expect(Follower, 5)
}

func TestARemovedVoterDoesNotCountItsOwnVote(t *testing.T) {
	n := startNode(t, 1, 4, state(4, -1, NoReplica()), 1)
	all := n.members.Voters
	n.SetMembership(n.now, Membership{KRaftVersion: 1, Voters: all.Without(1), Previous: all})
	n.after(3 * time.Second)
	n.receive(n.last(Vote, 2), grant)
	n.expect(Prospective, 4)
	n.receive(n.last(Vote, 3), grant)
	n.expect(Candidate, 5)
}

func TestALogFromBeforeARecoveryDoesNotCampaign(t *testing.T) {
	startNode(t, 1, 3, state(RecoveryEpochGap+4, -1, NoReplica()), 4).expect(Unattached, RecoveryEpochGap+4)
}

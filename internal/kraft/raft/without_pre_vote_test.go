package raft

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

// reportLeader lets a voter refuse the pre-vote and respond to the fetch that replaces it.
func (n *node) reportLeader(from kafka.BrokerID, code kafka.ErrorCode, epoch kafka.LeaderEpoch, leader kafka.BrokerID) {
	n.t.Helper()
	n.Fail(n.now, n.last(Vote, from).ID, Unsupported)
	n.after(0)
	s := n.last(Fetch, from)
	if s.Request.From.ID != kafka.NoBroker {
		n.t.Errorf("the fetch acknowledges records: %+v", s.Request)
	}
	n.receive(s, func(r *Response) {
		r.Err = code
		r.Epoch = epoch
		r.LeaderID = leader
	})
}

func TestAVoterWithoutPreVotesIsAskedForItsLeader(t *testing.T) {
	const notLeader = kafka.ErrNotLeaderOrFollower
	for _, c := range []struct {
		name      string
		known     kafka.BrokerID // the leader of epoch 5 in quorum-state
		code      kafka.ErrorCode
		epoch     kafka.LeaderEpoch
		leader    kafka.BrokerID
		want      Role
		wantEpoch kafka.LeaderEpoch
	}{
		{"it has no leader", 3, notLeader, 5, -1, Candidate, 6},
		{"it follows the leader", 3, notLeader, 5, 3, Prospective, 5},
		{"it leads", 2, kafka.ErrNone, 5, 2, Follower, 5},
		{"it has resigned", 2, notLeader, 5, 2, Candidate, 6},
		{"it follows this node, which has restarted", 1, notLeader, 5, 1, Candidate, 6},
		{"it is in an earlier epoch", 3, kafka.ErrUnknownLeaderEpoch, 4, 2, Candidate, 6},
		{"it follows a later leader", 3, kafka.ErrFencedLeaderEpoch, 7, 3, Follower, 7},
		{"it rejects the request", 3, kafka.ErrInconsistentClusterID, -1, -1, Prospective, 5},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := startNode(t, 1, 3, state(5, c.known, NoReplica()), 1)
			n.reportLeader(2, c.code, c.epoch, c.leader)
			n.expect(c.want, c.wantEpoch)
		})
	}
}

func TestAVoterWithoutPreVotesIsOnlyOneOfAMajority(t *testing.T) {
	n := startNode(t, 1, 5, state(5, -1, NoReplica()), 1)
	n.reportLeader(2, kafka.ErrNotLeaderOrFollower, 5, -1)
	n.receive(n.last(Vote, 3), deny)
	n.expect(Prospective, 5)
	n.receive(n.last(Vote, 4), grant)
	n.expect(Candidate, 6)
	n.receive(n.last(Vote, 4), grant)
	n.expect(Candidate, 6) // its report was no vote
	n.receive(n.last(Vote, 2), grant)
	n.expect(Leader, 6)
}

func TestAVoterThatStillFollowsAResignedLeaderDoesNotDelayTheElection(t *testing.T) {
	n := startFollower(t, 2, 1)
	n.handle(Request{Kind: EndEpoch, From: voter(1), Epoch: 5, Successors: []ReplicaKey{voter(2).ReplicaKey}})
	n.reportLeader(3, kafka.ErrNotLeaderOrFollower, 5, 1)
	n.expect(Candidate, 6)
}

func TestBlankVotersDoNotFoundAQuorumBesideAVoterWithAnUnknownLog(t *testing.T) {
	n := startRecovering(t, 1, 3, InitialElection(), Recovery{Blank: true})
	n.reportLeader(2, kafka.ErrNotLeaderOrFollower, 0, -1)
	for range 3 {
		n.receive(n.last(Vote, 3), grant)
		n.expect(Prospective, 0)
		n.after(3 * time.Second)
	}
	if !n.vote(2, 1, Position{}) {
		t.Error("no vote for that voter, whose log is empty")
	}
}

func TestACandidateWithoutPreVotesCannotPostponeALongerLogForEver(t *testing.T) {
	n := startFollower(t, 2, 1, 5)
	for epoch := kafka.LeaderEpoch(6); n.Role() != Prospective; epoch++ {
		if epoch > 10 {
			t.Fatal("the node does not campaign")
		}
		n.handle(Request{Kind: Vote, SkippedPreVote: true, From: voter(3), Epoch: epoch, Position: position(1, 1)})
		n.after(100 * time.Millisecond)
	}
}

func TestAStaticVoterDoesNotKeepReportingToALeaderThatCannotListen(t *testing.T) {
	n := startFollower(t, 2, 1)
	n.SetMembership(n.now, Membership{Voters: n.members.Voters})
	n.fetched(func(r *Response) { r.HighWatermark = 1 })
	first := n.last(UpdateVoter, 1)
	n.Fail(n.now, first.ID, Unsupported)
	n.after(time.Second)
	if n.last(UpdateVoter, 1).ID != first.ID {
		t.Error("UpdateRaftVoter was sent again")
	}
}

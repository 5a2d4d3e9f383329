package raft

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

func TestANodeThatLostVotesOrRecordsNeitherCampaignsNorVotesBelowThem(t *testing.T) {
	for _, c := range []struct {
		lost  Recovery
		voted ReplicaKey
		end   Position
		want  bool
	}{
		{lost: Recovery{Forgot: true}, voted: NoReplica(), end: position(9, 4)},
		{lost: Recovery{Forgot: true}, voted: voter(2).ReplicaKey, end: position(9, 4)},
		{lost: Recovery{Floor: position(5, 3)}, voted: NoReplica(), end: position(4, 3)},
		{lost: Recovery{Floor: position(1, 3)}, voted: NoReplica(), end: position(9, 2)},
		{lost: Recovery{Floor: position(5, 3)}, voted: NoReplica(), end: position(5, 3), want: true},
	} {
		n := startRecovering(t, 1, 3, state(5, -1, c.voted), c.lost, 1, 2)
		n.after(time.Minute)
		n.expect(Unattached, 5)
		if got := n.vote(2, 5, c.end); got != c.want {
			t.Errorf("%+v: granted %v", c, got)
		}
	}
}

func TestASoleVoterThatLostRecordsDoesNotLead(t *testing.T) {
	n := startRecovering(t, 1, 1, state(5, -1, voter(1).ReplicaKey), Recovery{Floor: position(5, 3)}, 1)
	n.expect(Unattached, 5)
}

func TestABlankVoterThatSeesAHistoryHasForgottenItsVotes(t *testing.T) {
	for name, see := range map[string]func(*node){
		"a candidate with records": func(n *node) { n.vote(2, 5, position(1, 1)) },
		"a denied pre-vote":        func(n *node) { n.receive(n.last(Vote, 2), deny) },
		"a leader":                 func(n *node) { n.handle(Request{Kind: BeginEpoch, From: voter(2), Epoch: 5}) },
	} {
		n := startRecovering(t, 1, 3, InitialElection(), Recovery{Blank: true})
		if from := n.request(Fetch).From; from.ID != kafka.NoBroker {
			t.Errorf("a blank voter fetches as %+v", from)
		}
		see(n)
		if n.Recovery() != (Recovery{Forgot: true}) || n.disk.Voted != NoReplica() {
			t.Errorf("%s: %+v, and %+v on disk", name, n.Recovery(), n.disk)
		}
	}
}

func TestBlankVotersWaitForAllOthersBeforeTheyFoundAQuorum(t *testing.T) {
	n := startRecovering(t, 1, 3, InitialElection(), Recovery{Blank: true})
	n.receive(n.last(Vote, 2), grant)
	n.expect(Prospective, 0)
	n.receive(n.last(Vote, 3), grant)
	n.expect(Candidate, 1)
}

// forgetful is node 2, which has lost its disk and follows node 1 in epoch 5.
type forgetful struct{ *node }

func startForgetful(t *testing.T, voters int) forgetful {
	n := startRecovering(t, 2, voters, InitialElection(), Recovery{Forgot: true})
	n.handle(Request{Kind: BeginEpoch, From: voter(1), Epoch: 5})
	return forgetful{node: n}
}

// respond responds to the request of a kind that is in flight to a voter, if there is one.
func (n forgetful) respond(kind Kind, to kafka.BrokerID, change func(*Response)) {
	for _, l := range n.links {
		if l.kind == kind && l.to == to && l.id != 0 {
			n.receive(Send{ID: l.id, Request: Request{Epoch: 5}}, change)
			return
		}
	}
}

// run lets d pass. The leader has the high watermark and sends no records, and the given voters report their epoch.
func (n forgetful) run(d time.Duration, highWatermark kafka.Offset, reporting ...kafka.BrokerID) {
	for end := n.now.Add(d); n.now.Before(end); n.after(100 * time.Millisecond) {
		n.respond(Fetch, 1, func(r *Response) {
			r.LeaderID = 1
			r.HighWatermark = highWatermark
		})
		for _, id := range reporting {
			n.respond(epochQuery, id, deny)
		}
	}
}

func (n forgetful) expectRecovered(want bool, when string) {
	n.t.Helper()
	if named := n.request(Fetch).From.ID == 2; named != want || n.Recovery().Forgot == want {
		n.t.Fatalf("%s: fetches name the node: %v, %+v", when, named, n.Recovery())
	}
}

func TestAVoterThatForgotRecoversOnlyWithAllCommittedRecords(t *testing.T) {
	n := startForgetful(t, 3)
	n.run(5*time.Second, kafka.NoOffset, 1, 3)
	n.expectRecovered(false, "the leader has no high watermark")
	n.run(time.Second, 2, 1, 3)
	n.expectRecovered(false, "the log lacks committed records")
	n.log = append(n.log, 5, 5)
	n.run(time.Second, 2, 1, 3)
	n.expectRecovered(true, "the log has them")
}

// A voter that stays silent may lead a later epoch with the forgotten vote.
func TestAVoterThatForgotRecoversOnlyIfNoLaterLeaderIsPossible(t *testing.T) {
	start := func(voters int) forgetful {
		n := startForgetful(t, voters)
		n.log = append(n.log, 5)
		return n
	}
	n := start(3)
	n.run(5*time.Second, 1, 1)
	n.expectRecovered(false, "one of three is silent")
	n = start(3)
	n.respond(epochQuery, 3, func(r *Response) { r.Epoch = kafka.NoLeaderEpoch })
	n.run(time.Second, 1, 1)
	n.expectRecovered(false, "one of three responds without its epoch")

	n = start(5)
	n.run(time.Second, 1, 1, 3, 4)
	n.expectRecovered(false, "one of five is silent, and an earlier candidacy may go on")
	n.run(4*time.Second, 1, 1, 3)
	n.expectRecovered(false, "two of five have been silent since the candidacies ended")
	n.run(4*time.Second, 1, 1, 3, 4)
	n.expectRecovered(true, "one of five is silent")
}

func TestANodeThatForgotIsNoObserverUntilTheVoterSetIsCommitted(t *testing.T) {
	n := startForgetful(t, 3)
	n.log = append(n.log, 5, 5)
	n.SetMembership(n.now, Membership{KRaftVersion: 1, Voters: n.members.Voters.Without(2), Offset: 1})
	n.run(time.Second, 1)
	n.expectRecovered(false, "its removal may be truncated")
	n.run(time.Second, 2)
	n.expectRecovered(true, "its removal is committed")
}

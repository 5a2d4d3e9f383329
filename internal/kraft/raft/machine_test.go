package raft

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

// memLog is a log without a snapshot: the epoch of each record.
type memLog []kafka.LeaderEpoch

func (l *memLog) Start() kafka.Offset        { return 0 }
func (l *memLog) Snapshot() (Position, bool) { return NoPosition(), false }

func (l *memLog) End() Position {
	end, _ := l.EpochEnd(maxEpoch)
	return end
}

func (l *memLog) EpochEnd(epoch kafka.LeaderEpoch) (Position, bool) {
	for i, e := range slices.Backward(*l) {
		if e <= epoch {
			return Position{kafka.Offset(i + 1), e}, true
		}
	}
	return Position{}, len(*l) == 0
}

// node is the owner of one machine. It keeps the requests for the test to answer.
type node struct {
	*Machine
	t     *testing.T
	now   time.Time
	log   memLog
	disk  ElectionState
	sent  []Send
	trace []string // the other effects
}

func voter(id kafka.BrokerID) Voter {
	return Voter{ReplicaKey{id, kafka.UUID{byte(id)}}, []Endpoint{{"C", "host", uint16(id)}}, 0, 1}
}

func state(epoch kafka.LeaderEpoch, leader kafka.BrokerID, voted ReplicaKey) ElectionState {
	return ElectionState{epoch, leader, voted}
}

// startNode starts node self of the voters 1 to voters.
func startNode(t *testing.T, self kafka.BrokerID, voters int, disk ElectionState, log ...kafka.LeaderEpoch) *node {
	t.Helper()
	return startRecovering(t, self, voters, disk, Recovery{}, log...)
}

// startRecovering is startNode for a node that may have lost votes or records.
func startRecovering(t *testing.T, self kafka.BrokerID, voters int, disk ElectionState, lost Recovery, log ...kafka.LeaderEpoch) *node {
	t.Helper()
	n := &node{t: t, now: time.Unix(1000, 0), log: slices.Clone(log), disk: disk}
	members := Membership{KRaftVersion: 1}
	for id := range voters {
		members.Voters = append(members.Voters, voter(kafka.BrokerID(id+1)))
	}
	var err error
	n.Machine, err = New(Config{
		Self: voter(self), Listener: "C", ElectionTimeout: time.Second, ElectionBackoffMax: time.Second, FetchTimeout: 2 * time.Second,
		RequestTimeout: 2 * time.Second, RetryBackoff: 20 * time.Millisecond, Log: &n.log, Random: func(n int64) int64 { return n / 2 },
		Recovery: lost,
	}, disk, members)
	if err != nil {
		t.Fatal(err)
	}
	n.Start(n.now)
	n.after(0)
	return n
}

// after carries out the effects, lets d pass and ticks.
func (n *node) after(d time.Duration) {
	n.apply()
	n.now = n.now.Add(d)
	n.Tick(n.now)
	n.apply()
}

func (n *node) apply() {
	for _, e := range n.Effects() {
		switch e := e.(type) {
		case Persist:
			n.disk = e.State
		case Send:
			if e.Request.Epoch != n.disk.Epoch {
				n.t.Errorf("a request of epoch %d is sent with epoch %d on disk", e.Request.Epoch, n.disk.Epoch)
			}
			n.sent = append(n.sent, e)
		case AppendEpochStart:
			n.log = append(n.log, e.Epoch)
			n.Flushed(n.log.End().Offset)
		case Replicate:
			for _, epoch := range e.Batches {
				n.log = append(n.log, kafka.LeaderEpoch(epoch))
			}
			n.Replicated()
		case Truncate:
			n.log = n.log[:e.Offset]
		default:
			n.trace = append(n.trace, fmt.Sprintf("%T %+v", e, e))
		}
	}
}

// last is the latest request of the kind to a voter.
func (n *node) last(kind Kind, to kafka.BrokerID) Send {
	n.t.Helper()
	for _, s := range slices.Backward(n.sent) {
		if s.Request.Kind == kind && s.Address == voter(to).Endpoints[0].Address() {
			return s
		}
	}
	n.t.Fatalf("no %s was sent to %d: %+v", kind, to, n.sent)
	return Send{}
}

func (n *node) receive(s Send, change func(*Response)) {
	r := ErrorResponse(kafka.ErrNone)
	r.Epoch = s.Request.Epoch
	change(&r)
	n.Receive(n.now, s.ID, r)
	n.after(0)
}

func grant(r *Response) { r.Granted = true }
func deny(*Response)    {}

func (n *node) handle(r Request) Response {
	r.To = NoReplica()
	resp := n.Handle(n.now, r)
	n.after(0)
	return resp
}

func (n *node) vote(from kafka.BrokerID, epoch kafka.LeaderEpoch, end Position) bool {
	return n.handle(Request{Kind: Vote, From: voter(from), Epoch: epoch, Position: end}).Granted
}

func (n *node) preVote(from kafka.BrokerID) bool {
	return n.handle(Request{Kind: Vote, PreVote: true, From: voter(from), Epoch: n.Epoch(), Position: n.log.End()}).Granted
}

func (n *node) fetchBy(from kafka.BrokerID, at Position) Response {
	return n.handle(Request{Kind: Fetch, From: voter(from), Epoch: n.Epoch(), Position: at})
}

// fetched responds to the follower's fetch.
func (n *node) fetched(change func(*Response)) {
	leader := n.disk.LeaderID
	n.receive(n.last(Fetch, leader), func(r *Response) {
		r.LeaderID = leader
		change(r)
	})
}

func (n *node) expect(role Role, epoch kafka.LeaderEpoch) {
	n.t.Helper()
	if n.Role() != role || n.Epoch() != epoch || n.disk.Epoch != epoch {
		n.t.Fatalf("%s in epoch %d with %+v on disk, want %s in epoch %d", n.Role(), n.Epoch(), n.disk, role, epoch)
	}
}

// startLeader is node 1 of three, elected in epoch 5.
func startLeader(t *testing.T, log ...kafka.LeaderEpoch) *node {
	n := startNode(t, 1, 3, state(4, -1, NoReplica()), log...)
	n.receive(n.last(Vote, 2), grant)
	n.receive(n.last(Vote, 2), grant)
	n.expect(Leader, 5)
	return n
}

// startFollower is a node of three that follows node 1 in epoch 5 and has fetched once.
func startFollower(t *testing.T, self kafka.BrokerID, log ...kafka.LeaderEpoch) *node {
	n := startNode(t, self, 3, state(4, -1, NoReplica()), log...)
	n.handle(Request{Kind: BeginEpoch, From: voter(1), Epoch: 5})
	n.fetched(func(*Response) {})
	n.expect(Follower, 5)
	return n
}

func TestASoleVoterLeadsEachEpochOnce(t *testing.T) {
	for _, c := range []struct {
		name string
		disk ElectionState
		want kafka.LeaderEpoch
	}{
		{"it has led the epoch", state(5, 1, NoReplica()), 6},
		{"it voted for itself and did not lead", state(5, -1, voter(1).ReplicaKey), 5},
		{"the same without a directory id", state(5, -1, ReplicaKey{ID: 1}), 5},
		{"its previous disk voted", state(5, -1, ReplicaKey{1, kafka.UUID{8}}), 6},
		{"the epoch of its vote has records", state(4, -1, voter(1).ReplicaKey), 5},
		{"another node led", state(5, 2, NoReplica()), 6},
		{"quorum-state is older than the log", state(2, 1, NoReplica()), 5},
	} {
		n := startNode(t, 1, 1, c.disk, 1, 4)
		if n.disk != state(c.want, 1, NoReplica()) || !n.Established() || n.HighWatermark() != 3 || len(n.sent) > 0 {
			t.Errorf("%s: %+v on disk, high watermark %d, requests %v", c.name, n.disk, n.HighWatermark(), n.sent)
		}
	}
}

func TestTheEpochRisesOnlyAfterAMajorityOfPreVotes(t *testing.T) {
	n := startNode(t, 1, 5, state(4, -1, NoReplica()))
	for range 10 {
		n.receive(n.last(Vote, 2), grant)
		n.receive(n.last(Vote, 3), deny)
		n.after(3 * time.Second)
		n.expect(Prospective, 4)
	}
	n.receive(n.last(Vote, 2), grant)
	n.receive(n.last(Vote, 3), grant)
	n.expect(Candidate, 5)
	if n.disk.Voted != voter(1).ReplicaKey || n.last(Vote, 2).Request.PreVote {
		t.Errorf("%+v on disk, request %+v", n.disk, n.last(Vote, 2))
	}
}

func TestLateAndDuplicateGrantsAreNoVotes(t *testing.T) {
	n := startNode(t, 1, 5, state(4, -1, NoReplica()))
	late := []Send{n.last(Vote, 4), n.last(Vote, 5)}
	n.receive(n.last(Vote, 2), grant)
	n.receive(n.last(Vote, 3), grant)
	for _, s := range append(late, n.last(Vote, 2), n.last(Vote, 2)) {
		n.receive(s, func(r *Response) { r.Granted, r.Epoch = true, 5 })
	}
	n.expect(Candidate, 5)
	n.receive(n.last(Vote, 3), grant)
	n.expect(Leader, 5)
}

func TestOneVotePerEpochAlsoAcrossARestart(t *testing.T) {
	n := startNode(t, 1, 3, state(4, -1, NoReplica()), 1, 3)
	if n.vote(2, 5, Position{9, 2}) || n.vote(2, 5, Position{1, 3}) {
		t.Error("a vote for a log that is behind")
	}
	if !n.vote(2, 5, Position{2, 3}) {
		t.Error("no vote for an equal log")
	}
	n = startNode(t, 1, 3, n.disk, n.log...)
	if n.vote(3, 5, Position{9, 4}) || !n.vote(2, 5, Position{2, 3}) {
		t.Error("the vote has changed")
	}
	n.handle(Request{Kind: BeginEpoch, From: voter(2), Epoch: 5})
	if n.vote(3, 5, Position{9, 4}) {
		t.Error("a vote in an epoch that has a leader")
	}
}

func TestASplitVoteIsRetriedSoon(t *testing.T) {
	n := startNode(t, 1, 3, state(4, -1, NoReplica()))
	n.receive(n.last(Vote, 2), grant)
	n.Fail(n.now, n.last(Vote, 3).ID, Refused)
	n.receive(n.last(Vote, 2), deny)
	n.after(120 * time.Millisecond)
	n.expect(Prospective, 5)
}

func TestOnlyARefusedConnectionStartsThePreVoteEarly(t *testing.T) {
	n := startFollower(t, 3)
	n.Fail(n.now, n.last(Fetch, 1).ID, Broken)
	n.after(time.Second)
	n.expect(Follower, 5)
	if n.preVote(2) {
		t.Error("a pre-vote was granted while the leader may be alive")
	}
	n.Fail(n.now, n.last(Fetch, 1).ID, Refused)
	n.after(staggerStep - 1) // node 2 goes first
	n.expect(Follower, 5)
	n.after(1)
	n.expect(Prospective, 5)
	n.receive(n.last(Vote, 2), func(r *Response) { r.LeaderID = 1 })
	n.expect(Prospective, 5)
	n.receive(n.last(Vote, 1), func(r *Response) { r.LeaderID = 1 })
	n.expect(Follower, 5)
}

func TestAVoterThatGrantsAPreVoteHoldsItsOwnBackOnce(t *testing.T) {
	n := startFollower(t, 3)
	n.Fail(n.now, n.last(Fetch, 1).ID, Refused)
	for range 5 {
		if !n.preVote(2) {
			t.Fatal("no pre-vote although the leader is gone")
		}
		n.expect(Follower, 5)
		n.after(60 * time.Millisecond)
	}
	n.expect(Prospective, 5)
}

func TestTheHighWatermarkWaitsForARecordOfTheEpoch(t *testing.T) {
	n := startLeader(t, 1, 4)
	n.fetchBy(2, Position{2, 4})
	n.fetchBy(7, Position{3, 5}) // an observer
	n.handle(Request{Kind: Fetch, From: Voter{ReplicaKey: ReplicaKey{3, kafka.UUID{9}}}, Epoch: 5, Position: Position{3, 5}})
	n.fetchBy(3, Position{3, 4}) // diverges
	if n.Established() || n.HighWatermark() != kafka.NoOffset {
		t.Fatalf("high watermark %d", n.HighWatermark())
	}
	if r := n.fetchBy(2, Position{3, 5}); r.HighWatermark != 3 || !n.Established() {
		t.Errorf("%+v", r)
	}
	n.log = append(n.log, 5)
	if r := n.fetchBy(2, Position{4, 5}); r.HighWatermark != 3 {
		t.Errorf("the leader counted a record that it has not flushed: %+v", r)
	}
	if r := n.fetchBy(2, Position{}); r.HighWatermark != 3 {
		t.Errorf("the high watermark fell: %+v", r)
	}
}

func TestTheLeaderNamesWhereALogDiverges(t *testing.T) {
	n := startLeader(t, 2, 2, 4)
	for at, want := range map[Position]Position{
		{0, 0}: NoPosition(), {1, 2}: NoPosition(), {2, 2}: NoPosition(), {4, 5}: NoPosition(),
		{3, 2}: {2, 2}, {2, 3}: {2, 2}, {9, 4}: {3, 4}, {5, 1}: {0, 0},
	} {
		if got := n.fetchBy(2, at).Diverging; got != want {
			t.Errorf("fetch at %v: diverging %v, want %v", at, got, want)
		}
	}
}

func TestAFollowerTruncatesButNeverBelowTheHighWatermark(t *testing.T) {
	n := startFollower(t, 2, 1, 1, 1, 3, 3)
	n.fetched(func(r *Response) { r.Diverging, r.HighWatermark = Position{4, 2}, 4 })
	n.fetched(func(r *Response) { r.Diverging, r.HighWatermark = Position{2, 1}, 4 })
	if len(n.log) != 2 || n.HighWatermark() != kafka.NoOffset {
		t.Fatalf("log %v, high watermark %d", n.log, n.HighWatermark())
	}
	n.fetched(func(r *Response) { r.Bytes, r.HighWatermark = []byte{2}, 4 })
	if n.HighWatermark() != 3 || n.LeaderHighWatermark() != 4 {
		t.Fatalf("high watermark %d, the leader's %d", n.HighWatermark(), n.LeaderHighWatermark())
	}
	n.fetched(func(r *Response) { r.Diverging = Position{1, 1} })
	n.after(time.Second)
	n.fetched(func(r *Response) { r.Snapshot = Position{2, 1} })
	if trace := strings.Join(n.trace, "\n"); len(n.log) != 3 || n.FetchingSnapshot() || strings.Count(trace, "refused") != 2 {
		t.Errorf("log %v after\n%s", n.log, trace)
	}
}

func TestALeaderResignsWithoutFetchesOfAMajority(t *testing.T) {
	n := startLeader(t)
	n.after(2 * time.Second)
	n.fetchBy(3, Position{1, 5})
	n.after(2999 * time.Millisecond)
	n.fetchBy(7, Position{1, 5})
	n.expect(Leader, 5)
	n.after(time.Millisecond)
	n.expect(Resigned, 5)
	if got := n.last(EndEpoch, 2).Request.Successors; !slices.Equal(got, []ReplicaKey{voter(3).ReplicaKey, voter(2).ReplicaKey}) {
		t.Errorf("successors %v", got)
	}
	if r := n.fetchBy(3, Position{1, 5}); r.Err != kafka.ErrNotLeaderOrFollower || r.LeaderID != kafka.NoBroker {
		t.Errorf("%+v", r)
	}
}

func TestOneVoterChangeAtATime(t *testing.T) {
	n := startLeader(t, 1)
	remove := func(id kafka.BrokerID, want string) {
		t.Helper()
		n.trace = nil
		n.ChangeVoters(n.now, 1, Request{Kind: RemoveVoter, From: voter(id)})
		if n.after(0); len(n.trace) != 1 || !strings.Contains(n.trace[0], want) {
			t.Fatalf("%v, want %q", n.trace, want)
		}
	}
	remove(3, "has not committed a record")
	n.fetchBy(2, Position{2, 5})
	remove(3, "AppendVoters")
	n.log = append(n.log, 5)
	n.SetMembership(n.now, Membership{KRaftVersion: 1, Voters: VoterSet{voter(1), voter(2)}, Offset: 2})
	n.Flushed(3)
	remove(2, "in progress")
	n.fetchBy(3, Position{3, 5}) // no longer counts
	n.after(2 * time.Second)
	remove(2, "not committed yet")
	n.fetchBy(2, Position{3, 5})
	remove(2, "AppendVoters")
}

func TestAVoterThatWasAddedUnseenCanBeElected(t *testing.T) {
	n := startFollower(t, 2, 1)
	if n.vote(4, 6, Position{2, 5}) || n.Epoch() != 5 {
		t.Error("an unknown node deposed a live leader")
	}
	n.after(2 * time.Second)
	if n.vote(4, 6, Position{1, 1}) || n.Epoch() != 5 {
		t.Error("an unknown node without a longer log moved the epoch")
	}
	if !n.vote(4, 6, Position{2, 5}) {
		t.Error("no vote for a node whose longer log may make it a voter")
	}
}

func TestObserversAreBounded(t *testing.T) {
	n := startLeader(t)
	for id := range kafka.BrokerID(MaxObservers + 10) {
		if r := n.Handle(n.now, Request{Kind: Fetch, From: Voter{ReplicaKey: ReplicaKey{ID: 10 + id}}, Epoch: 5}); r.Err != kafka.ErrNone {
			t.Fatal(r.Err)
		}
	}
	if n.Observers() != MaxObservers {
		t.Errorf("%d observers", n.Observers())
	}
}

// The leader may have counted the records after such a snapshot towards its high watermark.
func TestAFollowerRefusesASnapshotThatItsLogContains(t *testing.T) {
	for snapshot, want := range map[Position]bool{
		{Offset: 2, Epoch: 1}: false,
		{Offset: 3, Epoch: 1}: false,
		{Offset: 4, Epoch: 1}: true,
		{Offset: 3, Epoch: 2}: true,
	} {
		n := startFollower(t, 2, 1, 1, 1, 3, 3)
		n.fetched(func(r *Response) { r.Snapshot = snapshot })
		if got := n.FetchingSnapshot(); got != want {
			t.Errorf("the snapshot %+v is fetched: %v, want %v", snapshot, got, want)
		}
	}
}

package raft

import (
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"
)

// snapshotLog is a memLog with a snapshot, whose records below start were deleted.
type snapshotLog struct {
	*memLog
	start    kafka.Offset
	snapshot Position
}

func (l snapshotLog) Start() kafka.Offset        { return l.start }
func (l snapshotLog) Snapshot() (Position, bool) { return l.snapshot, true }

func (l snapshotLog) EpochEnd(epoch kafka.LeaderEpoch) (Position, bool) {
	end, ok := l.memLog.EpochEnd(epoch)
	return end, ok && end.Offset >= l.start
}

func (n *node) setSnapshot(start kafka.Offset, snapshot Position) {
	n.cfg.Log = snapshotLog{memLog: &n.log, start: start, snapshot: snapshot}
}

func TestOnlyFetchesOfTheLeadersEpochAndLogAcknowledgeRecords(t *testing.T) {
	for name, r := range map[string]Request{
		"an earlier epoch":     {Epoch: 4, Position: position(3, 4)},
		"a later epoch":        {Epoch: 6, Position: position(3, 5)},
		"beyond the log's end": {Epoch: 5, Position: position(4, 5)},
	} {
		n := startLeader(t, 1, 4)
		r.Kind = Fetch
		r.From = voter(2)
		if resp := n.handle(r); resp.ServesRecords() || n.Established() {
			t.Errorf("%s: %+v", name, resp)
		}
	}
	n := startLeader(t, 1, 4)
	if resp := n.handle(Request{Kind: Fetch, From: voter(2), Epoch: 4, Position: position(1, 1)}); resp.Err != kafka.ErrFencedLeaderEpoch {
		t.Errorf("%+v", resp)
	}
}

func TestAVoterThatHasLostRecordsNoLongerCountsForThem(t *testing.T) {
	n := startLeaderOf(t, 5, 1)
	n.fetchBy(2, position(2, 5))
	n.fetchBy(2, Position{})
	if resp := n.fetchBy(3, position(2, 5)); resp.HighWatermark != kafka.NoOffset {
		t.Errorf("high watermark %d with two of five voters", resp.HighWatermark)
	}
}

func TestTheHighWatermarkInResponsesNeverFalls(t *testing.T) {
	n := startLeader(t)
	n.log = append(n.log, 5)
	n.Flushed(2)
	n.fetchBy(2, position(2, 5))
	if resp := n.fetchBy(2, position(1, 5)); resp.HighWatermark != 2 {
		t.Errorf("high watermark %d", resp.HighWatermark)
	}
}

func TestTheLeaderOffersItsSnapshotForWhatItsLogLacks(t *testing.T) {
	for at, want := range map[Position]bool{
		position(0, 0): true, position(2, 2): true, position(7, 1): true, position(3, 2): false, position(4, 4): false,
	} {
		n := startLeader(t, 1, 2, 2, 4)
		n.setSnapshot(3, position(3, 2))
		if resp := n.fetchBy(2, at); (resp.Snapshot == position(3, 2)) != want || resp.ServesRecords() == want || n.Established() {
			t.Errorf("a fetch at %+v: %+v, high watermark %d", at, resp, n.HighWatermark())
		}
	}
}

func TestAFollowerTakesRecordsOnlyFromTheLeaderOfItsEpoch(t *testing.T) {
	for name, change := range map[string]func(*Response){
		"an earlier epoch": func(r *Response) { r.Epoch = 4 },
		"another node":     func(r *Response) { r.LeaderID = 3 },
		"an error":         func(r *Response) { r.Err = kafka.ErrUnknownLeaderEpoch },
	} {
		n := startFollower(t, 2, 1)
		n.fetched(func(r *Response) {
			r.Bytes = []byte{4}
			r.HighWatermark = 2
			change(r)
		})
		if len(n.log) != 1 || n.HighWatermark() != kafka.NoOffset {
			t.Errorf("%s: log %v, high watermark %d", name, n.log, n.HighWatermark())
		}
	}
}

func TestAFollowersHighWatermarkNeverFalls(t *testing.T) {
	n := startFollower(t, 2, 1, 1, 1)
	n.fetched(func(r *Response) { r.HighWatermark = 3 })
	n.fetched(func(r *Response) { r.HighWatermark = 2 })
	if n.HighWatermark() != 3 {
		t.Errorf("high watermark %d", n.HighWatermark())
	}
}

func TestAFollowerTruncatesToTheEndOfTheCommonRecords(t *testing.T) {
	for diverging, want := range map[Position]int{
		position(2, 1): 2, position(4, 1): 3, position(2, 2): 3, position(4, 2): 3, position(4, 3): 4, position(0, 0): 0,
	} {
		n := startFollower(t, 2, 1, 1, 1, 3, 3)
		n.fetched(func(r *Response) { r.Diverging = diverging })
		if len(n.log) != want {
			t.Errorf("diverging at %+v: log %v, want %d records", diverging, n.log, want)
		}
	}
}

// The first three records are committed, and the node knows that in one of three ways.
func TestCommittedRecordsAreNeitherTruncatedNorReplaced(t *testing.T) {
	for source, commit := range map[string]func(*node){
		"high watermark": func(n *node) { n.fetched(func(r *Response) { r.HighWatermark = 3 }) },
		"snapshot":       func(n *node) { n.setSnapshot(3, position(3, 2)) },
		"stored batch":   func(n *node) { n.SetCommittedBatch(CommittedBatch{Base: 2, End: position(3, 2)}) },
	} {
		for name, change := range map[string]func(*Response){
			"a truncation by one record":       func(r *Response) { r.Diverging = position(2, 2) },
			"a truncation to an earlier epoch": func(r *Response) { r.Diverging = position(4, 1) },
			"a shorter snapshot":               func(r *Response) { r.Snapshot = position(2, 4) },
			"a snapshot of a future epoch":     func(r *Response) { r.Snapshot = position(9, 6) },
		} {
			n := startFollower(t, 2, 1, 2, 2, 3, 3)
			commit(n)
			n.fetched(change)
			if len(n.log) != 5 || n.FetchingSnapshot() {
				t.Errorf("%s, %s: log %v, fetching a snapshot: %v", source, name, n.log, n.FetchingSnapshot())
			}
		}
	}
}

func TestALeaderWithAnotherHistoryIsReported(t *testing.T) {
	for name, change := range map[string]func(*Response){
		"a truncation":                   func(r *Response) { r.Diverging = position(2, 2) },
		"a shorter snapshot":             func(r *Response) { r.Snapshot = position(2, 4) },
		"a snapshot of an earlier epoch": func(r *Response) { r.Snapshot = position(9, 1) },
		"a second leader of the epoch":   func(r *Response) { r.LeaderID = 3 },
	} {
		n := startFollower(t, 2, 1, 2, 2, 3, 3)
		n.SetCommittedBatch(CommittedBatch{Base: 2, End: position(3, 2)})
		n.fetched(change)
		if !n.traced("OtherHistory") || n.FetchingSnapshot() {
			t.Errorf("%s: %v", name, n.trace)
		}
	}
}

func TestAFollowerAcknowledgesNothingBeforeItHasComparedItsCommittedBatch(t *testing.T) {
	n := startNode(t, 2, 3, state(4, -1, NoReplica()), 1, 2, 2)
	n.SetCommittedBatch(CommittedBatch{Base: 1, End: position(3, 2)})
	n.handle(Request{Kind: BeginEpoch, From: voter(1), Epoch: 5})
	if r := n.last(Fetch, 1).Request; r.From.ID != kafka.NoBroker || r.Position != position(1, 2) {
		t.Errorf("%+v", r)
	}
	n.fetched(func(r *Response) { r.Bytes = []byte{2} })
	if !n.traced("CompareBatch") || len(n.log) != 3 {
		t.Errorf("log %v after %v", n.log, n.trace)
	}
}

func TestOnlyTheNextChunkOfTheSameSnapshotIsStored(t *testing.T) {
	id := position(9, 4)
	chunk := func(at int64, change func(*Response)) func(*Response) {
		return func(r *Response) {
			r.Snapshot = id
			r.SnapshotAt = at
			r.SnapshotSize = 4
			r.Bytes = []byte{1, 2}
			r.LeaderID = 1
			change(r)
		}
	}
	for name, change := range map[string]func(*Response){
		"another snapshot": func(r *Response) { r.Snapshot.Offset++ },
		"another position": func(r *Response) { r.SnapshotAt = 0 },
		"another size":     func(r *Response) { r.SnapshotSize++ },
		"too many bytes":   func(r *Response) { r.Bytes = []byte{1, 2, 3} },
	} {
		n := startFollower(t, 2, 1)
		n.fetched(func(r *Response) { r.Snapshot = id })
		n.receive(n.last(FetchSnapshot, 1), chunk(0, deny))
		n.trace = nil
		n.receive(n.last(FetchSnapshot, 1), chunk(2, change))
		if n.traced("StoreSnapshot") {
			t.Errorf("%s: %v", name, n.trace)
		}
		n.after(time.Second)
		n.fetched(func(r *Response) { r.Snapshot = id })
		if at := n.last(FetchSnapshot, 1).Request.SnapshotAt; at != 0 {
			t.Errorf("%s: the next download starts at position %d", name, at)
		}
	}
}

func TestAnInstalledSnapshotIsCommitted(t *testing.T) {
	n := startFollower(t, 2, 1, 1, 1)
	n.setSnapshot(3, position(3, 1))
	n.SnapshotInstalled()
	if n.HighWatermark() != 3 {
		t.Errorf("high watermark %d", n.HighWatermark())
	}
}

func TestAFollowerDoesNotLookForANewLeaderAtTheAddressOfTheOldOne(t *testing.T) {
	n := startFollower(t, 2, 1)
	n.fetched(func(r *Response) {
		r.Err = kafka.ErrFencedLeaderEpoch
		r.Epoch = 6
		r.LeaderID = 3
	})
	if r := n.last(Fetch, 3).Request; r.Epoch != 6 {
		t.Errorf("%+v", r)
	}
}

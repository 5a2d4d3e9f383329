package inflight

import (
	"math"

	"barnabas/internal/protocol/sharestate"
)

// Ticket numbers the writes of a Partition, from 1.
type Ticket uint64

// Write is a change for the share coordinator.
type Write struct {
	// Ticket names the write. Its outcome is also that of all lower tickets that still wait.
	Ticket Ticket
	Change sharestate.State
}

// writes tracks which changes are stored.
type writes struct {
	issued    Ticket // the last write that NextWrite returned
	committed Ticket
	position  Ticket // the write that holds the initial start, or 0 if the start was loaded
	pending   bool   // issued has no outcome yet
	dirty     bool   // a change needs the write after issued
}

// add notes a change and returns the ticket of the write that will hold it.
func (w *writes) add() Ticket {
	w.dirty = true
	return w.issued + 1
}

// latest returns the ticket whose commit covers all changes so far, or 0 if they are committed.
func (w *writes) latest() Ticket {
	switch {
	case w.dirty:
		return w.issued + 1
	case w.pending:
		return w.issued
	}
	return 0
}

func (w *writes) positioned() bool { return w.committed >= w.position }

// NextWrite returns all changes that are not committed. It returns false if there are none, or if
// a write is pending. The caller reports the outcome with Committed or Failed.
func (p *Partition) NextWrite() (Write, bool) {
	if p.writes.pending || !p.writes.dirty {
		return Write{}, false
	}
	p.writes.issued++
	p.writes.pending = true
	p.writes.dirty = false

	var batches []sharestate.Batch
	complete := int64(0)
	for i := range p.spans {
		s := &p.spans[i]
		if s.finished() {
			complete += s.size()
		}
		if s.ticket == 0 {
			continue
		}
		if n := len(batches); n > 0 && batches[n-1].Last+1 == s.first && batches[n-1].State == s.state && batches[n-1].Count == s.count {
			batches[n-1].Last = s.last
		} else {
			batches = append(batches, sharestate.Batch{First: s.first, Last: s.last, State: s.state, Count: s.count})
		}
	}
	return Write{
		Ticket: p.writes.issued,
		Change: sharestate.State{
			StateEpoch:  p.stateEpoch,
			LeaderEpoch: p.leaderEpoch,
			Start:       p.start,
			Complete:    int32(min(complete, math.MaxInt32)),
			Batches:     batches,
		},
	}, true
}

// Committed reports that the pending write is committed. Its available records can be acquired
// again, and its dead letters can be sent.
func (p *Partition) Committed() {
	p.endWrite()
	p.writes.committed = p.writes.issued
	for i := range p.spans {
		if s := &p.spans[i]; s.ticket <= p.writes.committed {
			s.ticket = 0
		}
	}
	p.settle()
}

// Failed reports that the pending write ended in an error. Its changes are part of the next write
// (invariant 4), which the caller starts after a pause.
func (p *Partition) Failed() {
	p.endWrite()
	p.writes.dirty = true
}

func (p *Partition) endWrite() {
	if !p.writes.pending {
		panic("BUG: a share partition got the outcome of a write that is not pending")
	}
	p.writes.pending = false
}

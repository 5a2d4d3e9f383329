package reader

import (
	"bytes"
	"container/list"
	"time"

	"barnabas/internal/base/bufpool"
	"barnabas/internal/base/vfs"
)

const (
	// spentShare is the part of the budget that keeps blocks which were read to their end, for a
	// second reader close behind and for a client that asks again.
	spentShare = 8
	// recallTime is how long a response may hold memory while other readers wait for some.
	recallTime = 15 * time.Second
)

// memory is the budget for blocks.
type memory struct {
	budget, used int64
	// A downloaded block is in one of these. It is fresh during its lease and stale afterwards, or
	// spent once it has been read to its end.
	fresh, stale, spent blockList
	// streams is the number of streams that have a fresh or unfinished block.
	streams int
	loans   list.List // of *loan, the oldest first
}

// blockList has blocks in the order of their last use.
type blockList struct {
	order list.List
	bytes int64
}

func (l *blockList) oldest() *block {
	if e := l.order.Front(); e != nil {
		return e.Value.(*block)
	}
	return nil
}

// share is the memory for each stream. The other half of the budget is for responses on their way.
func (m *memory) share() int64 { return m.budget / 2 / int64(max(m.streams, 1)) }

// place moves a block to the end of a list, or out of all lists if to is nil.
func (m *memory) place(b *block, to *blockList) {
	m.setActive(b, to == &m.fresh)
	if b.list == to && to != nil {
		to.order.MoveToBack(b.element)
		return
	}
	if b.list != nil {
		b.list.order.Remove(b.element)
		b.list.bytes -= b.charge
	}
	b.list = to
	if to != nil {
		b.element = to.order.PushBack(b)
		to.bytes += b.charge
	}
}

// setActive says whether a block counts toward its stream's being in use.
func (m *memory) setActive(b *block, active bool) {
	if b.active == active {
		return
	}
	b.active = active
	if active {
		b.stream.blocks++
		if b.stream.blocks == 1 {
			m.streams++
		}
		return
	}
	b.stream.blocks--
	if b.stream.blocks == 0 {
		m.streams--
	}
}

// cost is what a block takes from the budget.
func (m *memory) cost(b *block) int64 { return min(int64(bufpool.Size(int(b.length))), m.budget) }

// reserveLocked takes a block's memory from the budget, if evicting spent and stale blocks frees enough.
func (r *Reader) reserveLocked(b *block) bool {
	m := &r.memory
	cost := m.cost(b)
	for m.used+cost > m.budget {
		victim := m.spent.oldest()
		if victim == nil {
			victim = m.stale.oldest()
		}
		if victim == nil {
			return false
		}
		r.evictLocked(victim)
	}
	b.charge = cost
	m.used += cost
	return true
}

// useLocked renews the lease of a downloaded block.
func (r *Reader) useLocked(b *block) {
	b.used = r.now
	r.memory.place(b, &r.memory.fresh)
}

// spendLocked notes that a block has been read to its end.
func (r *Reader) spendLocked(b *block) {
	m := &r.memory
	b.used = r.now
	m.place(b, &m.spent)
	for m.spent.bytes > m.budget/spentShare {
		r.evictLocked(m.spent.oldest())
	}
}

// evictLocked takes a block out of its segment. Its memory is free once no response holds it.
func (r *Reader) evictLocked(b *block) {
	if b.download == nil {
		b.segment.remember(b.successor())
	}
	if b.list == &r.memory.stale {
		b.stream.served = 0 // its window was too large for its pace
	}
	r.memory.place(b, nil)
	b.segment.remove(b)
	r.releaseLocked(b)
}

// releaseLocked ends one of the holds on a block.
func (r *Reader) releaseLocked(b *block) {
	b.holds--
	if b.holds > 0 {
		return
	}
	if b.buffer != nil {
		b.buffer.Release()
	}
	r.memory.used -= b.charge
	b.buffer = nil
	b.batches = batches{}
}

func (r *Reader) endLeasesLocked() {
	m := &r.memory
	for b := m.fresh.oldest(); b != nil && r.now.Sub(b.used) >= lease; b = m.fresh.oldest() {
		m.place(b, &m.stale)
	}
}

// evictUnusedLocked evicts the blocks that have not been used after a time.
func (r *Reader) evictUnusedLocked(since time.Time) {
	m := &r.memory
	for _, l := range [...]*blockList{&m.spent, &m.stale, &m.fresh} {
		for b := l.oldest(); b != nil && !b.used.After(since); b = l.oldest() {
			r.evictLocked(b)
		}
	}
}

// loan is a part of a block that a response holds. It implements vfs.Loan.
type loan struct {
	vfs.File // nil: a loan is only read

	reader *Reader
	block  *block
	bytes  []byte
	since  time.Time

	// guarded by reader.mu
	element *list.Element
	recall  func()
}

func (r *Reader) lendLocked(b *block, part []byte) *vfs.Shared {
	l := &loan{reader: r, block: b, bytes: part, since: r.now}
	l.element = r.memory.loans.PushBack(l)
	b.holds++
	b.lent = true
	return vfs.NewShared(l)
}

// recallLocked recalls old loans if a reader waits for memory. Otherwise a few clients that do not
// read their sockets would stop all remote reads.
func (r *Reader) recallLocked() {
	m := &r.memory
	line := r.downloads.blockLine
	if len(line) == 0 || m.used+m.cost(line[0].block) <= m.budget {
		return
	}
	for e := m.loans.Front(); e != nil; e = e.Next() {
		l := e.Value.(*loan)
		if r.now.Sub(l.since) < recallTime {
			return
		}
		if l.recall != nil {
			r.after = append(r.after, l.recall)
			l.recall = nil
		}
	}
}

func (l *loan) Bytes() []byte        { return l.bytes }
func (l *loan) Fd() (int, bool)      { return -1, false }
func (l *loan) Size() (int64, error) { return int64(len(l.bytes)), nil }

func (l *loan) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(l.bytes).ReadAt(p, off)
}

func (l *loan) OnRecall(recall func()) {
	l.reader.mu.Lock()
	defer l.reader.mu.Unlock()
	l.recall = recall
}

func (l *loan) Close() error {
	r := l.reader
	r.lock()
	defer r.unlock()
	r.memory.loans.Remove(l.element)
	r.releaseLocked(l.block)
	return nil
}

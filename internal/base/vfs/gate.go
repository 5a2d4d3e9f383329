package vfs

import "sync/atomic"

// GateLimit is the number of blocking calls that a log directory gets.
const GateLimit = 64

// Gate lets a limited number of blocking disk calls through. A call that hangs
// in the kernel holds a thread; without a gate, one disk that stops answering
// turns every goroutine that touches it into a thread. A nil Gate lets all pass.
//
// It also counts the calls that change the disk, so that its owner can see whether they make progress.
type Gate struct {
	slots  chan struct{}
	counts [2]struct{ begun, ended atomic.Uint64 } // by Change
}

// Change is a class of calls that change the disk. Reads are in none, because the page cache
// goes on serving them from a disk that hangs.
type Change int

const (
	// Writing calls write bytes or create files. They normally end in the page cache.
	Writing Change = iota
	// Syncing calls sync, rename, truncate or remove. They can take long on a disk that works.
	Syncing
)

// NewGate returns a gate for limit calls at once.
func NewGate(limit int) *Gate { return &Gate{slots: make(chan struct{}, limit)} }

// GateOf returns the gate of a file system, or nil if it has none.
func GateOf(fsys FS) *Gate {
	if gated, ok := fsys.(interface{ Gate() *Gate }); ok {
		return gated.Gate()
	}
	return nil
}

// Enter waits for a place. Every Enter is followed by one Leave.
func (g *Gate) Enter() {
	if g != nil {
		g.slots <- struct{}{}
	}
}

// Leave gives the place back.
func (g *Gate) Leave() {
	if g != nil {
		<-g.slots
	}
}

// Begin is Enter for a call that changes the disk. The call is pending while it waits for its
// place, too. Every Begin is followed by one End.
func (g *Gate) Begin(c Change) {
	if g != nil {
		g.counts[c].begun.Add(1)
		g.Enter()
	}
}

// End is Leave for a call that changes the disk.
func (g *Gate) End(c Change) {
	if g != nil {
		g.Leave()
		g.counts[c].ended.Add(1)
	}
}

// Progress returns how many calls of a class have ended, and whether another has begun.
func (g *Gate) Progress(c Change) (ended uint64, pending bool) {
	if g == nil {
		return 0, false
	}
	ended = g.counts[c].ended.Load()
	return ended, g.counts[c].begun.Load() > ended
}

package vfs

import (
	"errors"
	"io/fs"
	"sync/atomic"
)

// ErrRevoked is the error of reading a file whose owner has called Slot.Revoke. It is
// no failure of the disk.
var ErrRevoked = errors.New("vfs: the file was truncated while it was held")

// Shared is an open file with a count of those who use it. Whoever needs the
// bytes later than now holds it, so that the descriptor stays what it is; the
// last Release closes it. It starts with one hold, its maker's.
type Shared struct {
	File
	holds atomic.Int32

	// used is set by each hold and cleared by the cache's clock.
	used atomic.Bool
	// lent says that the file counts against the cache's lending limit.
	lent atomic.Bool

	// owned by the cache
	index int32
	cache *Cache
	slot  *Slot
}

// NewShared makes a file shared that no cache knows. The caller has the first
// hold.
func NewShared(f File) *Shared {
	s := &Shared{File: f, index: -1}
	s.holds.Store(1)
	return s
}

// TryHold takes a hold, or returns false if the file has been closed.
func (s *Shared) TryHold() bool {
	for {
		n := s.holds.Load()
		if n <= 0 {
			return false
		}
		if s.holds.CompareAndSwap(n, n+1) {
			if !s.used.Load() {
				s.used.Store(true)
			}
			return true
		}
	}
}

// TryLend reports whether the caller may keep its hold for as long as a client likes. If not, the
// caller releases it promptly. A file counts once, until only its slot holds it.
func (s *Shared) TryLend() bool {
	c := s.cache
	if c == nil || s.lent.Load() {
		return true
	}
	allowed := c.lent.Add(1) <= c.lendLimit
	if !allowed || s.lent.Swap(true) {
		c.lent.Add(-1)
	}
	return allowed
}

// Release gives a hold back. The last one closes the file. An error of that
// close goes to the cache's owner: the bytes that mattered have been synced, and
// whoever happens to be last cannot do anything about the others.
func (s *Shared) Release() {
	n := s.holds.Add(-1)
	if n <= 1 && s.lent.Load() && (n == 0 || s.slot.file.Load() == s) && s.lent.Swap(false) {
		s.cache.lent.Add(-1)
	}
	if n > 0 {
		return
	}
	if n < 0 {
		panic("BUG: vfs: file released more often than held")
	}
	if err := s.File.Close(); err != nil && s.cache != nil {
		s.cache.closeFailed(err)
	}
}

// Revoked reports whether the file may have other bytes than it had when it was
// opened. A holder that reads through the descriptor, as sendfile does, checks it
// after each read and discards the result if it is true.
func (s *Shared) Revoked() bool { return s.slot != nil && s.slot.revoked.Load() }

// ReadAt reads as File does. It returns ErrRevoked if the file was revoked before the
// read ended.
func (s *Shared) ReadAt(p []byte, off int64) (int, error) {
	n, err := s.File.ReadAt(p, off)
	if s.Revoked() {
		return 0, ErrRevoked
	}
	return n, err
}

// Close is not for holders: they call Release.
func (s *Shared) Close() error { return fs.ErrInvalid }

// Slot is where an owner keeps its open file while there is one. The zero Slot
// is closed. A Slot must not move in memory once it was used.
type Slot struct {
	file    atomic.Pointer[Shared]
	revoked atomic.Bool
}

// Revoke fails all further reads of every file that was opened through the slot,
// including those that have left it. The owner calls it before it changes bytes that a
// holder may still want, and uses a new slot from then on.
func (s *Slot) Revoke() { s.revoked.Store(true) }

// TryHold returns the open file with a hold, or nil if it is not open.
func (s *Slot) TryHold() *Shared {
	if f := s.file.Load(); f != nil && f.TryHold() {
		return f
	}
	return nil
}

// Drop takes the file out. It is closed when its last holder releases it.
func (s *Slot) Drop() {
	if f := s.file.Swap(nil); f != nil {
		f.cache.forget(f)
		f.Release()
	}
}

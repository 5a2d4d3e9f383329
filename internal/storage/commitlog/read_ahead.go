package commitlog

import (
	"slices"
	"sync"
	"sync/atomic"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/record"
)

// A reader that catches up in small slices would pay for each with a search and two reads, of
// the first header and of the records. Instead it gets a window: one large read serves its next
// slices from memory, and shows where each of them ends.
const (
	windowBytes = 128 << 10
	// smallSlice is the largest slice that is served from a window.
	smallSlice = 32 << 10
	// maxWindows is how many readers of an Env have a window. As many again may be held by
	// responses alone. Other readers read from the file.
	maxWindows = 16
	// windowCredit is how often a window is spared, since its last use, when another reader needs its place.
	windowCredit = 64
)

// window is a copy of a range of a segment's log file. Those bytes never change (invariant 4).
// Reads outside the range go to the file.
type window struct {
	unheldFile
	shared *vfs.Shared // counts the holds: of the table and of slices
	from   int64
	bytes  []byte // valid while there is a hold
	credit atomic.Int32
}

// windows is the table of an Env's windows. A Position only points to its window, so a reader
// that disappears has nothing to release.
type windows struct {
	buffers sync.Pool
	live    atomic.Int32

	mu    sync.Mutex
	table [maxWindows]*window
	hand  int
}

func (w *window) has(pos, n int64) bool { return pos >= w.from && pos+n <= w.from+int64(len(w.bytes)) }

func (w *window) ReadAt(p []byte, off int64) (int, error) {
	if !w.has(off, int64(len(p))) {
		return w.unheldFile.ReadAt(p, off)
	}
	return copy(p, w.bytes[off-w.from:]), nil
}

func (w *window) Close() error {
	w.env.windows.buffers.Put((*[windowBytes]byte)(w.bytes[:windowBytes]))
	w.bytes = nil
	w.env.windows.live.Add(-1)
	return nil
}

// holdFor returns the reader's window if it still has one in this segment, or else the file.
func (v *view) holdFor(r *ReadRequest) (*vfs.Shared, error) {
	if w := r.Hint.window; w != nil && w.segment == v.segment && r.Hint.Offset == r.From && w.shared.TryHold() {
		return w.shared, nil
	}
	return v.hold(logSuffix)
}

// readAhead returns the file from which a slice is sent, and takes over the hold on f, in which
// the slice was found. limit is the position up to which the reader may go.
func (v *view) readAhead(f *vfs.Shared, r *ReadRequest, slice *Slice, limit int64) (*vfs.Shared, error) {
	old, inWindow := f.File.(*window)
	if inWindow && old.has(slice.Position, slice.Length) {
		old.credit.Store(windowCredit)
		old.findEnd(slice)
		return f, nil
	}
	if inWindow {
		f.Release()
		var err error
		f, err = v.hold(logSuffix)
		if err != nil {
			return nil, err
		}
	}
	// A response starts at most one window, and only for a reader that has come back.
	wanted := r.ForResponse && r.WholeFirst && slice.Length <= smallSlice && limit-slice.Position >= 3*slice.Length
	if wanted && r.Hint.segment == v.segment {
		if w := v.openWindow(f, r.Hint.window, slice.Position); w != nil {
			f.Release()
			w.findEnd(slice)
			return w.shared, nil
		}
	}
	if wanted && slice.End.segment == nil {
		slice.End = Position{segment: v.segment, Offset: -1}
	}
	if r.Hint.window != nil {
		v.env.windows.remove(r.Hint.window)
	}
	return f, nil
}

// openWindow reads a window in the place of old, which may be nil, and returns it with a hold.
// It returns nil if there is no place or if the read fails. An error that concerns the slice
// itself then shows when the slice is sent.
func (v *view) openWindow(f *vfs.Shared, old *window, from int64) *window {
	w := v.env.windows.add(old, v)
	if w == nil {
		return nil
	}
	w.from = from
	w.bytes = w.bytes[:min(windowBytes, v.size-from)]
	if n, _ := f.ReadAt(w.bytes, from); n < len(w.bytes) {
		v.env.windows.remove(w)
		w.shared.Release()
		return nil
	}
	return w
}

// findEnd sets End behind the last whole batch of a slice that lies in the window.
func (w *window) findEnd(slice *Slice) {
	b := w.bytes[slice.Position-w.from:][:slice.Length]
	for at := 0; at < len(b); {
		h, err := record.ParseHeader(b[at:])
		if err != nil || h.Size > len(b)-at {
			break
		}
		at += h.Size
		slice.End = Position{segment: w.segment, window: w, Position: slice.Position + int64(at), Offset: h.NextOffset()}
	}
}

// add puts an unread window into the table, and returns it with a hold for the caller.
func (ws *windows) add(old *window, v *view) *window {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	i := slices.Index(ws.table[:], old)
	if i < 0 {
		ws.hand = (ws.hand + 1) % maxWindows
		i = ws.hand
		if ws.table[i] != nil && ws.table[i].credit.Add(-1) > 0 {
			return nil
		}
	}
	if ws.table[i] != nil {
		ws.table[i].shared.Release()
		ws.table[i] = nil
	}
	if ws.live.Load() >= 2*maxWindows {
		return nil
	}
	ws.live.Add(1)
	buffer, ok := ws.buffers.Get().(*[windowBytes]byte)
	if !ok {
		buffer = new([windowBytes]byte)
	}
	w := &window{env: v.env, dir: v.dir, segment: v.segment, bytes: buffer[:]}
	w.credit.Store(windowCredit)
	w.shared = vfs.NewShared(w)
	w.shared.TryHold()
	ws.table[i] = w
	return w
}

// remove frees the place of a window that its reader has left.
func (ws *windows) remove(w *window) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if i := slices.Index(ws.table[:], w); i >= 0 {
		ws.table[i] = nil
		w.shared.Release()
	}
}

package journal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// WriterOptions configure a Writer. The zero value is valid.
type WriterOptions struct {
	// FirstNumber is the number of the first entry of a new journal. The default is 1.
	FirstNumber int64
	// PackSize is the most bytes of a pack with several runs. The default is 16 MiB. A writer holds
	// up to five packs, and its editor as many.
	PackSize int
	// ChapterEntries is the most entries from one full entry to the next. The default is 256.
	ChapterEntries int
	// MaxPause is the age of the newest point from which Commit writes another although nothing has changed. With
	// zero, it never does.
	MaxPause time.Duration
}

// Run is consecutive batches of one copy. It covers the offsets from From to To, which is exclusive,
// and may have no batch. The last offset of each batch is in that range, but the first batch may begin before From.
type Run struct {
	Partition state.PartitionID
	Copy      state.Copy
	From, To  kafka.Offset
	Batches   []byte
	// Aborted has the transactions whose abort markers are in the run.
	Aborted []Aborted
}

// Piece returns the offsets that the run covers.
func (r Run) Piece() state.Piece {
	return state.Piece{PartitionID: r.Partition, Copy: r.Copy, From: r.From, To: r.To}
}

// Stats are the totals of a Writer and its Editor, and the size of the journal.
type Stats struct {
	Requests, BytesWritten int64
	BytesStored            int64
	// Oldest is the oldest point that is kept. It is zero in an empty journal.
	Oldest state.Header
}

// Writer appends restore points to a journal. After any error but that of a context, it must be closed
// and opened again, and its caller continues from Last. A call that has returned the error of its context may be
// repeated, but if the write of an entry was interrupted, every later Commit fails with another error.
//
// Last, Horizon and Stats may be called from any goroutine.
type Writer struct {
	objects *objects
	options WriterOptions

	// Uploads outlive the call that starts them, and end with Close.
	lifetime context.Context
	stop     context.CancelFunc
	running  sync.WaitGroup
	slots    chan struct{} // holds a token for each upload that runs

	// Owned by the goroutine that adds and commits. These describe the round, which is the time since the last commit.
	builder packBuilder
	uploads []*upload
	added   contents
	// stored has the consecutive offsets of each copy that the next point may reference (invariant 3): those that the
	// last point needs, and those that were added since.
	stored state.Needs

	// appendLock holds a token while an entry is appended. Its holder may read the fields below without mu.
	appendLock chan struct{}

	mu   sync.Mutex
	view *view // guarded by mu
	// lastAppended is the number of the newest entry that this writer or its editor has appended, or 0. failure is
	// the error after which they append no more.
	lastAppended int64 // guarded by mu
	failure      error // guarded by mu
	// firstPackNumber is the number in the name of the round's first pack, or 0 if the round has none yet. No entry
	// references the round's packs before the commit, so a sweep must spare the objects from this number on.
	firstPackNumber int64 // guarded by mu
}

// upload is a pack of the round. Its fields are set when done is closed.
type upload struct {
	done chan struct{}
	pack pack
	err  error
}

// OpenWriter reads the journal, if there is one. It writes nothing.
func OpenWriter(ctx context.Context, at Location, options WriterOptions) (*Writer, error) {
	o := &objects{Location: at}
	v, err := o.load(ctx)
	if err != nil {
		return nil, err
	}
	options.FirstNumber = max(options.FirstNumber, 1)
	options.PackSize = cmp.Or(options.PackSize, defaultPackSize)
	options.ChapterEntries = cmp.Or(options.ChapterEntries, defaultChapterEntries)
	w := &Writer{
		objects:    o,
		options:    options,
		slots:      make(chan struct{}, packRequests),
		stored:     state.Needs{},
		appendLock: make(chan struct{}, 1),
		view:       v,
	}
	if v.point.State != nil {
		w.stored = v.point.Needs()
	}
	w.lifetime, w.stop = context.WithCancel(context.WithoutCancel(ctx))
	return w, nil
}

// Close ends the uploads, and forgets what has not been committed. It sends no request.
func (w *Writer) Close() {
	w.stop()
	w.running.Wait()
}

// Last returns the newest point, with a state that the caller owns. It returns false for an empty journal.
func (w *Writer) Last() (state.Point, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.view.point.State == nil {
		return state.Point{}, false
	}
	return state.Point{Header: w.view.point.Header, State: w.view.point.Clone()}, true
}

// Horizon returns the number of the oldest point that is kept, or 0 for an empty journal.
func (w *Writer) Horizon() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.view.horizon().Number
}

// Stats returns the totals.
func (w *Writer) Stats() Stats {
	w.mu.Lock()
	defer w.mu.Unlock()
	return Stats{
		Requests:     w.objects.requests.Load(),
		BytesWritten: w.objects.written.Load(),
		BytesStored:  w.view.storedBytes(),
		Oldest:       w.view.horizon(),
	}
}

// Add adds a run to the next point. The run must begin at or after the end of the copy's last run. If it begins after
// that end, no later point can reference the copy's offsets before the run. The writer keeps the batches, so the
// caller must not change them.
//
// Add blocks while too many packs are being uploaded. If it fails, it has not added the run.
func (w *Writer) Add(ctx context.Context, added Run) error {
	r := run{Piece: added.Piece(), batches: added.Batches}
	id := r.CopyID
	if err := r.check(); err != nil {
		return err
	}
	if r.Empty() {
		return nil
	}
	stored, known := w.stored[id]
	if known && r.From < stored.To {
		return fmt.Errorf("BUG: the %s are added, but the copy has reached offset %d", r.Piece, stored.To)
	}
	if !w.builder.fits(r, w.options.PackSize) {
		if err := w.startUpload(ctx); err != nil {
			return err
		}
	}
	if !known || r.From != stored.To {
		stored = r.Piece
	}
	stored.To = r.To
	w.stored[id] = stored
	w.builder.add(r)
	w.added.addRange(r.storedRange())
	for _, a := range added.Aborted {
		w.added.Aborted = append(w.added.Aborted, abort{CopyID: id, Aborted: a})
	}
	return nil
}

// startUpload uploads the runs of the builder in the background.
func (w *Writer) startUpload(ctx context.Context) error {
	select {
	case w.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	name, err := w.namePack()
	if err != nil {
		<-w.slots
		return err
	}
	u := &upload{done: make(chan struct{})}
	w.uploads = append(w.uploads, u)
	runs := w.builder.take()
	w.running.Go(func() {
		u.pack, u.err = w.objects.writePack(w.lifetime, name, runs)
		w.fail(u.err)
		close(u.done)
		<-w.slots
	})
	return nil
}

// namePack returns the name of a pack of the round, which no sweep deletes from then on.
func (w *Writer) namePack() (string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.firstPackNumber = cmp.Or(w.firstPackNumber, w.nextLocked())
	return newName(packsDir, w.nextLocked()), w.failure
}

// finishUploads returns the packs of the round when all are stored.
func (w *Writer) finishUploads(ctx context.Context) (packs []pack, err error) {
	if len(w.builder.runs) > 0 {
		if err := w.startUpload(ctx); err != nil {
			return nil, err
		}
	}
	for _, u := range w.uploads {
		select {
		case <-u.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		err = cmp.Or(err, u.err)
		packs = append(packs, u.pack)
	}
	return packs, err
}

// Commit makes a point of a state and the runs that were added, and returns its header with its number. If no run was
// added, and neither the state nor h.Lacks has changed, Commit writes nothing and returns the header of the last
// point, unless MaxPause has passed.
//
// The caller may go on changing the maps of s, but not their values.
func (w *Writer) Commit(ctx context.Context, h state.Header, s *state.State) (_ state.Header, written bool, err error) {
	if err := w.checkStored(s); err != nil {
		return state.Header{}, false, err
	}
	w.added.Packs, err = w.finishUploads(ctx)
	if err != nil {
		return state.Header{}, false, err
	}
	if err := w.lockAppend(ctx); err != nil {
		return state.Header{}, false, err
	}
	defer w.unlockAppend()
	e := w.nextEntry()
	h.Number = e.Number
	e.Point = &h
	e.contents = w.added.sorted()
	if last := w.view.point; last.State != nil {
		e.Changes = changesBetween(last.State, s)
		maxPauseReached := w.options.MaxPause > 0 && h.Began.Sub(last.Began) >= w.options.MaxPause
		unchanged := len(e.Packs) == 0 && !e.Changes.needPoint(s) && slices.Equal(h.Lacks, last.Lacks)
		if unchanged && !maxPauseReached {
			return last.Header, false, nil
		}
	}
	if err := w.append(ctx, e, s); err != nil {
		return state.Header{}, false, err
	}
	w.uploads = nil
	w.added = contents{}
	w.stored = w.neededBy(s)
	return h, true, nil
}

// checkStored refuses a state that references offsets which are not stored (invariant 3).
//
// It also refuses a state in which a copy that later rounds continue does not end where its runs end, because the
// next round continues at the state's end. If that end is too low, the offsets between would be added twice, or would
// expire although a later point needs them. If it is too high, the copy would have a hole.
func (w *Writer) checkStored(s *state.State) error {
	for id, p := range s.Partitions {
		for _, piece := range s.Restored(id, 0) {
			if w.stored.Of(piece) != piece {
				return fmt.Errorf("BUG: a restore point names the %s, which are not stored", piece)
			}
		}
		for _, piece := range p.Growing(id) {
			stored := w.stored[piece.CopyID]
			endsBeforeRuns := piece.To < stored.To
			endsAfterRuns := piece.To > stored.To && !stored.Empty() && !piece.Empty()
			if endsBeforeRuns || endsAfterRuns {
				return fmt.Errorf("BUG: a restore point continues after the %s, but the copy has reached offset %d", piece, stored.To)
			}
		}
	}
	return nil
}

// neededBy returns the offsets that a state needs and that are stored. The two can differ: the state lists an
// unfinished copy from offset 0 on, although its runs may begin later.
func (w *Writer) neededBy(s *state.State) state.Needs {
	needs := s.Needs()
	for id, piece := range needs {
		stored := w.stored.Of(piece)
		if stored.To != piece.To {
			// No run reaches the piece's end, for example because the copy has none yet. The empty piece makes Add
			// refuse runs below that end.
			stored = piece.Within(piece.To, piece.To)
		}
		needs[id] = stored
	}
	return needs
}

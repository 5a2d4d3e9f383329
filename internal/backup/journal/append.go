package journal

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
)

// A chapter ends when it reaches one of these limits. They bound the time to read a point, and the size of a span.
const (
	defaultChapterEntries = 256
	maxChapterPacks       = 4096
	maxChapterBytes       = 16 << 20 // of the entries after the first
)

var errClosed = errors.New("the writer of the journal is closed")

// lockAppend waits until no other entry is being appended. It fails if the writer has failed or is closed. After a
// success, the caller must call unlockAppend.
func (w *Writer) lockAppend(ctx context.Context) error {
	select {
	case w.appendLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	w.mu.Lock()
	err := w.failure
	w.mu.Unlock()
	if w.lifetime.Err() != nil {
		err = errClosed
	}
	if err != nil {
		w.unlockAppend()
	}
	return err
}

func (w *Writer) unlockAppend() { <-w.appendLock }

// fail makes all later appends return err, unless err is nil or the writer has failed before.
func (w *Writer) fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failure = cmp.Or(w.failure, err)
}

func (w *Writer) nextLocked() int64 {
	if w.view.newest.number == 0 {
		return w.options.FirstNumber
	}
	return w.view.newest.number + 1
}

func newID() (id state.ID) {
	_, _ = rand.Read(id[:]) // It never fails.
	return id
}

// nextEntry returns an entry that changes nothing. The caller holds appendLock.
func (w *Writer) nextEntry() *entry {
	v := w.view
	e := &entry{Number: w.nextLocked(), ID: newID(), Parent: v.newest.id, Backup: v.backup, Folded: v.folded}
	if v.newest.number == 0 {
		e.Backup = newID()
		e.Folded = e.Number - 1
		e.Full = true
		return e
	}
	open := v.unfolded[len(v.unfolded)-1]
	e.Full = len(open.entries) >= w.options.ChapterEntries || len(open.Packs) >= maxChapterPacks || sizeOf(open.entries[1:]) >= maxChapterBytes
	return e
}

// append writes an entry that leads to the state s, and applies it. The caller holds appendLock.
func (w *Writer) append(ctx context.Context, e *entry, s *state.State) error {
	if e.Full {
		newest := w.view.point.Header
		e.Point = cmp.Or(e.Point, &newest)
		e.Changes = changesBetween(state.New(), s)
	}
	data, err := encode(e)
	if err != nil {
		return err
	}
	// create writes on the condition that the name is free, but some stores ignore or refuse that condition. In such
	// a store, only this check keeps the write from replacing the entry of another writer.
	if err := w.checkFree(ctx, e.Number); err != nil {
		return err
	}
	if err := w.create(ctx, e.Number, data); err != nil {
		// After a failed write, the entry may exist, or may still appear. The view may then be behind the store, so
		// this writer stops. A new writer finds out when it reads the journal.
		if ctx.Err() != nil {
			// The first failure is the one that later appends return. It must not be the context's error, which
			// would tell their callers that they may try again.
			w.fail(fmt.Errorf("the write of %q was interrupted", w.objects.key(entryName(e.Number))))
		}
		w.fail(err)
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.view.apply(e, data)
	w.lastAppended = e.Number
	if e.ownPoint() != nil {
		w.firstPackNumber = 0
	}
	return nil
}

// failForOtherWriter stops the writer with an ErrOtherWriter. The reason says what about the entry with the number
// shows that another process writes the journal.
func (w *Writer) failForOtherWriter(number int64, reason string) error {
	err := fmt.Errorf("%w: %q %s", ErrOtherWriter, w.objects.key(entryName(number)), reason)
	w.fail(err)
	return err
}

func (w *Writer) checkFree(ctx context.Context, number int64) error {
	taken, err := w.objects.exists(ctx, entryName(number))
	if taken {
		return w.failForOtherWriter(number, "exists")
	}
	return err
}

// create stores an entry, and checks that it is valid (invariant 2).
//
// A free number is not enough. Suppose that this writer pauses after entry 10, while another one appends entry 11 and
// many more, folds them and deletes them. The number 11 is then free again, and the write succeeds, but no reader
// will ever apply that entry. Entries are deleted in ascending order, so entry 10 is gone too, and the check after
// the write notices that. The invalid entry stays in the store until the other writer's next fold or sweep.
func (w *Writer) create(ctx context.Context, number int64, data []byte) error {
	name := entryName(number)
	err := w.objects.put(ctx, name, objectstore.Body{data}, objectstore.PutOptions{IfAbsent: true})
	if errors.Is(err, objectstore.ErrExists) {
		// If the response to the write was lost and the request was repeated, the entry that exists is this writer's
		// own. An entry has a random id, so that of another writer cannot have the same bytes.
		var found []byte
		found, err = w.objects.get(ctx, name)
		if isLost(err) || (err == nil && !bytes.Equal(found, data)) {
			return w.failForOtherWriter(number, "exists")
		}
	}
	if err != nil {
		return err
	}
	if w.view.newest.number == 0 {
		return w.checkOnlyEntry(ctx, number)
	}
	return w.checkNewestExists(ctx)
}

// checkOnlyEntry takes the place of checkNewestExists for the first entry of a journal, which has no entry before it.
// Any other entry shows that another writer has begun a journal here.
func (w *Writer) checkOnlyEntry(ctx context.Context, first int64) error {
	numbers, err := w.objects.entryNumbers(ctx)
	for _, number := range numbers {
		if number != first {
			return w.failForOtherWriter(number, "exists")
		}
	}
	return err
}

// checkNewestExists checks that the store still has the newest entry of the view. It compares the size and the last
// bytes, so it also notices another entry with the same number.
func (w *Writer) checkNewestExists(ctx context.Context) error {
	newest := w.view.newest
	var trailer [len(newest.trailer)]byte
	err := w.objects.readAt(ctx, entryName(newest.number), newest.size, trailer[:], newest.size-int64(len(trailer)))
	if isLost(err) || (err == nil && trailer != newest.trailer) {
		return w.failForOtherWriter(newest.number, "has been deleted or replaced")
	}
	return err
}

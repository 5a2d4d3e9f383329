package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/backup/state"
)

// view is the result of applying the entries that are not folded. Its memory grows with the state, the number of
// spans and those entries, but not with the packs of folded chapters.
type view struct {
	// backup is the random id of the journal, which each entry repeats.
	backup state.ID
	// newest is the newest entry. Its number is 0 in an empty journal.
	newest entryIdentity
	// point is the newest restore point.
	point   state.Point
	folded  int64
	catalog catalog
	// catalogEntry is the number of the entry that has set the catalog, or 0 if none has.
	catalogEntry int64
	// unfolded has the chapters whose entries exist, in ascending order. Only the last one grows.
	unfolded []unfoldedChapter
}

// entryIdentity identifies an entry.
type entryIdentity struct {
	number int64
	id     state.ID
	size   int64
	// trailer is the end of its object, where gzip puts the checksum and the length of the text.
	trailer [8]byte
}

type unfoldedChapter struct {
	entries []storedEntry
	contents
}

func (c *unfoldedChapter) first() int64 { return c.entries[0].Number }
func (c *unfoldedChapter) last() int64  { return c.entries[len(c.entries)-1].Number }

// checkContinues returns an error unless an entry continues the view.
func (v *view) checkContinues(e *entry) error {
	switch {
	case v.newest.number == 0 && !e.Full:
		return errNotFull
	case v.newest.number != 0 && e.Parent != v.newest.id:
		return fmt.Errorf("it does not continue %q", entryName(v.newest.number))
	}
	return nil
}

// apply adds the next entry, which is stored as data.
func (v *view) apply(e *entry, data []byte) {
	v.backup = e.Backup
	v.newest = entryIdentity{number: e.Number, id: e.ID, size: int64(len(data))}
	copy(v.newest.trailer[:], data[len(data)-len(v.newest.trailer):])
	v.point.State = e.advance(v.point.State)
	if e.Point != nil {
		v.point.Header = *e.Point
	}
	if e.Full && len(v.unfolded) > 0 {
		v.unfolded[len(v.unfolded)-1].lastRange = nil
	}
	if e.Full {
		v.unfolded = append(v.unfolded, unfoldedChapter{})
	}
	open := &v.unfolded[len(v.unfolded)-1]
	open.entries = append(open.entries, storedEntry{Number: e.Number, Size: int64(len(data)), CRC: checksum(data), Point: e.ownPoint()})
	open.add(&e.contents)
	v.folded = e.Folded
	v.unfolded = slices.DeleteFunc(v.unfolded, func(c unfoldedChapter) bool { return c.last() <= e.Folded })
	if e.Catalog != nil {
		v.catalog = *e.Catalog
		v.catalogEntry = e.Number
	}
}

// horizon returns the oldest point that is kept, which is zero in an empty journal.
func (v *view) horizon() state.Header {
	if v.catalogEntry == 0 && len(v.unfolded) > 0 {
		if first := v.unfolded[0].entries[0].Point; first != nil {
			return *first
		}
	}
	return v.catalog.Horizon
}

// chapters returns the chapters that have points, folded or not, in ascending order.
func (v *view) chapters() []Chapter {
	chapters := slices.Clone(v.catalog.Chapters)
	for _, u := range v.unfolded {
		if c := describeChapter(u.entries); c.Points > 0 {
			chapters = append(chapters, c)
		}
	}
	return chapters
}

// spans returns the spans, and one for each unfolded chapter that has packs, in ascending order.
func (v *view) spans() []Span {
	spans := slices.Clone(v.catalog.Spans)
	for i := range v.unfolded {
		if u := &v.unfolded[i]; len(u.Packs) > 0 {
			s := u.describe(u.first(), describeChapter(u.entries).Last)
			s.unfolded = &u.contents
			spans = append(spans, s)
		}
	}
	return spans
}

// storedBytes returns the size of all objects that the view names.
func (v *view) storedBytes() (size int64) {
	for _, s := range v.catalog.Spans {
		size += s.Size + s.Bytes
	}
	for _, c := range v.catalog.Chapters {
		size += c.Size
	}
	for _, u := range v.unfolded {
		size += sizeOf(u.entries)
		for _, p := range u.Packs {
			size += p.Size
		}
	}
	return size
}

// load reads the journal. It returns an empty view if there is none.
func (o *objects) load(ctx context.Context) (*view, error) {
	numbers, err := o.entryNumbers(ctx)
	if err != nil {
		return nil, err
	}
	for {
		v, err := o.loadListed(ctx, numbers)
		if !errors.Is(err, ErrDamaged) {
			return v, err
		}
		// An entry also seems to be missing if upkeep has folded and deleted it since the listing. Upkeep deletes in
		// ascending order, so the oldest listed entry is then gone too. If that one is still there, the damage is
		// real.
		later, listErr := o.entryNumbers(ctx)
		if len(later) == 0 || (len(numbers) > 0 && later[0] == numbers[0]) {
			return nil, errors.Join(err, listErr)
		}
		numbers = later
	}
}

// loadListed reads the newest of the listed entries, and those before it that it does not fold.
func (o *objects) loadListed(ctx context.Context, numbers []int64) (*view, error) {
	v := &view{}
	if len(numbers) == 0 {
		return v, o.checkEntriesNotLost(ctx)
	}
	newest, err := o.readEntry(ctx, numbers[len(numbers)-1])
	if err != nil {
		return nil, err
	}
	if err := o.applyUpTo(ctx, v, newest); err != nil {
		return nil, err
	}
	return v, nil
}

// applyUpTo applies the entries after newest.Folded, up to and including newest. After an error, the view has the
// entries before the one that has failed.
func (o *objects) applyUpTo(ctx context.Context, v *view, newest *entry) error {
	first := newest.Folded + 1
	download := func(ctx context.Context, i int) ([]byte, error) { return o.get(ctx, entryName(first+int64(i))) }
	next := first
	for data, err := range parallelInOrder(ctx, int(newest.Number-newest.Folded), smallRequests, download) {
		if err == nil {
			err = o.applyStored(v, next, data)
		}
		if err != nil {
			return err
		}
		next++
	}
	return nil
}

func (o *objects) applyStored(v *view, number int64, data []byte) error {
	e, err := o.decodeEntry(number, data)
	if err != nil {
		return err
	}
	if err := v.checkContinues(e); err != nil {
		return o.damaged(entryName(number), err)
	}
	v.apply(e, data)
	return nil
}

func (o *objects) readEntry(ctx context.Context, number int64) (*entry, error) {
	data, err := o.get(ctx, entryName(number))
	if err != nil {
		return nil, err
	}
	return o.decodeEntry(number, data)
}

func (o *objects) decodeEntry(number int64, data []byte) (*entry, error) {
	var e entry
	if err := o.decode(entryName(number), data, &e); err != nil {
		return nil, err
	}
	if e.Number != number {
		return nil, o.damaged(entryName(number), fmt.Errorf("it is entry %d", e.Number))
	}
	return &e, nil
}

// checkEntriesNotLost returns an ErrDamaged if a journal without entries has a folded chapter, which shows that it
// once had entries. A writer would otherwise begin a new journal there, and its sweep would delete all that is left
// of the old one.
func (o *objects) checkEntriesNotLost(ctx context.Context) error {
	for object, err := range o.list(ctx, pointsDir) {
		if err != nil {
			return err
		}
		return o.damaged(entriesDir, fmt.Errorf("there is no entry, although %q exists", o.key(object.name)))
	}
	return nil
}

package journal

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"barnabas/internal/backup/state"
)

// Chapter describes the restore points from one full entry to the next. It has at least one.
type Chapter struct {
	reference
	// First and Last are the numbers of its first and last point.
	First  int64 `json:"first"`
	Last   int64 `json:"last"`
	Points int   `json:"points"`
	// Earliest and Latest are the extremes of the times at which its points ended.
	Earliest time.Time `json:"earliest"`
	Latest   time.Time `json:"latest"`
	// Complete is set if one of its points lacks nothing.
	Complete bool `json:"complete,omitempty"`

	// unfolded is set instead of the reference if the chapter is not folded, so that its entries are still objects of
	// their own.
	unfolded []storedEntry
}

// chapterIndex ends the object of a folded chapter, which begins with the entries.
type chapterIndex struct {
	versioned
	Entries []storedEntry `json:"entries"`
}

type storedEntry struct {
	Number int64         `json:"number"`
	Size   int64         `json:"size"`
	CRC    uint32        `json:"crc"`
	Point  *state.Header `json:"point,omitempty"`
}

func (x *chapterIndex) check() error {
	for _, e := range x.Entries {
		if e.Size <= 0 || e.Size > maxDocumentSize {
			return fmt.Errorf("its entry %d has %d bytes", e.Number, e.Size)
		}
	}
	return nil
}

// describeChapter returns the unfolded chapter with these entries. Its Points is 0 if none of them makes a point.
func describeChapter(entries []storedEntry) Chapter {
	c := Chapter{unfolded: entries}
	for _, h := range headersOf(entries) {
		if c.Points == 0 {
			c.First = h.Number
		}
		if c.Points == 0 || h.Ended.Before(c.Earliest) {
			c.Earliest = h.Ended
		}
		if c.Points == 0 || h.Ended.After(c.Latest) {
			c.Latest = h.Ended
		}
		c.Last = h.Number
		c.Points++
		c.Complete = c.Complete || len(h.Lacks) == 0
	}
	return c
}

func headersOf(entries []storedEntry) (headers []state.Header) {
	for _, e := range entries {
		if e.Point != nil {
			headers = append(headers, *e.Point)
		}
	}
	return headers
}

// entriesUpTo returns the entries up to a number.
func entriesUpTo(entries []storedEntry, number int64) []storedEntry {
	if i := slices.IndexFunc(entries, func(e storedEntry) bool { return e.Number > number }); i >= 0 {
		return entries[:i]
	}
	return entries
}

func sizeOf(entries []storedEntry) (size int64) {
	for _, e := range entries {
		size += e.Size
	}
	return size
}

// headers returns the points of a chapter in ascending order, also those before the horizon.
func (o *objects) headers(ctx context.Context, c Chapter) ([]state.Header, error) {
	index := chapterIndex{Entries: c.unfolded}
	if c.unfolded == nil {
		if _, err := o.readIndex(ctx, c.reference, &index); err != nil {
			return nil, err
		}
	}
	return headersOf(index.Entries), nil
}

// rawEntry is the checked bytes of an entry, and the name of the object that has them.
type rawEntry struct {
	name string
	data []byte
}

// rawEntries yields the entries of a chapter up to a number.
func (o *objects) rawEntries(ctx context.Context, c Chapter, last int64) iter.Seq2[rawEntry, error] {
	if c.unfolded == nil {
		return o.foldedEntries(ctx, c, last)
	}
	entries := entriesUpTo(c.unfolded, last)
	return parallelInOrder(ctx, len(entries), smallRequests, func(ctx context.Context, i int) (rawEntry, error) {
		name := entryName(entries[i].Number)
		data, err := o.get(ctx, name)
		if err == nil && checksum(data) != entries[i].CRC {
			err = o.damaged(name, errChecksum)
		}
		return rawEntry{name: name, data: data}, err
	})
}

func (o *objects) foldedEntries(ctx context.Context, c Chapter, last int64) iter.Seq2[rawEntry, error] {
	return func(yield func(rawEntry, error) bool) {
		entries, body, err := o.readChapter(ctx, c, last)
		if err != nil {
			yield(rawEntry{}, err)
			return
		}
		for _, e := range entries {
			data := body[:e.Size]
			body = body[e.Size:]
			if checksum(data) != e.CRC {
				yield(rawEntry{}, o.damaged(c.Name, fmt.Errorf("entry %d: %w", e.Number, errChecksum)))
				return
			}
			if !yield(rawEntry{name: c.Name, data: data}, nil) {
				return
			}
		}
	}
}

// readChapter downloads the entries of a folded chapter up to a number.
func (o *objects) readChapter(ctx context.Context, c Chapter, last int64) (entries []storedEntry, body []byte, err error) {
	var index chapterIndex
	body, err = o.readIndex(ctx, c.reference, &index)
	if err != nil {
		return nil, nil, err
	}
	if size := sizeOf(index.Entries); size != c.bodySize() {
		return nil, nil, o.damaged(c.Name, fmt.Errorf("its entries have %d bytes instead of %d", size, c.bodySize()))
	}
	entries = entriesUpTo(index.Entries, last)
	if len(body) == 0 {
		body = make([]byte, sizeOf(entries))
		err = o.readAt(ctx, c.Name, c.Size, body, 0)
	}
	return entries, body, err
}

// replay calls visit for the entries of a chapter up to a number, with the state after each. The
// next entry changes that state.
func (o *objects) replay(ctx context.Context, c Chapter, last int64, visit func(*entry, *state.State)) error {
	var s *state.State
	for raw, err := range o.rawEntries(ctx, c, last) {
		if err != nil {
			return err
		}
		var e entry
		if err := o.decode(raw.name, raw.data, &e); err != nil {
			return err
		}
		if s == nil && !e.Full {
			return o.damaged(raw.name, errNotFull)
		}
		s = e.advance(s)
		visit(&e, s)
	}
	return nil
}

var errNotFull = errors.New("it begins a chapter, but does not have the full state")

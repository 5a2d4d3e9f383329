package journal

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/backup/state"
)

// entry is one step of the journal.
type entry struct {
	versioned
	Number int64    `json:"number"`
	ID     state.ID `json:"id"`
	Parent state.ID `json:"parent,omitzero"`
	Backup state.ID `json:"backup"`
	// Folded is the number of the newest entry that has been folded. A reader applies only the entries after it.
	Folded int64 `json:"folded"`
	// Full begins a chapter. Changes then apply to an empty state.
	Full bool `json:"full,omitempty"`
	// Point is the header of the entry's restore point. A full entry that makes no point repeats the header of the
	// newest point, because the entry that made that point may be folded. See ownPoint.
	Point   *state.Header `json:"point,omitempty"`
	Changes changes       `json:"changes,omitzero"`
	// Catalog, if set, replaces the catalog. A reader always finds the current catalog among the entries that are not
	// folded, because the entry that records a fold has a catalog itself.
	Catalog *catalog `json:"catalog,omitempty"`
	contents
}

// ownPoint returns the restore point that the entry makes, or nil.
func (e *entry) ownPoint() *state.Header {
	if e.Point == nil || e.Point.Number != e.Number {
		return nil
	}
	return e.Point
}

// advance returns the state after the entry. It changes s, which may be nil for a full entry.
func (e *entry) advance(s *state.State) *state.State {
	if e.Full {
		s = state.New()
	}
	e.Changes.applyTo(s)
	return s
}

func (e *entry) check() error {
	validFolded := e.Folded >= 0 && e.Folded < e.Number
	fullWithoutHeader := e.Full && e.Point == nil
	if !validFolded || fullWithoutHeader {
		return fmt.Errorf("entry %d is invalid", e.Number)
	}
	if e.Catalog == nil {
		return e.contents.check()
	}
	return errors.Join(e.contents.check(), e.Catalog.check())
}

// catalog lists the folded chapters and the spans, in ascending order. It is never changed in place.
type catalog struct {
	// Horizon is the oldest point that is kept.
	Horizon  state.Header `json:"horizon"`
	Chapters []Chapter    `json:"chapters,omitempty"`
	Spans    []Span       `json:"spans,omitempty"`
}

func (c *catalog) check() error {
	for _, chapter := range c.Chapters {
		if err := chapter.checkIn(pointsDir); err != nil {
			return err
		}
	}
	for _, span := range c.Spans {
		if err := span.checkIn(spansDir); err != nil {
			return err
		}
	}
	return nil
}

// Span describes the packs of consecutive entries.
type Span struct {
	reference
	// First and Last are the numbers of the first entry and of the last point.
	First int64 `json:"first"`
	Last  int64 `json:"last"`
	// Packs counts the packs, Bytes is their size, and Lowest is the lowest entry number in their names.
	Packs  int         `json:"packs"`
	Bytes  int64       `json:"bytes"`
	Lowest int64       `json:"lowest"`
	Topics topicFilter `json:"topics"`
	// Wasted is when upkeep first found batches in it that are not needed.
	Wasted time.Time `json:"wasted,omitzero"`
	// Damaged is set if one of its packs is marked as damaged.
	Damaged bool `json:"damaged,omitempty"`

	// unfolded is set instead of the reference for a chapter that is not folded, whose span has no object yet.
	unfolded *contents
}

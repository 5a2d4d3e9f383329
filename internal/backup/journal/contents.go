package journal

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"math"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// contents lists the packs of an entry or a span, with the offsets and the aborted transactions that they have.
type contents struct {
	// Packs are in an order in which the runs of each copy ascend.
	Packs []pack `json:"packs,omitempty"`
	// Ranges sum up the runs of the packs. Those of one copy ascend.
	Ranges  []storedRange `json:"ranges,omitempty"`
	Aborted []abort       `json:"aborted,omitempty"`
	// Patches are packs with offsets of damaged packs that were copied again. They are in no order. Only a span has any.
	Patches []pack `json:"patches,omitempty"`
	// Estimated is set if the span was trimmed while one of its packs could not be read. That pack stays whole, so it
	// may have runs outside the ranges, and the Bytes of the ranges are estimates.
	Estimated bool `json:"estimated,omitempty"`

	// lastRange has the index in Ranges of each copy's last range. Only addRange uses it.
	lastRange map[state.CopyID]int
}

type pack struct {
	reference
	Topics topicFilter `json:"topics"`
	// Damaged is the mark, which the editor sets when it finds the pack missing or damaged. Only Examine clears it.
	// Readers still try a marked pack (invariant 7).
	Damaged bool `json:"damaged,omitempty"`
}

// allPacks returns the packs and then the patches.
func (c *contents) allPacks() []pack { return slices.Concat(c.Packs, c.Patches) }

type storedRange struct {
	state.Piece
	Bytes int64 `json:"bytes"`
}

// bytesIn estimates the bytes of a part of the range.
func (r storedRange) bytesIn(part state.Piece) int64 {
	return int64(float64(r.Bytes) * float64(part.To-part.From) / float64(r.To-r.From))
}

// Aborted is a transaction with records from First on, and an abort marker at Marker.
type Aborted struct {
	Producer kafka.ProducerID `json:"producer"`
	First    kafka.Offset     `json:"first"`
	Marker   kafka.Offset     `json:"marker"`
}

// abort is an aborted transaction, with the copy that has its marker.
type abort struct {
	state.CopyID
	Aborted
}

func (c *contents) check() error {
	for _, p := range c.allPacks() {
		if err := p.checkIn(packsDir); err != nil {
			return err
		}
	}
	for _, r := range c.Ranges {
		if r.From < 0 || r.Empty() || r.Bytes < 0 {
			return fmt.Errorf("its range of the %s is invalid", r.Piece)
		}
	}
	return nil
}

// addRange appends a range, or extends the one that it continues.
func (c *contents) addRange(r storedRange) {
	if i, found := c.lastRange[r.CopyID]; found && c.Ranges[i].To == r.From {
		c.Ranges[i].To = r.To
		c.Ranges[i].Bytes += r.Bytes
		return
	}
	if c.lastRange == nil {
		c.lastRange = map[state.CopyID]int{}
	}
	c.lastRange[r.CopyID] = len(c.Ranges)
	c.Ranges = append(c.Ranges, r)
}

// add appends newer contents.
func (c *contents) add(newer *contents) {
	c.Packs = append(c.Packs, newer.Packs...)
	c.Aborted = append(c.Aborted, newer.Aborted...)
	c.Patches = append(c.Patches, newer.Patches...)
	c.Estimated = c.Estimated || newer.Estimated
	for _, r := range newer.Ranges {
		c.addRange(r)
	}
}

func comparePieces(a, b state.Piece) int {
	return cmp.Or(a.Compare(b.PartitionID), cmp.Compare(a.Copy, b.Copy), cmp.Compare(a.From, b.From))
}

// sorted returns the contents in the order in which they are stored.
func (c *contents) sorted() contents {
	ranges := slices.Clone(c.Ranges)
	slices.SortFunc(ranges, func(a, b storedRange) int { return comparePieces(a.Piece, b.Piece) })
	return contents{Packs: c.Packs, Ranges: ranges, Aborted: c.Aborted, Patches: c.Patches, Estimated: c.Estimated}
}

// describe returns a span of the contents that has no reference yet.
func (c *contents) describe(first, last int64) Span {
	s := Span{First: first, Last: last, Lowest: math.MaxInt64}
	for _, p := range c.allPacks() {
		s.Packs++
		s.Damaged = s.Damaged || p.Damaged
		_, number := parseName(p.Name)
		s.Lowest = min(s.Lowest, number)
		s.Bytes += p.Size
		s.Topics.addAll(p.Topics)
	}
	return s
}

// spanDocument is the object of a span.
type spanDocument struct {
	versioned
	contents
}

// contentsOf returns the contents of a span. Those of a chapter that is not folded belong to the view, and the caller
// must not change them.
func (o *objects) contentsOf(ctx context.Context, s Span) (*contents, error) {
	if s.unfolded != nil {
		return s.unfolded, nil
	}
	var d spanDocument
	_, err := o.readIndex(ctx, s.reference, &d)
	return &d.contents, err
}

// topicFilter is a set of topics with false positives: a Bloom filter with one hash function. It lets the reader of a
// topic skip packs and spans.
type topicFilter [32]byte

func (f *topicFilter) add(topic state.ID) {
	bit := uint8(checksum(topic[:]))
	f[bit/8] |= 1 << (bit % 8)
}

func (f *topicFilter) has(topic state.ID) bool {
	var one topicFilter
	one.add(topic)
	return f.meets(one)
}

func (f *topicFilter) addAll(other topicFilter) {
	for i := range f {
		f[i] |= other[i]
	}
}

func (f *topicFilter) meets(other topicFilter) bool {
	for i := range f {
		if f[i]&other[i] != 0 {
			return true
		}
	}
	return false
}

// MarshalText implements encoding.TextMarshaler.
func (f topicFilter) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, f[:]), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (f *topicFilter) UnmarshalText(text []byte) error {
	if len(text) != hex.EncodedLen(len(f)) {
		return fmt.Errorf("a filter of topics has %d digits", len(text))
	}
	_, err := hex.Decode(f[:], text)
	return err
}

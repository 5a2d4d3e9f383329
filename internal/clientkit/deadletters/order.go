package deadletters

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"strconv"

	"barnabas/client"
)

// returnedHeader says where a returned record first was, so that it does not count as newer than it is.
const returnedHeader = "__barnabas.returned"

// age orders the records of a partition by when their content was first written.
type age struct{ first, offset int64 }

func (a age) compare(b age) int {
	return cmp.Or(cmp.Compare(a.first, b.first), cmp.Compare(a.offset, b.offset))
}

// markPrefix is the header's value without the offset. Applications pass headers on, so it fits only this content in
// this partition.
func (t *target) markPrefix(partition int32, key, value []byte) []byte {
	sum := crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
	return fmt.Appendf(nil, "1:%s:%d:%08x:", idText(t.TopicID), partition, sum)
}

func (t *target) mark(s *Step) client.Header {
	return client.Header{Key: returnedHeader, Value: strconv.AppendInt(t.markPrefix(s.ToPartition, s.record.Key, s.record.Value), s.age.first, 10)}
}

// ageOf returns the age of a record that is, or was, at an offset of a partition.
func (t *target) ageOf(r *client.Record, partition int32, offset int64) age {
	if mark, found := lastHeader(r.Headers, returnedHeader); found {
		text, fits := bytes.CutPrefix(mark, t.markPrefix(partition, r.Key, r.Value))
		if first, err := strconv.ParseUint(string(text), 10, 63); fits && err == nil && int64(first) < offset {
			return age{first: int64(first), offset: offset}
		}
	}
	return age{first: offset, offset: offset}
}

// order says whether a record came after a letter's original.
type order int

const (
	notLater order = iota
	maybeLater
	later
)

// clocks order the change events of different partitions. Each is 0 if the event lacks it.
type clocks struct {
	captured int64 // by the connector, in nanoseconds
	changed  int64 // by the database, in milliseconds
}

// since decides only if the connector's clock does, and the database's does not contradict it.
func (c clocks) since(letter clocks) order {
	captured := cmp.Compare(c.captured, letter.captured)
	switch {
	case c.captured == 0, letter.captured == 0, captured == 0, cmp.Compare(c.changed, letter.changed) == -captured:
		return maybeLater
	case captured > 0:
		return later
	}
	return notLater
}

// originRecord is a record of an origin.
type originRecord struct {
	partition   int32
	age         age
	clocks      clocks
	isDeletion  bool
	isTombstone bool
}

func (at originRecord) String() string {
	return fmt.Sprintf("offset %d of partition %d", at.age.offset, at.partition)
}

func (at originRecord) since(s *Step) order {
	switch {
	case at.partition != s.ToPartition:
		return at.clocks.since(s.change.clocks)
	case at.age.compare(s.age) > 0:
		return later
	}
	return notLater
}

// trace has the newest record of some kind in each partition.
type trace map[int32]originRecord

func (t trace) add(at originRecord) {
	last, found := t[at.partition]
	if found && at.age.compare(last.age) < 0 {
		return
	}
	if at.isTombstone && last.isDeletion { // they are one change
		at.clocks = last.clocks
	}
	t[at.partition] = at
}

// latest returns the record that most certainly came after a letter, by some measure.
func (t trace) latest(since func(originRecord) order) (found order, where originRecord) {
	for _, at := range t {
		if o := since(at); o > found || (o == found && at.partition < where.partition) {
			found = o
			where = at
		}
	}
	return found, where
}

func (t trace) since(s *Step) (order, originRecord) {
	return t.latest(func(at originRecord) order { return at.since(s) })
}

package deadletters

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"math"
	"strconv"

	"barnabas/client"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/formats/registryclient"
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
func (l *lane) markPrefix(key, value []byte) []byte {
	sum := crc32.Update(crc32.ChecksumIEEE(key), crc32.IEEETable, value)
	return fmt.Appendf(nil, "1:%s:%d:%08x:", idText(l.target.TopicID), l.Partition, sum)
}

func (l *lane) mark(s *Step) client.Header {
	return client.Header{Key: returnedHeader, Value: strconv.AppendInt(l.markPrefix(s.record.Key, s.record.Value), s.age.first, 10)}
}

// ageOf returns the age of a record that is, or was, at an offset of the lane's partition.
func (l *lane) ageOf(r *client.Record, offset int64) age {
	if mark, found := lastHeader(r.Headers, returnedHeader); found {
		text, fits := bytes.CutPrefix(mark, l.markPrefix(r.Key, r.Value))
		if first, err := strconv.ParseUint(string(text), 10, 63); fits && err == nil && int64(first) < offset {
			return age{first: int64(first), offset: offset}
		}
	}
	return age{first: offset, offset: offset}
}

// identity returns a key without its schema id, which changes when the schema does.
func identity(key []byte, headers []client.Header) []byte {
	if claim, ok := lookup.Peek(registryclient.Place{Key: true, Headers: headers}, key); ok && !claim.Doubtful {
		return claim.Payload
	}
	return key
}

// history is what an origin has for the keys of one lane's letters.
type history struct {
	keys map[string]*keyHistory
	// originals has the identity of the key at each letter's original offset, or nil while no record was found there.
	originals map[int64][]byte
	// read is what has been read of the lane's partition, and others the next offset of each other partition.
	read   span
	others map[int32]int64
	// err is why the origin could not be read.
	err error
}

type keyHistory struct {
	newest      age
	isTombstone bool // of the newest record
	// elsewhere is the position of a record in the partition where the key belongs today, if that is another.
	elsewhere string
}

// watch selects what follow reads.
func (l *lane) watch() {
	h := &history{keys: map[string]*keyHistory{}, originals: map[int64][]byte{}, read: span{end: math.MaxInt64}, others: map[int32]int64{}}
	for _, s := range l.steps {
		if !s.isWatched() {
			continue
		}
		h.keys[s.identity()] = &keyHistory{}
		h.originals[s.age.offset] = nil
		h.read.end = min(h.read.end, s.age.first)
		// After partitions were added, the key's newer records are in another one.
		h.others[partitioner.Java.Partition(s.record.Key, len(l.target.Partitions))] = 0
		if by, isDetected := l.target.placement.Detected(); isDetected {
			h.others[by.Partition(s.record.Key, len(l.target.Partitions))] = 0
		}
	}
	delete(h.others, l.Partition)
	l.history = h
}

// follow reads what the origin has received since the last call.
func (l *lane) follow(ctx context.Context, m *Mailbox) {
	h := l.history
	if len(h.keys) == 0 || h.err != nil {
		return
	}
	isFirst := !l.followed
	read, err := m.scan(ctx, l.TopicPartition, h.read.end, l.note)
	h.read.end = read.end
	if isFirst { // what is deleted later has been seen
		h.read.start = read.start
	}
	l.followed = true
	h.err = err
	for partition, next := range h.others {
		if h.err != nil {
			return
		}
		read, h.err = m.scan(ctx, client.TopicPartition{Topic: l.Topic, Partition: partition}, next, l.note)
		h.others[partition] = read.end
	}
}

func (l *lane) note(r *client.Record) error {
	key := identity(r.Key, r.Headers)
	if _, wanted := l.history.originals[r.Offset]; wanted && r.Partition == l.Partition {
		l.history.originals[r.Offset] = append([]byte{}, key...)
	}
	known := l.history.keys[string(key)]
	switch {
	case known == nil || r.Key == nil:
	case r.Partition != l.Partition:
		known.elsewhere = fmt.Sprintf("offset %d of partition %d", r.Offset, r.Partition)
	default:
		if found := l.ageOf(r, r.Offset); found.compare(known.newest) > 0 {
			known.newest = found
			known.isTombstone = r.Value == nil
		}
	}
	return nil
}

// judge says whether the newest of a key's letters is the newest state of that key.
func (l *lane) judge(s *Step) (State, string) {
	h := l.history
	known := h.keys[s.identity()]
	original := h.originals[s.age.offset]
	// A sink may ignore the tombstone that follows a delete, so it still needs the delete.
	isRepeated := s.meaning == deletion && !s.Edited && known.isTombstone
	switch {
	case original != nil && !bytes.Equal(original, identity(s.letter.Key, s.letter.Headers)):
		return Undecided, fmt.Sprintf("offset %d of %s has another key, so the topic may have been created again", s.age.offset, l.TopicPartition)
	case known.newest.compare(s.age) > 0 && !isRepeated:
		return Superseded, fmt.Sprintf("its key has a newer record at offset %d", known.newest.offset)
	case known.elsewhere != "":
		return Superseded, "its key now belongs in another partition, and has a record at " + known.elsewhere
	case h.err != nil:
		return Undecided, fmt.Sprintf("%s cannot be searched for newer records of its key: %v", l.Topic, h.err)
	case original != nil, isRepeated:
		return Ready, ""
	case s.age.offset < h.read.start-1:
		return Undecided, fmt.Sprintf("the records that followed it in %s have been deleted", l.TopicPartition)
	case s.age.offset < h.read.start:
		return Ready, ""
	case s.age.offset >= h.read.end || !l.target.isCompacted():
		return Undecided, fmt.Sprintf("%s has no committed record at its offset %d", l.TopicPartition, s.age.offset)
	case s.letter.Value == nil && s.record.Value == nil: // compaction removes a tombstone that is the newest state
		return Ready, ""
	}
	return Superseded, "compaction has removed its original, so its key was deleted later"
}

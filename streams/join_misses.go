package streams

import (
	"encoding/binary"
	"hash/crc64"
	"slices"

	"barnabas/streams/internal/task"
)

// maxFollowed bounds the records that a missCounter follows, at about 64 bytes each.
const maxFollowed = 8192

var missTable = crc64.MakeTable(crc64.ECMA)

// missCounter counts the records of one side of an inner stream-stream join that never get a partner. Such a join
// has no store for them, so they are followed in memory, and those that wait when the task stops are not counted.
// While more than maxFollowed wait, a sample of them stands for all.
type missCounter struct {
	unmatched *task.Unmatched
	// waitMs is how far the join's clock must be past a record before no partner can come.
	waitMs int64
	// queue has the followed records in the order of their arrival, and waiting has their ids until a partner comes.
	queue   []followedRecord
	waiting map[uint64]int64
	// shift halves the share of the records that are followed so many times.
	shift uint8
	id    []byte
}

type followedRecord struct {
	id        uint64
	timestamp int64
	shift     uint8
}

// idOf identifies the records of a key and a time, which all have the same partners.
func (m *missCounter) idOf(key []byte, timestampMs int64) uint64 {
	m.id = binary.BigEndian.AppendUint64(append(m.id[:0], key...), uint64(timestampMs))
	return crc64.Checksum(m.id, missTable)
}

func (m *missCounter) samples(id uint64) bool { return id&(1<<m.shift-1) == 0 }

// add follows a record that has no partner yet.
func (m *missCounter) add(key []byte, timestampMs int64) {
	if len(m.queue) >= maxFollowed {
		m.thin()
	}
	id := m.idOf(key, timestampMs)
	if !m.samples(id) {
		return
	}
	if m.waiting[id] == 0 {
		m.queue = append(m.queue, followedRecord{id: id, timestamp: timestampMs, shift: m.shift})
	}
	m.waiting[id]++
}

// thin forgets the records that have found a partner, and takes a smaller sample until half the queue is free.
func (m *missCounter) thin() {
	m.queue = slices.DeleteFunc(m.queue, func(r followedRecord) bool { return m.waiting[r.id] == 0 })
	for len(m.queue) > maxFollowed/2 {
		m.shift++
		kept := m.queue[:0]
		for _, r := range m.queue {
			if m.samples(r.id) {
				r.shift = max(r.shift, m.shift)
				kept = append(kept, r)
			} else {
				delete(m.waiting, r.id)
			}
		}
		m.queue = kept
	}
}

// matched notes that the records of a key and a time have found a partner.
func (m *missCounter) matched(key []byte, timestampMs int64) {
	if len(m.waiting) > 0 {
		delete(m.waiting, m.idOf(key, timestampMs))
	}
}

// expire counts the records that can get no partner once the join's clock has reached a time.
func (m *missCounter) expire(nowMs int64) {
	for len(m.queue) > 0 {
		r := m.queue[0]
		records := m.waiting[r.id]
		if records > 0 && nowMs-r.timestamp <= m.waitMs {
			return
		}
		if records > 0 {
			m.unmatched.Add(records<<r.shift, task.Origin{}, r.timestamp)
			delete(m.waiting, r.id)
		}
		m.queue = m.queue[1:]
		if m.shift > 0 && len(m.queue) < maxFollowed/8 {
			m.shift--
		}
	}
}

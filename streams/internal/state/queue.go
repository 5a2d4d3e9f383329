package state

import (
	"encoding/binary"
	"fmt"
)

// The bytes before and after the record key in a changelog key of a Queue.
const (
	queuePrefix = 9
	queueSuffix = 4
)

// Queue is the Layout of the records that wait for the grace period of a stream-table join (KIP-923). A
// changelog key is
//
//	0, timestamp (8), record key, sequence number (4)
//
// A value is that of a suppression buffer with the time 0, so a Timed store orders the entries by key.
type Queue struct {
	entries *Timed
	*sequence
}

// OpenQueue is the OpenLayout of Queue.
func OpenQueue(w Writer, undo *Undo) (Layout, error) {
	entries, err := OpenTimed(w, undo)
	if err != nil {
		return nil, err
	}
	numbers, err := openSequence(w, undo)
	return &Queue{entries: entries.(*Timed), sequence: numbers}, err
}

// AppendKey appends the changelog key of the next entry.
func (q *Queue) AppendKey(dst, recordKey []byte, timestamp int64) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, 0), uint64(timestamp))
	return binary.BigEndian.AppendUint32(append(dst, recordKey...), q.Next())
}

// Get returns the value of a changelog key, or nil.
func (q *Queue) Get(key []byte) ([]byte, error) { return q.entries.Get(key) }

// Put sets the value of a changelog key. A nil value deletes the key.
func (q *Queue) Put(key, value []byte) error {
	if len(key) < queuePrefix+queueSuffix {
		return fmt.Errorf("a key of %d bytes is too short for the buffer of a join", len(key))
	}
	q.follow(key)
	return q.entries.Put(key, value)
}

// QueueKey is a changelog key of a Queue with its parts. They must not be changed.
type QueueKey struct {
	Changelog, Record []byte
	Timestamp         int64
}

// First returns the key with the smallest timestamp, or the zero QueueKey if the store is empty.
func (q *Queue) First() (QueueKey, error) {
	key, _, err := q.entries.First()
	if key == nil {
		return QueueKey{}, err
	}
	return QueueKey{Changelog: key, Record: key[queuePrefix : len(key)-queueSuffix], Timestamp: int64(binary.BigEndian.Uint64(key[1:]))}, nil
}

// Expire saves the sequence number. Entries stay until they are deleted.
func (q *Queue) Expire() error { return q.save() }

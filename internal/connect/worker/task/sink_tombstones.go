package task

import (
	"bytes"

	"barnabas/client"
	"barnabas/connect"
)

// Change capture follows each delete event with a tombstone, for compaction. A sink that leaves that tombstone out loses
// nothing: it has applied or stored the event, or the event is counted itself.

// maxRepeats bounds the tombstones that a sink remembers.
const maxRepeats = 100_000

// tombstones finds those that repeat a delete event which the sink has got.
type tombstones struct {
	// deletedKeys has the key of each partition's last record, if that is a delete event.
	deletedKeys map[client.TopicPartition][]byte
	repeats     map[recordID]struct{}
}

// isDelete recognizes Debezium's event, and the row that a transform has made of it.
func isDelete(v connect.Value) bool {
	flag, _ := v.Get("__deleted")
	if flag.Type() == connect.Boolean {
		return flag.Bool()
	}
	if flag.Type() == connect.String {
		return flag.Text() == "true"
	}
	op, _ := v.Get("op")
	_, hasSource := v.Get("source")
	return hasSource && op.Type() == connect.String && op.Text() == "d"
}

// expect notes a delete event.
func (t *tombstones) expect(event *client.Record) {
	if t.deletedKeys == nil {
		t.deletedKeys = map[client.TopicPartition][]byte{}
	}
	t.deletedKeys[client.TopicPartition{Topic: event.Topic, Partition: event.Partition}] = bytes.Clone(event.Key)
}

// follow is called for each record, before expect.
func (t *tombstones) follow(r *client.Record) {
	p := client.TopicPartition{Topic: r.Topic, Partition: r.Partition}
	key, found := t.deletedKeys[p]
	if !found {
		return
	}
	delete(t.deletedKeys, p)
	if r.Value != nil || !bytes.Equal(key, r.Key) {
		return
	}
	if t.repeats == nil || len(t.repeats) >= maxRepeats {
		t.repeats = map[recordID]struct{}{}
	}
	t.repeats[recordID{TopicPartition: p, offset: r.Offset}] = struct{}{}
}

// NoteDropped implements connect.Reporter.
func (s *sink) NoteDropped(record *connect.Record, cause error) {
	if origin := orEmpty(record).Origin; origin != nil {
		if _, repeats := s.tombstones.repeats[recordID{Topic: origin.Topic, Partition: origin.Partition, offset: origin.Offset}]; repeats {
			return
		}
	}
	s.attempt.NoteDropped(record, cause)
}

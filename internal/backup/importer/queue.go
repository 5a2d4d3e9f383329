package importer

import (
	"fmt"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// chunkOverhead is what a chunk costs beside its bytes.
const chunkOverhead = 64

// chunk is consecutive batches that go into one request. Its bytes never change.
type chunk struct {
	batches []byte
	end     kafka.Offset
}

// queue is the state of one partition. All but id is guarded by Importer.mu.
type queue struct {
	id kafka.TopicPartition

	// committed is the end that a leader has reported, or NoOffset before the first response.
	committed kafka.Offset
	chunks    []chunk
	// tail is the end of the queued batches, with what is pending after them.
	tail   sequence
	memory int

	// active is set while the queue waits for a leader or for a place in a request, or is in a request.
	active      bool
	topicID     kafka.UUID
	leader      int32 // negative if it has to be looked up
	leaderEpoch kafka.LeaderEpoch
	// failingSince is the first failure after the last success, or zero.
	failingSince time.Time
}

func newQueue(id kafka.TopicPartition) *queue {
	return &queue{
		id:          id,
		committed:   kafka.NoOffset,
		tail:        sequenceAt(0),
		leader:      -1,
		leaderEpoch: kafka.NoLeaderEpoch,
	}
}

// hasWork reports whether the leader has to get a request.
func (q *queue) hasWork() bool { return q.committed < 0 || len(q.chunks) > 0 }

// push adds batches after which the partition ends as tail says.
func (q *queue) push(batches []byte, tail sequence) error {
	if len(batches) > 0 {
		q.chunks = append(q.chunks, chunk{batches: batches, end: tail.emitted})
		q.memory += cap(batches) + chunkOverhead
	}
	q.tail = tail
	return q.commit(q.committed) // a response may have passed them while they were built
}

// peek returns the first chunks that fit into limit bytes, and at least one if there is any.
func (q *queue) peek(limit int) (parts [][]byte, size int, end kafka.Offset) {
	end = q.committed
	for _, c := range q.chunks {
		if size > 0 && size+len(c.batches) > limit {
			break
		}
		parts = append(parts, c.batches)
		size += len(c.batches)
		end = c.end
	}
	return parts, size, end
}

// commit records the committed end that a leader has reported, and drops the batches below it (invariant 2).
//
// That end need not be the end of a chunk. After a change of leader, the new leader may have only the first batches
// of a chunk. And a request that an interrupted restore had sent may arrive late, and move the end beyond all chunks.
// An end below the previous one means that the log has lost records (invariant 3).
func (q *queue) commit(end kafka.Offset) error {
	if end < q.committed {
		return fmt.Errorf("the log ends at offset %d, although it had committed the offsets below %d; run the restore again to continue from there", end, q.committed)
	}
	q.committed = end
	if end >= q.tail.next {
		q.tail.emitted = end
		q.tail.next = end
		q.tail.last = nil
	}
	done := 0
	for done < len(q.chunks) && q.chunks[done].end <= end {
		q.memory -= cap(q.chunks[done].batches) + chunkOverhead
		done++
	}
	q.chunks = slices.Delete(q.chunks, 0, done)
	if len(q.chunks) == 0 {
		q.chunks = nil
		return nil
	}
	return q.trimFirst()
}

// trimFirst makes the first chunk begin at the committed end.
func (q *queue) trimFirst() error {
	first := &q.chunks[0]
	if record.Batch(first.batches).BaseOffset() == q.committed {
		return nil
	}
	s := sequenceAt(q.committed)
	var trimmed []byte
	for rest := first.batches; len(rest) > 0; {
		var out []byte
		var err error
		out, rest, err = s.take(rest)
		if err != nil {
			return err
		}
		trimmed = append(trimmed, out...)
	}
	trimmed = s.emit(trimmed, 0)
	q.memory += cap(trimmed) - cap(first.batches)
	first.batches = trimmed
	return nil
}

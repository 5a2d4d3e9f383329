package client

import "sync/atomic"

// handlerCursor is how far the handler of Consume has come in one partition of a poll. While a
// partition has a cursor, no commit of its position passes that cursor. When the cursor is removed,
// the position moves back to it, so that no later call needs to know about the handler.
type handlerCursor struct {
	partition *partitionState // nil without records, and for a partition that only Engine reads
	next      atomic.Int64    // the first offset that is not finished, or allHandled
	dropped   atomic.Bool     // the partition was sought or given up, so its other records are obsolete
}

// newCursorsLocked returns a cursor before the first record of each partition.
func (c *Consumer) newCursorsLocked(records Records) []handlerCursor {
	cursors := make([]handlerCursor, len(records.partitions))
	for i, polled := range records.partitions {
		p := c.partitions[polled.partition]
		if p == nil || len(polled.records) == 0 {
			continue
		}
		cursors[i].partition = p
		cursors[i].next.Store(polled.records[0].Offset)
		p.cursor = &cursors[i]
	}
	return cursors
}

// removeCursorsLocked moves each partition back to its first unfinished record.
func (c *Consumer) removeCursorsLocked(cursors []handlerCursor) {
	moved := false
	for i := range cursors {
		cursor := &cursors[i]
		p := cursor.partition
		if p == nil || cursor.dropped.Load() {
			continue
		}
		p.cursor = nil
		if next := cursor.next.Load(); p.needsRewindTo(next) {
			c.seekLocked(p, At(next))
			moved = true
		}
	}
	if moved {
		c.advanceLocked()
	}
}

// needsRewindTo reports whether a poll would skip the record at a cursor's offset. The position may
// have changed while the handler ran: after a truncation it is lower already, and after a reset in
// a topic that was created again, the cursor belongs to the deleted topic.
func (p *partitionState) needsRewindTo(next int64) bool {
	inNewTopic := p.deletedID != [16]byte{} && !p.inherited
	if next == allHandled || inNewTopic {
		return false
	}
	return p.position < 0 || next < p.position
}

// dropCursor keeps the handler from getting further records of the last poll. The caller holds mu.
func (p *partitionState) dropCursor() {
	if p.cursor != nil {
		p.cursor.dropped.Store(true)
		p.cursor = nil
	}
}

// committablePosition returns the position, or the first record that the handler has not finished.
// The caller holds mu.
func (p *partitionState) committablePosition() OffsetAndMetadata {
	if p.cursor != nil {
		if next := p.cursor.next.Load(); next < p.position {
			return At(next)
		}
	}
	return OffsetAndMetadata{Offset: p.position, LeaderEpoch: epochOf(p.epoch)}
}

package metatopic

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

var errNotFollowed = errors.New("this broker does not follow the partition")

// position is the next offset to read, and the leader epoch of the batch before it.
type position struct {
	next  kafka.Offset
	epoch kafka.LeaderEpoch
}

// cursor reads one partition into its sink. After a change of leader two fetchers may hold it, so
// each names the position that its response belongs to.
type cursor struct {
	partition int32
	sink      Sink
	dropped   chan struct{} // closed when the partition is no longer followed
	leader    leader        // guarded by Topic.mu

	mu       sync.Mutex
	at       position      // guarded by mu
	logStart kafka.Offset  // guarded by mu; the highest that the sink was told of
	target   kafka.Offset  // guarded by mu; the end when reading began, or NoOffset
	caughtUp bool          // guarded by mu
	failure  error         // guarded by mu; of the last fetch
	moved    chan struct{} // guarded by mu; closed and replaced after each change
}

func newCursor(partition int32, sink Sink) *cursor {
	return &cursor{
		partition: partition, sink: sink, dropped: make(chan struct{}),
		at: position{epoch: kafka.NoLeaderEpoch}, target: kafka.NoOffset, moved: make(chan struct{}),
	}
}

func (c *cursor) position() (at position, hasTarget bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at, c.target != kafka.NoOffset
}

func (c *cursor) setTarget(end kafka.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.target = end
	c.announceLocked()
}

func (c *cursor) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failure = err
}

func (c *cursor) announceLocked() {
	if !c.caughtUp && c.target != kafka.NoOffset && c.at.next >= c.target {
		c.caughtUp = true
		c.sink.CaughtUp()
	}
	close(c.moved)
	c.moved = make(chan struct{})
}

// read applies the batches that a fetch at from has returned. It stops at a damaged batch, which
// the scrub may yet repair.
func (c *cursor) read(from position, logStart kafka.Offset, batches []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at != from {
		return nil
	}
	defer c.announceLocked()
	c.failure = nil
	c.noteLogStartLocked(logStart)
	for len(batches) > 0 {
		batch, rest, err := record.Next(batches)
		if errors.Is(err, record.ErrShort) && c.at != from {
			return nil // a response may end in a part of a batch
		}
		if err == nil {
			err = c.applyLocked(batch)
		}
		if err != nil {
			return fmt.Errorf("the batch at offset %d: %w", c.at.next, err)
		}
		batches = rest
	}
	return nil
}

func (c *cursor) applyLocked(batch record.Batch) error {
	if err := batch.CheckCRC(); err != nil {
		return err
	}
	var it record.Iterator
	defer it.Close()
	for it.Reset(batch); it.Next(); {
		r := it.Record()
		if r.Offset < c.at.next {
			continue
		}
		c.skipToLocked(r.Offset)
		if !batch.IsControl() {
			c.sink.Apply(r.Offset, r.Value)
		}
		c.at.next++
	}
	if err := it.Err(); err != nil {
		return err
	}
	c.skipToLocked(batch.NextOffset())
	c.at.epoch = batch.LeaderEpoch()
	return nil
}

func (c *cursor) skipToLocked(offset kafka.Offset) {
	if offset > c.at.next {
		c.sink.Lost(offset, fmt.Sprintf("it lacks the offsets %d to %d, as after a compaction", c.at.next, offset-1))
		c.at.next = offset
	}
}

// noteLogStartLocked reports a log start above 0 even if the records below it have been read,
// because the other brokers may lack them, and so will this one after a restart.
func (c *cursor) noteLogStartLocked(logStart kafka.Offset) {
	if logStart > c.logStart {
		c.logStart = logStart
		c.sink.Lost(logStart, fmt.Sprintf("its log starts at offset %d", logStart))
	}
}

// restart continues at another offset, because the leader does not have the position from.
func (c *cursor) restart(from position, next kafka.Offset) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.at != from {
		return
	}
	if next > from.next {
		c.noteLogStartLocked(next)
	} else {
		c.sink.Lost(from.next, fmt.Sprintf("it was truncated after this broker had read it up to offset %d", from.next))
		c.target = kafka.NoOffset
	}
	c.at = position{next: next, epoch: kafka.NoLeaderEpoch}
	c.announceLocked()
}

// await returns once the sink has caught up and has all records below end.
func (c *cursor) await(ctx context.Context, end kafka.Offset) error {
	for {
		c.mu.Lock()
		done := c.caughtUp && c.at.next >= end
		moved := c.moved
		c.mu.Unlock()
		if done {
			return nil
		}
		select {
		case <-moved:
		case <-c.dropped:
			return errNotFollowed
		case <-ctx.Done():
			return c.explain(ctx.Err(), end)
		}
	}
}

func (c *cursor) explain(err error, end kafka.Offset) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failure != nil {
		return c.failure
	}
	return fmt.Errorf("read up to offset %d of %d: %w", c.at.next, end, err)
}

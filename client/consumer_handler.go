package client

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Consume polls and calls handle with each record, one at a time and in each partition's offset
// order, until the context ends or something fails. It returns the error of handle, with the
// record's partition and offset, or one of Poll or of a commit. It never returns nil.
//
// A record is finished when handle has returned nil for it, and only finished records are
// committed. That also holds for the commits of Close and of a rebalance, and for CommitSync and
// CommitAsync without offsets, from any goroutine. After an error or a panic, the position is that
// of the first unfinished record, so the next Consume or Poll begins with it.
//
// With a group.id, Consume commits before it returns or passes on a panic, in five seconds at most.
// Until then it commits every auto.commit.interval.ms or, with enable.auto.commit=false, after the
// records of each poll. These commits are not part of a transaction, so use Poll with
// Producer.SendOffsetsToTransaction.
//
// Rebalances happen between two records, so max.poll.interval.ms limits one call of handle, less a
// second, and not the records of a whole poll. The handler may call any method but Poll, TryPoll,
// Consume and ConsumeBatches. After a Seek, the partition's next record is the one sought.
func (c *Consumer) Consume(ctx context.Context, handle func(context.Context, *Record) error) error {
	run := &handlerRun{consumer: c}
	return run.consume(ctx, func(records Records) error { return run.handleEach(ctx, records, handle) })
}

// ConsumeBatches is Consume with one call of handle for all records of a poll, which are at least
// one and at most max.poll.records. They are all finished if handle returns nil, and none is
// otherwise. So a handler that starts goroutines must wait for them, and return their errors.
func (c *Consumer) ConsumeBatches(ctx context.Context, handle func(context.Context, Records) error) error {
	run := &handlerRun{consumer: c}
	return run.consume(ctx, func(records Records) error {
		if records.Len() == 0 { // with ReportProgress
			return nil
		}
		if err := handle(ctx, records); err != nil {
			return err
		}
		for i := range run.cursors {
			run.cursors[i].next.Store(allHandled)
		}
		return nil
	})
}

// handlerRun is one call of Consume or ConsumeBatches. It is owned by the goroutine of that call.
type handlerRun struct {
	consumer *Consumer
	cursors  []handlerCursor // in the order of Records.partitions; empty between two polls
	polled   bool            // a poll has returned records, so there is something to commit
	servedAt time.Time       // the end of the last poll or serve
}

const (
	// serveInterval is how long Consume handles records before it attends to commits and rebalances.
	serveInterval = time.Second
	// lastCommitLimit bounds the commit at the end of a run. Its failure only repeats records.
	lastCommitLimit = 5 * time.Second
)

// consume passes the records of each poll to handle, which moves the cursors.
func (h *handlerRun) consume(ctx context.Context, handle func(Records) error) (err error) {
	c := h.consumer
	if !c.polling.CompareAndSwap(false, true) {
		return illegal("Consume: another call of Poll or Consume has not returned")
	}
	defer c.polling.Store(false)
	defer func() {
		if failure := h.end(ctx); failure != nil {
			err = errors.Join(err, failure)
		}
	}()
	for {
		records, err := h.poll(ctx)
		if err != nil {
			return err
		}
		if err := handle(records); err != nil {
			return err
		}
		h.rewindUnfinished()
		if err := h.commitUnlessAutomatic(ctx); err != nil {
			return err
		}
	}
}

// poll is Poll that sets the cursors under the same lock under which the positions move, so that no
// commit sees the positions without them.
func (h *handlerRun) poll(ctx context.Context) (records Records, err error) {
	c := h.consumer
	c.hooks.onPollStart(ctx)
	defer c.hooks.onPolled(&records)
	c.lockPoll(ctx)
	defer c.unlockPoll()
	records, err = c.awaitRecordsLocked(ctx)
	if err != nil {
		return Records{}, err
	}
	h.cursors = c.newCursorsLocked(records)
	h.polled = true
	h.servedAt = time.Now()
	c.handling = true
	return records, nil
}

// handleEach calls handle with one record after the other. It returns nil before the last record if
// a rebalance needs the poll.
func (h *handlerRun) handleEach(ctx context.Context, records Records, handle func(context.Context, *Record) error) error {
	for i, p := range records.partitions {
		cursor := &h.cursors[i]
		for _, record := range p.records {
			if proceed, err := h.prepareForRecord(ctx); !proceed {
				return err
			}
			if cursor.dropped.Load() {
				break
			}
			offset := record.Offset // franz-go changes it if the handler produces the record
			if err := handle(ctx, record); err != nil {
				return fmt.Errorf("partition %s, offset %d: %w", p.partition, offset, err)
			}
			cursor.next.Store(offset + 1)
		}
		cursor.next.Store(allHandled)
	}
	return nil
}

// prepareForRecord does what is due between two records, and reports whether the next may be handled.
//
// Without the serve, a slow handler would exceed max.poll.interval.ms within the records of one
// poll. The group would then reject the commit, and the same records would be repeated forever.
func (h *handlerRun) prepareForRecord(ctx context.Context) (proceed bool, err error) {
	c := h.consumer
	switch {
	case ctx.Err() != nil:
		return false, endOf(ctx)
	case c.closing.Err() != nil:
		return false, ErrClosed
	case time.Since(h.servedAt) < min(serveInterval, c.pollLimit/10):
		return true, nil
	}
	if err := h.commitUnlessAutomatic(ctx); err != nil {
		return false, err
	}
	return h.serve(ctx)
}

// serve is a poll that takes no records. It reports whether a poll could return records now.
func (h *handlerRun) serve(ctx context.Context) (proceed bool, err error) {
	c := h.consumer
	c.lockPoll(ctx)
	defer c.unlockPoll()
	err = c.serveLocked()
	h.servedAt = time.Now()
	return err == nil && !c.withholdsRecordsLocked(), err
}

func (h *handlerRun) rewindUnfinished() {
	c := h.consumer
	c.mu.Lock()
	defer c.mu.Unlock()
	c.removeCursorsLocked(h.cursors)
	h.cursors = nil
}

func (h *handlerRun) commitUnlessAutomatic(ctx context.Context) error {
	if h.consumer.autoCommit > 0 {
		return nil
	}
	return h.commit(ctx)
}

// commit commits the finished records. It only logs a failure that a later commit or a rebalance
// resolves.
func (h *handlerRun) commit(ctx context.Context) error {
	c := h.consumer
	if c.group.GroupID == "" || c.closing.Err() != nil { // Close commits by itself
		return nil
	}
	err := c.CommitSync(ctx, nil)
	switch {
	case err == nil, errors.Is(err, context.Canceled): // the run ends, and commits again
		return nil
	case transient(err), errors.Is(err, ErrRebalanceInProgress), errors.Is(err, ErrCommitFailed):
		c.log.Warn("the commit of handled records failed; they may be read again", "group", c.group.GroupID, "err", err)
		return nil
	}
	return err
}

// end runs however the run ends, also in a panic. It commits even if no record is finished: without
// a committed offset, auto.offset.reset=latest would skip the record that failed.
func (h *handlerRun) end(ctx context.Context) error {
	if !h.polled {
		return nil
	}
	c := h.consumer
	h.rewindUnfinished()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastCommitLimit)
	defer cancel()
	err := h.commit(ctx)
	if c.closing.Err() == nil { // otherwise Close may have yet to commit
		c.mu.Lock()
		defer c.mu.Unlock()
		c.handling = false
	}
	return err
}

package client

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Records are what one Poll returned (ConsumerRecords).
type Records struct {
	fetches kgo.Fetches
	count   int
	next    []next
}

// next is where a partition goes on.
type next struct {
	partition TopicPartition
	offset    int64
	epoch     int32
}

// Len is how many there are, at most max.poll.records.
func (r Records) Len() int { return r.count }

// All goes through the records, those of a partition one after the other, in order.
func (r Records) All() iter.Seq[*Record] {
	return func(yield func(*Record) bool) {
		for _, records := range r.Partitions() {
			for _, record := range records {
				if !yield(record) {
					return
				}
			}
		}
	}
}

// Partitions goes through the partitions and their records. A partition may come more
// than once. The slices are the caller's.
func (r Records) Partitions() iter.Seq2[TopicPartition, []*Record] {
	return func(yield func(TopicPartition, []*Record) bool) {
		for i := range r.fetches {
			for _, t := range r.fetches[i].Topics {
				for _, p := range t.Partitions {
					if len(p.Records) > 0 && !yield(TopicPartition{t.Topic, p.Partition}, p.Records) {
						return
					}
				}
			}
		}
	}
}

// NextOffsets is what to commit when all of these are processed (nextOffsets, KIP-1094):
// for CommitSync, or for Producer.SendOffsetsToTransaction.
func (r Records) NextOffsets() Offsets {
	offsets := make(Offsets, len(r.next))
	for _, n := range r.next {
		offsets[n.partition] = OffsetAndMetadata{Offset: n.offset, LeaderEpoch: epochOf(n.epoch)}
	}
	return offsets
}

// Poll waits for records and returns them, at least one unless there is an error
// (poll). When the context ends first it returns the context's error; that is all right
// at any time, and how a Poll is ended from elsewhere (wakeup).
//
// Calling Poll says that what the Poll before returned is processed: with
// enable.auto.commit it is now committed, when auto.commit.interval.ms have passed.
// Rebalances happen here, too, and only here. Who doesn't call it for
// max.poll.interval.ms leaves the group, and hears of the loss in the Poll after.
//
// Errors: ErrNoOffset and ErrOffsetOutOfRange with auto.offset.reset=none (Seek, then
// Poll again), ErrFencedInstanceID, ErrTopicAuthorization, ErrInvalidTopic, what a
// listener returned. Records that arrived together with an error come first, the error
// with the next Poll. What can be tried again is tried again without a word.
func (c *Consumer) Poll(ctx context.Context) (Records, error) {
	if !c.polling.CompareAndSwap(false, true) {
		return Records{}, illegal("Poll: another goroutine is inside Poll")
	}
	defer c.polling.Store(false)
	c.polls.Lock()
	defer c.polls.Unlock()
	c.stopLimit()
	defer c.startLimit()
	waits, wake := context.WithCancel(ctx)
	defer wake()
	defer context.AfterFunc(c.closing, wake)()
	records, err := c.poll(ctx, waits, wake)
	if err != nil && c.closing.Err() != nil && ctx.Err() == nil {
		err = ErrClosed
	}
	return records, err
}

// poll is Poll. Wake ends the waits, not the caller's context.
func (c *Consumer) poll(caller, waits context.Context, wake context.CancelFunc) (Records, error) {
	inGroup, err := c.beginPoll(waits)
	if err != nil {
		return Records{}, err
	}
	c.setWake(wake) // what a rebalance has to say ends the wait
	defer c.setWake(nil)
	engine := c.currentEngine()
	for {
		records, err := c.fetched(caller, engine.PollRecords(waits, c.maxRecords))
		if records.count > 0 || err != nil {
			return records, err
		}
		if inGroup {
			engine.AllowRebalance() // the engine holds them up since it has returned something
		}
	}
}

func (c *Consumer) setWake(wake context.CancelFunc) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.wake = wake
	if wake != nil && len(c.pending) > 0 {
		wake()
	}
}

// beginPoll does what is due before records are waited for.
func (c *Consumer) beginPoll(ctx context.Context) (inGroup bool, err error) {
	c.mu.Lock()
	s, closed := c.subscription, c.closed
	lost := c.lost
	c.lost, c.overdue = nil, false
	c.mu.Unlock()
	switch {
	case closed:
		return false, ErrClosed
	case !s.toGroup() && !s.manual:
		return false, illegal("Poll: nothing is subscribed to, and nothing is assigned")
	}
	c.answer()
	c.tellLost(ctx, s.listener, lost)
	if err := c.takePending(); err != nil {
		return s.toGroup(), err
	}
	if c.autoCommit > 0 {
		c.commitWhenDue()
	}
	if s.manual {
		return false, outOfTime(ctx, c.placeAll(ctx), "offsets")
	}
	return true, c.joinGroup(s)
}

// joinGroup brings the engine's subscription in line with ours.
func (c *Consumer) joinGroup(s subscription) error {
	c.mu.Lock()
	inGroup, engine := c.inGroup, c.engine
	c.mu.Unlock()
	if inGroup {
		engine.AllowRebalance()
	}
	switch {
	case inGroup && !c.dirty:
		return nil
	case inGroup && s.pattern == "" && c.joined != nil:
		engine.AddConsumeTopics(s.topics...)
		gone := slices.DeleteFunc(slices.Clone(c.joined), func(topic string) bool { return slices.Contains(s.topics, topic) })
		if len(gone) > 0 {
			engine.PurgeTopicsFromConsuming(gone...)
		}
	default:
		if inGroup {
			c.leave(context.Background())
		} else {
			engine.Close()
		}
		if err := c.openInGroup(s); err != nil {
			return err
		}
	}
	c.dirty, c.joined = false, s.topics
	return c.takePending()
}

// fetched turns what the engine has polled into records and an error, and moves the
// positions on.
func (c *Consumer) fetched(ctx context.Context, fetches kgo.Fetches) (Records, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing.Err() != nil {
		return Records{}, ErrClosed // Close must not commit what nobody will process
	}
	r := Records{fetches: fetches}
	for i := range fetches {
		for j := range fetches[i].Topics {
			t := &fetches[i].Topics[j]
			for k := range t.Partitions {
				p := &t.Partitions[k]
				c.failedLocked(ctx, t.Topic, p.Partition, p.Err)
				if len(p.Records) == 0 {
					continue
				}
				last := p.Records[len(p.Records)-1]
				n := next{TopicPartition{t.Topic, p.Partition}, last.Offset + 1, last.LeaderEpoch}
				if at, ok := c.partitions[n.partition]; ok {
					at.position, at.epoch = n.offset, n.epoch
				}
				r.next = append(r.next, n)
				p.Records = slices.DeleteFunc(p.Records, func(r *Record) bool { return r.Attrs.IsControl() })
				r.count += len(p.Records)
			}
		}
	}
	if r.count > 0 {
		return r, nil
	}
	if err := c.takePendingLocked(); err != nil {
		return Records{}, err
	}
	if ctx.Err() != nil {
		return Records{}, endOf(ctx)
	}
	return Records{}, nil
}

// failedLocked keeps what a fetch has to say of a partition, if the application has to
// hear of it.
func (c *Consumer) failedLocked(ctx context.Context, topic string, partition int32, err error) {
	switch {
	case err == nil, ctx.Err() != nil && errors.Is(err, ctx.Err()):
		return
	case errors.Is(err, context.Canceled): // woken up
		return
	case errors.Is(err, kgo.ErrClientClosed):
		err = ErrClosed
	case rejoins(err):
		c.log.Warn("the group was left and is joined again", "group", c.group.GroupID, "err", err)
		return
	}
	if lost, ok := errors.AsType[*kgo.ErrDataLoss](err); ok && c.reset.kind != toNone {
		// The log was truncated and reading goes on from where it parts, as in Kafka.
		c.log.Warn("the log was truncated", "topic", lost.Topic, "partition", lost.Partition, "read_to", lost.ConsumedTo, "goes_on_at", lost.ResetTo)
		return
	}
	if topic != "" && partition >= 0 {
		err = refusal("partition "+TopicPartition{topic, partition}.String(), err, "")
	}
	if len(c.pending) < maxPending {
		c.pending = append(c.pending, err)
	}
}

// rejoins says whether the engine tells that it begins anew in the group, for a reason that
// is none of the application's: the listener has heard of the partitions that are lost.
func rejoins(err error) bool {
	session, ok := errors.AsType[*kgo.ErrGroupSession](err)
	return ok && (IsRetriable(session.Err) || errors.Is(memberRefused(session.Err), ErrCommitFailed) || errors.Is(session.Err, kerr.RebalanceInProgress))
}

func (c *Consumer) takePendingLocked() error {
	err := errors.Join(c.pending...)
	if len(c.pending) == 1 {
		err = c.pending[0]
	}
	c.pending = nil
	return err
}

// startLimit begins to wait for the next Poll.
func (c *Consumer) startLimit() {
	c.mu.Lock()
	waits := c.inGroup && !c.closed
	c.mu.Unlock()
	if !waits || c.limit != nil {
		return
	}
	c.lastPoll = time.Now()
	c.limitEnds.Add(1)
	c.limit = time.AfterFunc(c.pollLimit, c.expire)
}

func (c *Consumer) stopLimit() {
	if c.limit != nil && c.limit.Stop() {
		c.limitEnds.Done()
	}
	c.limit = nil
}

// expire leaves the group when the application has not called Poll in time.
func (c *Consumer) expire() {
	defer c.limitEnds.Done()
	if !c.polls.TryLock() {
		return // a call is there
	}
	defer c.polls.Unlock()
	if c.limit == nil || time.Since(c.lastPoll) < c.pollLimit {
		return
	}
	c.log.Warn("the consumer leaves its group: there was no Poll for max.poll.interval.ms", "group", c.group.GroupID, "max_poll_interval", c.pollLimit)
	c.mu.Lock()
	c.overdue = true
	c.lastMember.MemberID, c.lastMember.GenerationID = c.engine.GroupMetadata()
	c.mu.Unlock()
	c.leave(context.Background())
	c.dirty = true
	if err := c.openAlone(); err != nil {
		c.note(fmt.Errorf("after max.poll.interval.ms: %w", err))
	}
}

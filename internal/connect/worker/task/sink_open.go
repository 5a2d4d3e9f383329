package task

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

// reopen opens a sink for the current assignment, and moves the consumer to where it starts.
func (s *sink) reopen() (err error) {
	partitions := s.consumer.Assignment()
	if s.opened != nil && slices.Equal(partitions, s.partitions) {
		s.changed = false
		return nil
	}
	if err := s.closeSink(true); err != nil {
		return err
	}
	s.changed = false
	maps.DeleteFunc(s.starts, func(p client.TopicPartition, _ int64) bool { return !slices.Contains(partitions, p) })
	var topics []string
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	topics = slices.Compact(topics)
	s.owner.watch.update(func(p *progress, _ time.Time) { p.assign(topics) })
	if len(partitions) == 0 || s.owner.stopping.Err() != nil {
		return nil
	}
	if err := s.checkAssigned(partitions); err != nil {
		return err
	}
	s.partitions = partitions
	s.queue = s.newQueue()
	s.read = client.Offsets{}
	s.seeks = map[client.TopicPartition]int64{}
	s.lastFlush = time.Now()
	if err := s.loadTopicIDs(); err != nil { // first, so that no offset is older than its topic
		return err
	}
	s.atOpen, err = s.consumer.Committed(s.owner.stopping, partitions...)
	if err != nil {
		return classify(fmt.Errorf("reading the committed offsets: %w", err))
	}
	if err := s.carryPositions(); err != nil {
		return err
	}
	s.committed = client.Offsets{}
	maps.Copy(s.committed, s.atOpen)
	s.openCtx, s.cancel = context.WithCancel(s.ctx)
	s.owner.watch.enter("the connector to open")
	opened, err := s.owner.probe().OpenSink(s.openCtx, s.Instance.(connect.SinkConnector), s)
	if err != nil {
		return err
	}
	s.opened = opened
	if !s.deliveryKnown {
		s.SetDelivery(connect.Delivery{})
	}
	s.recreations.TakeResets(nil) // They concern the positions before the seeks.
	s.startMerging()
	for _, p := range partitions {
		if offset, found := s.seeks[p]; found {
			s.inheritBehindSeek(p, offset)
			err = errors.Join(err, s.consumer.Seek(p, offset))
		} else if offset, found := s.atOpen[p]; found {
			s.queue.Inherit(p, offset, s.topicIDs[p.Topic])
			err = errors.Join(err, s.consumer.SeekTo(p, offset))
		} else {
			s.unplaced = append(s.unplaced, p)
			if offset, found := s.starts[p]; found {
				err = errors.Join(err, s.consumer.Seek(p, offset))
			}
		}
	}
	if err == nil && s.startMoves {
		err = s.commitStarts()
	}
	return errors.Join(err, s.consumer.Resume(partitions...), s.hold(s.owner.paused.Load()))
}

// commitStarts commits where reading begins in partitions without a committed offset. Otherwise a
// restart or a rebalance before the first flush would skip the records in between.
func (s *sink) commitStarts() error {
	starts := client.Offsets{}
	for _, p := range s.partitions {
		if _, found := s.committed[p]; !found {
			offset, err := s.consumer.Position(s.owner.stopping, p)
			if err != nil {
				return classify(fmt.Errorf("applying auto.offset.reset: %w", err))
			}
			starts[p] = client.At(offset)
		}
	}
	return s.Commit(s.owner.stopping, starts)
}

// closeSink closes the open sink, if any. An orderly close flushes and commits first.
func (s *sink) closeSink(orderly bool) (err error) {
	opened := s.opened
	cancel := s.cancel
	defer func() {
		clear(s.batch)
		s.assignment = assignment{}
		s.batch = s.batch[:0]
		if cancel != nil {
			defer cancel()
		}
		if opened != nil {
			s.owner.watch.enter("the connector to close")
			err = errors.Join(err, opened.Close())
		}
	}()
	if opened == nil || !orderly {
		return nil
	}
	s.final = true
	err = s.flush()
	s.storeEvidence()
	if connect.IsRetry(err) {
		s.owner.log.Warn("the last flush failed; its records will be delivered again", "error", s.loggableCause(err))
		return nil
	}
	return err
}

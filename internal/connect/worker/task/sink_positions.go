package task

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/drivers/recreation"
)

// A sink's positions are its group's offsets. Kafka deletes them with their topic, and a restore commits them for the
// topic that it creates, so a task that starts needs no id beside them. A task that has run through either knows better
// than the group: the coordinator may not have deleted the old offset yet, and a restore leaves a group with members alone.

// maxPositions bounds Task.positions.
const maxPositions = 100_000

// position is an offset that a group has had, in the topic with an id.
type position struct {
	topicID string
	offset  int64
}

// notePositions remembers offsets that the group has in the topics of the open sink.
func (s *sink) notePositions(offsets client.Offsets) {
	t := s.owner
	if t.positions == nil || len(t.positions) > maxPositions {
		t.positions = map[client.TopicPartition]position{}
	}
	for p, offset := range offsets {
		t.positions[p] = position{topicID: s.topicIDs[p.Topic], offset: offset.Offset}
	}
}

// carryPositions corrects atOpen for the partitions whose topic has got another id since the task last knew their offset.
func (s *sink) carryPositions() error {
	for _, p := range s.partitions {
		last := s.owner.positions[p]
		topic := s.topicsAtOpen[p.Topic]
		if last.topicID == "" || topic.ID == "" || last.topicID == topic.ID {
			continue
		}
		committed, found := s.atOpen[p]
		// If another task has had the partition in between, an equal offset may be one that it has reached in the new topic.
		isStale := found && committed.Offset == last.offset && slices.Contains(s.lastAssigned, p)
		if topic.Restored && !found {
			if err := s.resumeRestored(p, last); err != nil {
				return err
			}
		} else if !topic.Restored && (!found || isStale) {
			s.owner.log.Warn("the topic has a new id, so the task reads it from its start", "partition", p.String())
			delete(s.atOpen, p)
			s.starts[p] = 0
		}
	}
	s.lastAssigned = s.partitions
	s.notePositions(s.atOpen)
	return nil
}

// resumeRestored commits the offset at which a restored topic continues the last position.
func (s *sink) resumeRestored(p client.TopicPartition, last position) error {
	ctx := s.owner.stopping
	origin, err := s.TopicOrigin(ctx, p.Topic)
	if err != nil {
		return err
	}
	offset, err := origin.Resume(last.topicID, p.Partition, last.offset)
	if err != nil {
		return connect.Fatal(fmt.Errorf("%v: %w. Stop the connector and set its offsets, or restart the task to read the topic from its start; "+
			"see barnabas manual connect/positions#restored-topics", p, err))
	}
	if offset == 0 {
		s.starts[p] = 0
		return nil
	}
	s.owner.log.Warn("the topic was restored, and the task goes on in it", "partition", p.String(), "offset", offset)
	s.atOpen[p] = client.At(offset)
	_, err = s.commitCurrent(ctx, client.Offsets{p: s.atOpen[p]})
	return err
}

// commitKnownStarts commits where reading has begun in the unplaced partitions. Without an offset, a later task could
// take such a partition for that of a new connector, and not notice that its records were deleted meanwhile. It is
// called between a poll and the use of its records.
func (s *sink) commitKnownStarts() error {
	s.unplaced = slices.DeleteFunc(s.unplaced, func(p client.TopicPartition) bool {
		_, committed := s.committed[p]
		return committed
	})
	if len(s.unplaced) == 0 {
		return nil
	}
	starts := client.Offsets{}
	for _, p := range s.unplaced {
		start, found := s.starts[p]
		if !found {
			var err error
			start, err = recreation.KnownPosition(s.consumer, p)
			if err != nil {
				return classify(fmt.Errorf("finding the start of %v: %w", p, err))
			}
		}
		if start >= 0 {
			starts[p] = client.At(start)
		}
	}
	if len(starts) == 0 {
		return nil
	}
	if err := s.checkUnplaced(starts); err != nil {
		return err
	}
	previous := s.owner.watch.enter("the commit of offsets")
	defer s.owner.watch.enter(previous)
	starts, err := s.commitCurrent(s.ctx, starts)
	if connect.IsFatal(err) {
		return err
	}
	if err != nil { // The next step commits what a rebalance or an outage has prevented now.
		s.owner.log.Debug("the first offsets were not committed", "error", err)
		return nil
	}
	maps.Copy(s.committed, starts)
	s.notePositions(starts)
	return nil
}

// checkGaps applies the rule for positions below the start of the log. It is called between a poll and the use of its
// records, whose next offsets are polled. Before it fails, it commits what the sink has got.
func (s *sink) checkGaps(polled client.Offsets) error {
	if s.unput != nil && len(polled) == 0 { // The batch that waits for its Put precedes any gap.
		return nil
	}
	for p, abandoned := range s.recreations.TakeResets(polled) {
		// A sink may seek to its last record, while the group's offset has passed the markers and dropped records after it.
		reached := max(s.committed[p].Offset, s.read[p].Offset, s.seeks[p])
		if _, committed := s.committed[p]; !committed && reached == 0 {
			if err := s.checkWithoutOffset(p); err != nil {
				return err
			}
			continue
		}
		gap, err := recreation.FindGap(s.owner.stopping, s.consumer, s.conn, p, max(abandoned, reached))
		if err != nil {
			return classify(err)
		}
		if err := s.pass(gap); err != nil {
			return err
		}
	}
	return nil
}

// pass returns nil if the task may go on after a gap, and otherwise closes the sink.
func (s *sink) pass(gap recreation.Gap) error {
	if err := gap.Pass(s, s.resetKey()); err != nil {
		return errors.Join(err, s.closeSink(true))
	}
	return nil
}

func (s *sink) resetKey() recreation.ResetKey {
	const property = "auto.offset.reset"
	return recreation.ResetKey{Name: "consumer.override." + property, IsSet: merged(s.owner.runner.consumer, s.Consumer)[property] != ""}
}

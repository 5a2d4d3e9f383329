package consume

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"barnabas/client"
)

const (
	// groupWait is how soon a member notices that its partitions have nothing to read.
	groupWait = 100 * time.Millisecond
	// groupTimeout bounds a commit, and leaving the group, which an interrupt does not cancel.
	groupTimeout = 10 * time.Second
	// unassignedTimeout is how long a member waits for a rebalance if no member has a partition of the topic.
	unassignedTimeout = time.Minute
)

// readInGroup is read for a member of a group. The group's offsets replace the starts of the spans, and the scan
// ends when this member's partitions are complete.
func (s *scanner) readInGroup(job scan, warn func(format string, args ...any)) error {
	follows := job.follows()
	assigned := false
	var assignedAt time.Time
	err := s.consumer.Subscribe([]string{s.topic}, client.RebalanceListener{
		Assigned: func(_ context.Context, added []client.TopicPartition) error {
			assigned = true
			assignedAt = time.Now()
			for _, p := range added {
				if follows {
					job.spans[p] = span{to: math.MaxInt64} // it may be new
				}
			}
			return nil
		},
		Revoked: func(context.Context, []client.TopicPartition) error {
			assigned = false
			return nil
		},
	})
	checked := time.Now()
	for done := false; err == nil && !done; {
		var more bool
		more, err = s.pollInGroup(job, warn)
		done = !more
		if err == nil && more && !follows {
			done, err = s.pauseCompleted(job)
			done = done && assigned
			if done && len(s.consumer.Assignment()) == 0 && !s.othersHaveTopic() {
				done = false
				if time.Since(assignedAt) > unassignedTimeout {
					return fmt.Errorf("the group has assigned the partitions of %s to no member", s.topic)
				}
			}
		}
		if err == nil && !done && time.Since(checked) >= checkInterval {
			_, err = s.checkTopic(job)
			checked = time.Now()
		}
	}
	return err
}

// othersHaveTopic reports whether a member without partitions may end. It may if other members read the
// topic. But a leader that fails to get the topic's metadata assigns its partitions to nobody, and then
// rebalances. A member that ended in between would report a success without having read anything.
func (s *scanner) othersHaveTopic() bool {
	self := s.consumer.GroupMetadata()
	described, err := s.admin.DescribeConsumerGroups(s.ctx, self.GroupID)
	if err != nil {
		return true // Nothing shows that the assignment is wrong.
	}
	return slices.ContainsFunc(described[self.GroupID].Members, func(m client.MemberDescription) bool {
		return m.MemberID != self.MemberID && slices.ContainsFunc(m.Assignment, func(p client.TopicPartition) bool { return p.Topic == s.topic })
	})
}

// pollInGroup visits the records of one poll, and then commits them (invariant 2).
func (s *scanner) pollInGroup(job scan, warn func(format string, args ...any)) (more bool, err error) {
	records, err := s.poll(groupWait)
	if err != nil {
		return false, err
	}
	reached, more := job.take(records)
	if err := job.flush(); err != nil || len(reached) == 0 {
		return more, err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(s.ctx), groupTimeout)
	defer cancel()
	err = s.consumer.CommitSync(ctx, reached)
	if errors.Is(err, client.ErrRebalanceInProgress) || errors.Is(err, client.ErrCommitFailed) {
		warn("The group has rebalanced, so the last records may be read again.")
	} else if err != nil {
		return false, fmt.Errorf("cannot commit the group's offsets: %w", err)
	}
	return more, nil
}

// pauseCompleted stops reading the partitions that have reached their ends, and reports whether all have.
func (s *scanner) pauseCompleted(job scan) (all bool, err error) {
	all = true
	for _, p := range s.consumer.Assignment() {
		position, err := s.consumer.Position(s.ctx, p)
		if err != nil {
			return false, err
		}
		if position < job.spans[p].to {
			all = false
		} else if position != stoppedPosition {
			if err := s.stopReading(p); err != nil {
				return false, err
			}
		}
	}
	return all, nil
}

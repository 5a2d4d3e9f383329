package standby

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

const (
	// rejoinTime is how long an idle member that is still running may take to notice its removal. The default
	// heartbeat interval is 3 seconds in a classic group, and 5 in a consumer group.
	rejoinTime = 6 * time.Second
	// removalPause is the least time between two removals, each of which makes running members rebalance.
	removalPause = 15 * time.Second
	// maxProcessingTime is how long a member may work on its records, by the default of max.poll.interval.ms.
	maxProcessingTime = 5 * time.Minute
)

// memberRemoval removes the members of the groups that a planned promotion waits for.
//
// Kafka Streams and static members do not leave their group when they are closed, so the group lists them until
// their session timeout, which is 45 seconds by default. No request tells such a member from a running one. An idle
// member joins again within seconds of its removal, and the promotion then goes on waiting for it. But one that is
// working on a record joins only with its next poll, and its removal would end the heartbeats that show it. So a
// group with uncommitted records is left to its session timeout, or until no member can be working any more.
type memberRemoval struct {
	// last is the time of the last removal, and groups has all that have lost members.
	last   time.Time
	groups []string
}

func (r *memberRemoval) mayStillRejoin() bool { return time.Since(r.last) < rejoinTime }

// remove removes the members that cannot be working, at a source that has had no record or commit for idleTime.
func (r *memberRemoval) remove(ctx context.Context, p *promotion, source *sourceState, idleTime time.Duration) error {
	groups := source.groupsWithMembers(p.record.Parts[0])
	if len(groups) == 0 || time.Since(r.last) < removalPause {
		return nil
	}
	// A group of another kind, such as Connect's or a share group, is not in the result, and must empty by itself.
	described, err := p.Source.Admin.DescribeConsumerGroups(ctx, groups...)
	failures := []error{err}
	removable := slices.DeleteFunc(sorting.Keys(described), func(id string) bool {
		return idleTime < maxProcessingTime && source.hasUncommittedRecords(described[id])
	})
	if len(removable) > 0 {
		p.Progress("removing the members of %s at the source", listNames(removable))
	}
	for _, id := range removable {
		failures = append(failures, p.Source.Admin.RemoveMembersFromConsumerGroup(ctx, id, "the group is being promoted on a standby cluster", described[id].Members...))
		r.last = time.Now()
		r.groups = append(r.groups, id)
	}
	for _, failure := range adminconn.SplitErrors(errors.Join(failures...)) {
		if errors.Is(failure, client.ErrGroupAuthorization) {
			return fmt.Errorf("--remove-members needs READ on the source's groups: %w", failure)
		}
	}
	return nil
}

// hasUncommittedRecords reports whether a group is behind the end of a promoted partition that it reads. A group
// shows no assignments while it rebalances, and then all of its committed offsets count.
func (s *sourceState) hasUncommittedRecords(group client.GroupDescription) bool {
	var partitions []client.TopicPartition
	for _, member := range group.Members {
		partitions = append(partitions, member.Assignment...)
	}
	if len(partitions) == 0 {
		for at := range s.positions {
			if at.group == group.GroupID {
				partitions = append(partitions, at.TopicPartition)
			}
		}
	}
	return slices.ContainsFunc(partitions, func(partition client.TopicPartition) bool {
		return s.positions[position{group: group.GroupID, TopicPartition: partition}] < s.ends[partition]
	})
}

package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A static member of a classic group that restarts gets the assignment of its predecessor without a
// rebalance, whatever it subscribes to now. Another JoinGroup request does cause a rebalance, because the
// subscription in it names the generation and so differs from the first.

// rejectInheritedLocked drops an inherited assignment that has a topic outside the subscription, and joins
// again. It reports whether it did. A later assignment is not checked, since a custom assignor may assign any topic.
func (c *Consumer) rejectInheritedLocked(m *member) bool {
	if c.group.InstanceID == "" || (m.firstGeneration != 0 && m.firstGeneration != m.generation) {
		return false
	}
	m.firstGeneration = m.generation
	if !slices.ContainsFunc(m.synced.Partitions, func(tp TopicPartition) bool { return !slices.Contains(m.topics, tp.Topic) }) {
		return false
	}
	m.synced = nil
	m.rejoin = "the assignment does not match the subscription"
	m.notBefore = time.Now().Add(c.backoff(1))
	return true
}

// inheritsTooLittle reports whether the member may have inherited its assignment, and a partition that it
// subscribes to has no owner in the group. Its own assignment cannot show that, and a rebalance at every
// restart would defeat static membership.
func (c *Consumer) inheritsTooLittle(ctx context.Context, m *member, assignor groupAssignor) bool {
	c.mu.Lock()
	first := m.firstGeneration == 0
	topics := m.topics
	c.mu.Unlock()
	if c.group.InstanceID == "" || !first || len(topics) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, c.sessionTimeout/2)
	defer cancel()
	unowned, err := c.hasUnownedPartition(ctx, topics, assignor)
	if err != nil && !errors.Is(err, context.Canceled) {
		c.log.Warn("could not check that the group reads all subscribed partitions; new ones may wait for the next rebalance", "group", c.group.GroupID, "err", err)
	}
	return unowned
}

// hasUnownedPartition reports whether the group is stable and has not assigned every partition of topics.
func (c *Consumer) hasUnownedPartition(ctx context.Context, topics []string, assignor groupAssignor) (bool, error) {
	group, err := c.describeOwnGroup(ctx)
	if err != nil || group.State != "Stable" {
		return false, err
	}
	owned := map[TopicPartition]bool{}
	for _, peer := range group.Members {
		if len(peer.MemberAssignment) == 0 {
			continue
		}
		assignment, err := assignor.parseAssignment(peer.MemberAssignment)
		if err != nil {
			return false, err
		}
		for _, tp := range assignment.Partitions {
			owned[tp] = true
		}
	}
	metadata, err := c.loadMetadata(ctx, topicsRequest(topics))
	for name, t := range metadata.topics {
		for _, p := range t.partitions {
			if !owned[TopicPartition{Topic: name, Partition: p.Partition}] {
				return true, nil
			}
		}
	}
	return false, err
}

func (c *Consumer) describeOwnGroup(ctx context.Context) (group kmsg.DescribeGroupsResponseGroup, err error) {
	request := kmsg.NewPtrDescribeGroupsRequest()
	request.Groups = []string{c.group.GroupID}
	err = c.withCoordinator(ctx, func(coordinator kmsg.Requestor) error {
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		if len(response.Groups) != 1 {
			return errors.New("the DescribeGroups response omits the group")
		}
		group = response.Groups[0]
		return kerr.ErrorForCode(group.ErrorCode)
	})
	return group, err
}

package group

import (
	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/sharegroup"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeShare serves one group of ShareGroupDescribe from the committed state.
func (c *Core) DescribeShare(id string) kmsg.ShareGroupDescribeResponseGroup {
	resp := kmsg.NewShareGroupDescribeResponseGroup()
	resp.GroupID = id
	e, ok := timeline.GetCommitted(c.groups, id)
	g, r := shareOf(id, e, ok)
	if r != nil {
		resp.ErrorCode = int16(r.code)
		resp.ErrorMessage = &r.text
		return resp
	}
	resp.GroupState = g.State()
	resp.GroupEpoch = g.Epoch
	resp.AssignmentEpoch = g.TargetEpoch
	resp.Assignor = sharegroup.AssignorName
	topics := c.topics()
	for m := range g.Members() {
		member := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: m.ID, RackID: m.Rack, MemberEpoch: m.Epoch, ClientID: m.ClientID, ClientHost: m.ClientHost, SubscribedTopicNames: m.Topics,
		}
		for _, t := range described(m.Assigned, topics) {
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: t.TopicID, Topic: t.Topic, Partitions: t.Partitions})
		}
		resp.Members = append(resp.Members, member)
	}
	return resp
}

// SharePartitions returns the initialized partitions of a share group from the committed state.
// It returns none if id is not a share group.
func (c *Core) SharePartitions(id string) sharegroup.Set {
	if e, ok := timeline.GetCommitted(c.groups, id); ok && e.share != nil {
		return e.share.Partitions.Initialized
	}
	return nil
}

package apiv3

import (
	"errors"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
)

type groupData struct {
	resource
	GroupID     string `json:"consumer_group_id"`
	Simple      bool   `json:"is_simple"`
	Assignor    string `json:"partition_assignor"`
	State       string `json:"state"`
	Type        string `json:"type"`
	Mixed       bool   `json:"is_mixed_consumer_group"`
	Coordinator link   `json:"coordinator"`
	Consumers   link   `json:"consumers"`
	LagSummary  link   `json:"lag_summary"`
}

// memberKey is embedded in what belongs to a member.
type memberKey struct {
	GroupID    string  `json:"consumer_group_id"`
	ConsumerID string  `json:"consumer_id"`
	InstanceID *string `json:"instance_id"`
	ClientID   string  `json:"client_id"`
}

func keyOf(group string, m client.MemberDescription) memberKey {
	return memberKey{GroupID: group, ConsumerID: m.MemberID, InstanceID: ptr.OrNil(m.InstanceID), ClientID: m.ClientID}
}

type consumerData struct {
	resource
	memberKey
	Assignments link `json:"assignments"`
}

type assignmentData struct {
	resource
	partitionKey
	GroupID       string `json:"consumer_group_id"`
	ConsumerID    string `json:"consumer_id"`
	PartitionLink link   `json:"partition"`
	Lag           link   `json:"lag"`
}

// describeGroups describes the consumer groups, or the one that the path names.
func (c call) describeGroups() (groups []client.GroupDescription, err error) {
	listed, err := c.Admin.ListGroups(c.Context(), client.GroupFilter{})
	var ids []string
	for _, g := range listed {
		if (g.Protocol == "consumer" || g.Protocol == "") && c.selects("consumer_group_id", g.GroupID) {
			ids = append(ids, g.GroupID)
		}
	}
	sorting.Sort(ids)
	if len(ids) > 0 {
		var described map[string]client.GroupDescription
		described, err = c.Admin.DescribeConsumerGroups(c.Context(), ids...)
		if errors.Is(err, client.ErrUnknownGroup) {
			err = nil // it has just been deleted
		}
		for _, id := range ids {
			if g, exists := described[id]; exists {
				groups = append(groups, g)
			}
		}
	}
	if id := c.PathValue("consumer_group_id"); err == nil && id != "" && len(groups) == 0 {
		err = notFound("Consumer group", id)
	}
	return groups, err
}

func (c call) groups() (found []groupData, err error) {
	groups, err := c.describeGroups()
	for _, g := range groups {
		p := c.groupPlace(g.GroupID)
		mixed := slices.ContainsFunc(g.Members, func(m client.MemberDescription) bool { return m.Upgraded != nil && !*m.Upgraded })
		found = append(found, groupData{
			resource:    c.resource("KafkaConsumerGroup", p),
			GroupID:     g.GroupID,
			Simple:      g.Protocol == "",
			Assignor:    g.Assignor,
			State:       upperSnake(g.State),
			Type:        upperSnake(g.Type),
			Mixed:       mixed && g.Type == "Consumer",
			Coordinator: c.brokerPlace(g.Coordinator).link(),
			Consumers:   p.part("consumers").link(),
			LagSummary:  p.part("lag-summary").link(),
		})
	}
	return found, err
}

// members returns the members of the path's group, or the one that the path names.
func (c call) members() (group string, members []client.MemberDescription, err error) {
	groups, err := c.describeGroups()
	if err != nil {
		return "", nil, err
	}
	members = slices.DeleteFunc(groups[0].Members, func(m client.MemberDescription) bool { return !c.selects("consumer_id", m.MemberID) })
	if id := c.PathValue("consumer_id"); id != "" && len(members) == 0 {
		err = notFound("Consumer", id)
	}
	return groups[0].GroupID, members, err
}

func (c call) memberPlace(group, member string) place {
	return c.groupPlace(group).child("consumers", "consumer", member)
}

func (c call) consumers() (found []consumerData, err error) {
	group, members, err := c.members()
	for _, m := range members {
		p := c.memberPlace(group, m.MemberID)
		found = append(found, consumerData{
			resource:    c.resource("KafkaConsumer", p),
			memberKey:   keyOf(group, m),
			Assignments: p.part("assignments").link(),
		})
	}
	return found, err
}

func (c call) assignments() (found []assignmentData, err error) {
	group, members, err := c.members()
	for _, m := range members {
		for _, id := range m.Assignment {
			p := c.memberPlace(group, m.MemberID).child("assignments", "assignment", id.Topic).child("partitions", "partition", id.Partition)
			if c.selectsPartition(id) {
				found = append(found, assignmentData{
					resource:      c.resource("KafkaConsumerAssignment", p),
					partitionKey:  partitionKey(id),
					GroupID:       group,
					ConsumerID:    m.MemberID,
					PartitionLink: c.partitionPlace(id.Topic, id.Partition).link(),
					Lag:           c.lagPlace(group, id).link(),
				})
			}
		}
	}
	return found, err
}

package groupadmin

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
)

// ShareGroup describes a share group.
type ShareGroup struct {
	ID              string
	State           string // Empty, Stable or Dead
	Coordinator     client.Node
	Epoch           int32
	AssignmentEpoch int32
	Assignor        string
	Members         []ShareMember // sorted by id
}

// ShareMember is a consumer of a share group.
type ShareMember struct {
	ID         string
	ClientID   string
	Host       string
	Epoch      int32
	Assignment []client.TopicPartition // sorted; other members may have the same partitions
}

// DescribeShareGroup returns the state and the members of a share group.
func DescribeShareGroup(ctx context.Context, conn *adminconn.Conn, group string) (ShareGroup, error) {
	return callCoordinator(ctx, conn, group, func(ctx context.Context, c coordinator) (ShareGroup, error) {
		request := kmsg.NewPtrShareGroupDescribeRequest()
		request.GroupIDs = []string{group}
		response, err := request.RequestWith(ctx, c)
		if err != nil {
			return ShareGroup{}, err
		}
		if len(response.Groups) != 1 {
			return ShareGroup{}, errOmitted
		}
		g := response.Groups[0]
		if err := adminconn.ResponseError(g.ErrorCode, g.ErrorMessage); err != nil {
			return ShareGroup{}, err
		}
		return ShareGroup{
			ID:              group,
			State:           g.GroupState,
			Coordinator:     c.node,
			Epoch:           g.GroupEpoch,
			AssignmentEpoch: g.AssignmentEpoch,
			Assignor:        g.Assignor,
			Members:         shareMembers(g.Members),
		}, nil
	})
}

func shareMembers(described []kmsg.ShareGroupDescribeResponseGroupMember) []ShareMember {
	var members []ShareMember
	for _, m := range described {
		member := ShareMember{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost, Epoch: m.MemberEpoch}
		for _, t := range m.Assignment.TopicPartitions {
			for _, p := range t.Partitions {
				member.Assignment = append(member.Assignment, client.TopicPartition{Topic: t.Topic, Partition: p})
			}
		}
		sorting.SortFunc(member.Assignment, adminops.ComparePartitions)
		members = append(members, member)
	}
	sorting.SortFunc(members, func(a, b ShareMember) int { return strings.Compare(a.ID, b.ID) })
	return members
}

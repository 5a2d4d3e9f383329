package groupadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
)

// The types of group that client.GroupDescription has besides Classic and Consumer.
const (
	ShareType   = "Share"
	StreamsType = "Streams"
)

// Group describes a group of any type.
type Group struct {
	client.GroupDescription
	Streams *StreamsGroup // nil unless it is a streams group
}

// isOtherType reports whether a request for one type of group has found none of that type.
func isOtherType(err error) bool {
	return errors.Is(err, client.ErrUnknownGroup) || errors.Is(err, client.ErrUnsupportedVersion)
}

// Describe tries each type of group. One that only ListGroups knows has no members and the
// coordinator -1. One that does not exist is client.ErrUnknownGroup.
func Describe(ctx context.Context, admin *client.Admin, conn *adminconn.Conn, id string, leaders adminops.Leaders) (Group, error) {
	described, err := admin.DescribeConsumerGroups(ctx, id)
	if d := described[id]; !errors.Is(err, client.ErrUnknownGroup) && d.State != "Dead" {
		return Group{GroupDescription: d}, err
	}
	share, err := DescribeShareGroup(ctx, conn, id)
	if !isOtherType(err) {
		return Group{GroupDescription: share.Description()}, err
	}
	streams, err := DescribeStreamsGroup(ctx, conn, id)
	if err == nil {
		return Group{GroupDescription: streams.Description(leaders), Streams: &streams}, nil
	} else if !isOtherType(err) {
		return Group{}, err
	}
	listed, err := admin.ListGroups(ctx, client.GroupFilter{})
	if i := slices.IndexFunc(listed, func(g client.GroupListing) bool { return g.GroupID == id }); i >= 0 {
		g := listed[i]
		return Group{GroupID: id, Type: g.Type, Protocol: g.Protocol, State: g.State, Coordinator: -1}, nil
	}
	return Group{}, cmp.Or(err, adminops.Refuse(kerr.GroupIDNotFound, "There is no group %q. It was deleted, or its offsets have expired.", id))
}

// Description returns what a share group has in common with the other types.
func (g ShareGroup) Description() client.GroupDescription {
	d := client.GroupDescription{GroupID: g.ID, Type: ShareType, Protocol: "share", State: g.State, Assignor: g.Assignor, Epoch: g.Epoch, Coordinator: g.Coordinator.ID}
	for _, m := range g.Members {
		d.Members = append(d.Members, client.MemberDescription{MemberID: m.ID, ClientID: m.ClientID, Host: m.Host, Assignment: m.Assignment})
	}
	return d
}

// Description returns what a streams group has in common with the other types. A member is
// assigned the existing partitions that its active tasks read.
func (g StreamsGroup) Description(leaders adminops.Leaders) client.GroupDescription {
	d := client.GroupDescription{GroupID: g.Group, Type: StreamsType, Protocol: "streams", State: g.State,
		Assignor: ptr.Value(g.AssignorName), Epoch: g.Epoch, Coordinator: g.Coordinator.ID}
	for _, m := range g.Members {
		d.Members = append(d.Members, client.MemberDescription{MemberID: m.MemberID, InstanceID: ptr.Value(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost,
			Assignment: g.partitionsOf(m.Assignment, leaders), TargetAssignment: g.partitionsOf(m.TargetAssignment, leaders)})
	}
	return d
}

func (g StreamsGroup) partitionsOf(a kmsg.StreamsAssignment, leaders adminops.Leaders) []client.TopicPartition {
	g.Members = []kmsg.StreamsGroupDescribeResponseGroupMember{{Assignment: a}}
	return slices.DeleteFunc(g.ActivePartitions(), func(p client.TopicPartition) bool {
		_, exists := leaders[p]
		return !exists
	})
}

// TaskNames names tasks SUBTOPOLOGY_PARTITION, as the logs of a streams application do.
func TaskNames(tasks []kmsg.TaskIDs) []string {
	names := []string{}
	for _, t := range tasks {
		for _, p := range sorting.Sorted(slices.Values(t.Partitions)) {
			names = append(names, fmt.Sprintf("%s_%d", t.SubtopologyID, p))
		}
	}
	return names
}

package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/protocol/adminconn"
)

// GroupListing is a group in a list.
type GroupListing struct {
	GroupID  string
	Type     string // "Classic", "Consumer", "Share" or "Streams"; empty before Kafka 3.8
	Protocol string // the protocol type: "consumer", "connect" and so on
	State    string // such as "Stable" or "Empty"; empty before Kafka 2.6
}

// GroupFilter selects groups. An empty list allows every value. Types and states are compared
// without regard to case, and a group of a broker that reports no type counts as classic.
type GroupFilter struct {
	Types     []string
	States    []string
	Protocols []string // "" is the protocol type of a group that only stores offsets
}

func (f GroupFilter) allows(g GroupListing) bool {
	in := func(list []string, value string) bool {
		return len(list) == 0 || slices.ContainsFunc(list, func(s string) bool { return strings.EqualFold(s, value) })
	}
	return in(f.Types, cmp.Or(g.Type, "Classic")) && in(f.States, g.State) && (len(f.Protocols) == 0 || slices.Contains(f.Protocols, g.Protocol))
}

// ListGroups lists the groups that the filter selects, in the order of the brokers' responses
// (listGroups). If a broker fails, it returns the groups of the others with the error.
func (a *Admin) ListGroups(ctx context.Context, filter GroupFilter) ([]GroupListing, error) {
	groups, err := callAllBrokers(ctx, a, func(ctx context.Context, broker brokerRoute) (groups []GroupListing, err error) {
		request := kmsg.NewPtrListGroupsRequest()
		request.StatesFilter, request.TypesFilter = filter.States, filter.Types
		response, err := request.RequestWith(ctx, broker)
		if err != nil {
			return nil, err
		}
		if len(filter.States) > 0 && response.Version < 4 {
			return nil, fmt.Errorf("%w: the broker cannot filter groups by state", ErrUnsupportedVersion)
		}
		for _, g := range response.Groups {
			if listing := (GroupListing{g.Group, capitalized(g.GroupType), g.ProtocolType, g.GroupState}); filter.allows(listing) {
				groups = append(groups, listing)
			}
		}
		return groups, kerr.ErrorForCode(response.ErrorCode)
	})
	return distinctBy(groups, func(g GroupListing) string { return g.GroupID }), err
}

func capitalized(word string) string {
	first := min(1, len(word))
	return strings.ToUpper(word[:first]) + word[first:]
}

// GroupDescription describes a group.
type GroupDescription struct {
	GroupID     string
	Type        string // "Classic" or "Consumer"
	State       string
	Assignor    string
	Epoch       int32 // of a group of type Consumer
	Coordinator int32
	Members     []MemberDescription

	// Protocol is the protocol type. Assignments are decoded only if it is "consumer".
	Protocol string
	// TargetEpoch is the epoch of the target assignment of a group of type Consumer.
	TargetEpoch     int32
	CoordinatorHost string
	CoordinatorPort int32
}

// MemberDescription describes a member of a group.
type MemberDescription struct {
	MemberID   string
	InstanceID string
	ClientID   string
	Host       string
	Epoch      int32 // of a member of a group of type Consumer
	Assignment []TopicPartition

	// TargetAssignment is what a member of a group of type Consumer is moving to.
	TargetAssignment []TopicPartition
	// Upgraded reports whether a member of a group of type Consumer uses group.protocol=consumer.
	// It is nil in a classic group, and if the broker does not report it.
	Upgraded *bool
}

// DescribeConsumerGroups describes groups of either protocol (describeConsumerGroups).
// A group that doesn't exist is ErrUnknownGroup; before Kafka 4 it is in state Dead.
func (a *Admin) DescribeConsumerGroups(ctx context.Context, groups ...string) (described map[string]GroupDescription, err error) {
	return callCoordinators(ctx, a, groupKey, groups, describeGroups)
}

// describeGroups uses ConsumerGroupDescribe, then DescribeGroups for the groups that it rejects.
func describeGroups(ctx context.Context, coordinator brokerRoute, groups []string) (outcomes[string, GroupDescription], error) {
	results, notFound := outcomes[string, GroupDescription]{}, map[string]error{}
	request := kmsg.NewPtrConsumerGroupDescribeRequest()
	request.Groups = groups
	if response, err := request.RequestWith(ctx, coordinator); err == nil {
		for _, g := range response.Groups {
			switch err := adminconn.ResponseError(g.ErrorCode, g.ErrorMessage); {
			case errors.Is(err, ErrUnknownGroup):
				notFound[g.Group] = err
			case !errors.Is(err, ErrUnsupportedVersion):
				results[g.Group] = outcome[GroupDescription]{consumerGroupOf(coordinator.Node, g), err}
			}
		}
	} else if !errors.Is(err, ErrUnsupportedVersion) {
		return nil, err
	}
	classic := kmsg.NewPtrDescribeGroupsRequest()
	classic.Groups = slices.DeleteFunc(slices.Clone(groups), func(group string) bool { _, done := results[group]; return done })
	if len(classic.Groups) == 0 {
		return results, nil
	}
	response, err := classic.RequestWith(ctx, coordinator)
	if err != nil {
		return results, err
	}
	for _, g := range response.Groups {
		o := outcome[GroupDescription]{err: adminconn.ResponseError(g.ErrorCode, g.ErrorMessage)}
		if o.err == nil {
			o.value, o.err = classicGroupOf(coordinator.Node, g)
		} else if errors.Is(o.err, ErrUnknownGroup) {
			o.err = cmp.Or(notFound[g.Group], o.err) // That message says if it is of another type.
		}
		results[g.Group] = o
	}
	return results, nil
}

func consumerGroupOf(coordinator Node, g kmsg.ConsumerGroupDescribeResponseGroup) GroupDescription {
	d := GroupDescription{GroupID: g.Group, Type: "Consumer", Protocol: "consumer", State: g.State, Assignor: g.AssignorName,
		Epoch: g.Epoch, TargetEpoch: g.AssignmentEpoch,
		Coordinator: coordinator.ID, CoordinatorHost: coordinator.Host, CoordinatorPort: coordinator.Port}
	partitionsOf := func(a kmsg.Assignment) []TopicPartition {
		partitions := map[string][]int32{}
		for _, t := range a.TopicPartitions {
			partitions[t.Topic] = append(partitions[t.Topic], t.Partitions...)
		}
		return flat(partitions)
	}
	for _, m := range g.Members {
		member := MemberDescription{MemberID: m.MemberID, InstanceID: ptr.Value(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost,
			Epoch: m.MemberEpoch, Assignment: partitionsOf(m.Assignment), TargetAssignment: partitionsOf(m.TargetAssignment)}
		if m.MemberType >= 0 {
			member.Upgraded = new(m.MemberType == 1)
		}
		d.Members = append(d.Members, member)
	}
	return d
}

func classicGroupOf(coordinator Node, g kmsg.DescribeGroupsResponseGroup) (GroupDescription, error) {
	d := GroupDescription{GroupID: g.Group, Type: "Classic", Protocol: g.ProtocolType, State: g.State, Assignor: g.Protocol,
		Coordinator: coordinator.ID, CoordinatorHost: coordinator.Host, CoordinatorPort: coordinator.Port}
	for _, m := range g.Members {
		member := MemberDescription{MemberID: m.MemberID, InstanceID: ptr.Value(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost}
		if g.ProtocolType == "consumer" && len(m.MemberAssignment) > 0 {
			var assignment kmsg.ConsumerMemberAssignment
			if err := assignment.ReadFrom(m.MemberAssignment); err != nil {
				return d, fmt.Errorf("the assignment of member %q is not a consumer's: %w", m.MemberID, err)
			}
			partitions := map[string][]int32{}
			for _, t := range assignment.Topics {
				partitions[t.Topic] = append(partitions[t.Topic], t.Partitions...)
			}
			member.Assignment = flat(partitions)
		}
		d.Members = append(d.Members, member)
	}
	return d, nil
}

// DeleteConsumerGroups deletes groups without members, with their offsets
// (deleteConsumerGroups). ErrGroupNotEmpty, ErrUnknownGroup.
func (a *Admin) DeleteConsumerGroups(ctx context.Context, groups ...string) error {
	_, err := callCoordinators(ctx, a, groupKey, groups, func(ctx context.Context, coordinator brokerRoute, groups []string) (outcomes[string, struct{}], error) {
		request := kmsg.NewPtrDeleteGroupsRequest()
		request.Groups = groups
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return nil, err
		}
		results := outcomes[string, struct{}]{}
		for _, g := range response.Groups {
			results[g.Group] = outcome[struct{}]{err: adminconn.ResponseError(g.ErrorCode, g.ErrorMessage)}
		}
		return results, nil
	})
	return err
}

// RemoveMembersFromConsumerGroup removes members without waiting for their sessions to expire
// (removeMembersFromConsumerGroup). A member is identified by its InstanceID or, if that is empty,
// its MemberID; to remove all, pass the Members of a GroupDescription. A member that is still
// running joins again. The coordinator logs the reason. ErrUnknownMember.
func (a *Admin) RemoveMembersFromConsumerGroup(ctx context.Context, group, reason string, members ...MemberDescription) error {
	if len(members) == 0 {
		return nil
	}
	const maxReasonBytes = 255
	reason = cmp.Or(strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], ""), "member was removed by an admin")
	return a.callCoordinator(ctx, groupKey, group, func(ctx context.Context, coordinator brokerRoute) error {
		request := kmsg.NewPtrLeaveGroupRequest()
		request.Group = group
		for _, m := range members {
			leaving := kmsg.LeaveGroupRequestMember{MemberID: m.MemberID, Reason: &reason}
			if m.InstanceID != "" {
				leaving.MemberID, leaving.InstanceID = "", &m.InstanceID
			}
			request.Members = append(request.Members, leaving)
		}
		response, err := request.RequestWith(ctx, coordinator)
		if err != nil {
			return err
		}
		if response.Version < 3 {
			return fmt.Errorf("%w: removing members needs Kafka 2.4", ErrUnsupportedVersion)
		}
		if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
			return err
		}
		var refused refusedParts
		for _, m := range response.Members {
			refused.add("member "+cmp.Or(ptr.Value(m.InstanceID), m.MemberID), m.ErrorCode)
		}
		return refused.orNil()
	})
}

package client

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/clientopt"
)

// Assignor distributes partitions among the members of a classic group
// (ConsumerPartitionAssignor). Subscriptions and assignments have the wire format of the
// Java client, so a group may mix this assignor with a Java one of the same name. Its
// functions run inside Poll, which returns their errors.
type Assignor struct {
	// Name identifies the assignor in the group.
	Name string
	// Cooperative lets members keep their partitions during a rebalance (KIP-429). It
	// takes effect if all assignors of the consumer are cooperative. A partition that
	// Assign moves is withheld until its owner has revoked it, and Assign is called again.
	Cooperative bool
	// UserData returns the data that this member sends with its subscription
	// (subscriptionUserData). It may be nil.
	UserData func(topics []string) []byte
	// Assign runs on the group's leader and returns the assignments by member id (assign).
	// Topics holds the subscribed topics that exist. Members are sorted by instance id,
	// then by member id. A member that the result omits gets no partitions.
	Assign func(topics map[string][]PartitionInfo, members []MemberSubscription) (map[string]MemberAssignment, error)
	// Assigned receives this member's whole assignment, before the listener's Assigned
	// (onAssignment). It may be nil.
	Assigned func(assignment MemberAssignment, group GroupMetadata) error
}

// MemberSubscription is what a member sent when it joined (Subscription).
type MemberSubscription struct {
	MemberID   string
	InstanceID string // group.instance.id
	Rack       string // client.rack
	Topics     []string
	UserData   []byte
	// Owned holds the partitions that the member keeps during the rebalance. It is empty
	// with the eager protocol.
	Owned []TopicPartition
	// GenerationID is the generation of the member's last assignment, or -1.
	GenerationID int32
}

// MemberAssignment is what the leader sends to a member (Assignment).
type MemberAssignment struct {
	Partitions []TopicPartition
	UserData   []byte
}

// Assignors gives a Consumer its own assignors, in order of preference. They replace the
// default ones and come before those that partition.assignment.strategy names. They need
// group.protocol=classic.
func Assignors(assignors ...Assignor) Option {
	assignors = slices.Clone(assignors)
	return func(s *clientopt.Settings) { s.Assignors = assignors }
}

// groupAssignor is an Assignor or one of franz-go's balancers.
type groupAssignor interface {
	name() string
	subscription(ownSubscription) []byte
	plan(*kmsg.JoinGroupResponse) (assignmentPlan, error)
	parseAssignment([]byte) (MemberAssignment, error) // with sorted partitions
	assigned(MemberAssignment, GroupMetadata) error
}

// ownSubscription is the input for a member's subscription.
type ownSubscription struct {
	topics     []string
	owned      []TopicPartition
	previous   []TopicPartition // the last assignment, even if it has been revoked
	generation int32
	rack       string
}

// assignmentPlan is the leader's work once it has the metadata of topics.
type assignmentPlan struct {
	topics []string
	assign func(clusterMetadata) ([]kmsg.SyncGroupRequestGroupAssignment, error)
	inPoll bool // assign runs application code
}

// assignorError marks an assignor's error, which is never taken for the coordinator's.
type assignorError struct {
	name string
	err  error
}

func (e *assignorError) Error() string { return "assignor " + e.name + ": " + e.err.Error() }

func (e *assignorError) Unwrap() error { return e.err }

func chooseAssignors(c *consumerConfig, custom []Assignor, engine *kgo.Client, strategySet bool) error {
	if len(custom) > 0 && c.consumerProtocol {
		return errors.New("Assignors cannot be used when " + groupProtocol + "=CONSUMER")
	}
	c.cooperative = true
	for _, a := range custom {
		if a.Name == "" || a.Assign == nil {
			return errors.New("an Assignor needs a Name and an Assign function")
		}
		c.assignors = append(c.assignors, customAssignor{a})
		c.cooperative = c.cooperative && a.Cooperative
	}
	if len(custom) == 0 || strategySet {
		for _, b := range engine.OptValue(kgo.Balancers).([]kgo.GroupBalancer) {
			c.assignors = append(c.assignors, balancerAssignor{b})
			c.cooperative = c.cooperative && b.IsCooperative()
		}
	}
	for i, a := range custom {
		if slices.ContainsFunc(c.assignors[i+1:], func(b groupAssignor) bool { return b.name() == a.Name }) {
			return fmt.Errorf("two assignors are named %q", a.Name)
		}
	}
	return nil
}

// consumerProtocolVersion is the version of subscriptions and assignments that is written.
const consumerProtocolVersion = 3

// sortedMembers puts static members first, so that their order survives restarts.
func sortedMembers(members []kmsg.JoinGroupResponseMember) []kmsg.JoinGroupResponseMember {
	return slices.SortedFunc(slices.Values(members), func(a, b kmsg.JoinGroupResponseMember) int {
		switch {
		case a.InstanceID != nil && b.InstanceID != nil:
			return cmp.Compare(*a.InstanceID, *b.InstanceID)
		case a.InstanceID != nil:
			return -1
		case b.InstanceID != nil:
			return 1
		}
		return cmp.Compare(a.MemberID, b.MemberID)
	})
}

type customAssignor struct{ Assignor }

func (a customAssignor) name() string { return a.Name }

func (a customAssignor) subscription(own ownSubscription) []byte {
	s := kmsg.ConsumerMemberMetadata{Version: consumerProtocolVersion, Topics: own.topics, Generation: own.generation, Rack: ptr.OrNil(own.rack)}
	if a.UserData != nil {
		s.UserData = a.UserData(slices.Clone(own.topics))
	}
	owned := byTopic(own.owned)
	for _, topic := range slices.Sorted(maps.Keys(owned)) {
		s.OwnedPartitions = append(s.OwnedPartitions, kmsg.ConsumerMemberMetadataOwnedPartition{Topic: topic, Partitions: owned[topic]})
	}
	return s.AppendTo(nil)
}

func parseSubscription(member kmsg.JoinGroupResponseMember) (MemberSubscription, error) {
	wire := kmsg.NewConsumerMemberMetadata()
	if err := wire.ReadFrom(member.ProtocolMetadata); err != nil {
		return MemberSubscription{}, fmt.Errorf("subscription of member %q: %w", member.MemberID, err)
	}
	s := MemberSubscription{MemberID: member.MemberID, Topics: wire.Topics, UserData: wire.UserData, GenerationID: wire.Generation}
	s.InstanceID = ptr.Value(member.InstanceID)
	s.Rack = ptr.Value(wire.Rack)
	for _, t := range wire.OwnedPartitions {
		for _, n := range t.Partitions {
			s.Owned = append(s.Owned, TopicPartition{Topic: t.Topic, Partition: n})
		}
	}
	return s, nil
}

func (a customAssignor) plan(joined *kmsg.JoinGroupResponse) (assignmentPlan, error) {
	var members []MemberSubscription
	var topics []string
	owners := map[TopicPartition][]string{}
	for _, member := range sortedMembers(joined.Members) {
		s, err := parseSubscription(member)
		if err != nil {
			return assignmentPlan{}, err
		}
		members = append(members, s)
		topics = append(topics, s.Topics...)
		for _, tp := range s.Owned {
			owners[tp] = append(owners[tp], s.MemberID)
		}
	}
	slices.Sort(topics)
	assign := func(metadata clusterMetadata) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
		partitions := map[string][]PartitionInfo{}
		for name, t := range metadata.topics {
			if t.err == nil {
				partitions[name] = partitionInfos(name, t.partitions)
			}
		}
		result, err := a.Assign(partitions, members)
		if err != nil {
			return nil, err
		}
		return encodeAssignments(joined.Members, result, owners)
	}
	return assignmentPlan{topics: slices.Compact(topics), assign: assign, inPoll: true}, nil
}

// encodeAssignments encodes an assignor's result. It withholds each partition that only
// other members own, so that no two members read it at the same time.
func encodeAssignments(members []kmsg.JoinGroupResponseMember, result map[string]MemberAssignment, owners map[TopicPartition][]string) ([]kmsg.SyncGroupRequestGroupAssignment, error) {
	unknown := maps.Clone(result)
	var encoded []kmsg.SyncGroupRequestGroupAssignment
	for _, member := range members {
		id := member.MemberID
		delete(unknown, id)
		partitions := byTopic(slices.DeleteFunc(slices.Clone(result[id].Partitions), func(tp TopicPartition) bool {
			return len(owners[tp]) > 0 && !slices.Contains(owners[tp], id)
		}))
		wire := kmsg.ConsumerMemberAssignment{Version: consumerProtocolVersion, UserData: result[id].UserData}
		for _, topic := range slices.Sorted(maps.Keys(partitions)) {
			wire.Topics = append(wire.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: topic, Partitions: partitions[topic]})
		}
		encoded = append(encoded, kmsg.SyncGroupRequestGroupAssignment{MemberID: id, MemberAssignment: wire.AppendTo(nil)})
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("the result names members that are not in the group: %q", slices.Sorted(maps.Keys(unknown)))
	}
	return encoded, nil
}

func (a customAssignor) parseAssignment(data []byte) (MemberAssignment, error) {
	var wire kmsg.ConsumerMemberAssignment
	if err := wire.ReadFrom(data); err != nil {
		return MemberAssignment{}, &assignorError{name: a.Name, err: fmt.Errorf("the leader's assignment: %w", err)}
	}
	partitions := map[string][]int32{}
	for _, t := range wire.Topics {
		partitions[t.Topic] = append(partitions[t.Topic], t.Partitions...)
	}
	return MemberAssignment{Partitions: slices.Compact(flat(partitions)), UserData: wire.UserData}, nil
}

func (a customAssignor) assigned(assignment MemberAssignment, group GroupMetadata) error {
	if a.Assigned == nil {
		return nil
	}
	assignment.Partitions = slices.Clone(assignment.Partitions)
	return a.Assigned(assignment, group)
}

// balancerAssignor adapts franz-go's range, round-robin and sticky balancers.
type balancerAssignor struct{ kgo.GroupBalancer }

func (b balancerAssignor) name() string { return b.ProtocolName() }

func (b balancerAssignor) subscription(own ownSubscription) []byte {
	current := own.previous
	if b.IsCooperative() {
		current = own.owned
	}
	data := b.JoinGroupMetadata(slices.Clone(own.topics), byTopic(current), own.generation)
	wire := kmsg.NewConsumerMemberMetadata()
	if own.rack == "" || wire.ReadFrom(data) != nil {
		return data
	}
	wire.Rack = &own.rack
	return wire.AppendTo(nil)
}

func (b balancerAssignor) plan(joined *kmsg.JoinGroupResponse) (assignmentPlan, error) {
	balancer, topics, err := b.MemberBalancer(sortedMembers(joined.Members))
	if err != nil {
		return assignmentPlan{}, err
	}
	assign := func(metadata clusterMetadata) (_ []kmsg.SyncGroupRequestGroupAssignment, err error) {
		counts := map[string]int32{}
		for name, t := range metadata.topics {
			if t.err == nil {
				counts[name] = int32(len(t.partitions))
			}
		}
		var result kgo.IntoSyncAssignment
		if fallible, ok := balancer.(kgo.GroupMemberBalancerOrError); ok {
			result, err = fallible.BalanceOrError(counts)
		} else {
			result = balancer.Balance(counts)
		}
		if err != nil || result == nil {
			return nil, cmp.Or(err, errors.New("no assignment was computed"))
		}
		return result.IntoSyncAssignment(), nil
	}
	return assignmentPlan{topics: slices.Sorted(maps.Keys(topics)), assign: assign}, nil
}

func (b balancerAssignor) parseAssignment(data []byte) (MemberAssignment, error) {
	partitions, err := b.ParseSyncAssignment(data)
	if err != nil {
		return MemberAssignment{}, &assignorError{name: b.name(), err: err}
	}
	return MemberAssignment{Partitions: slices.Compact(flat(partitions))}, nil
}

func (balancerAssignor) assigned(MemberAssignment, GroupMetadata) error { return nil }

package groups

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

// streamsResetPlan is what the reset of one group changes.
type streamsResetPlan struct {
	groupOffsets
	internalTopics []string // to delete
}

// resetInputOffsets sets, or only shows, new offsets of groups without members. It plans all groups
// before it changes one, and deletes the internal topics of a group only after its offsets are set.
func (t *streamsTool) resetInputOffsets() error {
	ids, err := t.chosenGroups()
	if err != nil {
		return err
	}
	var plans []streamsResetPlan
	for i, id := range tool.AsInHashMap(ids, java.StringHash, tool.PowerOfTwo(len(ids))) {
		t.o.Progressf("%d of %d groups", i, len(ids))
		plan, err := t.planReset(id)
		if skipped, ok := errors.AsType[*skippedGroup](err); ok {
			printGroupsError(t.o, skipped.text)
			plan = streamsResetPlan{group: id}
		} else if err != nil {
			return err
		}
		plans = append(plans, plan)
	}
	var results []groupOffsets
	for _, plan := range plans {
		if t.set.Has("execute") {
			if err := t.executeReset(plan); err != nil {
				return err
			}
		}
		results = append(results, plan.groupOffsets)
	}
	return t.reportNewOffsets(results, t.printNewInputOffsets)
}

func (t *streamsTool) planReset(group string) (plan streamsResetPlan, err error) {
	plan.group = group
	g, err := t.describeIfExists(group)
	if err != nil {
		return plan, err
	}
	if err := checkInactive(group, g.State); err != nil {
		return plan, err
	}
	partitions, err := t.inputPartitions(g)
	if err != nil {
		return plan, err
	}
	plan.offsets, err = t.newOffsets(group, inJavaOrder(partitions), t.committedOffsets)
	if err != nil {
		return plan, err
	}
	plan.internalTopics, err = t.internalTopicsToDelete(g)
	return plan, err
}

// describeIfExists returns a description without a state for a group that does not exist, unless
// --all-input-topics needs its topology. It fails for a group of another type, because the requests
// that change offsets would also take a consumer group.
func (t *streamsTool) describeIfExists(group string) (groupadmin.StreamsGroup, error) {
	g, describeErr := groupadmin.DescribeStreamsGroup(t.o.Context, t.admin.Conn, group)
	if tool.CodeOf(tool.ClientError(describeErr)) != kafka.ErrGroupIDNotFound || t.set.Has("all-input-topics") {
		return g, wrapped(describeErr)
	}
	listed, err := listGroups(t.admin, client.GroupFilter{})
	if slices.ContainsFunc(listed, func(g client.GroupListing) bool { return g.GroupID == group }) {
		return g, wrapped(describeErr)
	}
	g.Group = group
	return g, wrapped(err)
}

// inputPartitions returns the partitions of --all-input-topics or --input-topic. The group has an
// offset for each.
func (t *streamsTool) inputPartitions(g groupadmin.StreamsGroup) ([]client.TopicPartition, error) {
	if !t.set.HasAny("all-input-topics", "input-topic", "from-file") {
		return nil, usagef("One of the reset scopes should be defined: --all-input-topics, --input-topic.")
	}
	committed, err := t.committedOffsets(g.Group)
	if err != nil {
		return nil, err
	}
	if t.set.Has("all-input-topics") {
		inputs := g.InputTopics()
		return slices.DeleteFunc(adminops.SortedPartitions(committed), func(p client.TopicPartition) bool { return !slices.Contains(inputs, p.Topic) }), nil
	}
	partitions, err := t.namedPartitions(t.set.All("input-topic"))
	if err != nil {
		return nil, err
	}
	if err := t.checkPartitions(partitions); err != nil {
		return nil, err
	}
	for _, p := range partitions {
		if _, ok := committed[p]; !ok {
			t.o.Warnf("The group has no offset for %s. --input-topic takes single partitions as %s:0,1.", p, p.Topic)
			return nil, &skippedGroup{fmt.Sprintf("One or more topics are not part of the group '%s'.", g.Group)}
		}
	}
	return partitions, nil
}

func (t *streamsTool) executeReset(plan streamsResetPlan) error {
	if len(plan.offsets) > 0 {
		if err := t.commitOffsets(plan.group, plan.offsets); err != nil {
			return err
		}
	}
	if len(plan.internalTopics) == 0 {
		return nil
	}
	switch err := tool.ClientError(t.admin.DeleteTopics(t.o.Context, plan.internalTopics...)); tool.CodeOf(err) {
	case kafka.ErrNone:
	case kafka.ErrUnknownTopicOrPartition:
		printGroupsError(t.o, fmt.Sprintf("Deleting internal topics for group '%s' failed because the topics do not exist.", plan.group))
	default:
		printGroupsError(t.o, fmt.Sprintf("Deleting internal topics for group '%s' failed due to %s", plan.group, tool.ExceptionText(err)))
	}
	return nil
}

func (t *streamsTool) printNewInputOffsets(results []groupOffsets) {
	if len(results) == 0 {
		t.o.Printf("\n")
		return
	}
	table := newTable(fixed("GROUP", 30), fixed("TOPIC", 30), fixed("PARTITION", 10), fixed("NEW-OFFSET", 15))
	for _, r := range results {
		for _, n := range r.offsets {
			table.add(r.group, n.partition.Topic, n.partition.Partition, n.offset)
		}
	}
	table.printApart(t.o)
}

// deleteInputOffsets deletes offsets of a streams group, and prints the results.
func (t *streamsTool) deleteInputOffsets(group string) error {
	g, err := t.describeIfExists(group)
	if err != nil {
		return err
	}
	results := map[client.TopicPartition]error{}
	var partitions []client.TopicPartition
	if t.set.Has("all-input-topics") {
		partitions, err = t.inputPartitions(g)
	} else {
		partitions, err = t.partitionsToDelete(t.set.All("input-topic"), results)
	}
	if err != nil {
		return err
	}
	return t.deletePartitionOffsets(group, partitions, results, func(string) error {
		if g.State == "" {
			return tool.CodeError(int16(kafka.ErrGroupIDNotFound), nil)
		}
		return nil
	})
}

package groups

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

// resetStartOffsets sets, or only shows, new start offsets of a group that has no members or does
// not exist yet.
func (t *shareTool) resetStartOffsets(group string) error {
	described, err := groupadmin.DescribeShareGroup(t.o.Context, t.admin.Conn, group)
	err = tool.ClientError(err)
	if err != nil && tool.CodeOf(err) != kafka.ErrGroupIDNotFound {
		t.o.PrintError(err)
		return errReported
	}
	if checkInactive(group, described.State) != nil {
		t.o.Errorf("Share group '%s' is not empty.\n", tool.Printable(group))
		return errReported
	}
	offsets, err := t.newStartOffsets(group)
	if skipped, ok := errors.AsType[*skippedGroup](err); ok {
		printGroupsError(t.o, skipped.text)
	} else if err != nil {
		return err
	}
	if len(offsets) == 0 {
		return t.reportNewOffsets(nil, t.printNewOffsets)
	}
	if t.set.Has("execute") {
		if err := t.alterStartOffsets(group, offsets); err != nil {
			return err
		}
	}
	return t.reportNewOffsets([]groupOffsets{{group: group, offsets: offsets}}, t.printNewOffsets)
}

// alterStartOffsets returns the first refusal, with all partitions that were refused.
func (t *shareTool) alterStartOffsets(group string, offsets []newOffset) error {
	starts := map[client.TopicPartition]int64{}
	for _, n := range offsets {
		starts[n.partition] = n.offset
	}
	err := groupadmin.AlterShareOffsets(t.o.Context, t.admin.Conn, group, starts)
	if err == nil {
		return nil
	}
	refused, ofGroup := tool.ResourceErrors(err, "partition ")
	var names []string
	for _, n := range offsets {
		if ofGroup != nil || refused[n.partition.String()] != nil {
			names = append(names, n.partition.String())
		}
	}
	return fmt.Errorf("%w Failed altering group offsets for the following partitions: %s", tool.ClientError(err), javaList(names))
}

func (t *shareTool) newStartOffsets(group string) ([]newOffset, error) {
	partitions, err := t.namedPartitions(t.set.All("topic"))
	if err != nil {
		return nil, err
	}
	var described []groupadmin.ShareOffset
	if t.set.HasAny("all-topics", "to-current") {
		described, err = groupadmin.DescribeShareOffsets(t.o.Context, t.admin.Conn, group)
		if err != nil {
			return nil, tool.ClientError(err)
		}
	}
	current := client.Offsets{}
	for _, o := range described {
		if o.StartOffset >= 0 {
			current[o.Partition] = client.At(o.StartOffset)
		}
		if t.set.Has("all-topics") {
			partitions = append(partitions, o.Partition)
		}
	}
	if err := t.checkPartitions(partitions); err != nil {
		return nil, err
	}
	// The log end, which consumer-groups takes for a partition without an offset, could skip records.
	partitions = slices.DeleteFunc(inJavaOrder(partitions), func(p client.TopicPartition) bool {
		if _, ok := current[p]; ok || !t.set.Has("to-current") {
			return false
		}
		t.o.Warnf("No start offset is known for %s, so it is not reset.", p)
		return true
	})
	return t.newOffsets(group, partitions, func(string) (client.Offsets, error) { return current, nil })
}

// deleteStartOffsets deletes the state of the topics of --topic from a group, and prints the results.
func (t *shareTool) deleteStartOffsets(group string) {
	topics := tool.SortedSet(t.set.All("topic"))
	failed, ofGroup := tool.ResourceErrors(groupadmin.DeleteShareOffsets(t.o.Context, t.admin.Conn, group, topics...), "topic ")
	first := ofGroup
	table := newTable(fitted("TOPIC", 15), fixed("STATUS", 0))
	for _, topic := range topics {
		status := "Successful"
		if err := cmp.Or(ofGroup, failed[topic]); err != nil {
			status = "Error: " + err.Error()
			first = cmp.Or(first, err)
		}
		table.add(topic, status)
	}
	switch tool.CodeOf(first) {
	case kafka.ErrNone, kafka.ErrTopicAuthorizationFailed, kafka.ErrUnknownTopicOrPartition:
	case kafka.ErrInvalidGroupID, kafka.ErrGroupIDNotFound, kafka.ErrGroupAuthorizationFailed, kafka.ErrNonEmptyGroup:
		printGroupsError(t.o, first.Error())
	default:
		printGroupsError(t.o, "Encounter some unknown error: "+tool.ExceptionText(first))
	}
	table.printApart(t.o)
}

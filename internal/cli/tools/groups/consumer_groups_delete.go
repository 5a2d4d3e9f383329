package groups

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// delete deletes groups and reports which could not be deleted, and why.
func (t *groupsTool) delete() error {
	ids, err := t.groups()
	if err != nil {
		return err
	}
	results, err := tool.ResourceErrors(t.admin.DeleteConsumerGroups(t.o.Context, ids...), "group ")
	if err != nil {
		return err
	}
	if t.asJSON {
		return t.printDeletedJSON(ids, results)
	}
	var deleted, failed []string
	for _, id := range tool.AsInHashMap(ids, java.StringHash, tool.PowerOfTwo(len(ids))) {
		if results[id] == nil {
			deleted = append(deleted, id)
		} else {
			failed = append(failed, id)
		}
	}
	quoted := ""
	if len(deleted) > 0 {
		quoted = tool.Printable("'" + strings.Join(tool.AsInHashMap(deleted, java.StringHash, tool.SmallestTable), "', '") + "'")
	}
	if len(failed) == 0 {
		t.o.Printf("Deletion of requested consumer groups (%s) was successful.\n", quoted)
		return nil
	}
	printGroupsError(t.o, "Deletion of some consumer groups failed:")
	for _, id := range tool.AsInHashMap(failed, java.StringHash, tool.SmallestTable) {
		t.o.Printf("* Group '%s' could not be deleted due to: %s\n", tool.Printable(id), tool.Printable(tool.ExceptionText(results[id])))
	}
	if len(deleted) > 0 {
		t.o.Printf("\nThese consumer groups were deleted successfully: %s\n", quoted)
	}
	t.o.PrintHint(results[failed[0]])
	return nil
}

// deleteOffsets deletes the offsets of topics or partitions from a group.
func (t *groupsTool) deleteOffsets() error {
	results := map[client.TopicPartition]error{}
	partitions, err := t.partitionsToDelete(t.set.All("topic"), results)
	if err != nil {
		return err
	}
	return t.deletePartitionOffsets(t.set.Get("group"), partitions, results, t.checkConsumerGroup)
}

func (t *groupsTool) checkConsumerGroup(group string) error {
	_, failed, _ := t.describeGroups([]string{group})
	return failed[group]
}

// deletePartitionOffsets deletes offsets, and prints their results with those that results has.
// checkGroup returns the error of a description of the group.
func (t *groupsTool) deletePartitionOffsets(group string, partitions []client.TopicPartition, results map[client.TopicPartition]error, checkGroup func(string) error) error {
	failed, ofGroup := tool.ResourceErrors(t.admin.DeleteConsumerGroupOffsets(t.o.Context, group, partitions...), "")
	ofGroup = cmp.Or(ofGroup, failed["group "+group])
	if len(partitions) == 0 { // No request was sent, but a missing group is still reported.
		if tool.CodeOf(checkGroup(group)) == kafka.ErrGroupIDNotFound {
			ofGroup = tool.CodeError(int16(kafka.ErrGroupIDNotFound), nil)
		}
	}
	first := ofGroup
	for _, p := range inJavaOrder(partitions) {
		results[p] = cmp.Or(ofGroup, failed["partition "+p.String()])
		first = cmp.Or(first, results[p])
	}
	if t.asJSON {
		return t.printDeletedOffsetsJSON(group, first, results)
	}
	t.printDeletedOffsets(group, first, results)
	if first != nil {
		t.o.PrintHint(first)
	}
	return nil
}

// partitionsToDelete returns the partitions of the command line. A topic that cannot be described
// is noted in results under partition -1.
func (t *groupsTool) partitionsToDelete(words []string, results map[client.TopicPartition]error) ([]client.TopicPartition, error) {
	var partitions []client.TopicPartition
	for _, word := range tool.Distinct(words) {
		if strings.Contains(word, ":") {
			some, err := topicAndPartitions(word)
			if err != nil {
				return nil, err
			}
			partitions = append(partitions, some...)
			continue
		}
		leaders, err := t.leadersOf([]string{word})
		if err != nil {
			results[client.TopicPartition{Topic: word, Partition: -1}] = err
		}
		partitions = append(partitions, adminops.SortedPartitions(leaders)...)
	}
	sorting.SortFunc(partitions, adminops.ComparePartitions)
	return slices.Compact(partitions), nil
}

func (t *groupsTool) printDeletedOffsets(group string, first error, results map[client.TopicPartition]error) {
	switch code := tool.CodeOf(first); code {
	case kafka.ErrNone:
		t.o.Printf("Request succeeded for deleting offsets from group %s.\n", tool.Printable(group))
	case kafka.ErrInvalidGroupID, kafka.ErrGroupIDNotFound, kafka.ErrGroupAuthorizationFailed, kafka.ErrNonEmptyGroup:
		printGroupsError(t.o, first.Error())
	case kafka.ErrGroupSubscribedToTopic, kafka.ErrTopicAuthorizationFailed, kafka.ErrUnknownTopicOrPartition:
		printGroupsError(t.o, "Encountered some partition-level error, see the follow-up details.")
	default:
		printGroupsError(t.o, "Encountered some unknown error: "+code.String())
	}
	partitions := adminops.SortedPartitions(results)
	width := 15
	for _, p := range partitions {
		width = max(width, tool.Width(p.Topic))
	}
	key := func(p client.TopicPartition) string { return p.Topic + strconv.Itoa(int(p.Partition)) }
	sorting.SortStableFunc(partitions, func(a, b client.TopicPartition) int { return strings.Compare(key(a), key(b)) })
	line := func(topic, partition, status string) {
		t.o.Printf("\n%s %-10s %s", tool.Pad(topic, width), partition, tool.Pad(status, 15))
	}
	line("TOPIC", "PARTITION", "STATUS")
	for _, p := range partitions {
		number := missing
		status := "Successful"
		if p.Partition >= 0 {
			number = strconv.Itoa(int(p.Partition))
		}
		if err := results[p]; err != nil {
			status = "Error: " + tool.ExceptionText(err)
		}
		line(p.Topic, number, status)
	}
	t.o.Printf("\n")
}

package groups

import (
	"fmt"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
)

// deleteStreamsGroups deletes groups, and then the internal topics of those that are gone. A group's
// topology is the only record of its topics, so no group is deleted before all are known.
func (t *streamsTool) deleteStreamsGroups() error {
	ids, failed, err := t.deletable()
	if err != nil {
		return err
	}
	topics := map[string][]string{}
	for _, id := range ids {
		if !t.set.Has("delete-all-internal-topics") {
			break
		}
		g, err := groupadmin.DescribeStreamsGroup(t.o.Context, t.admin.Conn, id)
		if err != nil {
			return wrapped(err)
		}
		topics[id], err = t.internalTopicsToDelete(g)
		if err != nil {
			return err
		}
	}
	deleted, err := t.deleteGroups(ids, failed)
	if err != nil {
		return err
	}
	withTopics := slices.DeleteFunc(slices.Clone(deleted), func(id string) bool { return len(topics[id]) == 0 })
	topicFailures := map[string]error{}
	for _, id := range withTopics {
		if err := t.deleteInternalTopics(topics[id]); err != nil {
			topicFailures[id] = err
		}
	}
	t.printDeletedGroups(deleted, failed)
	t.printDeletedTopics(withTopics, topicFailures)
	return nil
}

// deleteInternalTopics names each topic that it could not delete, and returns the first error.
func (t *streamsTool) deleteInternalTopics(topics []string) error {
	err := t.admin.DeleteTopics(t.o.Context, topics...)
	refused, whole := tool.ResourceErrors(err, "topic ")
	for _, topic := range topics {
		if whole != nil || refused[topic] != nil {
			t.o.Printf("Failed to delete internal topic: %s\n", tool.Printable(topic))
		}
	}
	return tool.ClientError(err)
}

func (t *streamsTool) printDeletedGroups(deleted []string, failed map[string]error) {
	if len(failed) == 0 {
		t.o.Printf("Deletion of requested streams groups (%s) was successful.\n", quotedList(deleted))
		return
	}
	t.printUndeleted(failed)
	if len(deleted) > 0 {
		t.o.Printf("\nThese streams groups were deleted successfully: %s.\n", quotedList(deleted))
	}
}

func (t *streamsTool) printDeletedTopics(groups []string, failed map[string]error) {
	switch {
	case len(failed) > 0:
		t.o.Printf("Deletion of some associated internal topics failed:\n")
		for _, id := range keysInJavaOrder(failed) {
			t.o.Printf("* Internal topics of the streams group '%s' could not be deleted due to: %s\n", tool.Printable(id), tool.Printable(tool.ExceptionText(failed[id])))
		}
	case len(groups) > 0:
		t.o.Printf("Deletion of associated internal topics of the streams groups (%s) was successful.\n", quotedList(groups))
	}
}

// internalTopicsToDelete returns the topics of --delete-all-internal-topics or --delete-internal-topic.
// A topic is the application's only if its topology declares it as a repartition or changelog topic,
// it is not also an input, Kafka Streams could have named it, and no other group can have named it.
// Apache Kafka's tool deletes any topic that --delete-internal-topic names.
func (t *streamsTool) internalTopicsToDelete(g groupadmin.StreamsGroup) ([]string, error) {
	if !t.set.HasAny("delete-all-internal-topics", "delete-internal-topic") {
		return nil, nil
	}
	if g.Topology == nil {
		t.o.Warnf("The broker reports no topology for %s, so its internal topics are not known.", g.Group)
	}
	var own []string
	for _, topic := range g.InternalTopics() {
		if isInternalName(g.Group, topic) {
			own = append(own, topic)
		} else if t.set.Has("delete-all-internal-topics") {
			printGroupsError(t.o, fmt.Sprintf("The internal topic '%s' is not inferred as internal and thus will not be deleted with the group '%s'.", topic, g.Group))
		}
	}
	own, err := t.withoutContestedTopics(g.Group, own)
	if err != nil || t.set.Has("delete-all-internal-topics") {
		return own, err
	}
	named := tool.Distinct(t.set.All("delete-internal-topic"))
	for _, topic := range named {
		if !slices.Contains(own, topic) {
			return nil, tool.WithHint(tool.Plain("'%s' is not an internal topic of the streams group '%s'. Nothing was changed.", topic, g.Group),
				"Its internal topics are %s. barnabas topics --delete deletes any topic.", tool.Printable(javaList(own)))
		}
	}
	return named, nil
}

// withoutContestedTopics leaves out the topics that another streams group also declares as internal.
// The groups orders and orders-eu can both have orders-eu-totals-changelog.
func (t *streamsTool) withoutContestedTopics(group string, topics []string) ([]string, error) {
	listed, err := listGroups(t.admin, client.GroupFilter{Types: []string{t.name}})
	if err != nil {
		return nil, wrapped(err)
	}
	for _, other := range listed {
		if other.GroupID == group || !slices.ContainsFunc(topics, func(topic string) bool { return strings.HasPrefix(topic, other.GroupID+"-") }) {
			continue
		}
		g, err := groupadmin.DescribeStreamsGroup(t.o.Context, t.admin.Conn, other.GroupID)
		if err != nil && tool.CodeOf(tool.ClientError(err)) != kafka.ErrGroupIDNotFound {
			return nil, wrapped(err)
		}
		for _, topic := range g.InternalTopics() {
			if i := slices.Index(topics, topic); i >= 0 {
				t.o.Warnf("%s is kept because the streams group %s also declares it.", topic, other.GroupID)
				topics = slices.Delete(topics, i, i+1)
			}
		}
	}
	return topics, nil
}

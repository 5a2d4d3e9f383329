package group

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
)

func deleteCommand() short.Command {
	return short.Command{
		Name:     "delete",
		Aliases:  []string{"rm"},
		About:    "delete groups, or their offsets of some topics",
		Help:     "If one of the groups does not exist or has members, none is deleted. The internal topics of a streams group are kept.",
		Examples: []string{"barnabas group delete billing", "barnabas group delete billing --topics orders"},
		Args:     []short.Arg{{Name: "GROUP", Kind: short.Group, Many: true}},
		Options: []short.Option{
			{Name: "topics", Letter: "t", Value: "TOPIC,...", Kind: short.Topic, Many: true, Help: "Delete only the offsets of these topics."},
			{Name: "if-exists", Help: "A group or an offset that does not exist is no error."},
		},
		Uses: short.Cluster | short.JSON | short.Confirmation,
		Run:  remove,
	}
}

// storedGroup is a group with its offsets.
type storedGroup struct {
	groupadmin.Group
	store      groupadmin.OffsetStore
	offsets    client.Offsets
	partitions map[string][]client.TopicPartition // those with an offset, by topic
}

func remove(c *short.Call) error {
	topics, err := c.List("topics")
	if err != nil {
		return err
	}
	k, err := connect(c)
	if err != nil {
		return err
	}
	var groups []storedGroup
	for _, id := range tool.Distinct(c.Args) {
		g, groupErr := k.readGroup(c, id)
		if groupErr == nil {
			groups = append(groups, g)
		} else if !c.Has("if-exists") || !errors.Is(groupErr, client.ErrUnknownGroup) {
			err = errors.Join(err, groupErr)
		}
	}
	if err != nil {
		return err
	}
	if len(topics) > 0 {
		return removeOffsets(c, groups, topics)
	}
	return k.removeGroups(c, groups)
}

func (k cluster) readGroup(c *short.Call, id string) (storedGroup, error) {
	described, err := k.describe(c.Context, id)
	if err != nil {
		return storedGroup{}, err
	}
	store, offsets, err := k.offsets(c.Context, id)
	g := storedGroup{Group: described, store: store, offsets: offsets, partitions: map[string][]client.TopicPartition{}}
	for _, p := range adminops.SortedPartitions(offsets) {
		g.partitions[p.Topic] = append(g.partitions[p.Topic], p)
	}
	return g, err
}

func (g storedGroup) summary() string {
	text := "no offsets"
	if len(g.partitions) > 0 {
		text = "offsets of " + strings.Join(sorting.Keys(g.partitions), ", ")
	}
	if g.Streams != nil && len(g.Streams.InternalTopics()) > 0 {
		text += "; these internal topics are kept: " + strings.Join(g.Streams.InternalTopics(), ", ")
	}
	return fmt.Sprintf("%s (%s group, %s)", g.GroupID, typeName(g.Type), text)
}

func (k cluster) removeGroups(c *short.Call, groups []storedGroup) error {
	results := short.Results{}
	if len(groups) == 0 {
		return c.PrintResults("group", results)
	}
	var ids, details []string
	for _, g := range groups {
		if err := checkEmpty(g.Group); err != nil {
			return err
		}
		ids = append(ids, g.GroupID)
		details = append(details, g.summary())
	}
	if err := c.Confirm("delete "+phrase.Counted(len(ids), "group"), details...); err != nil {
		return err
	}
	for _, g := range groups {
		if err := checkUnchanged(c, g.GroupID, g.store, g.offsets, func(client.TopicPartition) bool { return true }); err != nil {
			return err
		}
	}
	err := k.admin.DeleteConsumerGroups(c.Context, ids...)
	results.AddSucceeded("group", ids, err, "deleted")
	return errors.Join(err, c.PrintResults("group", results))
}

// removeOffsets leaves it to the coordinator whether members are in the way, since those of a
// consumer group may read other topics.
func removeOffsets(c *short.Call, groups []storedGroup, topics []string) error {
	var details []string
	for _, g := range groups {
		for _, topic := range topics {
			if n := len(g.partitions[topic]); n > 0 {
				details = append(details, fmt.Sprintf("%s: %s (%s)", g.GroupID, topic, phrase.Counted(n, "partition")))
			} else if !c.Has("if-exists") {
				return short.NotFoundf("The group %q has no offsets of the topic %q.", g.GroupID, topic)
			}
		}
	}
	if len(details) > 0 {
		if err := c.Confirm("delete offsets", details...); err != nil {
			return err
		}
	}
	for _, g := range groups {
		if err := checkUnchanged(c, g.GroupID, g.store, g.offsets, func(p client.TopicPartition) bool { return slices.Contains(topics, p.Topic) }); err != nil {
			return err
		}
	}
	results := short.Results{}
	var err error
	for _, g := range groups {
		var groupErr error
		for _, topic := range topics {
			if partitions := g.partitions[topic]; len(partitions) > 0 {
				groupErr = errors.Join(groupErr, g.store.Delete(c.Context, topic, partitions))
			}
		}
		if groupErr == nil {
			results[g.GroupID] = "offsets-deleted"
		}
		err = errors.Join(err, groupErr)
	}
	return errors.Join(err, c.PrintResults("group", results))
}

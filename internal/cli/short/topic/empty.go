package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
)

func emptyCommand() short.Command {
	return short.Command{
		Name:    "empty",
		Aliases: []string{"purge"},
		About:   "delete all records of topics, and keep the topics",
		Help: "Records that arrive after the command has started are kept, and offsets do not start again at 0. " +
			"Kafka does not delete records of a topic with cleanup.policy=compact. " +
			"If one of the topics has that policy or does not exist, none is emptied.",
		Examples: []string{"barnabas topic empty orders", "barnabas topic empty -r 'test-.*' --yes"},
		Args:     topicArgs(),
		Options:  []short.Option{regexOption()},
		Uses:     short.Cluster | short.JSON | short.Confirmation,
		Run:      empty,
	}
}

// empty deletes exactly the records that it has counted, and not those that arrive while it asks.
func empty(c *short.Call) error {
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	topics, err := selected(c, admin)
	if err != nil {
		return err
	}
	var names []string
	for _, t := range topics {
		names = append(names, *t.Topic)
	}
	if err := adminops.CheckNotFollowed(c.Context, admin.Admin, names...); err != nil {
		return err
	}
	if err := checkEmptiable(c.Context, admin, topics); err != nil {
		return err
	}
	bounds, err := readBounds(c.Context, admin, topics)
	if err != nil {
		return err
	}
	for _, p := range adminops.SortedPartitions(adminops.LeadersOf(topics...)) {
		if _, isKnown := bounds.ends[p]; !isKnown {
			return fmt.Errorf("nothing was changed: the partition %s has no leader", p)
		}
	}
	contents := bounds.contents(topics, adminops.ReadGaps(c.Context, admin.Conn, topics...))
	if err := c.Confirm("delete all records of "+phrase.Counted(len(topics), "topic"), contents...); err != nil {
		return err
	}
	starts, err := admin.DeleteRecords(c.Context, bounds.ends)
	results := short.Results{}
	for _, t := range topics {
		hasFailed := slices.ContainsFunc(t.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
			_, isDone := starts[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}]
			return !isDone
		})
		if !hasFailed {
			results[*t.Topic] = "emptied"
		}
	}
	return errors.Join(err, c.PrintResults("topic", results))
}

// checkEmptiable refuses the topics of the coordinators, and those whose records a broker would refuse to
// delete. It does not change the policy for the user: with "delete" in it, retention applies as well, and
// a command that is interrupted would leave a table that loses its old keys.
func checkEmptiable(ctx context.Context, admin *tool.Admin, topics []kmsg.MetadataResponseTopic) error {
	configs, err := describeConfigs(ctx, admin, topics)
	// Deleting records needs no right to read the configuration. The broker then checks the policy.
	if err := adminops.ErrorOtherThan(err, kerr.TopicAuthorizationFailed); err != nil {
		return err
	}
	var refusals []error
	for _, t := range topics {
		policy := configs[*t.Topic]["cleanup.policy"].Value
		switch {
		case t.IsInternal:
			refusals = append(refusals, adminops.CheckDeletable(t))
		case !mayHave(&policy, "compact") || mayHave(&policy, "delete"):
		case strings.HasPrefix(*t.Topic, "_"): // such as _schemas, which must not get the advice below
			refusals = append(refusals, short.WithExit(short.ExitConflict, fmt.Errorf("%s is compacted, and may hold the state of a service", *t.Topic)))
		default:
			err := fmt.Errorf("%s has cleanup.policy=compact, so Kafka refuses to delete its records", *t.Topic)
			refusals = append(refusals, tool.WithHint(short.WithExit(short.ExitConflict, err),
				"Run barnabas topic alter %s --set cleanup.policy=compact,delete, empty it, and set cleanup.policy=compact again. "+
					"Until that last step, retention also deletes old records. "+
					"Consumers get no tombstones, so they keep the keys that they have read.", *t.Topic))
		}
	}
	return errors.Join(refusals...)
}

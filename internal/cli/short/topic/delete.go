package topic

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
)

// countTimeout keeps a broker that hangs from delaying the question for long.
const countTimeout = 3 * time.Second

func deleteCommand() short.Command {
	return short.Command{
		Name:     "delete",
		Aliases:  []string{"rm"},
		About:    "delete topics with all their records",
		Help:     "If one of the topics does not exist, none is deleted.",
		Examples: []string{"barnabas topic delete orders", "barnabas topic delete -r 'test-.*' --yes"},
		Args:     topicArgs(),
		Options:  []short.Option{regexOption(), {Name: "if-exists", Help: "A topic that does not exist is no error."}},
		Uses:     short.Cluster | short.JSON | short.Confirmation,
		Run:      remove,
	}
}

func remove(c *short.Call) error {
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	topics, err := selected(c, admin)
	if c.Has("if-exists") {
		err = adminops.ErrorOtherThan(err, client.ErrUnknownTopic)
	}
	for _, t := range topics {
		err = errors.Join(err, adminops.CheckDeletable(t))
	}
	if err != nil {
		return err
	}
	if len(topics) > 0 {
		if err := c.Confirm("delete "+phrase.Counted(len(topics), "topic"), readContents(c.Context, admin, topics)...); err != nil {
			return err
		}
	}
	err = admin.DeleteTopics(c.Context, namesOf(topics)...)
	results := short.Results{}
	deleted := results.AddSucceeded("topic", namesOf(topics), err, "deleted")
	adminops.AwaitPartitions(c.Context, admin.Conn, admin.Conn.Metadata, deleted, func(count int) bool { return count == 0 })
	return errors.Join(err, c.PrintResults("topic", results))
}

// readContents says how much each topic holds, as far as that can be found out quickly.
func readContents(ctx context.Context, admin *tool.Admin, topics []kmsg.MetadataResponseTopic) []string {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	bounds, _ := readBounds(ctx, admin, topics) // A broken topic can be deleted too.
	return bounds.contents(topics, adminops.ReadGaps(ctx, admin.Conn, topics...))
}

// contents says how much each topic holds. Its offsets include transaction markers and compacted records.
func (b logBounds) contents(topics []kmsg.MetadataResponseTopic, gaps adminops.Gaps) (lines []string) {
	for _, t := range topics {
		lines = append(lines, fmt.Sprintf("%s (%s, %s)", *t.Topic, phrase.Counted(len(t.Partitions), "partition"), recordCount(b.partitionsOf(t), gaps[*t.Topic])))
	}
	return lines
}

func recordCount(partitions []partition, gaps offsetgap.Topic) string {
	var sum int64
	for _, p := range partitions {
		if p.EndOffset == nil {
			return "an unknown number of records"
		}
		sum += gaps[p.Partition].Count(kafka.Offset(*p.StartOffset), kafka.Offset(*p.EndOffset))
	}
	if sum == 0 {
		return "no records"
	}
	return "up to " + phrase.Counted(sum, "record")
}

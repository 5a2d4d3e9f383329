package mirror

import (
	"context"
	"fmt"

	"barnabas/internal/connect/drivers/recreation"
)

// loadCoverage finds out which partitions are younger than the connector. One without any offset is new or was reset,
// perhaps with tombstones in the offsets topic, which the worker does not notice.
func (t *sourceTask) loadCoverage(ctx context.Context) (err error) {
	if len(t.task.CommittedPartitions()) == 0 {
		if err := recreation.ForgetCoverage(ctx, t.task); err != nil {
			return err
		}
	}
	settings := fmt.Sprintf("%q %q %q %t", t.source.alias, t.topics.include.expressions, t.topics.exclude.expressions, t.heartbeats)
	t.coverage, err = recreation.Cover(ctx, t.task, t.conn, recreation.Selection{Settings: settings, Selects: t.mirrors})
	return t.source.wrap(err)
}

// checkUnread applies the rule for deleted records to the partitions without an offset, once the consumer has found their
// start. It is called before the records of a poll are copied.
func (t *sourceTask) checkUnread(ctx context.Context) error {
	for _, p := range t.unread {
		if p.isChecked {
			continue
		}
		position, err := recreation.KnownPosition(t.consumer, p.TopicPartition)
		if err != nil {
			return t.readError(err)
		}
		if position > 0 {
			if err := t.checkStart(ctx, p); err != nil {
				return t.source.wrap(err)
			}
		}
		p.isChecked = position >= 0
	}
	return nil
}

func (t *sourceTask) checkStart(ctx context.Context, p *partitionCopy) error {
	topics, err := recreation.Describe(ctx, t.conn, p.TopicPartition)
	topic, exists := topics[p.Topic]
	if err != nil || !exists {
		return err
	}
	gap, err := t.coverage.FindGap(ctx, t.consumer, t.conn, topic, p.Partition)
	if err != nil {
		return err
	}
	return gap.Pass(t.task, t.resetKey())
}

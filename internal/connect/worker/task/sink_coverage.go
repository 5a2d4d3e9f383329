package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/drivers/recreation"
	"barnabas/internal/connect/worker/offsets"
)

// A group has no offset in a partition if the connector is new to it, if the partition was created while the connector was
// stopped, or if the offset has expired. The connector's history tells these apart: it has the connector's coverage, and
// copies of the group's offsets. A copy never moves the consumer, so a reset of the group still replays.

const (
	// evidenceInterval is how far the copy of an offset can be behind after a crash.
	evidenceInterval = 10 * time.Minute
	// evidenceWait bounds the time for which storing evidence blocks the task, and evidenceRetry follows a failure.
	evidenceWait, evidenceRetry = 2 * time.Second, time.Minute
)

func (s *sink) groupID() string {
	return s.owner.runner.consumerProperties(&s.Settings, "")["group.id"]
}

func copySubject(group string, p client.TopicPartition) connect.Position {
	return connect.Position{"group": group, "topic": p.Topic, "partition": int64(p.Partition)}
}

func (s *sink) cover(ctx context.Context) (recreation.Coverage, error) {
	settings := fmt.Sprintf("%q %q %q", s.groupID(), slices.Sorted(slices.Values(s.Topics)), s.TopicsRegex)
	selects := func(topic string) (bool, error) { return readsTopic(&s.Settings, topic) }
	return recreation.Cover(ctx, s, s.conn, recreation.Selection{Settings: settings, Selects: selects})
}

// storeEvidenceIfDue does not wait for the interval if a partition has got its first offset.
func (s *sink) storeEvidenceIfDue() {
	isDue := len(s.committed) > s.copied || !s.owner.runner.Now().Before(s.evidenceDue)
	if isDue && (s.opened != nil || s.consumer.GroupMetadata().GenerationID > 0) {
		s.storeEvidence()
	}
}

// storeEvidence stores the coverage, and copies the group's offsets. No record depends on that, so a failure does not stop the task.
func (s *sink) storeEvidence() {
	ctx, cancel := context.WithTimeout(s.ctx, evidenceWait)
	defer cancel()
	now := s.owner.runner.Now()
	group := s.groupID()
	var copies []offsets.Entry
	for p, offset := range s.committed {
		facts := connect.Position{"topic_id": s.topicIDs[p.Topic], "offset": offset.Offset, "time": now.UnixMilli()}
		copies = append(copies, offsets.Entry{Partition: copySubject(group, p), Offset: facts})
	}
	s.copied = len(copies)
	s.evidenceDue = now.Add(evidenceInterval)
	err := s.owner.runner.storeHistories(ctx, s.Name, copies)
	if err == nil && !s.isCovered {
		_, err = s.cover(ctx)
		s.isCovered = err == nil
	}
	if err != nil && s.ctx.Err() == nil {
		s.evidenceDue = now.Add(evidenceRetry)
		s.owner.log.Warn("the connector's history was not updated", "error", err)
	}
}

// checkUnplaced applies the rule for deleted records to partitions whose first offsets are about to be committed.
func (s *sink) checkUnplaced(starts client.Offsets) error {
	var late []client.TopicPartition
	for _, p := range s.unplaced {
		if starts[p].Offset > 0 {
			late = append(late, p)
		}
	}
	return s.checkWithoutOffset(late...)
}

// checkWithoutOffset applies the rule for deleted records to partitions in which neither the group nor the sink has an offset.
func (s *sink) checkWithoutOffset(partitions ...client.TopicPartition) error {
	if len(partitions) == 0 {
		return nil
	}
	ctx := s.owner.stopping
	history, err := s.owner.runner.loadHistory(ctx, s.Name)
	if err != nil {
		return err
	}
	coverage, err := s.cover(ctx)
	if err != nil && !errors.Is(err, recreation.ErrNotStored) { // storeEvidence reports that, and tries again.
		return classify(err)
	}
	group := s.groupID()
	for _, p := range partitions {
		copied, err := factsOf(history, copySubject(group, p))
		if err != nil {
			return err
		}
		var gap recreation.Gap
		if topic := s.topicsAtOpen[p.Topic]; copied["topic_id"] == topic.ID {
			gap, err = s.findExpiredGap(ctx, p, copied)
		} else {
			gap, err = coverage.FindGap(ctx, s.consumer, s.conn, topic, p.Partition)
		}
		if err != nil {
			return classify(err)
		}
		if err := s.pass(gap); err != nil {
			return err
		}
	}
	return nil
}

// findExpiredGap returns the gap after the copy of an offset that the group has lost. There is none if that offset cannot
// have expired yet, since a user has deleted it then.
func (s *sink) findExpiredGap(ctx context.Context, p client.TopicPartition, copied connect.Position) (recreation.Gap, error) {
	offset, _ := copied["offset"].(int64)
	millis, _ := copied["time"].(int64)
	gap, err := recreation.FindGap(ctx, s.consumer, s.conn, p, offset)
	if err != nil || gap.Missed == 0 {
		return gap, err
	}
	if s.owner.runner.Now().Sub(time.UnixMilli(millis)) < s.readOffsetRetention(ctx) {
		return recreation.Gap{}, ctx.Err()
	}
	return gap, nil
}

// readOffsetRetention returns a broker's offsets.retention.minutes, or Apache Kafka's default if the connector cannot read it.
func (s *sink) readOffsetRetention(ctx context.Context) time.Duration {
	retention := 7 * 24 * time.Hour
	r := s.owner.runner
	err := r.withAdmin(r.adminProperties(&s.Settings), func(admin *client.Admin) error {
		cluster, err := admin.DescribeCluster(ctx)
		if err != nil || len(cluster.Nodes) == 0 {
			return err
		}
		broker := client.BrokerConfigs(fmt.Sprint(cluster.Nodes[0].ID))
		described, err := admin.DescribeConfigs(ctx, broker)
		for _, entry := range described[broker] {
			if minutes, err := strconv.ParseInt(entry.Value, 10, 32); err == nil && entry.Name == "offsets.retention.minutes" {
				retention = time.Duration(min(minutes, maxRetentionMinutes)) * time.Minute
			}
		}
		return err
	})
	if err != nil {
		s.owner.log.Debug("offsets.retention.minutes cannot be read", "error", err)
	}
	return retention
}

// maxRetentionMinutes is a century, which fits a time.Duration.
const maxRetentionMinutes = 100 * 365 * 24 * 60

package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
)

// Range is the offsets from Start to End, exclusive.
type Range struct{ Start, End int64 }

// Ranges returns the offsets of each partition of a topic from its log start to its last stable offset.
func (c *Cluster) Ranges(ctx context.Context, t Topic) (map[client.TopicPartition]Range, error) {
	var partitions []client.TopicPartition
	for number := range t.Partitions {
		partitions = append(partitions, client.TopicPartition{Topic: t.Name, Partition: number})
	}
	starts, err := c.Admin.ListOffsets(ctx, client.EarliestOffset, partitions...)
	if err != nil {
		return nil, err
	}
	ends, err := c.Admin.ListOffsets(ctx, client.LatestOffset.ReadCommitted(), partitions...)
	if err != nil {
		return nil, err
	}
	ranges := map[client.TopicPartition]Range{}
	for _, p := range partitions {
		start, hasStart := starts[p]
		end, hasEnd := ends[p]
		if !hasStart || !hasEnd {
			return nil, fmt.Errorf("partition %s has no offsets", p)
		}
		ranges[p] = Range{Start: start, End: end}
	}
	return ranges, nil
}

// Read passes the committed records of some ranges to visit, in order within each partition. It fails
// if a range is no longer in the log, or if nothing arrives for default.api.timeout.ms.
func (c *Cluster) Read(ctx context.Context, ranges map[client.TopicPartition]Range, visit func(*client.Record) error) (err error) {
	ranges = maps.Clone(ranges)
	maps.DeleteFunc(ranges, func(_ client.TopicPartition, r Range) bool { return r.Start >= r.End })
	if len(ranges) == 0 {
		return nil
	}
	consumer, err := c.NewConsumer(client.Properties{"isolation.level": "read_committed", "auto.offset.reset": "none",
		"enable.auto.commit": "false", "allow.auto.create.topics": "false", "fetch.max.wait.ms": "50", "max.poll.records": "10000"}, client.ReportProgress())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, consumer.Close()) }()
	if err := consumer.Assign(slices.Collect(maps.Keys(ranges))...); err != nil {
		return err
	}
	for p, r := range ranges {
		if err := consumer.Seek(p, r.Start); err != nil {
			return err
		}
	}
	for len(ranges) > 0 {
		if err := c.poll(ctx, consumer, ranges, visit); err != nil {
			return err
		}
	}
	return nil
}

// poll removes the ranges that it completes.
func (c *Cluster) poll(ctx context.Context, consumer *client.Consumer, ranges map[client.TopicPartition]Range, visit func(*client.Record) error) error {
	limited, cancel := context.WithTimeout(ctx, c.Conn.Timeout)
	defer cancel()
	records, err := consumer.Poll(limited)
	if err != nil && ctx.Err() == nil && limited.Err() != nil {
		return fmt.Errorf("no record of %v arrived for %v", slices.Collect(maps.Keys(ranges)), c.Conn.Timeout)
	}
	if err != nil {
		return err
	}
	for p, list := range records.Partitions() {
		for _, r := range list {
			if r.Offset >= ranges[p].End {
				break
			}
			if err := visit(r); err != nil {
				return err
			}
		}
	}
	for p, next := range records.NextOffsets() {
		if next.Offset < ranges[p].End {
			continue
		}
		delete(ranges, p)
		if err := consumer.Pause(p); err != nil {
			return err
		}
	}
	return nil
}

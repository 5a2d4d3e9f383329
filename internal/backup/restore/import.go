package restore

import (
	"context"
	"fmt"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// createForImport creates a topic that serves no client until it is released.
func (e *execution) createForImport(ctx context.Context, t *Topic) error {
	if t.createdEarlier {
		return nil
	}
	id, err := e.plannedOrigin(t).NewID()
	if err != nil {
		return err
	}
	t.progress.Target = state.ID(id)
	return e.create(ctx, t.request(t.configs))
}

// importRecords continues each partition at its log end. It reads all topics in one pass, because
// they share the packs.
func (e *execution) importRecords(ctx context.Context, topics []*Topic) error {
	e.options.Progress("importing the records of %d topics", len(topics))
	var from map[state.PartitionID]kafka.Offset
	_, err := apply.Records(ctx, e.options.Cluster, apply.Import{
		Partitions: targetPartitions(topics),
		Begin: func(ends apply.Ends) error {
			from = firstMissing(topics, ends)
			for _, t := range topics {
				t.adoptLogEnds(ends)
			}
			return nil
		},
		Read: func(add apply.AddBatches) ([]apply.Tail, error) { return e.readMissing(ctx, topics, from, add) },
	})
	if err != nil {
		return err
	}
	return e.restoreLogStarts(ctx, topics)
}

// readMissing passes the batches from some offsets on to add, and returns how the partitions end.
func (e *execution) readMissing(ctx context.Context, topics []*Topic, from map[state.PartitionID]kafka.Offset, add apply.AddBatches) (tails []apply.Tail, err error) {
	names := map[state.ID]string{}
	for _, t := range topics {
		names[t.id] = t.Name
	}
	err = e.readCopied(ctx, topics, from, nil, func(id state.PartitionID, batches []byte) error {
		e.reportBytes(len(batches))
		return add(kafka.TopicPartition{Topic: names[id.Topic], Partition: id.Partition}, batches)
	})
	if err != nil {
		return nil, err
	}
	for _, t := range topics {
		ofTopic, err := t.tails()
		if err != nil {
			return nil, err
		}
		tails = append(tails, ofTopic...)
	}
	e.options.Progress("waiting for the replicas")
	return tails, nil
}

// targetPartitions returns all partitions of some topics, by their names in the target.
func targetPartitions(topics []*Topic) (partitions []kafka.TopicPartition) {
	for _, t := range topics {
		for number := range int32(t.Partitions) {
			partitions = append(partitions, kafka.TopicPartition{Topic: t.Name, Partition: number})
		}
	}
	return partitions
}

// firstMissing returns the offset at which the import continues, for each partition that still lacks records.
func firstMissing(topics []*Topic, ends map[kafka.TopicPartition]kafka.Offset) map[state.PartitionID]kafka.Offset {
	from := map[state.PartitionID]kafka.Offset{}
	for _, t := range topics {
		for _, id := range t.filledPartitions() {
			extent := t.extents[id.Partition]
			if end := ends[kafka.TopicPartition{Topic: t.Name, Partition: id.Partition}]; end < extent.RecordsEnd {
				from[id] = max(end, extent.LogStart)
			}
		}
	}
	return from
}

// tails move each log end past the markers and aborted records that follow its last record. In a schema registry's
// topic they then reserve schema ids, above the offsets that were issued (invariant 10).
func (t *Topic) tails() (tails []apply.Tail, err error) {
	for number, extent := range t.extents {
		tails = append(tails, apply.Tail{Partition: kafka.TopicPartition{Topic: t.Name, Partition: int32(number)}, End: extent.End})
	}
	tails[0].Batches, err = t.schemaIDs.reservations(t.nextOffset(0))
	return tails, err
}

func (e *execution) restoreLogStarts(ctx context.Context, topics []*Topic) error {
	starts := map[client.TopicPartition]int64{}
	for _, t := range topics {
		for number, extent := range t.extents {
			if extent.LogStart > 0 {
				starts[client.TopicPartition{Topic: t.Name, Partition: int32(number)}] = int64(extent.LogStart)
			}
		}
	}
	if err := apply.LogStarts(ctx, e.options.Cluster, starts); err != nil {
		return fmt.Errorf("set the log starts: %w", err)
	}
	return nil
}

package restore

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// loadingOverrides let a topic accept each record with its timestamp, and keep it until the restore
// ends. A record may lack a key, or have been written under other limits.
func (p *Plan) loadingOverrides(t *Topic) map[string]string {
	const unlimited = "9223372036854775807"
	overrides := map[string]string{
		"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "max.message.bytes": strconv.Itoa(maxProducedRecord),
		"message.timestamp.type": "CreateTime", "message.timestamp.before.max.ms": unlimited, "message.timestamp.after.max.ms": unlimited,
	}
	// The operator's value stays, because a managed cluster may refuse a higher one.
	maps.DeleteFunc(overrides, func(key, _ string) bool {
		_, known := p.defaults[key]
		_, asked := p.options.Configs[key]
		isOperatorsLimit := asked && key == "max.message.bytes"
		return !known || isOperatorsLimit || t.Kind != state.Copied
	})
	return overrides
}

func (e *execution) createForProducer(ctx context.Context, t *Topic) error {
	if t.createdEarlier {
		return nil
	}
	configs := maps.Clone(t.configs)
	maps.Copy(configs, e.loadingOverrides(t))
	if err := e.create(ctx, t.request(configs)); err != nil {
		return err
	}
	// Without its produceProgress, the next run would take the topic for someone else's and refuse it. So this
	// is written even if the restore has been canceled.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), e.options.Cluster.Conn.Timeout)
	defer cancel()
	return e.writeProduceProgress(ctx, t, progress.Creating)
}

// endLoading replaces the loading overrides by the planned configuration. It marks the topic as finished only
// afterwards, so that an interruption leaves no finished topic with the overrides.
func (e *execution) endLoading(ctx context.Context, t *Topic) error {
	e.options.Progress("configuring %s", t.Name)
	if keys := sorting.Keys(e.loadingOverrides(t)); len(keys) > 0 {
		if err := e.resetKeys(ctx, t, keys...); err != nil {
			return err
		}
	}
	return e.writeProduceProgress(ctx, t, progress.Done)
}

// loader gives the n-th record of a partition the offset n. So a later run knows which records to skip,
// and a position becomes the number of records before it.
type loader struct {
	partition client.TopicPartition
	// written is the log end at the beginning, and last the record before it, if that is still there.
	written kafka.Offset
	last    *client.Record
	// next is the offset of the next record.
	next kafka.Offset
	// positions are those of the source that no record has reached yet, in ascending order.
	positions  []kafka.Offset
	translated map[kafka.Offset]kafka.Offset
}

// produceRecords writes the records that the topics do not have yet, and translates their positions.
func (e *execution) produceRecords(ctx context.Context, topics []*Topic) error {
	loaders := map[state.PartitionID]*loader{}
	var filled []state.PartitionID
	for _, t := range topics {
		if err := e.addLoaders(ctx, t, loaders); err != nil {
			return fmt.Errorf("topic %s: %w", t.Name, err)
		}
		filled = append(filled, t.filledPartitions()...)
	}
	e.options.Progress("producing the records of %d topics", len(topics))
	from := map[state.PartitionID]kafka.Offset{}
	for _, id := range filled {
		from[id] = e.point.Partitions[id].Start
	}
	checkLoss := func(id state.PartitionID) error { return loaders[id].checkCounted() }
	err := e.produce(ctx, "lz4", func(s *sender) error {
		return e.readCopied(s.ctx, topics, from, checkLoss, func(id state.PartitionID, batches []byte) error {
			e.reportBytes(len(batches))
			l := loaders[id]
			start := from[id]
			return archive.EachRecord(batches, func(r *record.Record) error {
				if r.Offset < start {
					return nil
				}
				return l.load(s, r)
			})
		})
	})
	if err != nil {
		return err
	}
	for _, t := range topics {
		t.movePositions(func(number int32, position kafka.Offset) kafka.Offset {
			l := loaders[t.partitionID(number)]
			if offset, reached := l.translated[position]; reached {
				return offset
			}
			return l.next
		})
		if err := t.checkEnds(loaders); err != nil {
			return err
		}
		if err := e.produceReservations(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func (e *execution) addLoaders(ctx context.Context, t *Topic, loaders map[state.PartitionID]*loader) error {
	var ranges map[client.TopicPartition]inspect.Range
	err := e.await(ctx, func() (err error) {
		ranges, err = e.options.Cluster.Ranges(ctx, inspect.Topic{Name: t.Name, Partitions: int32(t.Partitions)})
		return err
	})
	if err != nil {
		return err
	}
	for p, r := range ranges {
		loaders[t.partitionID(p.Partition)] = &loader{partition: p, written: kafka.Offset(r.End), translated: map[kafka.Offset]kafka.Offset{}}
		ranges[p] = inspect.Range{Start: max(r.Start, r.End-1), End: r.End}
	}
	t.movePositions(func(number int32, position kafka.Offset) kafka.Offset {
		l := loaders[t.partitionID(number)]
		i, _ := slices.BinarySearch(l.positions, position)
		l.positions = slices.Insert(l.positions, i, position)
		return position
	})
	return e.options.Cluster.Read(ctx, ranges, func(r *client.Record) error {
		loaders[t.partitionID(r.Partition)].last = r
		return nil
	})
}

func (l *loader) load(s *sender, r *record.Record) error {
	offset := l.next
	l.next++
	for len(l.positions) > 0 && l.positions[0] <= r.Offset {
		l.translated[l.positions[0]] = offset
		l.positions = l.positions[1:]
	}
	isLastWritten := l.last != nil && l.last.Offset == int64(offset)
	if isLastWritten && (!bytes.Equal(l.last.Key, r.Key) || !bytes.Equal(l.last.Value, r.Value)) {
		return fmt.Errorf("partition %s: %w", l.partition, errOtherWriter)
	}
	if offset < l.written {
		return nil
	}
	return s.send(producerRecord(&l.partition, r), offset)
}

// checkCounted returns an error if the loader is still counting the records that an earlier run has written. The
// loader finds where to continue by counting the records of the backup up to the target's log end. If it skipped a
// damaged object that the earlier run had read, the count would be too low, and later records would be taken for
// written and be left out.
func (l *loader) checkCounted() error {
	if l.next < l.written {
		return fmt.Errorf("an earlier run has written records from there. Put the object back, or delete topic %s and restore again", l.partition.Topic)
	}
	return nil
}

func producerRecord(p *client.TopicPartition, r *record.Record) client.ProducerRecord {
	next := client.ProducerRecord{Topic: p.Topic, Partition: &p.Partition, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Timestamp: time.UnixMilli(max(r.Timestamp, 0))}
	for key, value := range r.Headers.All() {
		next.Headers = append(next.Headers, client.Header{Key: string(key), Value: bytes.Clone(value)})
	}
	return next
}

// checkEnds fails if a partition had more records at the beginning than the point has, which means that another
// client has written to it. A schema registry's topic is exempt, because an earlier run may have appended
// reservations of schema ids.
func (t *Topic) checkEnds(loaders map[state.PartitionID]*loader) error {
	for number := range int32(t.Partitions) {
		if l := loaders[t.partitionID(number)]; l.written > l.next && len(t.schemaIDs) == 0 {
			return fmt.Errorf("partition %s: %w", l.partition, errOtherWriter)
		}
	}
	return nil
}

// produceReservations may repeat those of an earlier run, which has no effect on a registry.
func (e *execution) produceReservations(ctx context.Context, t *Topic) error {
	reservations, err := t.schemaIDs.reservations(0)
	if err != nil || reservations == nil {
		return err
	}
	return e.produce(ctx, "none", func(s *sender) error {
		return archive.EachRecord(reservations, func(r *record.Record) error {
			return s.send(producerRecord(&client.TopicPartition{Topic: t.Name}, r), kafka.NoOffset)
		})
	})
}

// movePositions replaces each planned position of the topic.
func (t *Topic) movePositions(move func(partition int32, position kafka.Offset) kafka.Offset) {
	for _, offsets := range t.offsets {
		for p, committed := range offsets {
			committed.Offset = int64(move(p.Partition, kafka.Offset(committed.Offset)))
			offsets[p] = committed
		}
	}
	for _, starts := range t.shareOffsets {
		for p, start := range starts {
			starts[p] = int64(move(p.Partition, kafka.Offset(start)))
		}
	}
}

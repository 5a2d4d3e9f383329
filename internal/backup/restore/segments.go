package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/remotelog/remoterec"
)

func (p *Plan) planSegments(ctx context.Context, t *Topic) error {
	// Once the topic exists, its segments and its margin are final, and the source may have changed.
	if !t.createdEarlier {
		if err := p.planPartitions(ctx, t); err != nil {
			return err
		}
		if err := planSegmentMargin(ctx, p.options.Source, t); err != nil {
			return err
		}
	}
	t.Margin = t.progress.Margin
	t.extents = t.progress.Partitions
	t.Partitions = len(t.extents)
	return nil
}

// planSegmentMargin sets the margin that a topic is created with. If its source was itself restored from segments,
// and has uploaded nothing above its own margin, the lost offsets are above that one, so it is added.
func planSegmentMargin(ctx context.Context, source *bucket.Bucket, t *Topic) error {
	t.progress.Margin = t.Margin
	if t.Margin == 0 {
		return nil
	}
	earlier, err := progress.Read(ctx, source, t.Source)
	if errors.Is(err, bucket.ErrDamaged) {
		t.Warn("The offset margin of topic %s may be too small, because that of its earlier restore is unknown: %v", t.Name, err)
		return nil
	}
	if err != nil || earlier.Target != t.id {
		return archive.SourceError(err)
	}
	for number, extent := range earlier.Partitions[:min(len(earlier.Partitions), len(t.progress.Partitions))] {
		if t.progress.Partitions[number].RecordsEnd <= extent.End+kafka.Offset(earlier.Margin) {
			t.progress.Margin = t.Margin + earlier.Margin
		}
	}
	return nil
}

func (p *Plan) newPartition(t *Topic, number int32) *tiered.Partition {
	id := t.partitionID(number)
	part := &tiered.Partition{Source: p.options.Source, Saved: p.point.Partitions[id], Choice: p.options.History}
	part.Saved.Issued = t.issued[number]
	if t.saved.Kind != state.Tiered {
		part.Saved.End = 0
	}
	part.WithoutManifest = p.logsWithoutManifest[kafka.TopicIDPartition{ID: kafka.UUID(t.id), Topic: t.Source, Partition: number}]
	if t.found != nil {
		part.Segments = t.found.Partitions[number]
	}
	t.raiseEpoch(part.NewestEpoch())
	part.LimitToPoint(p.point.Segments[id])
	if !p.options.At.IsZero() {
		part.StopAtPoint()
	}
	return part
}

func (p *Plan) planPartitions(ctx context.Context, t *Topic) error {
	for number := range int32(t.Partitions) {
		t.partitions = append(t.partitions, p.newPartition(t, number))
	}
	planning, running := errgroup.WithContext(ctx)
	planning.SetLimit(max(1, p.options.Parallelism/min(len(p.Topics), topicsAtATime)))
	for i, part := range t.partitions {
		planning.Go(func() error {
			if err := part.Plan(running, t.epoch-1); err != nil {
				return fmt.Errorf("partition %s-%d: %w", t.Source, i, err)
			}
			return nil
		})
	}
	if err := planning.Wait(); err != nil {
		return err
	}
	var content []string
	expired := int64(0)
	expiry := p.expiry(t)
	for i, part := range t.partitions {
		p.reportPartition(t, kafka.TopicPartition{Topic: t.Source, Partition: int32(i)}, part)
		t.progress.Partitions = append(t.progress.Partitions, part.Extent)
		content = append(content, fmt.Sprint(i, part.Extent, t.epoch))
		for id, segment := range part.RestoredSegments {
			content = append(content, id)
			t.Segments++
			t.Bytes += int64(segment.Size)
			if segment.MaxTimestamp < expiry {
				expired++
			}
		}
	}
	t.progress.Digest = digestOf(content)
	if expired > 0 {
		reportExpiry(p, t, fmt.Sprintf("%d of %d segments are", expired, t.Segments))
	}
	return nil
}

func (p *Plan) reportPartition(t *Topic, name kafka.TopicPartition, part *tiered.Partition) {
	if part.Conflict != "" {
		t.Problem("Partition %s has two histories: %s. The committed offsets belong to the backup's. Choose with --history backup or --history newest.", name, part.Conflict)
	}
	for _, gap := range part.Gaps {
		if p.options.AllowGaps {
			t.Lose("Partition %s is restored with a gap: %s.", name, gap)
		} else {
			t.Problem("Partition %s has a gap: %s. --allow-gaps restores the other records.", name, gap)
		}
	}
	for _, note := range part.Notes {
		t.Warn("Partition %s: %s.", name, note)
	}
}

// transfers returns the segments of a topic that has its id.
func (t *Topic) transfers() (all []tiered.Transfer) {
	now := time.Now().UnixMilli()
	for number, part := range t.partitions {
		target := kafka.TopicIDPartition{ID: kafka.UUID(t.progress.Target), Topic: t.Name, Partition: int32(number)}
		all = append(all, part.Transfers(target, t.progress.Digest, now)...)
	}
	return all
}

// abandon gives up the id of an earlier run. The controller has confirmed that its topic does not exist.
func (e *execution) abandon(ctx context.Context, t *Topic) error {
	before := t.previous
	if before.Phase == progress.Registering || before.Phase == progress.Creating {
		var records []metadataRecord
		for number := range before.Partitions {
			p := kafka.TopicIDPartition{ID: kafka.UUID(before.Target), Topic: t.Name, Partition: int32(number)}
			value, err := catalog.EncodePartitionDeletion(p, catalog.PartitionDeleteMarked, kafka.NoBroker, time.Now().UnixMilli())
			if err != nil {
				return err
			}
			records = append(records, metadataRecord{partition: p, value: value})
		}
		if err := e.writeMetadata(ctx, records); err != nil {
			return err
		}
	}
	if before.Phase != progress.Copying && before.Phase != progress.Registering {
		return nil
	}
	// No topic has ever had these copies, and the brokers may not know all of them.
	return tiered.DeleteCopies(ctx, e.options.Target, t.Name, before.Target)
}

type metadataRecord struct {
	partition kafka.TopicIDPartition
	value     []byte
}

// register records the segments as finished. Brokers ignore the records that a second run repeats.
func (e *execution) register(ctx context.Context, transfers []tiered.Transfer) error {
	var records []metadataRecord
	for _, x := range transfers {
		s := x.Segment
		s.State = remotelog.CopyStarted
		started, startedErr := catalog.EncodeSegment(s)
		s.State = remotelog.CopyFinished
		finished, finishedErr := catalog.EncodeUpdate(s)
		if err := errors.Join(startedErr, finishedErr); err != nil {
			return err
		}
		records = append(records, metadataRecord{partition: s.Partition, value: started}, metadataRecord{partition: s.Partition, value: finished})
	}
	return e.writeMetadata(ctx, records)
}

func (e *execution) writeMetadata(ctx context.Context, records []metadataRecord) error {
	if len(records) == 0 {
		return nil
	}
	topic, err := e.awaitTopic(ctx, remotelog.MetadataTopic)
	if err != nil {
		return err
	}
	return e.produce(ctx, "none", func(s *sender) error {
		for _, r := range records {
			number := remoterec.Partition(r.partition, topic.Partitions)
			if err := s.send(client.ProducerRecord{Topic: topic.Name, Partition: &number, Value: r.value}, kafka.NoOffset); err != nil {
				return err
			}
		}
		return nil
	})
}

// checkExtents waits until the leaders serve the segments, and applies the log starts.
func (e *execution) checkExtents(ctx context.Context, t *Topic) error {
	var ranges map[client.TopicPartition]inspect.Range
	err := e.await(ctx, func() (err error) {
		ranges, err = e.options.Cluster.Ranges(ctx, inspect.Topic{Name: t.Name, Partitions: int32(t.Partitions)})
		return err
	})
	if err != nil {
		return fmt.Errorf("its leaders do not serve it; their logs say why: %w", err)
	}
	starts := map[client.TopicPartition]int64{}
	for p, r := range ranges {
		extent := t.progress.Partitions[p.Partition]
		if r.End < int64(extent.End) {
			return fmt.Errorf("partition %s ends at offset %d, and its segments end at %d: the brokers do not serve them", p, r.End, extent.End)
		}
		if r.Start < int64(extent.LogStart) {
			starts[p] = int64(extent.LogStart)
		}
	}
	return apply.LogStarts(ctx, e.options.Cluster, starts)
}

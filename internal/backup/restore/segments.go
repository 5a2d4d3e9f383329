package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
	"barnabas/internal/remotelog/remoterec"
)

func (p *Plan) planSegments(ctx context.Context, t *Topic) error {
	// Once the topic exists, its segments are final, and the source may have changed.
	if !t.createdEarlier {
		if err := p.planPartitions(ctx, t); err != nil {
			return err
		}
	}
	t.extents = t.progress.Partitions
	t.Partitions = len(t.extents)
	return nil
}

func (p *Plan) newPartition(t *Topic, number int32) *partition {
	id := t.partitionID(number)
	part := &partition{source: p.options.Source, saved: p.point.Partitions[id], choice: p.options.History}
	part.saved.Issued = t.issued[number]
	if t.saved.Kind != state.Tiered {
		part.saved.End = 0
	}
	part.withoutManifest = p.logsWithoutManifest[kafka.TopicIDPartition{ID: kafka.UUID(t.id), Topic: t.Source, Partition: number}]
	if t.found != nil {
		part.segments = t.found.partitions[number]
	}
	t.raiseEpoch(lastEpoch(historyOf(part.saved).Epochs))
	for _, s := range part.segments {
		if s.manifest != nil {
			t.raiseEpoch(lastEpoch(s.manifest.Segment.Epochs))
			part.saved.Issued = max(part.saved.Issued, s.manifest.Segment.Last+1)
		}
	}
	part.segments = segmentsOfPoint(part.segments, p.point.Segments[id], part.saved)
	if !p.options.At.IsZero() {
		part.stopsAtPoint = true
		part.choice = cmp.Or(part.choice, BackupHistory)
		part.segments = slices.DeleteFunc(part.segments, func(s *sourceSegment) bool { return s.name.Start >= part.saved.Wanted })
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
			if err := part.plan(running, t.epoch-1); err != nil {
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
		t.progress.Partitions = append(t.progress.Partitions, part.extent)
		content = append(content, fmt.Sprint(i, part.extent, t.epoch))
		for _, piece := range part.pieces {
			content = append(content, piece.contentID())
			t.Segments++
			t.Bytes += int64(piece.manifest.Segment.Size)
			if piece.manifest.Segment.MaxTimestamp < expiry {
				expired++
			}
		}
	}
	t.progress.Digest = digestOf(content)
	if expired > 0 {
		t.warnOfExpiry(fmt.Sprintf("%d of %d segments are", expired, t.Segments))
	}
	return nil
}

func (p *Plan) reportPartition(t *Topic, name kafka.TopicPartition, part *partition) {
	if part.conflict != "" {
		t.problem("Partition %s has two histories: %s. The committed offsets belong to the backup's. Choose with --history backup or --history newest.", name, part.conflict)
	}
	for _, gap := range part.gaps {
		if p.options.AllowGaps {
			t.lose("Partition %s is restored with a gap: %s.", name, gap)
		} else {
			t.problem("Partition %s has a gap: %s. --allow-gaps restores the other records.", name, gap)
		}
	}
	for _, note := range part.notes {
		t.warn("Partition %s: %s.", name, note)
	}
}

// transfer is one segment of the restored topic. It is a copy of source, or else has the content upload.
type transfer struct {
	segment remotelog.Segment
	source  *bucket.Manifest
	upload  remotelog.Upload
	// rebuilt, unless nil, replaces the indexes of source.
	rebuilt *remotelog.Indexes
}

// transfers returns the segments of a topic that has its id. Their ids are the same in every run.
func (t *Topic) transfers() []transfer {
	var all []transfer
	now := time.Now().UnixMilli()
	for number, part := range t.partitions {
		forTarget := func(s remotelog.Segment, contentID string) remotelog.Segment {
			s.Partition = kafka.TopicIDPartition{ID: kafka.UUID(t.progress.Target), Topic: t.Name, Partition: int32(number)}
			sum := sha256.Sum256(fmt.Append(nil, t.progress.Target, number, s.Start, contentID))
			s.ID = kafka.UUID(sum[:16])
			s.Broker = kafka.NoBroker
			s.EventTimestamp = now
			s.Custom = nil
			return s
		}
		for _, piece := range part.pieces {
			x := transfer{segment: forTarget(piece.manifest.Segment, piece.contentID()), source: piece.manifest, rebuilt: piece.rebuilt}
			if x.rebuilt != nil {
				x.segment.TxnIndexEmpty = x.rebuilt.Txn == nil
			}
			all = append(all, x)
		}
		for _, m := range part.markers {
			all = append(all, transfer{segment: forTarget(m.segment, t.progress.Digest), upload: m.upload()})
		}
	}
	return all
}

// copySegments copies what an earlier run has not, and deletes what only an earlier plan had.
func (e *execution) copySegments(ctx context.Context, t *Topic, transfers []transfer) error {
	target := e.options.Target
	present, err := listTopic(ctx, target, t.Name, t.progress.Target)
	if err != nil {
		return err
	}
	copying, running := errgroup.WithContext(ctx)
	copying.SetLimit(e.options.Parallelism)
	for _, x := range transfers {
		copying.Go(func() error {
			if present[bucket.NameOf(x.segment)] != objectsPerSegment {
				if err := e.copySegment(running, x); err != nil {
					return err
				}
			}
			if x.source != nil {
				e.reportBytes(int(x.segment.Size))
			}
			return nil
		})
	}
	if err := copying.Wait(); err != nil {
		return err
	}
	for _, x := range transfers {
		delete(present, bucket.NameOf(x.segment))
	}
	return deleteSegments(ctx, target, present)
}

func (e *execution) copySegment(ctx context.Context, x transfer) error {
	defer e.requests.take()()
	switch target := e.options.Target; {
	case x.source == nil:
		return target.Upload(ctx, x.segment, x.upload, nil)
	case x.rebuilt != nil:
		return target.CopyLog(ctx, e.options.Source, x.source, x.segment, *x.rebuilt)
	default:
		return target.Copy(ctx, e.options.Source, x.source, x.segment)
	}
}

const objectsPerSegment = 3

// listTopic returns the number of objects of each segment of a topic.
func listTopic(ctx context.Context, b *bucket.Bucket, topic string, id state.ID) (map[bucket.Name]int, error) {
	present := map[bucket.Name]int{}
	for entry, err := range b.List(ctx, bucket.TopicDir(topic, kafka.UUID(id))) {
		if err != nil {
			return nil, err
		}
		if name, _, ok := bucket.ParseName(entry.Key); ok {
			present[name]++
		}
	}
	return present, nil
}

func deleteSegments(ctx context.Context, b *bucket.Bucket, names map[bucket.Name]int) error {
	for name := range names {
		if err := b.Delete(ctx, remotelog.Segment{Partition: name.Partition, ID: name.ID, Start: name.Start}); err != nil {
			return err
		}
	}
	return nil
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
	copies, err := listTopic(ctx, e.options.Target, t.Name, before.Target)
	if err != nil {
		return err
	}
	return deleteSegments(ctx, e.options.Target, copies)
}

type metadataRecord struct {
	partition kafka.TopicIDPartition
	value     []byte
}

// register records the segments as finished. Brokers ignore the records that a second run repeats.
func (e *execution) register(ctx context.Context, transfers []transfer) error {
	var records []metadataRecord
	for _, x := range transfers {
		s := x.segment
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
	return apply.LogStarts(ctx, e.options.Cluster.Admin, starts)
}

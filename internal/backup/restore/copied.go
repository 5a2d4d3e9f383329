package restore

import (
	"context"
	"errors"
	"time"

	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// planExtents plans a topic that is copied or unprotected.
func (p *Plan) planExtents(t *Topic) {
	for number := range int32(t.Partitions) {
		saved := p.point.Partitions[t.partitionID(number)]
		extent := progress.Extent{LogStart: saved.Start, RecordsEnd: max(saved.Start, saved.End), Diverged: kafka.NoOffset}
		if t.Kind == state.Unprotected {
			extent.LogStart = t.issued[number]
			extent.RecordsEnd = t.issued[number]
		}
		extent.End = extent.RecordsEnd
		t.extents = append(t.extents, extent)
	}
}

// filledPartitions returns the partitions that have offsets to restore.
func (t *Topic) filledPartitions() []state.PartitionID {
	var ids []state.PartitionID
	for number, extent := range t.extents {
		if extent.RecordsEnd > extent.LogStart {
			ids = append(ids, t.partitionID(int32(number)))
		}
	}
	return ids
}

// planCopiedRecords measures the copied topics, and reads the records that the plan depends on.
func (p *Plan) planCopiedRecords(ctx context.Context) error {
	var copied []*Topic
	for _, t := range p.Topics {
		if t.Kind == state.Copied && t.pending() {
			copied = append(copied, t)
		}
	}
	if p.options.Rules.recordsAreLoaded {
		p.countLoaded(copied)
	} else if len(copied) > 0 && !p.point.IsGeneration() {
		if err := p.measure(ctx, copied); err != nil {
			return err
		}
	}
	for _, t := range copied {
		if t.saved.Role == state.ConnectConfigs {
			t.Warn("Topic %s has Connect's configurations, with any passwords in them. A worker that uses it starts their connectors.", t.Name)
		}
		// A generation has only small topics, and does not know their roles.
		if !p.point.IsGeneration() && t.saved.Role != state.Schemas && t.saved.Role != state.ConnectOffsets {
			continue
		}
		p.options.Progress("reading the records of %s", t.Source)
		err := p.scan(ctx, t)
		if archive.IsGone(err) {
			t.Problem("The records of topic %s cannot be read: %v. Choose an older backup with --generation, or use --exclude.", t.Source, err)
			continue
		}
		if err == nil {
			err = p.planSchemaIDs(ctx, t)
		}
		if err != nil {
			return err
		}
		if len(t.schemaIDs) > 0 {
			t.Margin = 0 // Only its records show that a topic of a generation is the registry's.
		}
	}
	return nil
}

// scan reads all records of a topic.
func (p *Plan) scan(ctx context.Context, t *Topic) error {
	var records, size int64
	var lost damage
	oldest := time.Now().UnixMilli()
	t.schemaIDs = schemaIDs{}
	t.connectors = map[string]bool{}
	err := p.archive.Skipping(noteInto(&lost)).ReadRecords(ctx, p.point, t.filledPartitions(), func(_ state.PartitionID, r *record.Record) error {
		records++
		size += int64(len(r.Key) + len(r.Value))
		oldest = min(oldest, r.Timestamp)
		t.schemaIDs.add(r)
		t.addConnector(r)
		return nil
	})
	t.allowForLostSchemas(lost)
	if !t.createdEarlier && err == nil {
		t.damage = lost
	}
	if p.point.IsGeneration() {
		t.Records = records
		t.Bytes = size
		p.checkOldest(t, oldest)
	}
	return err
}

// measure estimates topics of a journal, and warns of their retention.
func (p *Plan) measure(ctx context.Context, topics []*Topic) error {
	sizes, err := p.archive.Journal.Sizes(ctx, p.point.Point)
	if err != nil {
		return err
	}
	samples := map[state.PartitionID]*Topic{}
	for _, t := range topics {
		largest := int64(0)
		ids := t.filledPartitions()
		t.Records = t.countOffsets()
		for _, id := range ids {
			t.Bytes += sizes[id]
			largest = max(largest, sizes[id])
		}
		if limit := p.retention(t, "retention.bytes"); limit >= 0 && largest > limit {
			t.Warn("Topic %s: a partition has about %d bytes, which is more than retention.bytes, so the brokers may delete its oldest records at once. "+
				"--config retention.bytes=-1 keeps them.", t.Name, largest)
		}
		switch expiry := p.expiry(t); {
		case len(ids) == 0 || expiry == 0:
		case p.point.Ended.UnixMilli() < expiry:
			reportExpiry(p, t, "the whole restore point is")
		default:
			samples[ids[0]] = t
		}
	}
	return p.sampleOldest(ctx, samples, sizes)
}

// sampleBytes is about how much of a partition is read to find its first batch.
const sampleBytes = 2 << 20

// errSampled ends a read that has given all that was wanted.
var errSampled = errors.New("all partitions are sampled")

// sampleOldest warns of the topics whose first batch is older than their retention. It reads one partition of each
// topic, because every further partition can cost another download.
func (p *Plan) sampleOldest(ctx context.Context, samples map[state.PartitionID]*Topic, sizes map[state.PartitionID]int64) error {
	heads := archive.Point{Header: p.point.Header, State: p.point.Clone()}
	from := map[state.PartitionID]kafka.Offset{}
	for id := range samples {
		head := heads.Partitions[id]
		if parts := sizes[id] / sampleBytes; parts > 1 {
			head.End = head.Start + max(1, (head.End-head.Start)/kafka.Offset(parts))
		}
		heads.Partitions[id] = head
		from[id] = head.Start
	}
	err := p.archive.Skipping(noteInto(&damage{})).Read(ctx, heads, from, func(id state.PartitionID, batches []byte) error {
		if first, err := record.ParseHeader(batches); err == nil && samples[id] != nil {
			p.checkOldest(samples[id], first.MaxTimestamp)
			delete(samples, id)
		}
		if len(samples) == 0 {
			return errSampled
		}
		return nil
	})
	if errors.Is(err, errSampled) {
		return nil
	}
	return err
}

func (p *Plan) checkOldest(t *Topic, oldest kafka.TimestampMs) {
	if oldest >= 0 && oldest < p.expiry(t) {
		reportExpiry(p, t, "its first records, from "+archive.FormatTime(time.UnixMilli(oldest))+", are")
	}
}

// countLoaded replaces measure if the target has nearly all the bytes. Its records are as old as the source's.
func (p *Plan) countLoaded(topics []*Topic) {
	for _, t := range topics {
		t.Records = t.countOffsets()
		if t.Records > 0 && p.point.Ended.UnixMilli() < p.expiry(t) {
			t.Warn("Topic %s: the restore point is older than retention.ms, so the brokers will delete all its records. barnabas cluster restore --config retention.ms=-1 keeps them.", t.Name)
		}
	}
}

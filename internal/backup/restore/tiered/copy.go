package tiered

import (
	"context"
	"crypto/sha256"
	"fmt"

	"golang.org/x/sync/errgroup"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// Transfer is one segment of the restored topic. It is a copy of source, or else has the content upload.
type Transfer struct {
	Segment remotelog.Segment
	source  *bucket.Manifest
	upload  remotelog.Upload
	// rebuilt, unless nil, replaces the indexes of source.
	rebuilt *remotelog.Indexes
}

// Transfers returns the segments that a planned partition gets in the target. Their ids are the same in every run
// whose plan has the same digest.
func (p *Partition) Transfers(target kafka.TopicIDPartition, digest string, now kafka.TimestampMs) (all []Transfer) {
	forTarget := func(s remotelog.Segment, contentID string) remotelog.Segment {
		s.Partition = target
		sum := sha256.Sum256(fmt.Append(nil, state.ID(target.ID), target.Partition, s.Start, contentID))
		s.ID = kafka.UUID(sum[:16])
		s.Broker = kafka.NoBroker
		s.EventTimestamp = now
		s.Custom = nil
		return s
	}
	for _, piece := range p.pieces {
		x := Transfer{Segment: forTarget(piece.manifest.Segment, piece.contentID()), source: piece.manifest, rebuilt: piece.rebuilt}
		if x.rebuilt != nil {
			x.Segment.TxnIndexEmpty = x.rebuilt.Txn == nil
		}
		all = append(all, x)
	}
	for _, m := range p.markers {
		all = append(all, Transfer{Segment: forTarget(m.segment, digest), upload: m.upload()})
	}
	return all
}

// Copier copies segments from one bucket to another. Several goroutines may use it.
type Copier struct {
	source, target *bucket.Bucket
	// requests limits the copies of all topics to its capacity.
	requests chan struct{}
	copied   func(bytes int)
}

// NewCopier returns a copier that runs up to parallelism copies at a time, and passes the size of each to copied.
func NewCopier(source, target *bucket.Bucket, parallelism int, copied func(bytes int)) *Copier {
	return &Copier{source: source, target: target, requests: make(chan struct{}, parallelism), copied: copied}
}

// Copy copies what an earlier run has not, and deletes what only an earlier plan had.
func (c *Copier) Copy(ctx context.Context, topic string, id state.ID, transfers []Transfer) error {
	present, err := listTopic(ctx, c.target, topic, id)
	if err != nil {
		return err
	}
	copying, running := errgroup.WithContext(ctx)
	copying.SetLimit(cap(c.requests))
	for _, x := range transfers {
		copying.Go(func() error {
			if present[bucket.NameOf(x.Segment)] != objectsPerSegment {
				if err := c.copySegment(running, x); err != nil {
					return err
				}
			}
			if x.source != nil {
				c.copied(int(x.Segment.Size))
			}
			return nil
		})
	}
	if err := copying.Wait(); err != nil {
		return err
	}
	for _, x := range transfers {
		delete(present, bucket.NameOf(x.Segment))
	}
	return deleteSegments(ctx, c.target, present)
}

func (c *Copier) copySegment(ctx context.Context, x Transfer) error {
	c.requests <- struct{}{}
	defer func() { <-c.requests }()
	switch target := c.target; {
	case x.source == nil:
		return target.Upload(ctx, x.Segment, x.upload, nil)
	case x.rebuilt != nil:
		return target.CopyLog(ctx, c.source, x.source, x.Segment, *x.rebuilt)
	default:
		return target.Copy(ctx, c.source, x.source, x.Segment)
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

// DeleteCopies deletes all segments of a topic id.
func DeleteCopies(ctx context.Context, b *bucket.Bucket, topic string, id state.ID) error {
	copies, err := listTopic(ctx, b, topic, id)
	if err != nil {
		return err
	}
	return deleteSegments(ctx, b, copies)
}

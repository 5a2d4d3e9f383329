package task

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/catalog"
)

// TopicState is what the cluster's metadata says about a partition.
type TopicState int8

// The states of a partition.
const (
	// Unknown is a partition that the image lacks, although no deletion was seen.
	Unknown TopicState = iota
	// Live is a partition that exists and keeps its remote segments.
	Live
	// Disabled has remote.storage.enable=false and remote.log.delete.on.disable=true.
	Disabled
	// Deleted is a partition that the image lacks, and whose topic's deletion was seen.
	Deleted
)

// Cluster is the cluster's metadata, as a sweep needs it.
type Cluster interface {
	// State does not block. It may be called under a lock.
	State(kafka.TopicIDPartition) TopicState
	// Refresh returns once State reflects all that the controller had committed before the call.
	Refresh(context.Context) error
}

// refreshLifetime is how long a sweep relies on a Refresh. It is shorter than reenableGrace.
const refreshLifetime = reenableGrace / 2

// Sweeper cleans up for a shard. One broker does so, but two do no harm.
type Sweeper struct {
	w       *Worker
	shard   *Shard
	cluster Cluster
	// complete has the unfinished uploads that have a manifest. It is owned by Sweep.
	complete map[kafka.UUID]bool

	mu      sync.Mutex
	unknown []kafka.TopicIDPartition // guarded by mu
	counts  Counts                   // guarded by mu
}

// NewSweeper returns the sweeper of a shard.
func (w *Worker) NewSweeper(shard *Shard, cluster Cluster) *Sweeper {
	return &Sweeper{w: w, shard: shard, cluster: cluster}
}

// Status returns the partitions with segments whose topic is unknown, and the deletions so far.
func (s *Sweeper) Status() ([]kafka.TopicIDPartition, Counts) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unknown, s.counts
}

// Sweep is the round that deletes one batch of the segments that no leader deletes.
func (s *Sweeper) Sweep(ctx context.Context) (time.Time, error) {
	if !s.shard.Ready() {
		return time.Time{}, remotelog.ErrNotReady
	}
	if err := s.shard.Loss(); err != nil {
		return time.Time{}, err
	}
	work := s.findImageWork()
	if err := s.markDeleted(ctx, work.deleted); err != nil {
		return time.Time{}, err
	}
	if len(work.disabled) > 0 {
		return s.w.o.Now(), s.sweepDisabled(ctx, work.disabled)
	}
	// Abandoned uploads come last: those that are kept must not fill the batch.
	sweep := s.plan(100 * 365 * abandonedAge)
	if len(sweep.Delete) == 0 {
		sweep = s.plan(abandonedAge)
	}
	doomed, err := s.withoutComplete(ctx, sweep.Delete)
	switch {
	case err != nil:
		return time.Time{}, err
	case len(doomed) > 0:
		return s.w.o.Now(), s.delete(ctx, doomed)
	case len(sweep.Finished) > 0:
		return s.w.o.Now(), s.recordPartitions(ctx, sweep.Finished, catalog.PartitionDeleteFinished)
	}
	return timeOf(min(sweep.Deadline, work.quietEnd)), s.noteUnknown(ctx, sweep.Unknown)
}

// imageWork is the cleanup that the cluster's metadata image calls for and that the catalog alone does
// not show: topics have been deleted, or their tiering has been turned off.
type imageWork struct {
	// deleted are the partitions of deleted topics that are not recorded as such.
	deleted []kafka.TopicIDPartition
	// disabled are all segments of one partition whose tiering is turned off, except those in a quiet
	// period. quietEnd is when the first of these periods ends, or catalog.Never.
	disabled []remotelog.Segment
	quietEnd kafka.TimestampMs
}

// findImageWork compares each partition of the catalog with its state in the metadata image.
func (s *Sweeper) findImageWork() (work imageWork) {
	now := s.w.nowMs()
	work.quietEnd = catalog.Never
	s.shard.read(func(c *catalog.Catalog) {
		for _, p := range c.Partitions() {
			switch state := s.cluster.State(p); {
			case state == Deleted && c.Deletion(p) == catalog.PartitionLive:
				work.deleted = append(work.deleted, p)
			case state == Disabled && len(work.disabled) == 0:
				due, quietEnd := s.w.withoutQuiet(c, c.All(p), now)
				work.disabled = due
				work.quietEnd = min(work.quietEnd, quietEnd)
			}
		}
	})
	return work
}

func (s *Sweeper) plan(uploadTimeout time.Duration) (sweep catalog.Sweep) {
	o := catalog.SweepOptions{
		Now: s.w.nowMs(), UploadTimeout: uploadTimeout,
		Exists: func(p kafka.TopicIDPartition) bool {
			state := s.cluster.State(p)
			return state == Live || state == Disabled
		},
	}
	s.shard.read(func(c *catalog.Catalog) {
		sweep = c.Sweep(o)
		due, quietEnd := s.w.withoutQuiet(c, sweep.Delete, o.Now)
		sweep.Delete = due
		sweep.Deadline = min(sweep.Deadline, quietEnd)
	})
	return sweep
}

// markDeleted records the deletion in the metadata topic, for a later leader that has not seen it.
func (s *Sweeper) markDeleted(ctx context.Context, partitions []kafka.TopicIDPartition) error {
	return s.recordPartitions(ctx, partitions, catalog.PartitionDeleteMarked, catalog.PartitionDeleteStarted)
}

func (s *Sweeper) recordPartitions(ctx context.Context, partitions []kafka.TopicIDPartition, states ...catalog.PartitionState) error {
	if len(partitions) == 0 {
		return nil
	}
	if err := s.w.checkProgress(ctx, s.shard); err != nil {
		return err
	}
	var values [][]byte
	for _, p := range partitions {
		for _, state := range states {
			value, err := catalog.EncodePartitionDeletion(p, state, s.w.o.Broker, s.w.nowMs())
			if err != nil {
				return err
			}
			values = append(values, value)
		}
	}
	return s.w.append(ctx, s.shard, values)
}

// sweepDisabled begins the deletion of all segments at once, so that it continues if tiering is
// turned on again. The image is refreshed after they were listed: if tiering is still off, none of
// them was uploaded after it was turned on again.
func (s *Sweeper) sweepDisabled(ctx context.Context, segments []remotelog.Segment) error {
	if err := s.w.checkProgress(ctx, s.shard); err != nil {
		return err
	}
	began := s.w.o.Now()
	fresh, cancel := context.WithTimeout(ctx, refreshLifetime)
	defer cancel()
	if err := s.cluster.Refresh(fresh); err != nil {
		return err
	}
	if s.cluster.State(segments[0].Partition) != Disabled || s.w.o.Now().Sub(began) > refreshLifetime {
		return nil
	}
	if err := s.w.record(fresh, s.shard, remotelog.DeleteStarted, segments...); err != nil {
		return err
	}
	batch := segments[:min(len(segments), catalog.MaxDeletions)]
	for i := range batch {
		batch[i].State = remotelog.DeleteStarted
	}
	return s.delete(ctx, batch)
}

// withoutComplete drops the unfinished uploads of live partitions that have a manifest. The record
// of their end may be lost, and then they hold the only copy. The partition's leader deletes them
// once finished segments cover them or they are below the log start.
func (s *Sweeper) withoutComplete(ctx context.Context, segments []remotelog.Segment) (doomed []remotelog.Segment, _ error) {
	complete := map[kafka.UUID]bool{}
	for _, segment := range segments {
		if segment.State != remotelog.CopyStarted || s.cluster.State(segment.Partition) != Live {
			doomed = append(doomed, segment)
			continue
		}
		var err error
		if !s.complete[segment.ID] {
			_, err = s.w.o.Bucket.Manifest(ctx, segment)
		}
		switch {
		case errors.Is(err, objectstore.ErrNotFound):
			doomed = append(doomed, segment)
		case err != nil:
			return nil, err
		default:
			complete[segment.ID] = true
		}
	}
	s.complete = complete
	return doomed, nil
}

func (s *Sweeper) delete(ctx context.Context, segments []remotelog.Segment) error {
	var deleted int
	err := s.w.checkProgress(ctx, s.shard)
	if err == nil {
		deleted, err = s.w.delete(ctx, s.shard, segments)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Add(deletionCounts(ctx, deleted, err))
	return err
}

// noteUnknown keeps the partitions that a current image lacks too.
func (s *Sweeper) noteUnknown(ctx context.Context, unknown []kafka.TopicIDPartition) error {
	if noted, _ := s.Status(); len(unknown) > 0 && !slices.Equal(unknown, noted) {
		if err := s.cluster.Refresh(ctx); err != nil {
			return fmt.Errorf("looking for topic %s: %w", unknown[0].Topic, err)
		}
		unknown = slices.DeleteFunc(unknown, func(p kafka.TopicIDPartition) bool { return s.cluster.State(p) != Unknown })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unknown = unknown
	return nil
}

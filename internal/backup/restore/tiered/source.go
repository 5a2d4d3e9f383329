package tiered

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// maxPartitions limits the partition numbers in the names of objects.
const maxPartitions = 1 << 20

// Segment is a segment of the source that has a manifest.
type Segment struct {
	name bucket.Name
	// manifest is nil if it cannot be read.
	manifest *bucket.Manifest
	// defect says why the segment cannot be restored, and names the object.
	defect error
	// badIndexes says why the indexes must be rebuilt, and names the object.
	badIndexes error
	// decoded is set once the indexes have been read without an error.
	decoded bool
	// rebuilt replaces bad indexes, for the pieces of one plan.
	rebuilt *remotelog.Indexes
}

// Topic is the segments of one topic id.
type Topic struct {
	name       string
	ID         kafka.UUID
	Partitions map[int32][]*Segment
	// LastUpload is the time of its newest upload.
	LastUpload kafka.TimestampMs
}

// listing is the sizes of a segment's objects. An absent object has none.
type listing map[bucket.Suffix]int64

// LogsWithoutManifest has the segments that have a log and no manifest.
type LogsWithoutManifest map[kafka.TopicIDPartition][]bucket.Name

// Options say where segments are read.
type Options struct {
	Source *bucket.Bucket
	// Topics limits the listing, unless it is empty.
	Topics []string
	// Parallelism limits the requests that run at a time. Progress may be called from any goroutine.
	Parallelism int
	Progress    func(format string, args ...any)
}

// ReadSource returns the topics whose names are wanted, by name. A name has several topics if it
// was deleted and created again.
func ReadSource(ctx context.Context, o Options, wanted func(topic string) bool) (map[string][]*Topic, LogsWithoutManifest, error) {
	listed, err := listSource(ctx, o, wanted)
	if err != nil {
		return nil, nil, err
	}
	withoutManifest := LogsWithoutManifest{}
	var segments []*Segment
	for name, sizes := range listed {
		// Without a manifest, the upload has not ended or the deletion has begun.
		if _, ok := sizes[bucket.ManifestSuffix]; ok {
			segments = append(segments, &Segment{name: name})
		} else if _, ok := sizes[bucket.LogSuffix]; ok {
			withoutManifest[name.Partition] = append(withoutManifest[name.Partition], name)
		}
	}
	var done atomic.Int64
	reading, running := errgroup.WithContext(ctx)
	reading.SetLimit(o.Parallelism)
	for _, s := range segments {
		reading.Go(func() error {
			o.Progress("reading manifest %d of %d", done.Add(1), len(segments))
			return s.read(running, o.Source, listed[s.name])
		})
	}
	if err := reading.Wait(); err != nil {
		return nil, nil, err
	}
	byName := map[string][]*Topic{}
	for _, s := range segments {
		if s.manifest == nil && errors.Is(s.defect, objectstore.ErrNotFound) {
			continue // deleted since the listing
		}
		p := s.name.Partition
		i := slices.IndexFunc(byName[p.Topic], func(t *Topic) bool { return t.ID == p.ID })
		if i < 0 {
			i = len(byName[p.Topic])
			byName[p.Topic] = append(byName[p.Topic], &Topic{name: p.Topic, ID: p.ID, Partitions: map[int32][]*Segment{}})
		}
		t := byName[p.Topic][i]
		t.Partitions[p.Partition] = append(t.Partitions[p.Partition], s)
		if s.manifest != nil {
			t.LastUpload = max(t.LastUpload, s.manifest.Segment.EventTimestamp)
		}
	}
	return byName, withoutManifest, nil
}

func listSource(ctx context.Context, o Options, wanted func(topic string) bool) (map[bucket.Name]listing, error) {
	begins := []string{""}
	if len(o.Topics) > 0 {
		begins = nil
	}
	for _, topic := range o.Topics {
		begins = append(begins, topic+"-")
	}
	listed := map[bucket.Name]listing{}
	for _, begin := range begins {
		for entry, err := range o.Source.List(ctx, begin) {
			if err != nil {
				return nil, err
			}
			name, suffix, ok := bucket.ParseName(entry.Key)
			if !ok || !wanted(name.Partition.Topic) || name.Partition.Partition >= maxPartitions {
				continue
			}
			if listed[name] == nil {
				listed[name] = listing{}
				o.Progress("listed %d segments", len(listed))
			}
			listed[name][suffix] = entry.Size
		}
	}
	return listed, nil
}

// segmentsOfPoint returns the segments that may belong to a restore point: those that it names, and those that
// continue them. Leader epochs alone cannot decide that. A broker that was set back to an older copy of its disk
// uses the same epochs again, so the store can have two segments with the same offsets and epochs, and different
// records.
func segmentsOfPoint(segments []*Segment, named []state.ID, saved state.Partition) []*Segment {
	isNamed := make(map[kafka.UUID]bool, len(named))
	for _, id := range named {
		isNamed[kafka.UUID(id)] = true
	}
	var lastUpload kafka.TimestampMs
	for _, s := range segments {
		if isNamed[s.name.ID] && s.manifest != nil {
			lastUpload = max(lastUpload, s.manifest.Segment.EventTimestamp)
		}
	}
	history := historyOf(saved)
	return slices.DeleteFunc(slices.Clone(segments), func(s *Segment) bool {
		if len(named) == 0 || isNamed[s.name.ID] || s.manifest == nil {
			return false
		}
		segment := s.manifest.Segment
		if segment.Last < saved.End {
			// The point covers these offsets with other segments, so this one is dropped if it has the point's
			// epochs. With other epochs it stays, because it shows that the history has changed since the point.
			return history.SharedEnd(segment) > segment.Last
		}
		return segment.EventTimestamp > 0 && segment.EventTimestamp < lastUpload
	})
}

func (s *Segment) read(ctx context.Context, source *bucket.Bucket, sizes listing) (err error) {
	s.manifest, err = source.ManifestOf(ctx, s.name)
	if err == nil && (sizes[bucket.LogSuffix] != s.manifest.ObjectSize(bucket.LogSuffix) || sizes[bucket.IndexesSuffix] != s.manifest.ObjectSize(bucket.IndexesSuffix)) {
		// The listing may be older than the upload.
		err = source.CheckSizes(ctx, s.manifest)
		if inspect.IsUnusable(err) && sizes[bucket.LogSuffix] == s.manifest.ObjectSize(bucket.LogSuffix) {
			s.badIndexes = err
			return nil
		}
	}
	if inspect.IsUnusable(err) {
		s.defect = err
		return nil
	}
	return err
}

package lostrecords

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/maphash"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/kafka"
)

// A source that has crashed can return without the last records that the backup had copied, and then give their
// offsets to other records. Those are below the promoted end, and only the source has them. So both logs are compared
// backward from that end, a window at a time, up to the last offset at which they have the same record.

const (
	// firstWindow is the number of offsets that are compared first. Each later window is windowGrowth times as large.
	firstWindow  = 16
	windowGrowth = 16
	// maxCompared limits the offsets of all windows that are in memory at a time.
	maxCompared = 1 << 20
)

// search is the comparison of one partition.
type search struct {
	*partition
	isCompacted bool
	// The next window ends at upper. Below lowest, one of the logs has no records.
	lowest, upper kafka.Offset
	// promoted has the hashes of the promoted records in the window.
	promoted map[kafka.Offset]uint64
	// matches is set when an offset has the same record in both logs, and differs when one has different records.
	matches, differs bool
	// unmatched is the lowest offset after the last match at which the source has a record that counts as
	// promoted, or kafka.NoOffset.
	unmatched kafka.Offset
}

// lowerDivergedEnds moves the end of each partition down to where the source's log leaves the promoted one.
func lowerDivergedEnds(ctx context.Context, o Options, topics []*topic, report *Report) error {
	searches, err := beginSearches(ctx, o.Cluster, topics)
	if err != nil {
		return err
	}
	open := slices.Clone(searches)
	for window := firstWindow; ; window = min(window*windowGrowth, maxCompared) {
		open = slices.DeleteFunc(open, func(s *search) bool { return s.matches || s.upper <= s.lowest })
		if len(open) == 0 {
			break
		}
		if err := compareWindows(ctx, o, open, kafka.Offset(max(firstWindow, min(window, maxCompared/len(open))))); err != nil {
			return err
		}
		// Compaction also removes records from one log and not from the other, so only different records are evidence.
		open = slices.DeleteFunc(open, func(s *search) bool { return s.isCompacted && !s.differs })
	}
	for _, s := range searches {
		if s.unmatched != kafka.NoOffset && (s.differs || !s.isCompacted) {
			report.note("From offset %d on, partition %s of the source has other records than those that were promoted, as after a crash that lost the end of its log. They are saved too.", s.unmatched, s.name)
			s.end.End = s.unmatched
		}
	}
	return nil
}

func beginSearches(ctx context.Context, cluster *inspect.Cluster, topics []*topic) (searches []*search, err error) {
	var names []client.TopicPartition
	for _, t := range topics {
		for _, p := range t.partitions[:min(t.Partitions, t.promoted.Partitions)] {
			if !p.end.Uncopied && p.end.End > p.end.Start {
				searches = append(searches, &search{partition: p, isCompacted: t.isCompacted, upper: min(p.end.End, p.stableEnd), unmatched: kafka.NoOffset})
				names = append(names, p.name)
			}
		}
	}
	starts, err := listOffsets(ctx, cluster, client.EarliestOffset, names)
	if err != nil {
		return nil, err
	}
	stableEnds, err := listOffsets(ctx, cluster, client.LatestOffset.ReadCommitted(), names)
	if err != nil {
		return nil, err
	}
	for _, s := range searches {
		s.lowest = max(s.start, s.end.Start, kafka.Offset(starts[s.name]))
		// A topic that was created again on the promoted cluster has nothing to compare.
		if kafka.Offset(stableEnds[s.name]) < s.end.End {
			s.upper = s.lowest
		}
	}
	return searches, nil
}

// compareWindows compares the next window of each search.
func compareWindows(ctx context.Context, o Options, searches []*search, window kafka.Offset) error {
	byName := map[client.TopicPartition]*search{}
	ranges := map[client.TopicPartition]inspect.Range{}
	for _, s := range searches {
		lower := max(s.lowest, s.upper-window)
		byName[s.name] = s
		ranges[s.name] = inspect.Range{Start: int64(lower), End: int64(s.upper)}
		s.upper = lower
		s.promoted = map[kafka.Offset]uint64{}
	}
	var hash maphash.Hash
	err := o.Cluster.Read(ctx, ranges, func(r *client.Record) error {
		byName[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}].promoted[kafka.Offset(r.Offset)] = hashOf(&hash, r)
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the last promoted records: %w", err)
	}
	// The records come in ascending order, so the result of the higher windows applies unless this one has a lower.
	unmatched := map[*search]kafka.Offset{}
	err = o.Source.Read(ctx, ranges, func(r *client.Record) error {
		s := byName[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}]
		offset := kafka.Offset(r.Offset)
		promoted, found := s.promoted[offset]
		if found && promoted == hashOf(&hash, r) {
			s.matches = true
			delete(unmatched, s)
			return nil
		}
		s.differs = s.differs || found
		isKnownLoss := !found && s.end.Lacks(offset, transactionalProducerOf(r))
		if _, hasLower := unmatched[s]; !hasLower && !isKnownLoss {
			unmatched[s] = offset
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("--source: %w", err)
	}
	for _, s := range searches {
		s.promoted = nil
		if offset, found := unmatched[s]; found {
			s.unmatched = offset
		}
	}
	return nil
}

// hashOf returns a hash of a record's timestamp, key, value and headers.
func hashOf(hash *maphash.Hash, r *client.Record) uint64 {
	var number [8]byte
	add := func(n int64, data []byte) {
		binary.LittleEndian.PutUint64(number[:], uint64(n))
		_, _ = hash.Write(number[:]) // A hash does not fail.
		_, _ = hash.Write(data)
	}
	hash.Reset()
	add(r.Timestamp.UnixMilli(), nil)
	add(int64(len(r.Key)), r.Key)
	add(int64(len(r.Value)), r.Value)
	for _, h := range r.Headers {
		add(int64(len(h.Key)), []byte(h.Key))
		add(int64(len(h.Value)), h.Value)
	}
	return hash.Sum64()
}

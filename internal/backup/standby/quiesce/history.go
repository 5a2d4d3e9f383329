package quiesce

import (
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/client"
)

// historyLength is how far back ReadActivity looks. It holds at least three writes with the longest awaited pause.
const historyLength = 4 * time.Minute

// offsets has the first offset with a timestamp at or after some time, for each partition that has one.
type offsets = map[client.TopicPartition]int64

// OffsetLister is the part of client.Admin that ReadActivity needs.
type OffsetLister interface {
	ListOffsets(context.Context, client.OffsetSpec, ...client.TopicPartition) (map[client.TopicPartition]int64, error)
}

// ReadActivity returns the times of the latest records in some partitions by topic, each at most a second late.
//
// It reads no record. A partition has a record between two times if its offsets for those times differ, so it
// halves each such span. That takes at most 257 requests to each broker, and about 30 if all topics are busy. The
// times are the records' timestamps, so it misses a producer that gives its records old ones.
func ReadActivity(ctx context.Context, admin OffsetLister, partitions []client.TopicPartition, now time.Time) (Activity, error) {
	h := history{admin: admin, found: Activity{}}
	first, err := h.boundAt(ctx, now.Add(-historyLength), partitions)
	if err != nil {
		return nil, err
	}
	recent := slices.Collect(maps.Keys(first.offsets))
	last, err := h.boundAt(ctx, now, recent)
	if err != nil {
		return nil, err
	}
	if err := h.search(ctx, first, last, recent); err != nil {
		return nil, err
	}
	for _, times := range h.found {
		slices.Reverse(times)
	}
	return h.found, nil
}

// history is one search. The times in found are in descending order.
type history struct {
	admin OffsetLister
	found Activity
}

// bound is one end of a span of time.
type bound struct {
	time    time.Time
	offsets offsets
}

func (h history) boundAt(ctx context.Context, at time.Time, partitions []client.TopicPartition) (bound, error) {
	if len(partitions) == 0 {
		return bound{time: at}, nil
	}
	listed, err := h.admin.ListOffsets(ctx, client.TimestampOffset(at), partitions...)
	return bound{time: at, offsets: listed}, err
}

// search adds the times within a span, beginning with the latest.
func (h history) search(ctx context.Context, from, to bound, partitions []client.TopicPartition) error {
	var written []client.TopicPartition
	for _, p := range partitions {
		first, hasFirst := from.offsets[p]
		next, hasNext := to.offsets[p]
		hasRecord := hasFirst && (!hasNext || next != first)
		if hasRecord && len(h.found[p.Topic]) < maxTimes {
			written = append(written, p)
		}
	}
	span := to.time.Sub(from.time)
	if len(written) == 0 || span <= resolution {
		for _, p := range written {
			h.found[p.Topic] = slices.Compact(append(h.found[p.Topic], to.time))
		}
		return nil
	}
	middle, err := h.boundAt(ctx, from.time.Add(span/2), written)
	if err != nil {
		return err
	}
	if err := h.search(ctx, middle, to, written); err != nil {
		return err
	}
	return h.search(ctx, from, middle, written)
}

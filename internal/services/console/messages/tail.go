package messages

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/services/console/backend"
)

const (
	// In each updateInterval a live tail reads at most tailBytes or tailRecords, and sends at most
	// tailMessages.
	tailBytes    = 16 << 20
	tailRecords  = 100_000
	tailMessages = 50
	// A tail that has been behind for this many intervals in a row skips to the end.
	maxIntervalsBehind = 12
	// maxTailTime frees the slot of a page that was left open.
	maxTailTime = 30 * time.Minute
)

func tail(r *backend.Request, q query) (any, error) {
	rd, err := openReader(r, q)
	if err != nil {
		return nil, err
	}
	defer rd.close()
	// The brokers collect records for a moment, so that a busy topic needs few fetches.
	if err := rd.connect(r, client.Properties{"fetch.min.bytes": "524288", "fetch.max.wait.ms": "100", "max.poll.records": "20000"}); err != nil {
		return nil, err
	}
	ends, err := rd.consumer.EndOffsets(r.Context(), rd.partitions...)
	if err == nil {
		err = rd.assign(ends)
	}
	if err != nil {
		return nil, err
	}
	stream, err := r.Stream(streamType)
	if err != nil {
		return nil, err
	}
	behind := 0
	for started := time.Now(); err == nil && time.Since(started) < maxTailTime; {
		// The first line tells the client that no later record will be missed.
		if err := send(stream, rd.progress); err != nil {
			return nil, err
		}
		var keptUp bool
		keptUp, err = rd.follow(r.Context())
		if keptUp {
			behind = 0
		} else {
			behind++
			if err == nil && behind >= maxIntervalsBehind {
				behind = 0
				err = rd.skipToEnd(r)
			}
		}
	}
	rd.progress.End = "budget"
	return nil, finish(stream, rd.progress, err)
}

// follow reads for one interval, and leaves its last matches in progress.
func (rd *reader) follow(parent context.Context) (keptUp bool, err error) {
	ctx, cancel := context.WithTimeout(parent, updateInterval)
	defer cancel()
	u := &rd.progress
	u.Messages = nil
	for before := *u; ctx.Err() == nil && u.Bytes-before.Bytes < tailBytes && u.Scanned-before.Scanned < tailRecords; {
		records, err := rd.consumer.Poll(ctx)
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return false, err
		}
		var matches []*client.Record
		for record := range records.All() {
			if parent.Err() == nil && rd.examine(parent, record) {
				matches = append(matches, record)
			}
		}
		u.Matched += int64(len(matches))
		slices.SortStableFunc(matches, func(a, b *client.Record) int { return a.Timestamp.Compare(b.Timestamp) })
		for _, record := range lastOf(matches) {
			u.Messages = append(u.Messages, rd.decoder.preview(parent, record))
		}
		slices.SortStableFunc(u.Messages, func(a, b *message) int { return cmp.Compare(a.TimestampMs, b.TimestampMs) })
		u.Messages = lastOf(u.Messages)
	}
	<-ctx.Done()
	// One fetch can be decoded and waiting without the tail being behind.
	var lag int64
	for _, p := range rd.partitions {
		n, _ := rd.consumer.CurrentLag(p)
		lag += n
	}
	return lag < tailRecords && lag*(u.Bytes/max(u.Scanned, 1)) < tailBytes, parent.Err()
}

func lastOf[T any](list []T) []T { return list[max(0, len(list)-tailMessages):] }

func (rd *reader) skipToEnd(r *backend.Request) error {
	ends, err := rd.consumer.EndOffsets(r.Context(), rd.partitions...)
	if err != nil {
		return err
	}
	for p, end := range ends {
		position, err := rd.consumer.Position(r.Context(), p)
		if err != nil {
			return err
		}
		rd.progress.Skipped += max(0, end-position)
	}
	return rd.assign(ends)
}

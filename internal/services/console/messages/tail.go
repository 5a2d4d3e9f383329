package messages

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// In each updateInterval a live tail polls until it has read tailBytes or tailRecords, or has tailMessages to send.
	tailBytes    = 16 << 20
	tailRecords  = 100_000
	tailMessages = 2000
	// A tail that has been behind for this many intervals in a row skips to the end.
	maxIntervalsBehind = 12
	// maxTailTime frees the slot of a page that was left open.
	maxTailTime = 30 * time.Minute
)

// follower is the reader of a live tail.
type follower struct {
	*reader
	// next has, for each assigned partition, the offset after those that have been counted, as records, or as absent, deleted or skipped.
	next map[client.TopicPartition]int64
	// waiting has the partitions that have had no leader since the tail began, with their leader epochs at that time.
	waiting   map[int32]int32
	allowance allowance
	tally     tally
	checkedAt time.Time
	// jumps are counted as absent until the starts of their logs are known.
	jumps []jump
	// behind counts the intervals in a row that have ended with a large backlog.
	behind int
}

func tail(r *backend.Request, q query) (any, error) {
	for _, offset := range q.Cursor {
		if offset < 0 {
			return nil, httpd.Errorf(400, "The offsets of a cursor must not be negative.")
		}
	}
	// A key's likely partitions change when partitions are added, so a tail reads all.
	if q.ExactKey != nil {
		q.ExactKey.LikelyPartitions = false
	}
	rd, err := openReader(r, q)
	if err != nil {
		return nil, err
	}
	defer rd.close()
	// The brokers collect records for a moment, so that a busy topic needs few fetches.
	if err := rd.connect(r, client.Properties{"fetch.min.bytes": "524288", "fetch.max.wait.ms": "100", "max.poll.records": "20000"}); err != nil {
		return nil, err
	}
	f := &follower{reader: rd, next: map[client.TopicPartition]int64{}, waiting: map[int32]int32{}, allowance: newAllowance(time.Now())}
	if err := f.begin(r); err != nil {
		return nil, err
	}
	stream, err := r.Stream(streamType)
	if err != nil {
		return nil, err
	}
	var sent update
	for started := time.Now(); err == nil && time.Since(started) < maxTailTime; {
		// The first line tells the client that no later record will be missed.
		sent = f.snapshot()
		if err := send(stream, sent); err != nil {
			return nil, err
		}
		sent.Messages = nil
		err = f.advance(r)
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, errRecreated) {
		// The last interval does not count. If it was cut short, a client that connects again reads it from the
		// cursor that it has. If the topic was created again, its records and offsets may be of either topic.
		return nil, finish(stream, sent, err)
	}
	rd.progress.End = "budget"
	if err == nil {
		rd.progress.StoppedBy = "time"
	}
	return nil, finish(stream, f.snapshot(), err)
}

// snapshot returns the progress with the place from which another request continues the tail.
func (f *follower) snapshot() update {
	u := f.progress
	u.Epochs = maps.Clone(f.waiting)
	u.Cursor = make(map[int32]int64, len(f.next))
	for p, offset := range f.next {
		u.Cursor[p.Partition] = offset
	}
	return u
}

// advance makes the progress that of the next interval.
func (f *follower) advance(r *backend.Request) error {
	f.allowance.earn(time.Now(), f.progress.Partial)
	earlierJumps := len(f.jumps)
	err := f.follow(r.Context())
	f.allowance.spend(len(f.progress.Messages))
	f.behind++
	if f.keepsUp() {
		f.behind = 0
	}
	if err == nil && f.behind >= maxIntervalsBehind {
		f.behind = 0
		err = f.skipToEnd()
	}
	if time.Since(f.checkedAt) < leaderInterval {
		return cmp.Or(err, f.explainJumps(r, f.jumps[earlierJumps:]))
	}
	return cmp.Or(f.checkPartitions(r), err)
}

// follow reads for one interval, and leaves its matches in progress: all, or the last that the allowance has room for.
func (f *follower) follow(parent context.Context) error {
	ctx, cancel := context.WithTimeout(parent, updateInterval)
	defer cancel()
	u := &f.progress
	u.Messages = nil
	room := f.allowance.room()
	before := *u
	hasBudget := func() bool {
		return u.Bytes-before.Bytes < tailBytes && u.Scanned-before.Scanned < tailRecords && len(u.Messages) < tailMessages
	}
	for len(f.next) > 0 && ctx.Err() == nil && hasBudget() {
		records, err := f.poll(ctx)
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		err = f.take(parent, records, room)
		slices.SortStableFunc(u.Messages, func(a, b *message) int { return cmp.Compare(a.TimestampMs, b.TimestampMs) })
		u.Messages = u.Messages[max(0, len(u.Messages)-room):]
		if err != nil {
			return err
		}
	}
	<-ctx.Done()
	return parent.Err()
}

// keepsUp reports whether one interval can read the backlog. One fetch can be decoded and waiting without the tail being behind.
func (f *follower) keepsUp() bool {
	var lag int64
	for p := range f.next {
		n, _ := f.consumer.CurrentLag(p)
		lag += n
	}
	return lag < tailRecords && lag*(f.progress.Bytes/max(f.progress.Scanned, 1)) < tailBytes
}

// take filters and counts the records of one poll, and adds its last matches, at most room, to the progress.
func (f *follower) take(ctx context.Context, records client.Records, room int) error {
	type passed struct {
		*client.Record
		filterResult
	}
	u := &f.progress
	var matches []passed
	// A slow filter falls behind within one poll.
	deadline := time.Now().Add(maxIntervalsBehind * updateInterval)
	late := false
	for record := range records.All() {
		u.Absent-- // its offset is added below
		late = late || (u.Scanned%recordsPerClockCheck == 0 && time.Now().After(deadline))
		if late || ctx.Err() != nil || f.filter.err() != nil {
			u.Skipped++
		} else if v := f.examine(ctx, record); v.matches {
			matches = append(matches, passed{Record: record, filterResult: v})
		} else {
			u.note(&f.tally, record, v)
		}
	}
	f.noteJumps(records)
	f.moveTo(records.NextOffsets())
	u.Matched += int64(len(matches))
	slices.SortStableFunc(matches, func(a, b passed) int { return a.Timestamp.Compare(b.Timestamp) })
	for i, m := range matches {
		if i >= len(matches)-room {
			preview := f.decoder.preview(ctx, m.Record)
			u.Messages = append(u.Messages, preview)
			m.filterResult = m.withProblemOf(preview)
		}
		u.note(&f.tally, m.Record, m.filterResult)
	}
	u.problems = u.counted(f.tally)
	return f.filter.err()
}

// moveTo counts the offsets up to the consumer's new positions as absent.
func (f *follower) moveTo(positions map[client.TopicPartition]client.OffsetAndMetadata) {
	u := &f.progress
	for p, next := range positions {
		if next.Offset < f.next[p] {
			f.checkedAt = time.Time{} // the topic may have been created again
		}
		u.Absent += next.Offset - f.next[p]
		f.next[p] = next.Offset
	}
	u.Absent = max(u.Absent, 0) // offsets go back after an unclean election
}

// skipToEnd gives up the backlog that the consumer knows of. It sends no request, so no broker that is down can stop it.
func (f *follower) skipToEnd() error {
	for p := range f.next {
		lag, _ := f.consumer.CurrentLag(p)
		if lag == 0 {
			continue
		}
		if err := f.consumer.Seek(p, f.next[p]+lag); err != nil {
			return err
		}
		f.progress.Skipped += lag
		f.next[p] += lag
	}
	return nil
}

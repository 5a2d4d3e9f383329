package messages

import (
	"context"
	"errors"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// One search stops at the first of these, or at scan.max.records.
	maxScannedBytes = 512 << 20
	maxScanTime     = 15 * time.Second

	updateInterval = 250 * time.Millisecond

	// Kafka reads only forwards, so a backward search reads windows, each before the last. One round
	// reads a window of some partitions. These bound a round's offsets, its estimated bytes, and the
	// previews that wait for the end of their window.
	maxRoundOffsets  = 100_000
	maxRoundBytes    = 32 << 20
	maxRoundPreviews = 4000
)

var errBudget = errors.New("the search has used its budget")

// span is what a search has still to read of a partition.
type span struct {
	partition client.TopicPartition
	low, high int64 // high is exclusive
	// started is true once reachedMs is the timestamp of the last record in the search's direction.
	started   bool
	reachedMs int64
}

// window is a range of a span that is being read.
type window struct {
	*span
	from, to int64
	// A backward search sees the matches in the wrong order, so they wait here.
	matches []*message
	firstMs *int64
}

type searcher struct {
	*reader
	spans      []*span
	selection  *selection
	maxRecords int64
	// report sends progress, and lastReport is when it last did.
	report     func() error
	lastReport time.Time
}

func search(r *backend.Request, q query) (any, error) {
	if !slices.Contains([]string{"", "newest", "oldest", "offset", "time"}, q.From) || q.Offset < 0 || q.TimeMs < 0 {
		return nil, httpd.Errorf(400, "from must be newest, oldest, offset or time, and an offset or time must not be negative.")
	}
	rd, err := openReader(r, q)
	if err != nil {
		return nil, err
	}
	defer rd.close()
	s := &searcher{reader: rd, maxRecords: r.ScanRecords, selection: newSelection(rd.Limit, q.From == "" || q.From == "newest")}
	// A short wait keeps a fetch at the end of one partition from delaying the next window.
	if err := rd.connect(r, client.Properties{"fetch.max.wait.ms": "20", "max.partition.fetch.bytes": "262144", "max.poll.records": "10000"}); err != nil {
		return nil, err
	}
	if err := s.plan(r); err != nil {
		return nil, err
	}
	stream, err := r.Stream(streamType)
	if err != nil {
		return nil, err
	}
	s.report = func() error { return send(stream, s.snapshot()) }
	s.lastReport = time.Now()
	ctx, cancel := context.WithTimeout(r.Context(), maxScanTime)
	defer cancel()
	if s.selection.backward {
		err = s.readBackward(ctx)
	} else {
		err = s.readForward(ctx)
	}
	s.progress.End = "complete"
	if errors.Is(err, errBudget) || errors.Is(err, context.DeadlineExceeded) {
		s.progress.End = "budget"
		err = nil
	}
	s.selection.changed = true
	return nil, finish(stream, s.snapshot(), err)
}

// plan finds the offsets to read.
func (s *searcher) plan(r *backend.Request) error {
	starts, err := s.consumer.BeginningOffsets(r.Context(), s.partitions...)
	if err != nil {
		return err
	}
	ends, err := s.consumer.EndOffsets(r.Context(), s.partitions...)
	var atTime map[client.TopicPartition]client.OffsetAndTimestamp
	if err == nil && s.From == "time" && s.Cursor == nil {
		times := map[client.TopicPartition]time.Time{}
		for _, p := range s.partitions {
			times[p] = time.UnixMilli(s.TimeMs)
		}
		atTime, err = s.consumer.OffsetsForTimes(r.Context(), times)
	}
	for _, p := range s.partitions {
		sp := &span{partition: p, low: starts[p], high: ends[p]}
		cursor, inCursor := s.Cursor[p.Partition]
		first, hasLater := atTime[p]
		switch {
		case s.Cursor != nil && !inCursor, s.Cursor == nil && s.From == "time" && !hasLater:
			continue
		case inCursor && s.selection.backward:
			sp.high = min(sp.high, cursor)
		case inCursor:
			sp.low = max(sp.low, cursor)
		case s.From == "offset":
			sp.low = max(sp.low, s.Offset)
		case hasLater:
			sp.low = max(sp.low, first.Offset)
		}
		if sp.low < sp.high {
			s.spans = append(s.spans, sp)
		}
	}
	return err
}

// snapshot returns the result so far with the cursor that belongs to it (invariant 2).
func (s *searcher) snapshot() update {
	u := s.progress
	if s.selection.changed {
		u.Messages = s.selection.merged()
		s.selection.changed = false
	}
	u.Cursor = map[int32]int64{}
	for _, sp := range s.spans {
		low := sp.low
		high := sp.high
		if offset, ok := s.selection.dropped[sp.partition.Partition]; ok && s.selection.backward {
			high = offset + 1
		} else if ok {
			low = offset
		}
		if low >= high {
			continue
		}
		u.Remaining += high - low
		u.Cursor[sp.partition.Partition] = low
		if s.selection.backward {
			u.Cursor[sp.partition.Partition] = high
		}
	}
	// A partition that has lost its leader keeps its place.
	for _, p := range u.Offline {
		if offset, ok := s.Cursor[p]; ok {
			u.Cursor[p] = offset
		}
	}
	if len(u.Cursor) == 0 {
		u.Cursor = nil
	}
	return u
}

func (s *searcher) wants(sp *span) bool {
	return sp.low < sp.high && (!sp.started || s.selection.wants(sp.partition.Partition, sp.reachedMs))
}

func (s *searcher) readForward(ctx context.Context) error {
	var windows []*window
	for _, sp := range s.spans {
		windows = append(windows, &window{span: sp, from: sp.low, to: sp.high})
	}
	return s.read(ctx, windows, func(w *window, record *client.Record) (more bool) {
		if s.examine(ctx, record) {
			s.selection.add(s.decoder.preview(ctx, record))
		}
		w.low = record.Offset + 1
		w.started = true
		w.reachedMs = record.Timestamp.UnixMilli()
		return s.wants(w.span)
	}, func(w *window) { w.low = w.to })
}

func (s *searcher) readBackward(ctx context.Context) error {
	for length := int64(s.Limit/max(len(s.spans), 1) + 1); ; length = min(4*length, maxRoundOffsets) {
		wanted := slices.DeleteFunc(slices.Clone(s.spans), func(sp *span) bool { return !s.wants(sp) })
		if len(wanted) == 0 {
			return nil
		}
		offsets := min(maxRoundOffsets, maxRoundBytes/(1+s.progress.Bytes/(1+s.progress.Scanned)))
		length = max(1, min(length, offsets/int64(len(wanted))))
		for round := range slices.Chunk(wanted, maxRoundPreviews/min(int(length), s.Limit+1)) {
			if err := s.readRound(ctx, round, length); err != nil {
				return err
			}
		}
	}
}

// readRound reads the last offsets of each span.
func (s *searcher) readRound(ctx context.Context, spans []*span, length int64) error {
	var windows []*window
	for _, sp := range spans {
		windows = append(windows, &window{span: sp, from: max(sp.low, sp.high-length), to: sp.high})
	}
	return s.read(ctx, windows, func(w *window, record *client.Record) (more bool) {
		if w.firstMs == nil {
			w.firstMs = new(record.Timestamp.UnixMilli())
		}
		if s.examine(ctx, record) {
			// One match beyond the limit is enough for the selection to note where it stopped.
			if len(w.matches) > s.Limit {
				w.matches = slices.Delete(w.matches, 0, 1)
			}
			w.matches = append(w.matches, s.decoder.preview(ctx, record))
		}
		return true
	}, func(w *window) {
		for _, m := range slices.Backward(w.matches) {
			s.selection.add(m)
		}
		w.high = w.from
		w.matches = nil
		if w.firstMs != nil {
			w.started = true
			w.reachedMs = *w.firstMs
		}
	})
}

// read passes the records of each window to visit until that returns false, or else calls complete
// at the end of the window.
func (s *searcher) read(ctx context.Context, windows []*window, visit func(*window, *client.Record) bool, complete func(*window)) error {
	open := map[client.TopicPartition]*window{}
	from := map[client.TopicPartition]int64{}
	for _, w := range windows {
		open[w.partition] = w
		from[w.partition] = w.from
	}
	err := errors.Join(s.assign(from), s.consumer.Resume(s.consumer.Paused()...))
	leave := func(w *window) {
		delete(open, w.partition)
		err = errors.Join(err, s.consumer.Pause(w.partition))
	}
	for err == nil && len(open) > 0 {
		var records client.Records
		records, err = s.consumer.Poll(ctx)
		next := records.NextOffsets()
		// The position also moves past transaction markers and compacted offsets.
		completeIfPassed := func(p client.TopicPartition) {
			if w := open[p]; w != nil && next[p].Offset >= w.to {
				complete(w)
				leave(w)
			}
		}
		for p, list := range records.Partitions() {
			for _, record := range list {
				w := open[p]
				if w == nil || record.Offset >= w.to {
					break
				}
				if stop := s.checkBudget(ctx); stop != nil {
					return stop
				}
				if !visit(w, record) {
					leave(w)
				}
			}
			completeIfPassed(p) // before the next partition can use up the budget
		}
		for p := range next {
			completeIfPassed(p)
		}
		if err == nil && time.Since(s.lastReport) >= updateInterval {
			err = s.report()
			s.lastReport = time.Now()
		}
	}
	return err
}

func (s *searcher) checkBudget(ctx context.Context) error {
	if s.progress.Scanned >= s.maxRecords || s.progress.Bytes >= maxScannedBytes {
		return errBudget
	}
	return ctx.Err()
}

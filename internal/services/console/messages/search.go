package messages

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/services/console/backend"
)

const (
	// One search stops at the first of these, or at scan.max.records.
	maxScannedBytes = 512 << 20
	maxScanTime     = 15 * time.Second

	updateInterval = 250 * time.Millisecond
	// recordsPerClockCheck keeps progress coming while a slow filter works through one poll.
	recordsPerClockCheck = 64

	// notStarted is the cursor of a partition that has had no leader since the first page.
	notStarted = -1

	// Kafka reads only forwards, so a backward search reads windows, each before the last. One round
	// reads a window of some partitions. These bound a round's offsets, its estimated bytes, and the
	// previews that wait for the end of their window.
	maxRoundOffsets  = 100_000
	maxRoundBytes    = 32 << 20
	maxRoundPreviews = 4000
)

// budgetError names the budget that a search has used up.
type budgetError string

func (e budgetError) Error() string { return "the search has reached its limit of " + string(e) }

// span is what a search has still to read of a partition.
type span struct {
	partition client.TopicPartition
	low, high int64 // high is exclusive
	// length is high - low at the start, and passed counts the records that have left the span since.
	length int64
	passed tally
	// started is true once reachedMs is the timestamp of the last record in the search's direction.
	started   bool
	reachedMs int64
	// gaps are the offsets that a restore has left unused. They do not count toward the length of a window.
	gaps offsetgap.Partition
}

// window is a range of a span that is being read.
type window struct {
	*span
	from, to int64
	// A backward search sees the matches in the wrong order, so they wait here.
	// Until then, a match's count is of the window's records up to and including it.
	matches []*match
	read    tally
	firstMs *int64
}

// within returns the records before the end of the window, and none if the window is nil.
func (w *window) within(records []*client.Record) []*client.Record {
	if w == nil {
		return nil
	}
	end, _ := slices.BinarySearchFunc(records, w.to, func(r *client.Record, offset int64) int { return cmp.Compare(r.Offset, offset) })
	return records[:end]
}

type searcher struct {
	*reader
	spans      []*span
	selection  *selection
	lookahead  *lookahead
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
	if err := rd.requireLeader(); err != nil {
		return nil, err
	}
	s := &searcher{reader: rd, maxRecords: r.ScanRecords, selection: newSelection(rd.Limit, q.From == "" || q.From == "newest")}
	s.lookahead, err = newLookahead(rd, availableJudges())
	if err != nil {
		return nil, err
	}
	// A short wait keeps a fetch at the end of one partition from delaying the next window.
	if err := rd.connect(r, client.Properties{"fetch.max.wait.ms": "20", "max.partition.fetch.bytes": "262144", "max.poll.records": "10000"}); err != nil {
		return nil, err
	}
	if err := s.plan(r); err != nil {
		return nil, err
	}
	// Only a fetch needs the right to read, and with nothing to read there is none.
	if len(s.spans) == 0 && r.Denies(r.Context(), s.topic, kmsg.ACLOperationRead) {
		return nil, httpd.Errorf(403, "You may not read the topic %q.", s.topic)
	}
	stream, err := r.Stream(streamType)
	if err != nil {
		return nil, err
	}
	s.report = func() error { return send(stream, s.snapshot()) }
	s.progress.RecordLimit = s.maxRecords
	s.lastReport = time.Now()
	ctx, cancel := context.WithTimeout(r.Context(), maxScanTime)
	defer cancel()
	if s.selection.backward {
		err = s.readBackward(ctx)
	} else {
		err = s.readForward(ctx)
	}
	err = s.noteEnd(err)
	s.selection.changed = true
	return nil, finish(stream, s.snapshot(), err)
}

// noteEnd records why reading has ended, and returns err unless that is only a used budget.
func (s *searcher) noteEnd(err error) error {
	u := &s.progress
	if errors.Is(err, context.DeadlineExceeded) {
		err = budgetError("time")
	}
	if budget, ok := errors.AsType[budgetError](err); ok {
		u.End = "budget"
		u.StoppedBy = string(budget)
		return nil
	}
	u.End = "complete"
	if len(u.Unknown)+len(u.Unsearched) > 0 {
		u.End = "partial"
	}
	return err
}

// plan finds the offsets to read.
func (s *searcher) plan(r *backend.Request) error {
	if s.Cursor != nil {
		s.partitions = slices.DeleteFunc(s.partitions, func(p client.TopicPartition) bool { return s.isDone(p.Partition) })
		s.progress.Offline = slices.DeleteFunc(s.progress.Offline, s.isDone)
	}
	s.progress.lacksPartitions(s.progress.Offline, errNoLeader)
	starts, err := s.firstOffsets(r, s.consumer.BeginningOffsets, s.partitions...)
	if err != nil {
		return err
	}
	var highWatermarks map[client.TopicPartition]int64
	if s.Committed {
		highWatermarks = r.LeaderOffsets(r.Context(), []kmsg.MetadataResponseTopic{s.metadata}, kafka.TimestampLatest)
	}
	ends, err := s.consumer.EndOffsets(r.Context(), s.partitions...)
	if err != nil {
		return err
	}
	if s.Committed {
		s.progress.countUncommitted(highWatermarks, ends)
	}
	s.countDeleted(starts)
	times := map[client.TopicPartition]time.Time{}
	for _, p := range s.partitions {
		if _, continued := s.cursorOf(p); s.From == "time" && !continued {
			times[p] = time.UnixMilli(s.TimeMs)
		}
	}
	atTime, err := s.consumer.OffsetsForTimes(r.Context(), times)
	gaps := adminops.ReadGaps(r.Context(), r.Conn, s.metadata)
	for _, p := range s.partitions {
		sp := &span{partition: p, low: starts[p], high: ends[p], gaps: gaps.Of(p)}
		cursor, continued := s.cursorOf(p)
		first, hasLater := atTime[p]
		switch {
		case continued && s.selection.backward:
			sp.high = min(sp.high, cursor)
		case continued:
			sp.low = max(sp.low, cursor)
		case s.From == "offset":
			sp.low = max(sp.low, s.Offset)
		case hasLater:
			sp.low = max(sp.low, first.Offset)
		case s.From == "time":
			continue
		}
		sp.length = sp.high - sp.low
		if sp.length > 0 {
			s.spans = append(s.spans, sp)
		}
	}
	return err
}

// isDone reports whether the earlier pages of a continued search have read all of a partition.
func (s *searcher) isDone(partition int32) bool {
	_, ok := s.Cursor[partition]
	return !ok
}

func (s *searcher) cursorOf(p client.TopicPartition) (offset int64, continued bool) {
	offset, ok := s.Cursor[p.Partition]
	return offset, ok && offset != notStarted
}

// countDeleted counts the offsets that the last page had left to read and that are now before the start of their log.
func (s *searcher) countDeleted(starts map[client.TopicPartition]int64) {
	for p, start := range starts {
		cursor, continued := s.cursorOf(p)
		earlier, known := s.Starts[p.Partition]
		switch {
		case continued && !s.selection.backward:
			s.progress.Absent += max(0, start-cursor)
		case continued && known:
			s.progress.Absent += max(0, min(start, cursor)-earlier)
		}
	}
	if !s.selection.backward {
		return
	}
	s.progress.Starts = map[int32]int64{}
	for _, p := range s.progress.Offline {
		if earlier, known := s.Starts[p]; known {
			s.progress.Starts[p] = earlier
		}
	}
	for p, start := range starts {
		s.progress.Starts[p.Partition] = start
	}
}

// countUncommitted notes how far the partitions reach beyond the ends that a search for committed records has.
func (u *update) countUncommitted(highWatermarks, ends map[client.TopicPartition]int64) {
	var count int64
	for p, end := range ends {
		high, known := highWatermarks[p]
		if !known {
			u.Uncommitted = nil
			u.Lacks("how much open transactions hide", errSilentLeader)
			return
		}
		count += max(0, high-end)
	}
	u.Uncommitted = &count
}

// snapshot returns the result so far with the cursor and the counts that belong to it (invariants 2 and 4).
func (s *searcher) snapshot() update {
	u := s.progress
	if s.selection.changed {
		u.Messages = s.selection.merged()
		s.selection.changed = false
	}
	u.Cursor = map[int32]int64{}
	var total tally
	for _, sp := range s.spans {
		low, high, passed := s.unread(sp)
		total = total.plus(passed)
		u.Absent += sp.length - (high - low) - passed.records
		if low >= high {
			continue
		}
		u.Remaining += high - low
		u.Cursor[sp.partition.Partition] = low
		if s.selection.backward {
			u.Cursor[sp.partition.Partition] = high
		}
	}
	u.problems = u.counted(total)
	more := len(u.Cursor) > 0
	for _, p := range u.Offline {
		// A partition that has lost its leader keeps its place. One that never had one is tried with each further page.
		if offset, ok := s.Cursor[p]; ok && offset != notStarted {
			u.Cursor[p] = offset
		} else if more {
			u.Cursor[p] = notStarted
		}
	}
	if len(u.Cursor) == 0 {
		u.Cursor = nil
	}
	return u
}

// unread returns the offsets of a span that the next page has to read, and the tally of the others.
func (s *searcher) unread(sp *span) (low, high int64, passed tally) {
	first, dropped := s.selection.dropped[sp.partition.Partition]
	switch {
	case !dropped:
		return sp.low, sp.high, sp.passed
	case s.selection.backward:
		return sp.low, first.offset + 1, first.before
	}
	return first.offset, sp.high, first.before
}

// consider counts a record and its filter result in t. It returns the record's preview if it matches.
func (s *searcher) consider(ctx context.Context, record *client.Record, v filterResult, t *tally) (m *message) {
	s.count(record, v)
	if v.matches {
		m = s.decoder.preview(ctx, record)
		v = v.withProblemOf(m)
	}
	s.progress.note(t, record, v)
	return m
}

func (s *searcher) wants(sp *span) bool {
	return sp.low < sp.high && (!sp.started || s.selection.wants(sp.partition.Partition, sp.reachedMs))
}

func (s *searcher) readForward(ctx context.Context) error {
	var windows []*window
	for _, sp := range s.spans {
		windows = append(windows, &window{span: sp, from: sp.low, to: sp.high})
	}
	return s.read(ctx, windows, func(w *window, record *client.Record, v filterResult) (more bool) {
		before := w.passed
		if m := s.consider(ctx, record, v, &w.passed); m != nil {
			s.selection.add(&match{message: m, before: before})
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
		from := int64(sp.gaps.Back(kafka.Offset(sp.high), length))
		windows = append(windows, &window{span: sp, from: max(sp.low, from), to: sp.high})
	}
	return s.read(ctx, windows, func(w *window, record *client.Record, v filterResult) (more bool) {
		if w.firstMs == nil {
			w.firstMs = new(record.Timestamp.UnixMilli())
		}
		if m := s.consider(ctx, record, v, &w.read); m != nil {
			// One match beyond the limit is enough for the selection to note where it stopped.
			if len(w.matches) > s.Limit {
				w.matches = slices.Delete(w.matches, 0, 1)
			}
			w.matches = append(w.matches, &match{message: m, before: w.read})
		}
		return true
	}, func(w *window) {
		w.passed = w.passed.plus(w.read)
		for _, m := range slices.Backward(w.matches) {
			m.before = w.passed.minus(m.before)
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
func (s *searcher) read(ctx context.Context, windows []*window, visit func(*window, *client.Record, filterResult) bool, complete func(*window)) error {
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
		records, err = s.poll(ctx)
		next := records.NextOffsets()
		// The position also moves past transaction markers and compacted offsets.
		completeIfPassed := func(p client.TopicPartition) {
			if w := open[p]; w != nil && next[p].Offset >= w.to {
				complete(w)
				leave(w)
			}
		}
		for p, list := range records.Partitions() {
			w := open[p]
			list = w.within(list)
			s.lookahead.start(list)
			for i, record := range list {
				if stop := s.beforeRecord(ctx); stop != nil {
					return stop
				}
				if !visit(w, record, s.lookahead.resultAt(ctx, i, s.progress.Scanned >= lookaheadAfter)) {
					leave(w)
					break
				}
			}
			completeIfPassed(p) // before the next partition can use up the budget
		}
		s.lookahead.start(nil)
		for p := range next {
			completeIfPassed(p)
		}
		if err == nil {
			err = s.reportIfDue()
		}
	}
	return err
}

func (s *searcher) reportIfDue() error {
	if time.Since(s.lastReport) < updateInterval {
		return nil
	}
	err := s.report()
	s.lastReport = time.Now()
	return err
}

// beforeRecord returns an error if the search must not examine another record.
func (s *searcher) beforeRecord(ctx context.Context) error {
	switch {
	case s.progress.Scanned >= s.maxRecords:
		return budgetError("records")
	case s.progress.Bytes >= maxScannedBytes:
		return budgetError("bytes")
	case ctx.Err() != nil:
		return ctx.Err()
	case s.filter.err() != nil:
		return s.filter.err()
	case s.progress.Scanned%recordsPerClockCheck == 0:
		return s.reportIfDue()
	}
	return nil
}

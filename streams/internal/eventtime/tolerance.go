package eventtime

import (
	"math"
	"slices"
)

// A lookup after a repartition gets the row of its record's time. But a record whose producer's clock is slow
// looks older than a row that was written for it. So if the key has no row at that time, the lookup takes the
// key's first later row within a tolerance (invariant 7). A table keeps the rows that later ones replace, so the
// task can apply those later rows before the record.
//
// Direct inputs that depend on the same table move ahead with its rows. Updates past the watermark bypass the
// cache, so that a restoration derives the same saved rows.

// Lookups says which rows a lookup after a repartition finds.
type Lookups struct {
	// ToleranceMs is how much later than its record the first row of a key may be. With 0, no later row counts.
	ToleranceMs int64
	// LiveLatest gives a live record the latest row of its key instead of the row of its time.
	LiveLatest bool
}

// MayLead notes that the rows of a table's input can be taken ahead of the records that look them up, together with
// the records of the tied inputs. Those include the input itself, and have to stay in time order with each other.
// hasRow reports true only if a lookup of a key would find a row now.
func (in *Input) MayLead(tied []*Input, hasRow func(key []byte) bool) {
	in.tied = tied
	in.hasRow = hasRow
	in.task.leading = append(in.task.leading, in)
}

// HidesRows reports whether a lookup by a record must ignore updates, and if so, those after which time. Updates
// up to the watermark count even for an older record: they were there before its upstream task read it.
func (t *Task) HidesRows(level int, timestampMs int64, hasRow bool) (afterMs int64, hides bool) {
	if t.config.Lookups.LiveLatest && t.liveness.live && hasRow {
		return 0, false
	}
	return max(timestampMs, t.watermark(level, nil)), true
}

// mayHaveOvertaken reports whether an older record may follow the first one of an ordered input and need a row that
// has been replaced. The writers' thread orders only what it has fetched, and one broker can respond after another.
// So for recent records the watermark of a task with such lookups moves only with checks.
func (in *Input) mayHaveOvertaken() bool {
	t := in.task
	return t.config.KeepsEarlier && (t.liveness.live || t.liveness.observed.UnixMilli()-in.headTime <= maxLiveLag.Milliseconds())
}

// LastTolerated returns the greatest timestamp of a later row that a record may find if its key has no row. In live
// input every row that has arrived is about as old as the record, whatever the clocks say. A record behind the watermark
// was sent no earlier than that.
func (t *Task) LastTolerated(timestampMs int64) int64 {
	tolerance := t.config.Lookups.ToleranceMs
	if t.liveness.live && tolerance > 0 {
		return math.MaxInt64
	}
	sentMs := max(timestampMs, t.watermark(0, nil))
	return sentMs + min(tolerance, math.MaxInt64-sentMs)
}

// follows reports whether a table's rows can be taken ahead of the input's records.
func (in *Input) follows(rows *Input) bool {
	return in.task.config.Lookups.ToleranceMs > 0 && rows.tied != nil && rows.Level >= in.Level && !slices.Contains(rows.tied, in)
}

// laterRows returns an input that goes first because a table may have the first row of a key within the tolerance of
// the first record of in, or nil. wait is true if more rows must be fetched to know that. Only the rows up to the listed
// end count, so the record does not wait for rows that are still to come.
//
// Each row that is taken early bypasses the cache and saves the row that it replaces, so none is taken without need.
func (in *Input) laterRows() (first *Input, wait bool) {
	key := in.records[0].Key
	for _, tb := range in.tables {
		if !tb.decoded || !in.follows(tb.Input) || tb.headTime-in.headTime > in.task.config.Lookups.ToleranceMs || tb.records[0].Offset >= tb.listedEnd {
			continue
		}
		complete := tb.indexRowsFor(in)
		buffered := tb.keys.mayHave(key, tb.NextOffset())
		if (!buffered && complete) || tb.hasRow(key) || tb.deletesVisibly(in) {
			continue
		}
		if !buffered && !tb.full && !tb.caughtUp {
			return nil, true
		}
		first = tb.Input
		for _, tied := range tb.tied {
			if tied.decoded && tied.comesBefore(first) {
				first = tied
			}
		}
		first = first.earlierRecord()
		if first != in {
			return first, false
		}
	}
	return nil, false
}

// indexRowsFor indexes the keys of the rows within the tolerance of a stream's first record, and reports whether those
// are all buffered.
func (tb table) indexRowsFor(stream *Input) (complete bool) {
	// The event times of the other rows are not known yet. They are their timestamps if that holds for the first.
	untilMs := int64(math.MaxInt64)
	if tb.records[0].Timestamp.UnixMilli() == tb.headTime {
		untilMs = stream.headTime + min(tb.task.config.Lookups.ToleranceMs, math.MaxInt64-stream.headTime)
	}
	return tb.keys.extend(tb.records, untilMs) || tb.position >= tb.listedEnd
}

// deletesVisibly reports whether the first row is a deletion that a lookup by the first record of a stream would not
// ignore. Taking it first could cost a result.
func (tb table) deletesVisibly(stream *Input) bool {
	return tb.records[0].Value == nil && tb.headTime <= max(stream.headTime, tb.task.watermark(stream.Level, tb.Input))
}

// leads reports whether the first record of an input is taken ahead of an older one that follows it.
func (in *Input) leads() bool {
	for _, rows := range in.task.leading {
		overtaken := func(stream *Input) bool {
			return stream.decoded && stream.headTime < in.headTime && stream.follows(rows) && stream.looksUp(rows)
		}
		if slices.Contains(rows.tied, in) && slices.ContainsFunc(in.task.inputs, overtaken) {
			return true
		}
	}
	return false
}

// countEarly raises the stream time to the records that were taken early, once the watermark has passed them all.
func (t *Task) countEarly() {
	if t.Ahead() {
		return
	}
	for _, in := range t.inputs {
		t.streamTime = max(t.streamTime, in.time)
	}
}

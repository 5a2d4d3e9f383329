package eventtime

import (
	"math"
	"slices"
	"time"

	"barnabas/client"
)

// delaySlack lets records that arrived at about the same time share a listing.
const delaySlack = 10 * time.Millisecond

// delay implements max.task.idle.ms for inputs that are merged with others. A fetched record waits for that long. Then
// the thread lists the ends of all such inputs, and the record is ready. An input does not count as caught up before
// its listed end is fetched. So the record is merged with every record that was written before the listing, however
// late the consumer learns of that one.
//
// Delaying a backlog would limit the throughput to one buffer per delay. So while a buffer is full, the delay counts
// from busySince instead of from each fetch, and only the first records after a pause in the input wait.
//
// Suppose that one input has a ready record with a timestamp far in the future, and another has steady traffic. The
// second input always has a record that is older and still waits, so the first record would never be taken. Two delays
// after it became ready, that record is therefore overdue. It then bypasses the waiting records that were written after
// it became ready.
type delay struct {
	inputs []*Input // those that are delayed
	// busySince is when records arrived after all delayed inputs were used up.
	busySince time.Time
	// readyAt is when a listing set the inputs' overdueEnd and newFrom. Later listings leave all three alone until
	// bypassNewRecords finds no overdue record, and resets readyAt to zero.
	readyAt time.Time
	listing bool // whether a listing is in progress
}

// inputDelay is an input's part of delay.
type inputDelay struct {
	applies bool
	// waiting lists the fetches that are not ready, and fetchedEnd is the offset after the last fetched record.
	waiting    []fetch
	fetchedEnd int64
	// waitFrom is the first offset that may not be processed yet, and with it no later record of the task.
	waitFrom int64
	// bypassFrom is the first offset that other inputs do not wait for, or 0 for none.
	bypassFrom int64
	// listedEnd must be fetched before the input counts as caught up.
	listedEnd int64
	// As of delay.readyAt, overdueEnd is the offset after the ready records, and newFrom the end of the partition. An
	// input that has started since has no known end, so nothing bypasses it.
	overdueEnd, newFrom int64
}

// fetch is the records of one fetch. at is zero until the thread's next round.
type fetch struct {
	firstOffset int64
	at          time.Time
}

func (d *inputDelay) noteFetch(records []*client.Record) {
	d.waiting = append(d.waiting, fetch{firstOffset: records[0].Offset})
	d.fetchedEnd = records[len(records)-1].Offset + 1
	d.waitFrom = d.firstWaiting()
}

func (d *inputDelay) firstWaiting() int64 {
	if len(d.waiting) == 0 {
		return math.MaxInt64
	}
	return d.waiting[0].firstOffset
}

// hasFetched reports whether the consumer's position has reached the listed end, which then no longer applies.
func (d *inputDelay) hasFetched(position int64) bool {
	if position >= d.listedEnd {
		d.listedEnd = 0
	}
	return d.listedEnd == 0
}

// bypassed reports whether the other inputs go on as if this one had no records.
func (in *Input) bypassed() bool {
	return in.delay.bypassFrom > 0 && len(in.records) > 0 && in.records[0].Offset >= in.delay.bypassFrom
}

// updateDelay starts a listing that is due, and lets overdue records go on.
func (t *Thread) updateDelay() {
	if t.config.MaxTaskIdle <= 0 {
		return
	}
	d := &t.delay
	now := t.host.Now()
	t.collectDelayed()
	for _, in := range d.inputs {
		waiting := in.delay.waiting
		for i := len(waiting) - 1; i >= 0 && waiting[i].at.IsZero(); i-- {
			waiting[i].at = now
		}
	}
	if !slices.ContainsFunc(d.inputs, func(in *Input) bool { return !in.task.Drained() }) {
		d.busySince = time.Time{}
	} else if d.busySince.IsZero() && slices.ContainsFunc(d.inputs, func(in *Input) bool { return len(in.delay.waiting) > 0 }) {
		d.busySince = now
	}
	if due, cutoff := t.nextDelayListing(now); !due.IsZero() && !due.After(now) {
		t.startDelayListing(cutoff)
	}
	if !d.readyAt.IsZero() && now.Sub(d.readyAt)/2 >= t.config.MaxTaskIdle+delaySlack {
		d.bypassNewRecords()
	}
}

func (t *Thread) collectDelayed() {
	t.delay.inputs = t.delay.inputs[:0]
	for _, task := range t.tasks {
		for _, in := range task.inputs {
			if in.delay.applies {
				t.delay.inputs = append(t.delay.inputs, in)
			}
		}
	}
}

// nextDelayListing returns when the next listing is due, or the zero time if none is. A listing that started now would
// make the records ready that have arrived until cutoff.
func (t *Thread) nextDelayListing(now time.Time) (due, cutoff time.Time) {
	d := &t.delay
	if d.listing || d.busySince.IsZero() {
		return due, cutoff
	}
	var oldest time.Time
	full := false
	for _, in := range d.inputs {
		full = full || in.full
		if waiting := in.delay.waiting; len(waiting) > 0 && (oldest.IsZero() || waiting[0].at.Before(oldest)) {
			oldest = waiting[0].at
		}
	}
	switch {
	case oldest.IsZero():
		return due, cutoff
	case full:
		return d.busySince.Add(t.config.MaxTaskIdle), now
	}
	return oldest.Add(t.config.MaxTaskIdle + delaySlack), now.Add(-t.config.MaxTaskIdle)
}

func (t *Thread) startDelayListing(cutoff time.Time) {
	var partitions []client.TopicPartition
	for _, in := range t.delay.inputs {
		partitions = append(partitions, in.partition())
	}
	t.delay.listing = true
	t.listEnds(partitions, func(ends map[client.TopicPartition]int64) {
		t.delay.listing = false
		t.collectDelayed()
		t.delay.markReady(cutoff, ends, t.host.Now())
	})
}

// markReady ends the wait of the records that have arrived until cutoff. It does nothing if ends lacks an input,
// because the listing has failed or a task has started since. The records then wait for the next listing.
func (d *delay) markReady(cutoff time.Time, ends map[client.TopicPartition]int64, now time.Time) {
	for _, in := range d.inputs {
		if _, listed := ends[in.partition()]; !listed {
			return
		}
	}
	for _, in := range d.inputs {
		of := &in.delay
		of.listedEnd = ends[in.partition()]
		of.waiting = slices.DeleteFunc(of.waiting, func(f fetch) bool { return !f.at.IsZero() && !f.at.After(cutoff) })
		of.waitFrom = of.firstWaiting()
		if d.readyAt.IsZero() {
			of.overdueEnd = min(of.fetchedEnd, of.firstWaiting())
			of.newFrom = of.listedEnd
		}
	}
	if d.readyAt.IsZero() {
		d.readyAt = now
	}
}

// bypassNewRecords lets the overdue records go on, by marking the newer records that still wait as bypassed. An input
// that has a backlog is never bypassed.
func (d *delay) bypassNewRecords() {
	overdue := slices.ContainsFunc(d.inputs, func(in *Input) bool { return in.hasRecordBefore(in.delay.overdueEnd) })
	for _, in := range d.inputs {
		of := &in.delay
		of.bypassFrom = 0
		noBacklog := in.caughtUp && !in.full
		if overdue && noBacklog && len(of.waiting) > 0 {
			of.bypassFrom = max(of.newFrom, of.firstWaiting(), 1)
		}
		// A record after the overdue ones became ready with a later listing, so the bypassed records may have
		// been written before it. It must not bypass them too, and waits until the overdue records are processed.
		of.waitFrom = of.firstWaiting()
		if in.hasRecordBefore(of.overdueEnd) {
			of.waitFrom = of.overdueEnd
		}
	}
	if !overdue {
		d.readyAt = time.Time{}
	}
}

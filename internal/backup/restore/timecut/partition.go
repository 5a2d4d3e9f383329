package timecut

import (
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// skewMs is how far a record's timestamp may be from the time of its append, and still stand for that time.
const skewMs = 15_000

// timeBounds are the times of an outage, as timestamps.
type timeBounds struct {
	// at is the requested time. The records that the later point adds to the base point were appended between
	// since and until.
	since, at, until kafka.TimestampMs
	// ahead is how far the clock of a partition's producer has been seen ahead of the backup's. A point shows that
	// if it has a record that is dated after the point itself.
	ahead kafka.TimestampMs
}

// cutPhase is what is known of the next batch of a partition.
type cutPhase int

const (
	// beforeTime holds while each batch is known to be from before the requested time.
	beforeTime cutPhase = iota
	// timeUnknown follows a batch whose timestamps cannot be the time of its append. A plausible timestamp of a
	// producer does not lead back to beforeTime. Only a batch that is certain to be from before the time does: one
	// with a broker's timestamp, or one that the round of the base point has seen.
	timeUnknown
	// producerAfterTime follows a batch that its producer has dated after the time.
	producerAfterTime
	// brokerAfterTime follows a batch that a broker has dated after the time. It is final.
	brokerAfterTime
)

// partitionCut finds where a log ended at the requested time, from the batches after the base point.
//
// The cut is a prefix of the log, of whole batches. A batch is appended after its last record is created,
// so none of its records was acknowledged before that. Markers and LogAppendTime have a broker's time,
// which decides all that precedes them. A producer's timestamp counts only while it is plausible: within
// the outage, and not far behind an earlier record. Suppose that a bad deployment replays old input, and
// copies its timestamps. Its output begins in the past and then passes through the outage, so the prefix
// must end at the first implausible record, and not continue at the next plausible one.
type partitionCut struct {
	id     state.PartitionID
	bounds timeBounds
	// saved is the partition in the base point, with extents that reach laterEnd.
	saved    state.Partition
	laterEnd kafka.Offset

	phase cutPhase
	// next is the offset after the last batch that was examined.
	next kafka.Offset
	// newest is the largest timestamp that was accepted as the time of an append. It begins at bounds.since.
	newest kafka.TimestampMs
	// firstLater is the timestamp of the first batch that is dated after the time, or zero.
	firstLater kafka.TimestampMs
	// end is the offset after the last batch that is restored.
	end kafka.Offset
	// ambiguous counts the records after end that may be from before the time. removed counts the offsets that may
	// be from before the time, and whose records retention or compaction had removed before the backup copied them.
	ambiguous, removed int64
	producers          map[kafka.ProducerID]*producerCut
}

// newPartitionCut returns nil if the later point does not continue the copy that the base point has.
func newPartitionCut(id state.PartitionID, base, later state.Partition, bounds timeBounds) *partitionCut {
	c := &partitionCut{id: id, bounds: bounds, saved: base, laterEnd: later.End, next: max(base.Start, base.End), producers: map[kafka.ProducerID]*producerCut{}}
	c.bounds.ahead = max(0, base.Progress.Newest-bounds.since, later.Progress.Newest-bounds.until)
	if reached := base.Progress.Reached; !reached.IsZero() {
		c.bounds.since = min(bounds.since, reached.UnixMilli())
	}
	c.newest = c.bounds.since
	if len(base.Extents) == 0 {
		c.skipTo(later.Start)
		c.saved.Start = c.next
		c.saved.Extents = later.Extents
	} else if len(later.Extents) == 0 || lastCopy(base) != lastCopy(later) {
		return nil
	}
	c.end = c.next
	c.resumeTransactions()
	return c
}

func lastCopy(p state.Partition) state.Copy { return p.Extents[len(p.Extents)-1].Copy }

// skipTo passes offsets that have no batch.
func (c *partitionCut) skipTo(offset kafka.Offset) {
	if offset > c.next && c.phase < producerAfterTime {
		c.removed += int64(offset - c.next)
	}
	c.next = max(c.next, offset)
}

// addBatches takes the next whole batches.
func (c *partitionCut) addBatches(batches []byte) error {
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		if h.Size > len(batches) {
			return record.ErrShort
		}
		if err := c.addBatch(h, batches[:h.Size]); err != nil {
			return err
		}
		batches = batches[h.Size:]
	}
	return nil
}

func (c *partitionCut) addBatch(h record.Header, batch []byte) error {
	if h.Count == 0 {
		c.skipTo(h.NextOffset())
		return nil
	}
	if c.firstLater == 0 && h.MaxTimestamp > c.bounds.at {
		c.firstLater = h.MaxTimestamp
	}
	if h.Attributes.IsTransactional() && !h.Attributes.IsControl() {
		c.openTransaction(h)
	}
	if h.Attributes.IsControl() {
		c.skipTo(h.BaseOffset)
		c.next = h.NextOffset()
		c.takeBrokerTime(h)
		return c.endTransaction(h, batch)
	}
	if c.phase == brokerAfterTime {
		return nil
	}
	times, err := timesOf(batch, c.bounds)
	if err != nil {
		return err
	}
	// Where in the batch compaction has removed records makes no difference to their count.
	c.skipTo(h.NextOffset() - kafka.Offset(times.count))
	c.next = h.NextOffset()
	if h.Attributes.TimestampType() == record.LogAppendTime {
		c.takeBrokerTime(h)
	} else {
		c.takeProducerTime(h, times)
	}
	return nil
}

// takeBrokerTime applies a marker or a batch with LogAppendTime. If it is dated up to the requested time, the cut
// gets it and all batches before it, also the ambiguous ones. Otherwise the cut is final.
func (c *partitionCut) takeBrokerTime(h record.Header) {
	if c.phase == brokerAfterTime || h.MaxTimestamp > c.bounds.at {
		c.phase = brokerAfterTime
		return
	}
	c.newest = max(c.newest, h.MaxTimestamp)
	c.include(h)
}

// include extends the cut over a batch that is from before the time, and so over all earlier ones.
func (c *partitionCut) include(h record.Header) {
	// The cut takes in transactional records only when it passes a later batch, such as their marker. If it ended
	// with records whose transaction is left out, the restored log would end with unused offsets.
	awaitsMarker := h.Attributes.IsTransactional() && !h.Attributes.IsControl()
	if !awaitsMarker || c.phase != beforeTime {
		c.end = h.NextOffset()
	}
	c.phase = beforeTime
	c.ambiguous = 0
}

// takeProducerTime applies a batch with CreateTime. A timestamp that is more than skewMs after the later point
// cannot be true, so it does not count as one after the requested time.
func (c *partitionCut) takeProducerTime(h record.Header, times batchTimes) {
	datedLater := times.newest > c.bounds.at && times.newest <= c.bounds.until+skewMs
	plausible := times.oldest >= c.newest-skewMs && times.newest <= c.bounds.at
	seenByBase := h.NextOffset() <= c.saved.Wanted
	ambiguous := times.count
	switch {
	case datedLater || c.phase == producerAfterTime:
		// The cut ends before this batch. But the clock of one producer may be ahead, so a record from here on
		// that is dated well before the time may really be from before it, and counts as ambiguous.
		c.phase = producerAfterTime
		ambiguous = times.wellBefore
	case seenByBase:
		// The round of the base point saw the log end above this batch, so it had been appended by then.
		c.include(h)
		return
	case plausible && c.phase == beforeTime:
		c.newest = max(c.newest, times.newest)
		c.include(h)
		return
	default:
		c.phase = timeUnknown
	}
	// The records of a transaction count from its marker on.
	if !h.Attributes.IsTransactional() {
		c.ambiguous += ambiguous
	}
}

// batchTimes sums up the timestamps of a batch.
type batchTimes struct {
	oldest, newest kafka.TimestampMs
	// count is the number of records. wellBefore counts those that are dated no more than skewMs before the outage,
	// and more than skewMs before the requested time once timeBounds.ahead is subtracted.
	count, wellBefore int64
}

func timesOf(batch []byte, bounds timeBounds) (times batchTimes, err error) {
	err = archive.EachRecord(batch, func(r *record.Record) error {
		if times.count == 0 {
			times.oldest = r.Timestamp
			times.newest = r.Timestamp
		}
		times.count++
		times.oldest = min(times.oldest, r.Timestamp)
		times.newest = max(times.newest, r.Timestamp)
		if r.Timestamp >= bounds.since-skewMs && r.Timestamp-bounds.ahead < bounds.at-skewMs {
			times.wellBefore++
		}
		return nil
	})
	return times, err
}

// added counts the offsets that the cut has beyond the base point.
func (c *partitionCut) added() int64 { return int64(c.end - max(c.saved.Start, c.saved.End)) }

// result returns the partition as it was at the requested time.
func (c *partitionCut) result() state.Partition {
	p := c.saved
	p.End = c.end
	p.Wanted = max(p.Wanted, c.end)
	p.Transactions = c.leftOut()
	p.Oldest = time.Time{}
	return p
}

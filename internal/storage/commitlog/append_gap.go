package commitlog

import (
	"math"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// nextOffset returns the offset that a leader gives to its next batch.
func (l *Log) nextOffset() kafka.Offset { return max(l.end, l.config.Load().MinNextOffset) }

// fillGap appends empty batches up to nextOffset. It is called when a batch has been accepted and before that is
// staged, so a refused batch leaves the log end where it was. After an error the log may have the first few.
//
// Each empty batch begins a segment. The log may already end with one, and kafka-go cannot parse a response that
// has two of them between records. Their timestamp is just below that of the accepted batch, so the new segment
// has the age of its first record, and that record has its largest timestamp.
func (l *Log) fillGap(epoch kafka.LeaderEpoch, now, batchTimestamp kafka.TimestampMs) error {
	r := l.env.getRun()
	defer l.env.putRun(r)
	timestamp := max(batchTimestamp, 0) - 1
	for next := l.nextOffset(); l.end < next; {
		if err := l.rollAt(l.end, now); err != nil {
			return err
		}
		last := min(next, l.end+math.MaxInt32) - 1
		filler := record.Batch(record.AppendEmpty(nil, l.end, last, timestamp))
		l.startRun(r, 0)
		r.header = filler.Header()
		r.hasState = false
		l.stage(r, filler, l.factsOf(r), epoch)
		if err := l.writeRun(r); err != nil {
			return err
		}
	}
	return nil
}

// endsGap reports whether a leader's batch is the last one of fillGap. It begins a segment on a follower too.
func (c *Config) endsGap(h *record.Header) bool {
	return h.NextOffset() == c.MinNextOffset && h.IsFiller()
}

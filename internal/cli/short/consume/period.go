package consume

import (
	"math"

	"barnabas/client"
)

// period compares timestamps with --since and --until (invariant 4).
//
// Kafka turns a time into the first offset whose timestamp is not before it. That is a safe start. It is no safe end:
// if the timestamps of a partition are not in order, as after a copy from several partitions, records of the period
// can come anywhere after it.
type period struct {
	sinceMs, untilMs int64
	// ends are those of the partitions at the start. Later records are new, whatever their timestamps say.
	ends map[client.TopicPartition]int64
}

func newPeriod(s selection, ends map[client.TopicPartition]int64) *period {
	p := &period{sinceMs: math.MinInt64, untilMs: math.MaxInt64, ends: ends}
	if !s.since.IsZero() {
		p.sinceMs = s.since.UnixMilli()
	}
	if !s.until.IsZero() {
		p.untilMs = s.until.UnixMilli()
	}
	return p
}

func (p *period) hasEnd() bool { return p.untilMs != math.MaxInt64 }

// includes reports whether a record is to be printed, as far as its timestamp decides.
func (p *period) includes(r *client.Record) bool {
	if ms := r.Timestamp.UnixMilli(); ms >= p.sinceMs && (ms < p.untilMs || !p.hasEnd()) {
		return true
	}
	return r.Offset >= p.ends[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}]
}

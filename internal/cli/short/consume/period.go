package consume

import (
	"math"

	"barnabas/client"
)

// The search for older records after the end of a period is short, since most topics have none.
const (
	// lookAheadOffsets are shared by the partitions, but each gets minLookAheadOffsets.
	lookAheadOffsets    = 10_000
	minLookAheadOffsets = 10
	lookAheadBytes      = 4 << 20
)

// period compares timestamps with --since and --until (invariant 4).
//
// Kafka turns a time into the first offset whose timestamp is not before it. If the timestamps of a partition are
// not in order, as after a copy from several partitions, the offsets between two such offsets can have older
// records, and records of the period can come after them.
type period struct {
	sinceMs, untilMs int64
	// ends are those of the partitions at the start. Later records are new, whatever their timestamps say.
	ends map[client.TopicPartition]int64
	// warn is nil after the first warning, and for a full scan, which misses nothing.
	warn func(format string, args ...any)
}

func newPeriod(s selection, ends map[client.TopicPartition]int64, warn func(format string, args ...any)) *period {
	p := &period{sinceMs: math.MinInt64, untilMs: math.MaxInt64, ends: ends}
	if !s.since.IsZero() {
		p.sinceMs = s.since.UnixMilli()
	}
	if !s.until.IsZero() {
		p.untilMs = s.until.UnixMilli()
	}
	if !s.fullScan {
		p.warn = warn
	}
	return p
}

func (p *period) hasEnd() bool { return p.untilMs != math.MaxInt64 }

// includes reports whether a record is to be printed, as far as its timestamp decides.
func (p *period) includes(r *client.Record) bool {
	if ms := r.Timestamp.UnixMilli(); ms >= p.sinceMs && (ms < p.untilMs || !p.hasEnd()) {
		return true
	}
	if r.Offset >= p.ends[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}] {
		return true
	}
	p.warnOfDisorder(r)
	return false
}

// warnOfDisorder names a record that is older than one before it.
func (p *period) warnOfDisorder(r *client.Record) {
	if p.warn == nil {
		return
	}
	effect := "Records from before --since are left out."
	if p.hasEnd() {
		effect = "Only records of the period are printed, but some may be missing. --full-scan finds all of them."
	}
	p.warn("The timestamps of partition %d are not in order, as at offset %d. %s", r.Partition, r.Offset, effect)
	p.warn = nil
}

// lookAhead warns if one of the next records after the spans is from before the end of the period. The records
// within the spans can be in perfect order although most of the period comes later.
func (p *period) lookAhead(s *scanner, read spans) {
	if p.warn == nil || !p.hasEnd() {
		return
	}
	length := int64(max(lookAheadOffsets/len(read), minLookAheadOffsets))
	next := spans{}
	for partition, sp := range read {
		next[partition] = span{from: sp.to, to: min(sp.to+length, p.ends[partition])}
	}
	var seenBytes int64
	visit := func(r *client.Record) (more bool) {
		if r.Timestamp.UnixMilli() < p.untilMs {
			p.warnOfDisorder(r)
		}
		seenBytes += memoryOf(r)
		return p.warn != nil && seenBytes < lookAheadBytes
	}
	_ = s.read(scan{spans: next, visit: visit}) // the output is written, and a failure only costs the warning
}

package record

import (
	"math"

	"barnabas/internal/protocol/kafka"
)

// acceptPlain checks the records of an uncompressed batch in which nothing is wrong, as most are, and
// returns their largest timestamp. It accepts nothing that validator.walk would refuse or renumber.
// If ok is false, walk finds the reason.
func acceptPlain(batch Batch, o *ValidateOptions) (highest kafka.TimestampMs, ok bool) {
	if batch.Codec() != None || batch.TimestampType() == LogAppendTime || batch.Count() <= 0 || batch.BaseOffset() != 0 {
		return 0, false
	}
	base := batch.BaseTimestamp()
	shortDeltasAllowed := o.allowsShortDeltas(base)
	highest = kafka.NoTimestamp
	s := plainScanner{rest: batch.Payload(), needsKey: o.Compacted}
	for len(s.rest) > 0 {
		if shortDeltasAllowed {
			if delta, found := s.skipShortRecords(); found {
				highest = max(highest, base+delta)
				continue
			}
		}
		delta, ok := s.skipRecord()
		if !ok {
			return 0, false
		}
		timestamp := base + delta
		if o.TimestampType == CreateTime && timestamp != kafka.NoTimestamp && o.outOfRange(timestamp) {
			return 0, false
		}
		highest = max(highest, timestamp)
	}
	return highest, s.count == int(batch.Count())
}

// allowsShortDeltas reports whether every timestamp that a short record can have is in range.
func (o *ValidateOptions) allowsShortDeltas(base kafka.TimestampMs) bool {
	if base < math.MinInt64/2 || base > math.MaxInt64/2 {
		return false // a sum or an age could overflow
	}
	const reach = shortLimit / 2
	return o.TimestampType != CreateTime || (!o.outOfRange(base-reach) && !o.outOfRange(base+reach))
}

// plainScanner passes over uncompressed records, and checks all but their timestamps.
type plainScanner struct {
	rest     []byte
	count    int // of the records passed, which is the offset delta that the next one must have
	needsKey bool
}

// skipRecord passes one record and returns its timestamp delta. ok is false if the record is invalid.
func (s *plainScanner) skipRecord() (timestampDelta int64, ok bool) {
	size, n := varint32(s.rest)
	if n <= 0 || size <= 0 || int(size) > len(s.rest)-n {
		return 0, false
	}
	var f bodyFields
	if skimBody(s.rest[n:][:size], &f) != nil || int(f.offsetDelta) != s.count || (s.needsKey && f.keySize < 0) {
		return 0, false
	}
	s.rest = s.rest[n:][size:]
	s.count++
	return f.timestampDelta, true
}

// skipShortRecords passes valid records that have no headers, and only numbers of one or two bytes.
// It returns their largest timestamp delta, and whether there was any. This is the inner loop of most
// Produce requests. It calls no function, so that its variables stay in registers.
func (s *plainScanner) skipShortRecords() (highestDelta int64, found bool) {
	b := s.rest
	start := 0
	highest := int32(math.MinInt32)
	for start+shortHead <= len(b) {
		head := b[start : start+shortHead]
		length, at := shortVarint(head, 0)
		end := start + at + int(length/2)
		if !isShortSize(length) || end > len(b) || b[end-1] != 0 { // the last byte counts the headers
			break
		}
		delta, at := shortVarint(head, at+1) // after the attributes
		offset, at := shortVarint(head, at)
		if delta|offset >= shortLimit || int(offset) != 2*s.count {
			break
		}
		key, at := shortVarint(head, at)
		at += start
		if isShortSize(key) {
			at += int(key / 2)
		} else if key != nullSize || s.needsKey {
			break
		}
		if at+2 > end {
			break
		}
		value, n := shortVarint(b[at:at+2], 0)
		if left := end - 1 - at - n; int(value) != 2*left && (value != nullSize || left != 0) {
			break
		}
		highest = max(highest, unzigzag32(delta))
		s.count++
		start = end
	}
	s.rest = b[start:]
	return int64(highest), start > 0
}

const (
	// shortHead is the most bytes that a short record has before its key.
	shortHead = 9
	// shortLimit is the least varint that has more than two bytes.
	shortLimit = 1 << 14
	// nullSize is the varint for the size -1.
	nullSize = 1
)

// shortVarint reads a varint of one or two bytes at b[at:], and returns it with the position after it.
// For a longer varint, u is at least shortLimit.
func shortVarint(b []byte, at int) (u uint32, next int) {
	if b[at] < 0x80 {
		return uint32(b[at]), at + 1
	}
	return uint32(b[at]) - 0x80 + uint32(b[at+1])<<7, at + 2
}

// isShortSize reports whether a result of shortVarint is complete and not negative. The size is then u/2.
func isShortSize(u uint32) bool { return u&(shortLimit|1) == 0 }

package cut

import (
	"maps"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Idle reports whether a producer is known to have had no transaction in PrepareCommit at some
// moment between a reading of the ends and the next. The first ends are reading 0.
type Idle func(producer kafka.ProducerID, reading int) bool

// version1Producer is a producer that uses transactions of version 1. The parts of its transactions have no common id,
// so a cut chooses one reading for the producer, and takes all parts whose markers are below that reading's ends.
type version1Producer struct {
	id kafka.ProducerID
	// logs are those in which it has parts.
	logs []*Log
	// reading is the earliest reading that may still separate its transactions.
	reading int
	// undecided is set once all readings have been rejected. reading is then the last one.
	undecided bool
}

// version1ProducersOf returns the producers that have committed a transaction of version 1 which is in no cut yet.
func version1ProducersOf(logs map[kafka.TopicPartition]*Log) []*version1Producer {
	found := map[kafka.ProducerID]*version1Producer{}
	for _, l := range logs {
		for _, producer := range l.Version1Producers() {
			found[producer] = &version1Producer{id: producer}
		}
	}
	for _, l := range logs {
		for producer := range l.parts {
			if v1 := found[producer]; v1 != nil {
				v1.logs = append(v1.logs, l)
			}
		}
	}
	return slices.Collect(maps.Values(found))
}

// Version1Producers returns the producers of the log's committed transactions of version 1 that are in no cut yet.
func (l *Log) Version1Producers() (producers []kafka.ProducerID) {
	for producer, parts := range l.parts {
		if slices.ContainsFunc(parts, (*part).isCommittedVersion1) {
			producers = append(producers, producer)
		}
	}
	return producers
}

func (p *part) isCommittedVersion1() bool { return p.Committed && !p.Version2 }

// endBy returns the end that a reading has found. For a partition that took no part in that reading, it returns the
// last end that was read before.
func (l *Log) endBy(reading int) kafka.Offset {
	if reading == 0 || len(l.LaterEnds) == 0 {
		return l.FirstEnd
	}
	return l.LaterEnds[min(reading, len(l.LaterEnds))-1]
}

// endAfter returns the next end that was read after a reading: that of the next reading if the partition took part in
// it, and otherwise End.
func (l *Log) endAfter(reading int) kafka.Offset {
	if reading < len(l.LaterEnds) {
		return l.LaterEnds[reading]
	}
	return l.End
}

// includeVersion1 includes a producer's transactions up to the earliest reading that separates them and that has all
// parts on which the cut depends. It reports whether it has added a part that can pull others into the cut.
//
// If there is no such reading, the producer is undecided. The cut then takes all its committed records, but only the
// positions whose markers are below the last reading and whose records it is sure to have. The other positions stay in
// the log for a later cut. A restored application may repeat output, but skips no input.
func (c *choice) includeVersion1(v1 *version1Producer) (added bool) {
	for !v1.undecided && (c.needsLaterReading(v1) || !v1.isSeparated(c.idle(v1.id, v1.reading))) {
		if v1.reading == c.lastReading {
			v1.undecided = true
		} else {
			v1.reading++
		}
	}
	hasOpenRecords := slices.ContainsFunc(v1.logs, func(l *Log) bool { return !l.HoldsPositions && !l.lastOf(v1.id).Committed })
	for _, l := range v1.logs {
		for _, p := range l.parts[v1.id] {
			if p.Included || !p.isCommittedVersion1() {
				continue
			}
			// Suppose that an offset commit has its marker, and the producer has an open part in another partition.
			// That part may be the output of the same transaction, whose marker is not written yet. A restore would
			// leave the output out, and the application would skip its input. So the position is left out (invariant
			// 3).
			//
			// A producer writes again only when all markers of its last transaction are written. So if it wrote to
			// this partition again after the marker, all records of that transaction are in the cut.
			undecidedPosition := v1.undecided && l.HoldsPositions
			mayLackOutput := undecidedPosition && !p.ProducerWroteAgain && hasOpenRecords
			switch {
			case mayLackOutput: // The position is left out.
			case p.Marker < l.endBy(v1.reading):
				c.include(l, p)
				added = true
			case v1.undecided && !l.HoldsPositions:
				// These records may belong to the same transaction as an included position, so they are included. But
				// they must not pull other transactions into the cut, as c.include would: they may have committed
				// after the readings, and such transactions may have records above the ends.
				p.Included = true
			}
		}
	}
	return added
}

// needsLaterReading reports whether the cut depends on a part that the producer's reading leaves out.
func (c *choice) needsLaterReading(v1 *version1Producer) bool {
	for _, l := range v1.logs {
		for _, p := range l.parts[v1.id] {
			if p.isCommittedVersion1() && p.Marker >= l.endBy(v1.reading) && c.dependsOn(l, p) {
				return true
			}
		}
	}
	return false
}

// isSeparated reports whether no transaction can have a part on each side of the producer's reading. idle says whether
// the producer was idle between this reading and the next.
//
// A reading takes time, so it can see the marker of a transaction in partition A and miss the one in partition B. But
// that transaction had committed when the reading ended. So its part in B began before the next reading, and a part
// that begins later belongs to another transaction. If all markers had been written by then, the part in B also ended
// before the next reading, and a part that ends later belongs to another transaction too. All markers had been written
// if the producer was idle in between, or if the reading saw its next part in A.
//
// Below, the first loop collects the logs that can be A, and the second tries each log as B.
func (v1 *version1Producer) isSeparated(idle bool) bool {
	// ended has the logs in which the reading has seen a marker of the producer. unconfirmed has those of them where
	// the other markers of that transaction may still have been unwritten at the next reading.
	var ended, unconfirmed []*Log
	for _, l := range v1.logs {
		before, next := v1.split(l)
		if before {
			ended = append(ended, l)
		}
		beganNextPart := next != nil && next.First < l.endBy(v1.reading)
		if before && !idle && !beganNextPart {
			unconfirmed = append(unconfirmed, l)
		}
	}
	for _, l := range v1.logs {
		_, next := v1.split(l)
		if next == nil || next.First >= l.endAfter(v1.reading) {
			continue
		}
		// This part began before the next reading. If it also ended before it, it can belong to any marker that the
		// reading saw in another log. Otherwise it can belong only to one whose other markers may have been pending.
		candidates := unconfirmed
		if next.Committed && next.Marker < l.endAfter(v1.reading) {
			candidates = ended
		}
		if slices.ContainsFunc(candidates, func(other *Log) bool { return other != l }) {
			return false
		}
	}
	return true
}

// split reports whether the producer has a part whose marker is below the reading, and returns its first other part, or nil.
func (v1 *version1Producer) split(l *Log) (before bool, next *part) {
	for _, p := range l.parts[v1.id] {
		if !p.Committed || p.Marker >= l.endBy(v1.reading) {
			return before, p
		}
		before = true
	}
	return before, nil
}

// describeUndecided names the topics and groups of the producers whose transactions no reading has separated.
func (c *choice) describeUndecided(producers []*version1Producer) (undecided state.Undecided) {
	for _, v1 := range producers {
		if !v1.undecided {
			continue
		}
		for id, l := range c.logs {
			for _, p := range l.parts[v1.id] {
				if !l.IsOffsetsTopic {
					undecided.AddTopic(id.Topic)
				}
				for key := range p.commits {
					undecided.AddGroup(key.Group)
				}
			}
		}
	}
	return undecided
}

package backup

import (
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// A reading is one pass over the ends of the topics that have had transactions of version 1. The readings stop when
// each producer has been absent from four listings of the transactions in PrepareCommit, or from up to 32 after a
// cut that failed. One reading is enough if nothing has moved. A cluster without version 1 has readings only in the
// backup's first round.

const (
	// A round reads the ends again until each producer has been idle in some listings of the transactions.
	// Their number rises to the most after an undecided cut, and falls by one after another.
	minIdleListings = 4
	maxIdleListings = 32
	// maxListings and readingsLimit end the readings in any case.
	maxListings   = 48
	readingsLimit = 2 * time.Second
	// The pause for markers that are being written doubles from the first value to the second.
	firstReadingPause = 2 * time.Millisecond
	lastReadingPause  = 64 * time.Millisecond
)

// readings is what an attempt has learned between its readings of the ends. The first ends are reading 0.
type readings struct {
	// committing has the producers that were in PrepareCommit after a reading, if the transactions were listed then.
	committing map[int]map[kafka.ProducerID]bool
	// visible has the producers of version 1 that a listing would have shown.
	visible map[kafka.ProducerID]bool
	// lastReading is the number of the newest reading.
	lastReading int
}

// idle implements cut.Idle.
func (r *readings) idle(producer kafka.ProducerID, reading int) bool {
	committing, listed := r.committing[reading]
	return listed && r.visible[producer] && !committing[producer]
}

// mayHaveVersion1 reports whether a partition takes part in the later readings. All do until the first cut.
func (r *round) mayHaveVersion1(p *partition) bool { return p.topic.hasVersion1 || r.idleListings == 0 }

// readLaterEnds reads the ends of the topics with transactions of version 1 several times, so that each
// producer is likely to be between two commits during one of the readings.
func (r *round) readLaterEnds(ctx context.Context) error {
	r.committing = map[int]map[kafka.ProducerID]bool{}
	if !slices.ContainsFunc(slices.Collect(r.copied), r.mayHaveVersion1) {
		return nil
	}
	deadline := r.now().Add(readingsLimit)
	pause := firstReadingPause
	// busy counts the listings in which each producer was committing, and busiest is the highest count.
	busy := map[kafka.ProducerID]int{}
	busiest := 0
	for listings := 1; ; listings++ {
		// Without a listing, the order of the batches can still decide.
		committing, err := r.logs.Committing(ctx, readingsLimit)
		if err == nil {
			r.committing[r.lastReading] = committing
		}
		moved, err := r.readEndsAgain(ctx)
		if err != nil {
			return err
		}
		for producer := range committing {
			busy[producer]++
			busiest = max(busiest, busy[producer])
		}
		atRest := !moved && len(committing) == 0
		enough := listings-busiest >= max(r.idleListings, minIdleListings)
		if atRest || enough || listings == maxListings || r.now().After(deadline) {
			return nil
		}
		if len(committing) == 0 {
			continue
		}
		r.sleep(ctx, pause)
		pause = min(2*pause, lastReadingPause)
		if _, err := r.readEndsAgain(ctx); err != nil {
			return err
		}
	}
}

// readEndsAgain takes the next reading, and reports whether an end has moved since the last.
func (r *round) readEndsAgain(ctx context.Context) (moved bool, err error) {
	r.lastReading++
	err = r.readOffsets(ctx, kafka.TimestampLatest, r.mayHaveVersion1, func(p *partition, end kafka.Offset) {
		previous := p.firstEnd
		if len(p.laterEnds) > 0 {
			previous = p.laterEnds[len(p.laterEnds)-1]
		}
		moved = moved || end != previous
		p.laterEnds = append(p.laterEnds, end)
	})
	return moved, err
}

// findVersion1 notes the topics in which the fetch has found transactions of version 1, and asks whether
// the backup may describe them. One that it may not is missing from each listing, as if it were idle.
func (r *round) findVersion1(ctx context.Context) error {
	producers := map[kafka.ProducerID]bool{}
	for p := range r.copied {
		for _, producer := range p.log.Version1Producers() {
			producers[producer] = true
			p.topic.hasVersion1 = true
		}
	}
	if len(producers) > 0 && len(r.committing) > 0 {
		r.visible = r.logs.Visible(ctx, slices.Sorted(maps.Keys(producers)), readingsLimit)
	}
	return nil
}

// adjustReadings sets the effort of the next rounds by the outcome of a cut.
func (s *session) adjustReadings(undecided state.Undecided) {
	if len(undecided.Topics) > 0 {
		s.idleListings = maxIdleListings
	} else {
		s.idleListings = max(s.idleListings-1, minIdleListings)
	}
}

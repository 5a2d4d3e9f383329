package backup

import (
	"context"
	"slices"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	// minIdleListings and maxIdleListings bound session.idleListings. In this file, a listing is a ListTransactions
	// request for the state PrepareCommit, and not a listing of topics.
	minIdleListings = 4
	maxIdleListings = 32
	// maxListings and readingsTimeout end the readings in any case.
	maxListings     = 48
	readingsTimeout = 2 * time.Second
	// The pause for markers that are being written doubles from the first value to the second.
	firstReadingPause = 2 * time.Millisecond
	lastReadingPause  = 64 * time.Millisecond
)

// readings is what an attempt has learned between its readings of the ends. The first ends are reading 0.
type readings struct {
	// committing has the producers that were in PrepareCommit after a reading, if the transactions were listed then.
	committing map[int]map[kafka.ProducerID]bool
	// visible has the producers of version 1 whose transactional ids the backup may describe. Only for those does the
	// absence from a listing show that they were idle.
	visible map[kafka.ProducerID]bool
	// lastReading is the number of the newest reading.
	lastReading int
}

// idle implements cut.Idle.
func (r *readings) idle(producer kafka.ProducerID, reading int) bool {
	committing, listed := r.committing[reading]
	return listed && r.visible[producer] && !committing[producer]
}

// mayHaveVersion1 reports whether a partition takes part in the later readings. All do until the session's first cut,
// because only fetched batches show which topics have transactions of version 1.
func (r *round) mayHaveVersion1(p *partition) bool {
	beforeFirstCut := r.idleListings == 0
	return p.topic.hasVersion1 || beforeFirstCut
}

// readLaterEnds reads the ends of the topics with transactions of version 1 several times, so that each
// producer is likely to be between two commits during one of the readings.
//
// It lists the committing producers and takes a reading, in turn. It stops as soon as none is committing and no end
// has moved, or when each producer has been absent from idleListings listings, which need not be consecutive. A
// listing that fails counts toward that number, but is no evidence for the cut that a producer was idle.
func (r *round) readLaterEnds(ctx context.Context) error {
	r.committing = map[int]map[kafka.ProducerID]bool{}
	if !slices.ContainsFunc(slices.Collect(r.partitionsToFetch), r.mayHaveVersion1) {
		return nil
	}
	deadline := r.now().Add(readingsTimeout)
	var backoff retry.Backoff
	// busy counts the listings in which each producer was committing, and busiest is the highest count.
	busy := map[kafka.ProducerID]int{}
	busiest := 0
	for listings := 1; ; listings++ {
		// Without a listing, the order of the batches can still decide.
		committing, err := r.logs.Committing(ctx, readingsTimeout)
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
		fewestAbsences := listings - busiest
		if atRest || fewestAbsences >= max(r.idleListings, minIdleListings) {
			return nil
		}
		if listings == maxListings || r.now().After(deadline) {
			return nil
		}
		if len(committing) == 0 {
			continue
		}
		r.sleep(ctx, backoff.Next(firstReadingPause, lastReadingPause))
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

// findVersion1 notes the topics in which the fetch has found transactions of version 1, and asks which of their
// producers the backup may describe. A producer that it may not describe is missing from every listing, and would
// otherwise be taken for idle in the middle of a commit.
func (r *round) findVersion1(ctx context.Context) error {
	producers := map[kafka.ProducerID]bool{}
	for p := range r.partitionsToFetch {
		for _, producer := range p.log.Version1Producers() {
			producers[producer] = true
			p.topic.hasVersion1 = true
		}
	}
	if len(producers) > 0 && len(r.committing) > 0 {
		r.visible = r.logs.Visible(ctx, sorting.Keys(producers), readingsTimeout)
	}
	return nil
}

// adjustReadings sets the number of idle listings that the next rounds wait for, by the outcome of a cut. After
// undecided transactions it jumps to the maximum, which gives a busy producer more chances to be seen between two
// commits. After any other cut it falls by one, down to the minimum.
func (s *session) adjustReadings(undecided state.Undecided) {
	if len(undecided.Topics) > 0 {
		s.idleListings = maxIdleListings
	} else {
		s.idleListings = max(s.idleListings-1, minIdleListings)
	}
}

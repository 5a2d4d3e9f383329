package backup

import (
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// noteLost records that the offsets between from and the partition's log start were never copied (invariant 9).
func (r *round) noteLost(p *partition, from kafka.Offset) {
	lost := state.LostRange{Name: p.topic.Name, From: from, To: p.start, Offsets: int64(p.start - from), Since: p.caughtUpAt, Noticed: r.now()}
	r.lost[p.id] = state.AppendLost(r.lost[p.id], lost)
	r.counts.lost += lost.Offsets
	r.note("The offsets %d to %d of partition %s were deleted before they were copied.", from, p.start-1, p)
}

// saveLost forgets the ranges that were noticed longer ago than the backup's retention, and adds the others to the
// next state. Even if the backup had copied the records of such an old range, it would have deleted them by now.
func (r *round) saveLost(next *state.State) {
	expired := func(lost state.LostRange) bool { return r.began.Sub(lost.Noticed) > r.Retention }
	for id, ranges := range r.lost {
		kept := slices.DeleteFunc(slices.Clone(ranges), expired)
		if len(kept) == 0 {
			delete(r.lost, id)
			continue
		}
		r.lost[id] = kept
		next.Lost[id] = kept
	}
}

// countLost sets the lost ranges that a point keeps, and their sum.
func (s *Status) countLost(point state.Point) {
	var all []state.LostRange
	for _, ranges := range point.Lost {
		all = append(all, ranges...)
	}
	s.LostRanges = all
	s.LostInRetention, s.LastLoss = state.SumLost(all)
}

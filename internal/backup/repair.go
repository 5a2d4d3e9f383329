package backup

import (
	"context"
	"errors"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/backup/upkeep"
	"barnabas/internal/protocol/kafka"
)

// maxRefetched limits the batches of a repair whose sizes are not known in advance.
const maxRefetched = 2 * upkeep.RepairBytes

// repairs passes one repair at a time from the goroutine of the upkeep to that of the rounds, and back.
type repairs struct {
	wanted, finished chan *upkeep.Repair

	// Owned by the upkeep. outstanding is set from sending a repair on wanted until receiving it on finished. logged
	// has the descriptions of damage that have been logged.
	outstanding bool
	logged      map[string]bool

	// Owned by the rounds.
	current *repair
	// needRecopy has the compacted partitions that need a recopy, because a gap in their extents cannot be patched.
	needRecopy map[state.PartitionID]bool
}

func newRepairs() repairs {
	return repairs{wanted: make(chan *upkeep.Repair, 1), finished: make(chan *upkeep.Repair, 1), needRecopy: map[state.PartitionID]bool{}}
}

// repair is the state of an upkeep.Repair while its gaps are fetched again.
type repair struct {
	*upkeep.Repair
	fetches []*refetch
	bytes   int
	// fetched is set when all fetches have ended. The next round then checks the histories of their partitions.
	fetched bool
}

// refetch is what the cluster has of one gap.
type refetch struct {
	gap journal.Gap
	// got is the offsets that batches covers. It grows to until.
	got     state.Piece
	until   kafka.Offset
	batches []byte
	sparse  bool
	// ended is set if nothing more is fetched, and postponed if the cluster may have more.
	ended, postponed bool
}

// repair continues the current repair between two rounds, for about a time limit. It must be called after each round
// that succeeds, because it takes that round for the check of the histories.
func (s *session) repair(ctx context.Context, limit time.Duration) error {
	if s.repairs.current == nil && len(s.repairs.wanted) == 0 {
		return nil
	}
	partitions := map[state.PartitionID]*partition{}
	for p := range s.partitionsToFetch {
		partitions[p.id] = p
	}
	if s.repairs.current == nil {
		s.repairs.current = newRepair(<-s.repairs.wanted, partitions)
	}
	r := s.repairs.current
	if !r.fetched {
		return s.refetch(ctx, r, partitions, limit)
	}
	for _, f := range r.fetches {
		s.resolveRefetch(r, f, partitions[f.gap.PartitionID])
	}
	s.repairs.current = nil
	s.repairs.finished <- r.Repair
	return nil
}

// newRepair chooses the offsets that the cluster may still have.
func newRepair(wanted *upkeep.Repair, partitions map[state.PartitionID]*partition) *repair {
	r := &repair{Repair: wanted}
	for _, g := range wanted.Gaps {
		p := partitions[g.PartitionID]
		if p == nil {
			continue
		}
		part := p.InUse(g.Piece).Within(p.start, p.Progress.Copied)
		if retained := g.Within(p.start, p.Progress.Copied); g.HasChecksum() && retained == g.Piece {
			part = retained
		}
		if !part.Empty() {
			r.fetches = append(r.fetches, &refetch{gap: g, got: part.Within(part.From, part.From), until: part.To})
		}
	}
	return r
}

func (s *session) refetch(ctx context.Context, r *repair, partitions map[state.PartitionID]*partition, limit time.Duration) error {
	open, ranges := r.nextRanges(partitions)
	failures, err := s.logs.Fetch(ctx, ranges, limit, func(i int, piece source.Piece) (bool, error) { return r.appendPiece(open[i], piece), nil })
	if err != nil {
		return err
	}
	for i, failure := range failures {
		f := open[i]
		// ErrBacklog only says that the time ran out, so the fetch continues after the next round. But if it has not
		// advanced at all, the leader does not respond, and the gap is postponed.
		if failure != nil && (!errors.Is(failure, source.ErrBacklog) || f.got.To == ranges[i].From) {
			f.postpone()
		}
	}
	for _, f := range r.fetches {
		if !f.ended {
			return nil
		}
	}
	r.fetched = true
	for _, f := range r.fetches {
		if p := partitions[f.gap.PartitionID]; p != nil {
			p.requireHistoryCheck()
		}
	}
	return nil
}

// nextRanges returns one unfinished fetch of each partition, because a request names a partition once.
func (r *repair) nextRanges(partitions map[state.PartitionID]*partition) (open []*refetch, ranges []source.Range) {
	taken := map[*partition]bool{}
	for _, f := range r.fetches {
		switch p := partitions[f.gap.PartitionID]; {
		case f.ended || taken[p]:
		case p == nil || p.checkedEpoch == kafka.NoLeaderEpoch:
			f.postpone()
		default:
			taken[p] = true
			open = append(open, f)
			ranges = append(ranges, source.Range{Partition: p.id, LeaderEpoch: p.checkedEpoch, From: f.got.To, Until: f.until, Compacted: p.topic.isCompacted()})
		}
	}
	return open, ranges
}

func (f *refetch) postpone() {
	f.ended = true
	f.postponed = true
}

// appendPiece adds the next batches of a gap, and reports whether it wants more.
func (r *repair) appendPiece(f *refetch, piece source.Piece) (more bool) {
	switch {
	case r.bytes >= maxRefetched:
		f.postpone()
	case piece.To > f.until:
		f.ended = true // A batch across the end of a gap is not one that the gap had.
	default:
		f.got.To = piece.To
		f.batches = append(f.batches, piece.Batches...)
		f.sparse = f.sparse || piece.Sparse
		f.ended = piece.To == f.until
		r.bytes += len(piece.Batches)
	}
	return !f.ended
}

// resolveRefetch decides what becomes of a finished fetch. The original batches become a patch. The gap is postponed
// if the history could not be checked, or the cluster may serve more later. Otherwise the gap cannot be patched, and a
// compacted partition that still uses it gets a recopy. p is nil if the partition is not fetched any more.
func (s *session) resolveRefetch(r *repair, f *refetch, p *partition) {
	historyChecked := p != nil && p.checkedEpoch != kafka.NoLeaderEpoch
	switch {
	case f.isOriginal(historyChecked && p.InUse(f.got) == f.got):
		r.Copied = append(r.Copied, journal.Run{Partition: f.got.PartitionID, Copy: f.got.Copy, From: f.got.From, To: f.got.To, Batches: f.batches})
	case p == nil:
	case !historyChecked || (f.postponed && !f.sparse):
		r.Postponed = append(r.Postponed, f.gap.Piece)
	case p.topic.isCompacted() && p.Progress.Recopy == nil && !p.InUse(f.gap.Piece).Empty():
		s.repairs.needRecopy[p.id] = true
	}
}

// isOriginal reports whether the fetched batches are those that the gap had (invariant 8).
//
// A checksum decides that, if the damaged pack still has its index. Otherwise the log must have the same
// history, which the round after the fetch has tested, and compaction must not have removed a record.
// Suppose that a key has the value a in the gap, and later gets b, so that the cleaner removes a. A point
// between the two would then lack the key, and would not say so.
func (f *refetch) isOriginal(sameHistory bool) bool {
	whole := f.got == f.gap.Piece
	switch {
	case f.got.Empty():
		return false
	case whole && f.gap.HasChecksum():
		return f.gap.Matches(f.batches)
	case !sameHistory:
		return false
	case whole && f.gap.Bytes >= 0:
		return int64(len(f.batches)) == f.gap.Bytes
	}
	return !f.sparse
}

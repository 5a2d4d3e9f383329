package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/backup/cut"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// minGrowth keeps a small compacted log from being read again for each few records.
const minGrowth = 1 << 20

// countBytes counts the bytes of a compacted partition's copy.
func (p *partition) countBytes(size int, now time.Time) {
	if !p.topic.isCompacted() {
		return
	}
	if p.Progress.Renewed.IsZero() {
		p.Progress.Renewed = now
	}
	if p.Progress.Fresh {
		p.Progress.Base += int64(size)
	} else {
		p.Progress.Added += int64(size)
	}
}

// updateRecopy lets a finished recopy take effect, drops one that the log start has overtaken, and begins one that is
// due. Without recopies the backup would keep every value that a key of a compacted topic has ever had.
//
// The attempt must be a cut. A recopy lacks the records that the cleaner had removed when it was fetched, and only a
// cut that is read afterward is sure to have the records that replace them (invariant 6).
func (r *round) updateRecopy(p *partition) {
	progress := &p.Progress
	switch c := progress.Recopy; {
	case c == nil:
	case c.Until <= p.Start || c.Next < p.Start:
		progress.Recopy = nil
	case c.Next >= c.Until:
		p.replaceExtents(*c)
		progress.Base = c.Bytes
		progress.Recopy = nil
	}
	damaged := r.repairs.needRecopy[p.id]
	delete(r.repairs.needRecopy, p.id)
	canBegin := progress.Recopy == nil && p.topic.isCompacted() && p.Start != p.End
	unchanged := progress.Added == 0 && !damaged
	if !canBegin || unchanged {
		return
	}
	doubled := progress.Added >= max(progress.Base, r.minGrowth)
	olderThanRetention := r.began.Sub(progress.Renewed) > r.Retention
	if damaged || doubled || olderThanRetention {
		// A recopy that is given up is tried again only when the next one is due.
		progress.Base += progress.Added
		progress.Added = 0
		progress.Renewed = r.began
		progress.Recopy = &state.Recopy{Copy: r.nextCopy(), From: p.Start, Next: p.Start, Until: p.End}
	}
}

// replaceExtents makes a finished recopy serve the offsets below its Until.
func (p *partition) replaceExtents(c state.Recopy) {
	// Whatever begins a new copy also drops the recopy. So the last extent is still the one that had the end when the
	// recopy began, and its copy has all offsets from Until on.
	p.Extents = []state.Extent{{Copy: c.Copy, From: c.From}, {Copy: p.copy(), From: c.Until}}
}

// recopy continues the recopies between two rounds, and reports whether one has advanced.
func (s *session) recopy(ctx context.Context, limit time.Duration) (advanced bool, err error) {
	var partitions []*partition
	var ranges []source.Range
	for p := range s.partitionsToFetch {
		if c := p.Progress.Recopy; c != nil && c.Next < c.Until && p.checkedEpoch != kafka.NoLeaderEpoch {
			partitions = append(partitions, p)
			ranges = append(ranges, source.Range{Partition: p.id, LeaderEpoch: p.checkedEpoch, From: c.Next, Until: c.Until, Compacted: true})
		}
	}
	// The next round meets and reports the failure of a partition too.
	_, err = s.logs.Fetch(ctx, ranges, limit, func(i int, piece source.Piece) (bool, error) {
		advanced = true
		return s.storeRecopied(ctx, partitions[i], piece)
	})
	return advanced, err
}

func (s *session) storeRecopied(ctx context.Context, p *partition, piece source.Piece) (more bool, err error) {
	c := *p.Progress.Recopy
	if c.Began.IsZero() {
		c.Began = s.now()
	} else if piece.Sparse && s.now().Sub(c.Began) > p.topic.deleteRetention/2 {
		// The recopy has taken so long that the cleaner may have removed the tombstone of a key that it has
		// already stored. A restore would bring that key back, so the recopy is given up.
		p.Progress.Recopy = nil
		return false, nil
	}
	log := cut.Resume(c.Open)
	// No cut is chosen from this log. FirstEnd only lets it merge committed parts, which saves memory.
	log.FirstEnd = c.Until
	aborted, err := log.Follow(piece.Batches)
	if err != nil {
		p.Progress.Recopy = nil
		return false, fmt.Errorf("partition %s: %w", p, err)
	}
	c.Open = nil
	if open := slices.DeleteFunc(log.Transactions(), func(t state.Transaction) bool { return t.Committed }); len(open) > 0 {
		c.Open = open
	}
	c.Next = piece.To
	c.Bytes += int64(len(piece.Batches))
	p.Progress.Recopy = &c
	return true, s.add(ctx, runOf(p.id, c.Copy, piece, aborted))
}

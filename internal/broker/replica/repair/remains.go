package repair

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/scrub"
)

// Replicas roll at different offsets. So when an operator removes segments on all of them, each can keep
// another part of a gap, and none all of it. If the offsets 1000 to 1999 are missing here, one replica may
// still have 1000 to 1399, and another 1600 to 1999. Only 1400 to 1599 are then lost.
//
// A follower that was stopped can also end inside its leader's gap. It cannot fetch on before the gap is
// closed, so it never learns that its last records were committed. They are copied nevertheless, because
// scrub.CopyRange accepts only batches that fit this log's leader epochs.

// remains is a scrub.Source with every record of a gap that any other replica still has. It fails unless
// all of them respond. The log must not be compacted (invariant 4).
type remains struct {
	peers peerReplicas
	last  kafka.Offset // of the gap
}

// InSync implements scrub.Source.
func (s remains) InSync() bool {
	return !slices.ContainsFunc(s.peers, func(p *peerReplica) bool { return !p.inSync })
}

// Fetch implements scrub.Source. It returns adjoining batches of the replica that has the earliest one.
func (s remains) Fetch(from kafka.Offset) (best []byte, _ error) {
	var earliest kafka.Offset
	for _, peer := range s.peers {
		raw, err := peer.fetchKept(from, s.last)
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", peer.id, err)
		}
		if raw == nil {
			continue
		}
		h, err := record.ParseHeader(raw)
		if err != nil {
			return nil, fmt.Errorf("broker %d: %w", peer.id, err)
		}
		if best == nil || h.BaseOffset < earliest {
			best = raw
			earliest = h.BaseOffset
		}
	}
	if best == nil {
		return nil, scrub.ErrNoMoreRecords
	}
	return untilGap(best), nil
}

// fetchKept is Fetch from the replica's log start if that is in (from, last], and also reads above its high
// watermark. It returns nil if the replica has shown that it has no record in that range.
func (r *peerReplica) fetchKept(from, last kafka.Offset) ([]byte, error) {
	raw, err := r.Fetch(from)
	if err != nil && r.lacks(from, last) {
		return nil, nil
	}
	if errors.Is(err, errNoCommittedRecords) && !r.asFollower {
		return r.fetchAs(logcompare.BatchFetchReplicaID, from)
	}
	if !errors.Is(err, kafka.ErrOffsetOutOfRange) {
		return raw, err
	}
	for from+1 < last { // the log start is in (from, last]
		middle := from + (last-from)/2
		switch _, err := r.Fetch(middle); {
		case errors.Is(err, kafka.ErrOffsetOutOfRange):
			from = middle
		case err != nil:
			return nil, err
		default:
			last = middle
		}
	}
	return r.Fetch(last)
}

// untilGap cuts batches off at their first gap, in which another replica may have records.
func untilGap(raw []byte) []byte {
	var next kafka.Offset
	for size := 0; ; {
		h, err := record.ParseHeader(raw[size:])
		if err != nil || size+h.Size > len(raw) {
			return raw
		}
		if size > 0 && h.BaseOffset != next {
			return raw[:size]
		}
		size += h.Size
		next = h.NextOffset()
	}
}

// findRemains returns the patch for a gap that no replica can fill alone, and the first and last
// offset of each range that it leaves out.
func (r *repair) findRemains(gap scrub.Damage, peers peerReplicas) (patch commitlog.Patch, lost [][2]kafka.Offset, err error) {
	snap := r.log.Snapshot()
	patch = commitlog.Patch{Damage: gap, Source: remains{peers: peers, last: gap.LastLost}}
	next := max(gap.FirstLost, snap.LocalStart())
	patch.Copy, err = scrub.CopyRange(snap, &gap, patch.Source, func(_ []byte, h *record.Header) error {
		if h.BaseOffset > next {
			lost = append(lost, [2]kafka.Offset{next, h.BaseOffset - 1})
		}
		next = h.NextOffset()
		return nil
	})
	if next <= gap.LastLost {
		lost = append(lost, [2]kafka.Offset{next, gap.LastLost})
	}
	return patch, lost, err
}

package repair

import (
	"errors"
	"slices"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// dismissGaps ends the marks of the gaps that the start has found and in which no other replica
// has a record. Compaction has left them, or the same segments were removed everywhere. Every
// replica must respond, since one that is down may have the only copy.
func (r *repair) dismissGaps(peers peerReplicas) error {
	snap := r.log.Snapshot()
	for _, gap := range snap.Damage() {
		if !gap.Unconfirmed || !scrub.NeedsSource(snap, &gap) {
			continue
		}
		first := max(gap.FirstLost, snap.LocalStart())
		if slices.ContainsFunc(peers, func(peer *peerReplica) bool { return !peer.lacks(first, gap.LastLost) }) {
			continue
		}
		if err := r.locked(func() error { return r.log.DismissGap(gap) }); err != nil {
			return err
		}
		r.service.opts.Log.Warn("no replica has the offsets that are missing from a log; readers skip them",
			"partition", r.p.ID().TopicPartition().String(), "first_offset", first, "last_offset", gap.LastLost)
	}
	return nil
}

// lacks reports whether the replica has shown that it has no record in [first, last].
func (r *peerReplica) lacks(first, last kafka.Offset) bool {
	raw, err := r.Fetch(first)
	switch {
	case errors.Is(err, errNoCommittedRecords):
		_, err = r.Fetch(first + 1) // out of range if its log ends at first
		return errors.Is(err, kafka.ErrOffsetOutOfRange)
	case errors.Is(err, kafka.ErrOffsetOutOfRange):
		_, err = r.Fetch(last) // its log may start within the range
		return errors.Is(err, kafka.ErrOffsetOutOfRange)
	case err != nil:
		return false
	}
	h, err := record.ParseHeader(raw)
	return err == nil && h.BaseOffset > last
}

func hasUnconfirmedGap(damage []scrub.Damage) bool {
	return slices.ContainsFunc(damage, func(d scrub.Damage) bool { return d.Unconfirmed })
}

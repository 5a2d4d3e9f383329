package repair

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/scrub"
)

// replaceRemoved turns the segments whose files were removed under the open log into gaps.
func (r *repair) replaceRemoved() error {
	if (len(r.work.near) == 0 && !r.work.whole) || !r.log.Snapshot().LacksSegments() {
		return nil
	}
	var gaps []scrub.Damage
	err := r.locked(func() (err error) {
		gaps, err = r.log.ReplaceRemoved(r.service.opts.Now().UnixMilli())
		r.p.Rolled()
		return err
	})
	if len(gaps) > 0 {
		r.service.opts.Log.Error("segment files were removed under the running node; their records are fetched again if another replica has them. "+
			"To free space use barnabas delete-records or retention.ms", "partition", r.p.ID().TopicPartition().String(), "dir", r.dir.Path(),
			"segments", len(gaps), "first_offset", gaps[0].FirstLost, "last_offset", gaps[len(gaps)-1].LastLost)
	}
	return err
}

// settleTime is the backoff from which a repair makes do with what the other replicas have. Before that,
// one may still be repairing the same offsets.
const settleTime = 3 * time.Second

func (r *repair) hasWaited() bool { return r.backoff.Last() >= settleTime }

// reportSkipped reports offsets that no replica has. In a compacted log they may have had no records.
func (r *repair) reportSkipped(first, last kafka.Offset) {
	level := slog.LevelError
	if r.wasCompacted(first) {
		level = slog.LevelWarn
	} else {
		r.noteLoss(first, last+1)
	}
	r.service.opts.Log.Log(context.Background(), level, "no replica has the offsets that are missing from a log; readers skip them",
		"partition", r.p.ID().TopicPartition().String(), "first_offset", first, "last_offset", last)
}

// noteLoss has the directory list a loss. Adjacent segments count as one.
func (r *repair) noteLoss(first, end kafka.Offset) {
	if earlier, ok := r.dir.Losses()[r.p.ID().TopicPartition()]; ok && earlier.End == first {
		first = earlier.First
	}
	r.dir.NoteLoss(r.p.ID(), first, end)
}

// dismissGaps ends the marks of the gaps that removed segments have left and in which no other replica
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
		r.reportSkipped(first, gap.LastLost)
	}
	return nil
}

// lacks reports whether the replica has shown that it has no record in [first, last].
func (r *peerReplica) lacks(first, last kafka.Offset) bool {
	raw, err := r.Fetch(first)
	switch {
	case errors.Is(err, errNoCommittedRecords) && r.emptyBelow > last:
		return true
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

package commitlog

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// mayBeOldCopy reports whether the files are not those that the checkpoints describe. stored is
// the content of the leader epoch file.
func (ld *loader) mayBeOldCopy(stored epochs) (bool, error) {
	if ld.tornAfterClose || ld.missesRecoveryPoint() || ld.missesClosingSnapshot() || ld.wasClosedElsewhere() {
		return true, nil
	}
	return ld.missesSealedEpoch(stored)
}

// missesRecoveryPoint reports whether the log ends below its checkpointed recovery point, or above
// the one of a clean shutdown.
func (ld *loader) missesRecoveryPoint() bool {
	point := ld.o.RecoveryPoint
	return ld.end < point || (ld.o.Clean && point > 0 && ld.end > point)
}

// missesClosingSnapshot reports whether the log lacks the producer snapshot that a clean shutdown
// leaves at its end, in Apache Kafka too. Then it is not the log that was closed.
func (ld *loader) missesClosingSnapshot() bool {
	return ld.o.Clean && ld.end > ld.start && ld.report.NewestSnapshot < ld.end
}

// wasClosedElsewhere reports whether the log ends with a closing snapshot that the recovery point does
// not know, below the checkpointed high watermark. Ending below that alone is usual after a power cut.
func (ld *loader) wasClosedElsewhere() bool {
	closed := ld.report.NewestSnapshot == ld.end && ld.end > ld.active().base
	return closed && ld.o.RecoveryPoint < ld.end && ld.end < ld.o.Committed
}

// missesSealedEpoch reports whether the file lacks the epoch of the last sealed batch that recovery
// has not read, against invariant 9. After a clean shutdown that needs a look only if the log has
// just rolled, because a roll writes a snapshot at the log end too.
func (ld *loader) missesSealedEpoch(stored epochs) (bool, error) {
	i := min(ld.trusted, len(ld.segments)-1) - 1
	if i < 0 || (ld.o.Clean && ld.active().base < ld.end) {
		return false, nil
	}
	last := ld.segments[i+1].base - 1
	if last < ld.start || stored.at(last) < 0 {
		return false, nil // restoreEarlyEpochs reads what is missing at the start
	}
	v := ld.viewOf(i)
	at, found, err := v.seek(last)
	if isBadEntry(err) || (err == nil && !found) {
		return ld.missesEpochBeforeTear(i, stored) // a check reports the damage
	}
	return !at.legacy && at.epoch > stored.at(last), err
}

// missesEpochBeforeTear is missesSealedEpoch for the last batch of a segment that its headers lead to.
func (ld *loader) missesEpochBeforeTear(i int, stored epochs) (missing bool, err error) {
	next := ld.segments[i+1].base
	err = ld.scanHeaders(i, func(h *record.Header) bool {
		if h.BaseOffset >= next {
			return false
		}
		known := stored.at(h.BaseOffset)
		missing = h.Magic >= record.MagicV2 && known >= 0 && h.LeaderEpoch > known
		return true
	})
	return missing, err
}

// wasNotClosed reports whether a replicated log has bytes after its newest producer snapshot, although
// its log directory was shut down cleanly. Its batches could be followed up to end, and whole says
// that the file ends there.
func (ld *loader) wasNotClosed(end kafka.Offset, whole bool) bool {
	newest := ld.report.NewestSnapshot
	switch {
	case !ld.o.Replicated || !ld.o.Clean:
		return false
	case whole:
		return newest < end && end > max(ld.o.LogStart, ld.segments[0].base)
	}
	return newest <= end || newest < ld.o.RecoveryPoint
}

// endsInTearAfterClose reports whether a replicated log ends with a torn sealed segment and an empty one,
// and was closed inside the former. The tear then need not have been synced or replicated. Where
// later segments have batches, the checkpoints may be the old files, and a repair fills the tear.
func (ld *loader) endsInTearAfterClose() bool {
	sealed := len(ld.segments) - 2
	if !ld.o.Replicated || sealed < 0 || ld.active().size > 0 || !ld.o.Clean {
		return false
	}
	point := ld.o.RecoveryPoint
	if point == 0 || point < ld.segments[sealed].base || point >= ld.active().base {
		return false
	}
	v := ld.viewOf(sealed)
	_, whole := v.endOfBatches()
	return !whole
}

// recoverUnclosed recovers such a log as after a crash, because it may be a copy with a torn end.
func (ld *loader) recoverUnclosed() error {
	ld.o.Clean = false
	defer func() { ld.o.Clean = true }()
	ld.unclosed = true
	ld.dirty = true
	ld.sealedBytes = 0
	ld.trusted = max(0, floorSegment(ld.segments, ld.o.RecoveryPoint))
	return ld.recoverFrom(ld.trusted)
}

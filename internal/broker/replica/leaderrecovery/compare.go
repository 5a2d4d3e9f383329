package leaderrecovery

import (
	"cmp"
	"slices"

	"barnabas/internal/protocol/kafka"
)

// Log is the log of the recovering leader.
type Log struct {
	Epoch                     kafka.LeaderEpoch // of the last record; NoLeaderEpoch if there is none
	Start, End, HighWatermark kafka.Offset
	// LocalStart is where the records that RecordFrom can read begin, if that is above Start.
	LocalStart kafka.Offset
	// Tiered says that a replica may search remote storage for a sample.
	Tiered bool
	// EpochEnd returns where an epoch that is not above Epoch ends.
	EpochEnd func(kafka.LeaderEpoch) kafka.Offset
	// EpochAt returns the epoch of an offset, or NoLeaderEpoch.
	EpochAt func(kafka.Offset) kafka.LeaderEpoch
	// RecordFrom returns the first record at or after an offset, if it can be read. It may block.
	RecordFrom func(kafka.Offset) (Record, bool)
	// LedLast says that this replica was the partition's last leader, and that nothing suggests an old
	// copy of its files. It had every committed record then, so it lacks some only if its log has lost its end.
	LedLast bool
}

// Report is what another replica has said about its log.
type Report struct {
	Replica kafka.BrokerID
	End     kafka.Offset
	// Epoch is the replica's latest epoch that is not above the leader's last one, and EpochEnd is
	// where that epoch ends. Epoch is NoLeaderEpoch if the replica has only older epochs.
	Epoch    kafka.LeaderEpoch
	EpochEnd kafka.Offset
	// HighWatermark may be older than the log, and is NoOffset if the response had none.
	HighWatermark kafka.Offset
	Start         kafka.Offset // 0 if the response had none
	Evidence
}

// common returns an offset from which the logs have nothing in common.
func (l Log) common(r Report) kafka.Offset { return min(r.EpochEnd, l.EpochEnd(r.Epoch)) }

// behind reports whether the replica may have committed records that the log lacks.
func (l Log) behind(r Report) bool {
	switch {
	case l.Epoch == kafka.NoLeaderEpoch:
		return r.End > l.End
	case r.Epoch == kafka.NoLeaderEpoch:
		return false
	case r.EpochEnd >= r.End:
		return r.Epoch == l.Epoch && r.End > l.End
	}
	// The replica has records of a later epoch. That alone does not make it the better one: a
	// still later leader may have committed this log's records without appending any.
	common := l.common(r)
	switch {
	case common >= l.End:
		return true // it continues this log
	case r.HighWatermark > common:
		return true
	}
	return !l.LedLast && l.HighWatermark <= common
}

// Successor returns the report of the replica that should lead instead. ok is false if there is
// none. Another log may be ahead of that one too, so the successor compares again.
func (l Log) Successor(reports []Report) (best Report, ok bool) {
	for _, r := range reports {
		better := cmp.Or(cmp.Compare(r.HighWatermark, best.HighWatermark), cmp.Compare(r.End, best.End)) > 0
		if l.behind(r) && !wouldHandOn(r, reports) && (!ok || better) {
			best = r
			ok = true
		}
	}
	return best, ok
}

// wouldHandOn reports whether a replica has no records, and so would hand over to a longer log of any
// epoch. That one could hand back to the leader (invariant 1).
func wouldHandOn(r Report, reports []Report) bool {
	return r.Start == r.End && slices.ContainsFunc(reports, func(other Report) bool { return other.End > r.End })
}

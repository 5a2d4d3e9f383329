package replica

import (
	"barnabas/internal/protocol/kafka"
)

// Unuploaded is the committed part of a tiered partition that remote storage does not have.
type Unuploaded struct {
	From, To kafka.Offset
	// Oldest is the timestamp of the first batch. If that has none, or one in the future, it is when
	// the batch was first seen here.
	Oldest kafka.TimestampMs
}

// Unuploaded returns that part of each partition that is led here and has one, including its active
// segment. It reads a batch header unless the last result, which may be nil, begins at the same offset.
// Partitions whose remote segments are not known yet are left out.
func (m *Manager) Unuploaded(last map[kafka.TopicIDPartition]Unuploaded) map[kafka.TopicIDPartition]Unuploaded {
	if m.env.remote == nil {
		return nil
	}
	all := map[kafka.TopicIDPartition]Unuploaded{}
	for _, p := range m.all() {
		if u, ok := p.unuploaded(last[p.id]); ok {
			all[p.id] = u
		}
	}
	return all
}

func (p *Partition) unuploaded(last Unuploaded) (u Unuploaded, ok bool) {
	r := p.role.Load()
	if r.code != kafka.ErrNone || r.restoreInProgress() || !p.isTiered() {
		return u, false
	}
	snap := r.log.Snapshot()
	h := p.history(snap)
	from := max(h.LogStart, h.LocalStart)
	segments, err := p.env.remote.Catalog.Segments(h, from)
	if err != nil {
		return u, false
	}
	_, u.From = recordedRun(h, segments, from)
	u.To = snap.HighWatermark()
	if u.From >= u.To {
		return u, false
	}
	if last.To > last.From && last.From == u.From {
		u.Oldest = last.Oldest
		return u, true
	}
	timestamp, err := snap.TimestampAt(u.From)
	if err != nil {
		return u, false // the next call tries again, and other reads report a failing disk
	}
	u.Oldest = p.env.now().UnixMilli()
	if timestamp >= 0 {
		u.Oldest = min(u.Oldest, timestamp)
	}
	return u, true
}

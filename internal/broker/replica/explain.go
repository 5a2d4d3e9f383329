package replica

import (
	"cmp"
	"errors"

	"barnabas/internal/base/sorting"
	"barnabas/internal/broker/replica/why"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/compaction"
)

// PartitionReasons says why old records of a partition are still there.
type PartitionReasons struct {
	Partition int32        `json:"partition"`
	Reasons   []why.Reason `json:"reasons"`
	Facts     why.Facts    `json:"facts"`
}

// Why says of each partition of a topic that lies here what keeps its old records,
// in order of the partitions. It is empty if none does.
func (m *Manager) Why(topic string) []PartitionReasons {
	var out []PartitionReasons
	for _, p := range m.all() {
		if p.id.Topic != topic {
			continue
		}
		f := m.facts(p)
		out = append(out, PartitionReasons{Partition: p.id.Partition, Reasons: why.Explain(&f, m.env.now().UnixMilli()), Facts: f})
	}
	sorting.SortFunc(out, func(a, b PartitionReasons) int { return cmp.Compare(a.Partition, b.Partition) })
	return out
}

func (m *Manager) facts(p *Partition) why.Facts {
	r := p.role.Load()
	f := why.Facts{State: map[phase]string{opening: "opening", online: "online"}[r.phase]}
	if f.State == "" {
		f.State = "offline"
	}
	if r.dir != nil {
		f.Directory = r.dir.Path()
	}
	if r.phase != online {
		return f
	}
	f.Conflict = p.conflict()
	f.Restoring = m.env.restores.reasonOf(p)
	f.RestoreInProgress = r.restoreInProgress()
	if r.settings.topic.Followed() {
		f.Follows = r.settings.topic.RestoreFollows
		f.Readable = !r.closedToReaders()
	}
	t := &r.settings.topic
	f.Delete, f.Compact, f.RetentionMs, f.RetentionBytes, f.SegmentBytes = t.Delete, t.Compact, t.RetentionMs, t.RetentionBytes, int64(t.SegmentBytes)
	f.NextCheck, f.CheckEveryMs = r.dir.RetentionStats().NextCheck, m.config().Logs.RetentionCheckInterval.Milliseconds()
	for range staleLimit {
		if err := logFacts(&f, r.log.Snapshot()); err == nil || !errors.Is(err, commitlog.ErrStale) {
			if err != nil {
				f.Failure, f.FailureAt = err.Error(), m.env.now().UnixMilli()
			}
			break
		}
	}
	if p.isTiered() {
		p.tieredFacts(&f, r)
	}
	p.mu.Lock()
	folder := r.log.Dir()
	if at, ok := r.log.RollTime(); ok {
		f.RollsAt = at
	}
	p.mu.Unlock()
	if text, at := r.dir.RetentionFailure(p.stored()); text != "" {
		f.Failure, f.FailureAt = text, at.UnixMilli()
	}
	f.WaitingFiles, f.WaitingUntil = r.dir.WaitingFiles(folder)
	if c, ok := m.Cleaning(p.id.Topic, p.id.Partition); ok {
		f.Cleaning = cleaningFacts(c, t.MinCompactionLagMs)
	}
	return f
}

func logFacts(f *why.Facts, snap *commitlog.Snapshot) error {
	f.LogStart, f.HighWatermark, f.LastStableOffset, f.LogEnd = snap.LogStart(), snap.HighWatermark(), snap.LastStableOffset(), snap.LogEnd()
	f.Bytes, f.Segments = snap.Size(), snap.Segments()
	f.Active = why.Segment{Base: snap.SegmentBase(f.LogEnd), End: f.LogEnd, Bytes: f.Bytes}
	first := true
	snap.SealedSizes(func(base, next kafka.Offset, size int64) {
		f.Active.Bytes -= size
		if first {
			first, f.Oldest = false, why.Segment{Base: base, End: next, Bytes: size}
		}
	})
	if first {
		f.Oldest = f.Active
	}
	if f.Oldest.Bytes == 0 {
		return nil
	}
	var err error
	if f.Oldest.LargestTimestamp, err = snap.LargestTimestamp(0); err != nil {
		return err
	}
	f.Active.LargestTimestamp, err = snap.LargestTimestamp(f.Segments - 1)
	return err
}

// What compaction reports.
type (
	CleanerStats   = compaction.Stats
	CleaningStatus = compaction.Status
)

// Cleaning gives the state of compaction of a partition; ok is false if it is not
// compacted, or not online.
func (m *Manager) Cleaning(topic string, index int32) (s CleaningStatus, ok bool) {
	p := m.Partition(topic, index)
	if p == nil {
		return s, false
	}
	r := p.role.Load()
	if r.phase != online {
		return s, false
	}
	return m.cleaners.Status(r.dir.Dir, p.stored())
}

func cleaningFacts(c CleaningStatus, minLagMs int64) *why.Cleaning {
	out := &why.Cleaning{
		FirstDirty: c.FirstDirty, FirstUncleanable: c.FirstUncleanable, DirtyRatio: c.Ratio(), MinRatio: c.MinRatio, MinLagMs: minLagMs,
		Due: c.Due, Busy: c.Busy, Disabled: c.Disabled, Aside: c.Aside,
	}
	if !c.Last.At.IsZero() {
		out.LastEnd = c.Last.At.UnixMilli()
	}
	return out
}

package backup

import (
	"slices"
	"testing"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// checkLostRanges checks invariant 9 for the topics that have a retention. A record that was written after a
// point had its partition, and that the log start has passed, is in the journal or in a lost range.
func (m *model) checkLostRanges(point state.Point) {
	for _, t := range m.lives {
		for _, l := range t.logs {
			if _, has := point.Partitions[l.id()]; has && t.configs["retention.ms"] != "-1" {
				m.checkLostRangesOf(l, point)
			}
		}
	}
}

func (m *model) checkLostRangesOf(l *modelLog, point state.Point) {
	ranges := point.Lost[l.id()]
	if len(ranges) > state.MaxLostRanges {
		m.t.Fatalf("%s has the lost ranges %v", l, ranges)
	}
	// The records before the first one that a point has may be older than the backup.
	watched := false
	for _, f := range l.facts {
		copied := m.anyPointHas(f)
		watched = watched || copied
		covers := func(r state.LostRange) bool { return r.From <= f.offset && f.offset < r.To }
		coversOnlyLost := func(r state.LostRange) bool { return covers(r) && r.Offsets == int64(r.To-r.From) }
		passed := f.offset < point.Partitions[l.id()].Start
		recent := point.Began.Sub(f.written) < m.runner.Retention
		switch {
		case !f.truncated.IsZero() || f.txn != nil:
		case copied && slices.ContainsFunc(ranges, coversOnlyLost):
			m.t.Fatalf("point %d calls %s lost, but a point has it", point.Number, f)
		case watched && passed && recent && !copied && !slices.ContainsFunc(ranges, covers) && !m.isStored(f, point):
			m.t.Fatalf("the journal lacks %s, and point %d has the lost ranges %v", f, point.Number, ranges)
		}
	}
}

func (m *model) anyPointHas(f *fact) bool {
	for _, restored := range m.seen {
		if restored[f] {
			return true
		}
	}
	return false
}

// isStored reports whether a record was copied, as a cut by time would find it. One that retention deletes
// between its fetch and the next cut is in no point.
func (m *model) isStored(f *fact, point state.Point) bool {
	id := f.log.id()
	extents := point.Partitions[id].Extents
	if len(extents) == 0 {
		return false
	}
	probe := state.Point{Header: point.Header, State: point.Clone()}
	probe.Partitions[id] = state.Partition{Start: f.offset, End: point.Partitions[id].Progress.Copied, Extents: extents}
	reader := must(journal.Open(m.t.Context(), m.runner.location))
	stored := contents{}
	for all, err := range reader.ReadUncommitted(m.t.Context(), probe, map[state.PartitionID]kafka.Offset{id: f.offset}) {
		for _, records := range must(all, err) {
			m.identify(f.log, records.Batches, f.offset, stored)
		}
	}
	return stored[f]
}

func TestLostRangesOutlastARestartAndTheirTopic(t *testing.T) {
	s := startSite(t)
	l := s.create("limited", 1, "retention.ms", "1000").logs[0]
	s.fill(l, 2)
	s.once("")
	const losses = state.MaxLostRanges + 2
	for range losses {
		s.fill(l, 5)
		l.deleteBefore(l.end - 2)
		s.once("")
		s.restart()
	}
	s.remove(l.topic)
	s.once("")
	ranges := must(journal.Open(t.Context(), s.runner.location)).Newest().Lost[l.id()]
	if len(ranges) != state.MaxLostRanges {
		t.Fatalf("the lost ranges are %+v", ranges)
	}
	if joined := ranges[0]; joined.Name != "limited" || joined.From != 2 || joined.To != kafka.Offset(15) || joined.Offsets != 9 {
		t.Errorf("the oldest range is %+v", joined)
	}
	if status := s.runner.Status(); status.LostInRetention != 3*losses || len(status.LostRanges) != len(ranges) || !status.LastLoss.Equal(ranges[len(ranges)-1].Noticed) {
		t.Errorf("the status is %+v", status)
	}
	s.clock = s.clock.Add(s.runner.Retention + time.Minute)
	if point := s.once("").Point; len(point.Lost) > 0 || s.runner.Status().LostInRetention != 0 {
		t.Errorf("after the retention, the lost ranges are %+v", point.Lost)
	}
}

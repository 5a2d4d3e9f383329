package tiering

import (
	"time"

	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/catalog"
)

// Totals are sums over partitions. The amounts are those of the partitions that this broker leads.
type Totals struct {
	CopyLag, DeleteLag, Remote catalog.Amount
	// Waited is how long the oldest segment that is due has waited for its upload.
	Waited time.Duration
	task.Counts
}

func (t *Totals) add(s task.Status, now time.Time) {
	addAmount(&t.CopyLag, s.CopyLag)
	addAmount(&t.DeleteLag, s.DeleteLag)
	addAmount(&t.Remote, s.Remote)
	if !s.WaitingSince.IsZero() {
		t.Waited = max(t.Waited, now.Sub(s.WaitingSince))
	}
	t.Add(s.Counts)
}

func addAmount(to *catalog.Amount, a catalog.Amount) {
	to.Segments += a.Segments
	to.Bytes += a.Bytes
}

// Stats are the numbers of a Service.
type Stats struct {
	Total  Totals
	Topics map[string]Totals
	// Failing are the hosted replicas that have an UploadError, and Unready those whose metadata is
	// not loaded.
	Failing, Unready int
	// FailingSweeps are the partitions of the metadata topic whose last sweep has failed.
	FailingSweeps int
	// UnknownTopics have segments, but neither exist nor are known as deleted.
	UnknownTopics int
	// Copying of the CopierThreads are in use.
	Copying, CopierThreads int
	// Rebuilds counts the calls of After, and RebuildErrors those that failed.
	Rebuilds, RebuildErrors int64
}

// Stats returns the current numbers. It does no I/O.
func (s *Service) Stats() Stats {
	now := s.o.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	st := Stats{Total: Totals{Counts: s.ended}, Topics: map[string]Totals{}}
	for topic, counts := range s.endedByTopic {
		st.Topics[topic] = Totals{Counts: counts}
	}
	for id, p := range s.hosted {
		status := p.task.Status()
		st.Total.add(status, now)
		topic := st.Topics[id.Topic]
		topic.add(status, now)
		st.Topics[id.Topic] = topic
		if reason, _ := s.failureLocked(p); reason != "" {
			st.Failing++
		}
		if p.shard == nil || !p.shard.state.Ready() {
			st.Unready++
		}
	}
	s.addSweepsLocked(&st)
	st.Rebuilds = s.rebuilds.Load()
	st.RebuildErrors = s.rebuildErrors.Load()
	s.jobs.mu.Lock()
	defer s.jobs.mu.Unlock()
	st.Copying = s.copies.running
	st.CopierThreads = s.copies.limit
	return st
}

func (s *Service) addSweepsLocked(st *Stats) {
	unknown := map[kafka.UUID]bool{}
	for _, sh := range s.shards {
		if sh.sweeper == nil {
			continue
		}
		partitions, counts := sh.sweeper.Status()
		st.Total.Add(counts)
		for _, p := range partitions {
			unknown[p.ID] = true
		}
		if reason, _ := s.jobs.failureOf(sh.sweep); reason != "" {
			st.FailingSweeps++
		}
	}
	st.UnknownTopics = len(unknown)
}

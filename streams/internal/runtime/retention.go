package runtime

import (
	"context"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/clientopt"
	"barnabas/streams/internal/task"
)

const (
	// standbyTimeInterval is how often standby replicas learn how far their windows may expire.
	standbyTimeInterval = 10 * time.Second
	// standbyTimeTimeout bounds the request for that.
	standbyTimeTimeout = 2 * time.Second
)

// limitRetention keeps a replica from expiring what its task still keeps open. The changelog cannot
// show that: it has records from far past the task's watermark.
func (r *restorer) limitRetention(s *slot, committed client.Offsets) {
	if !r.timing.Awaits(r.topology.Subtopologies[s.id.Subtopology]) {
		return
	}
	released := task.ProgressOf(committed, r.sourcesOf(r.topics, s.id)).Released(0)
	for _, reader := range s.readers {
		reader.restorer.Limit(released)
	}
}

// noteCompaction returns the option with which the restorer's consumer fills compacted.
func (r *restorer) noteCompaction() client.Option {
	return client.Option(func(s *clientopt.Settings) {
		s.OnCompacted = func(topic string, partition int32) {
			r.compacted.Store(client.TopicPartition{Topic: topic, Partition: partition}, true)
		}
	})
}

// limitStandbys applies the offsets that readCommitted has read last.
func (r *restorer) limitStandbys() {
	committed := r.committed.Swap(nil)
	if committed == nil {
		return
	}
	for _, s := range r.slots {
		if s.role == standbyRole && s.ready {
			r.limitRetention(s, *committed)
		}
	}
}

// readCommitted reads the group's offsets if a standby replica needs them. After a failure the replicas
// only keep their windows for longer.
func (m *membership) readCommitted() {
	awaits := func(id task.ID) bool { return m.timing.Awaits(m.topology.Subtopologies[id.Subtopology]) }
	if !slices.ContainsFunc(sortedIDs(m.plan.Load().standby), awaits) {
		return
	}
	ctx, cancel := context.WithTimeout(m.running, standbyTimeTimeout)
	defer cancel()
	if committed, err := m.admin.ListConsumerGroupOffsets(ctx, m.config.ApplicationID); err == nil {
		m.restorer.committed.Store(&committed)
	}
}

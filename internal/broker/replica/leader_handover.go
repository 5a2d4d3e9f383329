package replica

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/progress"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/wheel"
	"barnabas/internal/protocol/kafka"
)

// handoverPoll is how often a handover looks at the followers. Healthy ones need one round trip.
const handoverPoll = 2 * time.Millisecond

// handover waits until the in-sync replicas have every batch that this broker may have acknowledged
// alone. The lease has ended before, so there will be no further ones.
type handover struct {
	m      *Manager
	limit  time.Time
	tails  []leaderTail
	finish func()
	timer  wheel.Timer
}

// leaderTail is the end of a partition's log when a handover began.
type leaderTail struct {
	partition *Partition
	end       kafka.Offset
}

// handOver calls finish when the followers have caught up, or are given up. It may do so before it returns.
func (m *Manager) handOver(began time.Time, finish func()) {
	// The heartbeat that waits for the handover must not cost the broker its session.
	c := &m.opts.Config.Lifecycle
	limit := min(progress.HandoverLimit, (c.SessionTimeout-c.HeartbeatInterval)/2)
	h := &handover{m: m, limit: began.Add(limit), finish: finish}
	for _, p := range m.all() {
		r := p.role.Load()
		if r.code == kafka.ErrNone && p.acks.Load() != nil {
			h.tails = append(h.tails, leaderTail{partition: p, end: r.log.Snapshot().LogEnd()})
		}
	}
	sorting.SortFunc(h.tails, func(a, b leaderTail) int { return bySeq(a.partition, b.partition) })
	if m.env.lease.current.Load().Stopping() {
		h.warnOfSoleCopies()
	}
	h.Run()
}

// warnOfSoleCopies reports the partitions whose acknowledged records are not committed because the ISR is too small. The
// handover cannot wait for replicas outside the ISR, but one of them can be elected once this broker has stopped.
func (h *handover) warnOfSoleCopies() {
	var exposed []leaderTail
	for _, t := range h.tails {
		p := t.partition
		if p.flags.has(belowMinISR) && kafka.Offset(p.acks.Load().acknowledged.Load()) > p.highWatermark() {
			exposed = append(exposed, t)
		}
	}
	if len(exposed) > 0 {
		h.m.env.log.Warn("stopping with records that were acknowledged with acks=1 while the ISR was below its minimum; they are lost if a replica outside the ISR is elected",
			"partitions", len(exposed), "offsets", describeTails(exposed))
	}
}

// Run looks at the followers once.
func (h *handover) Run() {
	e := h.m.env
	now := e.now()
	h.tails = slices.DeleteFunc(h.tails, func(t leaderTail) bool { return t.isSettled() })
	// A follower on a slow link shows no progress until a whole fetch response has arrived, so each gets the full time.
	givenUp := !now.Before(h.limit) || h.m.stopping()
	if len(h.tails) > 0 && !givenUp {
		e.wheel.Schedule(&h.timer, now.Add(handoverPoll), func() { e.answers.submit(h) })
		return
	}
	if len(h.tails) > 0 {
		e.log.Warn("in-sync followers have not caught up in time for a handover; records that were acknowledged with acks=1 can be lost if these leaderships move",
			"partitions", len(h.tails), "offsets", describeTails(h.tails))
	}
	h.finish()
}

// describeTails names the uncommitted offsets of the first few tails.
func describeTails(tails []leaderTail) string {
	var names []string
	for _, t := range tails[:min(len(tails), changesLogged)] {
		names = append(names, fmt.Sprintf("%s %d..%d", t.partition.id.TopicPartition(), t.partition.highWatermark(), t.end-1))
	}
	return strings.Join(names, ", ")
}

// isSettled reports whether the tail is replicated, or no longer this broker's to hand over.
func (t leaderTail) isSettled() bool {
	return t.partition.role.Load().code != kafka.ErrNone || kafka.Offset(t.partition.acks.Load().replicated.Load()) >= t.end
}

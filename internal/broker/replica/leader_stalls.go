package replica

import (
	"slices"
	"sync"
	"sync/atomic"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/progress"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/config"
)

// stallCheck finds the followers that block writes, and the partitions whose leader on this broker is cut off from
// all its followers; package isr has the rules. Without it, a hung follower would block writes with acks=all
// for replica.lag.time.max.ms. The check is off if an operator has set that value or turned fast failover off.
//
// It runs every progress.Period while a high watermark waits for followers or a broker is on probation. It visits
// only the partitions that have waited since its last run, so idle partitions cost nothing.
type stallCheck struct {
	env     *env
	enabled bool
	stop    <-chan struct{}
	timer   wheel.Timer

	liveness     *isr.Liveness // owned by Run
	resignations resignations  // owned by Run
	// probations is liveness while a broker is on probation, and nil otherwise.
	probations atomic.Pointer[isr.Liveness]

	mu      sync.Mutex
	waiting []*Partition // each at most once; guarded by mu
	running bool         // Run is scheduled or under way; guarded by mu
}

func newStallCheck(e *env, c *config.Broker, stop <-chan struct{}) *stallCheck {
	enabled := c.Lifecycle.FastFailoverEnable && !c.IsSet("replica.lag.time.max.ms")
	return &stallCheck{env: e, enabled: enabled, stop: stop, liveness: &isr.Liveness{}, resignations: resignations{env: e}}
}

// listLocked adds p to the partitions that the check visits, if its high watermark waits for followers.
// This broker must lead p. The caller holds the append lock.
func (c *stallCheck) listLocked(p *Partition) {
	if p.flags.has(awaitsFollowers) || !c.enabled || !waitsForFollowers(p.leader) {
		return
	}
	p.flags.set(awaitsFollowers, true)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = append(c.waiting, p)
	if !c.running {
		c.running = true
		c.schedule()
	}
}

// waitsForFollowers reports whether a removal of a follower, or of the leader, could let writes go on.
func waitsForFollowers(l *isr.Leader) bool {
	return l.WaitsWithThreeOrMoreReplicas() || l.WaitsWithInSyncFollower()
}

func (c *stallCheck) schedule() {
	e := c.env
	e.wheel.Schedule(&c.timer, e.now().Add(progress.Period), func() { e.answers.submit(c) })
}

// Run looks at the followers' brokers and at the listed partitions.
func (c *stallCheck) Run() {
	if chans.IsClosed(c.stop) {
		return
	}
	c.mu.Lock()
	listed := c.waiting
	c.waiting = nil
	c.mu.Unlock()

	c.publish(c.liveness.Check(c.env.now(), c.env.fetches.Activity(), c.env.lag))
	c.env.alter.hold()
	listed = slices.DeleteFunc(listed, func(p *Partition) bool { return !c.visit(p) })
	c.env.alter.release()

	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = append(listed, c.waiting...)
	c.running = len(c.waiting) > 0 || c.liveness.AnyOnProbation()
	if c.running {
		c.schedule()
	} else {
		c.resignations.reset()
	}
}

// publish makes w current. The leaders see it through c.probations, and only while a broker is on probation.
func (c *stallCheck) publish(w *isr.Liveness) {
	c.liveness = w
	if !w.AnyOnProbation() {
		w = nil
	}
	c.probations.Store(w)
}

// visit inspects one partition and reports whether it stays listed. If the append lock is taken, it leaves the
// partition for the next run: an append to a hung disk would otherwise stop the check for all partitions.
// Every path releases the lock, either directly or through changeLeader.
func (c *stallCheck) visit(p *Partition) bool {
	if !p.mu.TryLock() {
		return true
	}
	if p.leader == nil || !waitsForFollowers(p.leader) {
		p.flags.set(awaitsFollowers, false)
		p.mu.Unlock()
		return false
	}
	if c.resignations.dueLocked(p, c.liveness) {
		p.changeLeader(func(p *Partition) { p.leader.Resign() })
		c.resignations.warn(p)
		return true
	}
	if !p.leader.WaitsWithThreeOrMoreReplicas() {
		p.mu.Unlock()
		return true
	}
	stalls, needsFetchReports := p.leader.FindStalls(c.liveness)
	if len(stalls) == 0 && !needsFetchReports && c.probations.Load() == nil {
		p.mu.Unlock()
		return true
	}
	var firstStalls []isr.Stall
	for _, s := range stalls {
		next, first := c.liveness.StartProbation(s)
		c.publish(next)
		if first {
			firstStalls = append(firstStalls, s)
		}
	}
	p.changeLeader(func(p *Partition) {
		if needsFetchReports {
			p.reportsDue.Add(1)
		}
	})
	for _, s := range firstStalls {
		c.env.log.Warn("a follower blocks writes; it leaves the ISRs that can spare it until it fetches steadily again. If this repeats, check its disk and CPU",
			"follower", s.Replica, "cause", string(s.Cause), "partition", p.id.TopicPartition().String())
	}
	return true
}

package replica

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// incompleteWarnings is how many incomplete replicas are logged as warnings. A replaced disk
// makes thousands.
const incompleteWarnings = 10

// startCheck finds out whether the replicas are as the last shutdown left them.
type startCheck struct {
	done chan struct{} // closed when the first Apply has ended and pending is empty

	mu         sync.Mutex
	pending    map[*Partition]bool // replicated logs that are not open yet; guarded by mu
	applied    bool                // guarded by mu
	incomplete int                 // guarded by mu
	doubted    map[*Partition]bool // the incomplete replicas and the old copies; guarded by mu
	restored   map[*Dir]bool       // directories that are older than the last shutdown; guarded by mu
}

// PreviousEpoch is the broker epoch of the last clean shutdown, for the registration. The
// controller keeps a broker that presents it among the eligible leader replicas (KIP-966), so
// it vouches for the data: it is NoBrokerEpoch unless all directories name the same epoch and
// no replica is missing or shorter than it was left.
//
// It is NoBrokerEpoch before the first Apply has returned. After a clean shutdown it waits
// until the logs that have other replicas are open, which needs no recovery.
func (m *Manager) PreviousEpoch() kafka.BrokerEpoch {
	c := &m.startCheck
	epoch := m.markedEpoch()
	c.mu.Lock()
	applied := c.applied
	c.mu.Unlock()
	if !applied || epoch == kafka.NoBrokerEpoch {
		return kafka.NoBrokerEpoch
	}
	m.env.runScheduled()
	select {
	case <-c.done:
	case <-m.stop:
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.incomplete > 0 || len(c.pending) > 0 || m.anyOffline() {
		return kafka.NoBrokerEpoch
	}
	return epoch
}

// markedEpoch is the epoch in the clean-shutdown marks, if all directories name the same.
func (m *Manager) markedEpoch() kafka.BrokerEpoch {
	epoch := kafka.NoBrokerEpoch
	for i, d := range m.dirs {
		mark := d.CleanShutdown()
		if !mark.Clean || (i > 0 && mark.BrokerEpoch != epoch) {
			return kafka.NoBrokerEpoch
		}
		epoch = mark.BrokerEpoch
	}
	return epoch
}

// findRestored notes the directories that a backup has overwritten. img is from before this process
// has registered, so a mark of an older registration is not that of the last shutdown.
func (m *Manager) findRestored(img *image.Image) {
	last := img.Cluster.Broker(m.env.self)
	c := &m.startCheck
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, d := range m.dirs {
		marked := d.CleanShutdown().BrokerEpoch
		outdated := d.CleanShutdown().Clean && marked != kafka.NoBrokerEpoch && last != nil && marked < last.Epoch
		c.restored[d] = outdated || m.opts.Dirs[i].Altered
	}
}

func (c *startCheck) isRestored(d *Dir) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.restored[d]
}

// doubt notes an old copy that an earlier start may have found. That does not make the last shutdown unclean.
func (c *startCheck) doubt(p *Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.doubted[p] = true
}

// doubts reports whether there is a sign that a replica's files are not those that the last process left.
func (c *startCheck) doubts(p *Partition, d *Dir) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.doubted[p] || c.restored[d]
}

// await makes PreviousEpoch wait for the logs that have other replicas. A sole replica leads
// in any case, so a single node does not wait.
func (c *startCheck) await(partitions []*Partition, img *image.Image) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, p := range partitions {
		if len(img.Topics.Partition(p.id.ID, p.id.Partition).Replicas) > 1 {
			c.pending[p] = true
		}
	}
}

// opened ends the wait for a log.
func (c *startCheck) opened(p *Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	awaited := c.pending[p]
	delete(c.pending, p)
	if awaited && c.applied && len(c.pending) == 0 {
		close(c.done)
	}
}

func (c *startCheck) awaits(p *Partition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pending[p]
}

func (c *startCheck) firstImageApplied() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.applied = true
	if len(c.pending) == 0 {
		close(c.done)
	}
}

// replicaIncomplete notes that a replica may lack records that it had.
func (m *Manager) replicaIncomplete(p *Partition, reason string) {
	c := &m.startCheck
	c.mu.Lock()
	c.incomplete++
	c.doubted[p] = true
	level := slog.LevelWarn
	if c.incomplete > incompleteWarnings {
		level = slog.LevelDebug
	}
	c.mu.Unlock()
	m.env.log.Log(context.Background(), level, "a replica may have lost records; the broker reports an unclean shutdown",
		"partition", p.id.TopicPartition().String(), "reason", reason)
}

// missingReplica describes a replica of the first image for which no directory was found.
// One that was assigned while the broker was down is simply new: it has never been in sync,
// and no checkpoint names it.
func (m *Manager) missingReplica(p *Partition, reg *image.Partition) newReplica {
	self := m.env.self
	tp := p.id.TopicPartition()
	inSync := slices.Contains(reg.ISR, self) || slices.Contains(reg.ELR(), self) || slices.Contains(reg.LastKnownELR(), self)
	if m.anyOffline() {
		assigned := m.assignedDirectory(reg)
		notOffline := assigned == kafka.DirectoryUnassigned || slices.ContainsFunc(m.dirs, func(d *Dir) bool { return d.Online() && d.ID() == assigned })
		return newReplica{part: p, reg: reg, mayExist: inSync || !notOffline}
	}
	// After a crash, a replica that had just been assigned may not have been created yet.
	if (inSync && m.markedEpoch() != kafka.NoBrokerEpoch) || slices.ContainsFunc(m.dirs, func(d *Dir) bool { return d.HadRecords(tp) }) {
		m.replicaIncomplete(p, "its directory is missing")
	}
	return newReplica{part: p, reg: reg, mayExist: false}
}

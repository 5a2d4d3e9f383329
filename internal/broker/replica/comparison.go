package replica

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// comparison is the state of one replica that compares its log in one leader epoch: a recovering leader
// with all others, or a follower with its leader. The fields below begun are guarded by comparisons.mu.
type comparison struct {
	logcompare.Subject
	p      *Partition
	leader kafka.BrokerID
	begun  time.Time

	reports    map[kafka.BrokerID]report
	failures   int
	lastErr    error
	proposedAt time.Time // zero before the first proposal
	conflict   string    // of the latest plan
}

// report is valid only while its broker keeps the broker epoch. If the broker restarts, it must report again,
// because an operator may have changed its files while it was stopped.
type report struct {
	logcompare.Report
	brokerEpoch kafka.BrokerEpoch
}

func newComparisonLocked(p *Partition, r *role) *comparison {
	snap := r.log.Snapshot()
	log := logcompare.Log{
		LastEpoch: snap.LastBatchEpoch(), Start: snap.LogStart(), End: snap.LogEnd(), HighWatermark: snap.HighWatermark(),
		NoLaterLeader: snap.LastBatchEpoch() == p.wanted.lastServed, EpochAt: snap.EpochOf, BatchAt: p.batchAt,
	}
	log.EpochEnd = func(epoch kafka.LeaderEpoch) kafka.Offset {
		_, end := snap.EndOffsetForEpoch(epoch)
		return end
	}
	return &comparison{
		Partition: p.id, LeaderEpoch: r.leaderEpoch, Log: log,
		p: p, leader: r.leaderID, begun: p.env.now(), reports: map[kafka.BrokerID]report{},
	}
}

// batchAt reads a batch for a comparison. It returns zeros after an error, and leaves the handling of
// damage to the readers that serve clients.
func (p *Partition) batchAt(o kafka.Offset) (record.Identity, int) {
	for range staleLimit {
		r := p.role.Load()
		if r.phase != online {
			break
		}
		id, size, err := r.log.Snapshot().CheckedBatchAt(o)
		if !errors.Is(err, commitlog.ErrStale) {
			return id, size
		}
	}
	return record.Identity{}, 0
}

func (c *comparison) isFollower() bool { return c.leader != c.p.env.self }

// isObsolete reports whether the partition has left the role for which the comparison began.
func (c *comparison) isObsolete() bool {
	r := c.p.role.Load()
	leaderChanged := r.leaderEpoch != c.LeaderEpoch || r.leaderID != c.leader
	recoveryEnded := !c.isFollower() && !r.recovering
	return r.phase != online || leaderChanged || recoveryEnded
}

func (c *comparison) fail(id kafka.BrokerID, err error) {
	c.failures++
	c.lastErr = fmt.Errorf("broker %d: %w", id, err)
}

package task

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/catalog"
)

// Expire is the round that applies retention and deletes one batch of segments.
func (p *Partition) Expire(ctx context.Context) (time.Time, error) {
	r, err := p.beginAsLeader(ctx, &p.expirer)
	if err != nil || !r.view.Leads {
		return time.Time{}, err
	}
	if err := r.shard.Loss(); err != nil {
		return time.Time{}, err
	}
	plan := p.plan(r)
	if plan.Blocked != nil {
		return time.Time{}, plan.Blocked
	}
	var quietEnd kafka.TimestampMs
	now := p.w.nowMs()
	r.shard.read(func(c *catalog.Catalog) { plan.Delete, quietEnd = p.w.withoutQuiet(c, plan.Delete, now) })
	if plan.LogStart == r.view.History.LogStart && len(plan.Delete) == 0 {
		return timeOf(min(plan.Deadline, quietEnd)), r.gap()
	}
	// The log start rises also while the store is down, which frees the local disk. The call is
	// made even if it has risen already, because only then is it known to be durable.
	if err := r.replica.RaiseLogStart(r.view.LeaderEpoch, plan.LogStart); err != nil {
		return time.Time{}, fmt.Errorf("raising the log start to %d: %w", plan.LogStart, err)
	}
	if len(plan.Delete) == 0 {
		return p.w.o.Now(), nil
	}
	var deleted int
	err = p.w.checkProgress(ctx, r.shard)
	if err == nil && r.stillLeads() {
		deleted, err = p.w.delete(ctx, r.shard, plan.Delete)
	}
	p.count(deletionCounts(ctx, deleted, err))
	return p.w.o.Now(), err
}

// ErrGap means that a leader has offsets above its log start that are neither local nor remote.
var ErrGap = errors.New("no remote segment is recorded for offsets that are no longer local")

// gap reports an offset that no consumer can read, which shows a loss of metadata that the shard
// cannot see itself.
func (r round) gap() (err error) {
	h := r.view.History
	if h.LogStart >= h.LocalStart {
		return nil
	}
	var end kafka.Offset
	r.shard.read(func(c *catalog.Catalog) { end, err = c.Covered(h, h.LogStart) })
	if err != nil || end >= h.LocalStart {
		return err
	}
	return fmt.Errorf("%w, from offset %d on; check the topic with barnabas cluster verify-remote", ErrGap, end)
}

func deletionCounts(ctx context.Context, deleted int, err error) Counts {
	c := Counts{Deletions: int64(deleted)}
	if err != nil && ctx.Err() == nil && !errors.Is(err, errUnclaimed) {
		c.DeleteErrors = 1
	}
	return c
}

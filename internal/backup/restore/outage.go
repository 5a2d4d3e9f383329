package restore

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

const (
	// usualInterval stands for the time between rounds if a point does not record it.
	usualInterval = 5 * time.Second
	// roundAllowance is the time that the backup's guarantee allows beyond one interval.
	roundAllowance = 10 * time.Second
)

// allowedLagOf returns how long before the requested time the records of a point may end.
func allowedLagOf(p point) time.Duration {
	return cmp.Or(time.Duration(p.Cluster.IntervalMs)*time.Millisecond, usualInterval) + roundAllowance
}

// wasDownUntil reports whether the backup must have been down between a point and a time. A running backup writes
// a point at least every state.MaxPause, even if the cluster is idle. For a point that records no interval, this
// cannot be known.
func wasDownUntil(last point, until time.Time) bool {
	return last.Cluster.IntervalMs > 0 && until.Sub(last.Began) > state.MaxPause+allowedLagOf(last)
}

// outage is a period that contains the requested time, and in which the backup took no consistent cut, as when it
// was down. A later point has the records of that period. The restore takes the last point up to the requested
// time, and adds those of the later records that were written up to that time (invariant 11).
type outage struct {
	at time.Time
	// base is the last point up to that time. later is the first consistent cut that has the records
	// of that time, or else the newest point.
	base, later point
	// since is when the outage began: the start of the round of base, or of the last later round that found no
	// change.
	since  time.Time
	topics []*outageTopic
	// damageErr is set if the search of the later records has ended at an object that cannot be read.
	damageErr error
}

// isUnfinished reports whether the search may have missed records up to the requested time, because it has ended
// at a damaged object, or the backup has not caught up with that time.
func (o *outage) isUnfinished() bool { return o.damageErr != nil || !o.isEndedBy(o.later.Header) }

// reachRequestedTime compares the plan's point, which is the last one up to Options.At, with that time.
// If the point is too old, it adds the missing records or reports their loss.
func (p *Plan) reachRequestedTime(ctx context.Context) error {
	o := &outage{at: p.options.At, base: p.point, since: p.point.Began}
	// The time that a listing prints for a point selects that point, however long its round took.
	namesPoint := o.at.Sub(o.base.Ended) < time.Millisecond
	baseIsEnough := o.isCovered() || (namesPoint && o.base.IsCut())
	if o.base.isGeneration() || baseIsEnough {
		return nil
	}
	// The user of "cluster backup" chooses when it runs, so a pause between its points is no outage.
	if !o.base.isOfContinuousBackup() {
		p.warn("The restore point is %v older than the requested time. What was written in between is not restored.", o.at.Sub(o.base.Began).Round(time.Second))
		return nil
	}
	later, err := p.findLaterPoint(ctx, o)
	switch {
	case err != nil || o.isCovered():
	case later == 0:
		p.describeTimeAfterNewestPoint(ctx)
	default:
		err = p.cutByTime(ctx, o, later)
	}
	if isGone(err) {
		p.lose("What was written between restore point %d of %s and %s is not restored, because the later points cannot be read: %v",
			o.base.Number, formatTime(o.base.Began), formatTime(o.at), err)
		return nil
	}
	return err
}

// isCovered reports whether the base point is as close to the requested time as the backup guarantees.
func (o *outage) isCovered() bool {
	return o.base.IsCut() && o.at.Sub(o.since) <= allowedLagOf(o.base)
}

// findLaterPoint returns the number of outage.later, or zero if there is no later point or none is
// needed. It advances outage.since over the rounds that found the cluster idle.
func (p *Plan) findLaterPoint(ctx context.Context, o *outage) (number int64, err error) {
	for h, err := range p.archive.journal.Headers(ctx, o.at, time.Time{}) {
		if err != nil {
			return 0, err
		}
		if h.Number <= o.base.Number {
			continue
		}
		if isNext := number == 0; isNext && h.IdleUntil.After(o.since) {
			o.since = h.IdleUntil
		}
		number = h.Number
		if o.isCovered() || o.isEndedBy(h) {
			break
		}
	}
	return number, nil
}

// isEndedBy reports whether a later point has all that was acknowledged before the requested time.
func (o *outage) isEndedBy(h state.Header) bool {
	return h.IsCut() && o.at.Sub(h.Began) <= allowedLagOf(o.base)
}

func (p *Plan) cutByTime(ctx context.Context, o *outage, later int64) (err error) {
	o.later, err = p.archive.load(ctx, later)
	if err != nil {
		return err
	}
	if err := p.listOutageTopics(ctx, o); err != nil {
		return err
	}
	if err := p.scanOutage(ctx, o); err != nil {
		return err
	}
	uncertain := o.settleTransactions()
	p.applyOutage(o)
	p.describeOutage(o, uncertain)
	return nil
}

// scanOutage reads what the later points add to the partitions that can be cut.
func (p *Plan) scanOutage(ctx context.Context, o *outage) error {
	added := state.Point{Header: o.later.Header, State: state.New()}
	cuts := map[state.PartitionID]*partitionCut{}
	from := map[state.PartitionID]kafka.Offset{}
	for _, t := range o.topics {
		added.Topics[t.id] = t.later
		for _, c := range t.cuts {
			cuts[c.id] = c
			from[c.id] = c.next
			added.Partitions[c.id] = state.Partition{Start: c.next, End: c.laterEnd, Extents: c.saved.Extents}
		}
	}
	size := 0
	for runs, err := range p.archive.journal.ReadUncommitted(ctx, added, from) {
		if errors.Is(err, journal.ErrDamaged) {
			o.damageErr = err
			return nil
		}
		if err != nil {
			return err
		}
		for _, run := range runs {
			size += len(run.Batches)
			if err := cuts[run.Partition].addBatches(run.Batches); err != nil {
				return err
			}
		}
		p.options.Progress("searching %d MB of later records for those up to %s", size/1e6, formatTime(o.at))
	}
	for _, c := range cuts {
		c.skipTo(c.laterEnd)
	}
	return nil
}

// describeTimeAfterNewestPoint reports what may be missing if the requested time is later than the newest point.
// It is a loss if the target still has the original topics and they have grown, or if the backup must have
// stopped. Otherwise the cluster may only have been idle, and a warning is enough.
func (p *Plan) describeTimeAfterNewestPoint(ctx context.Context) {
	sinceNewest := p.options.At.Sub(p.point.Began)
	if sinceNewest <= allowedLagOf(p.point) {
		return
	}
	const remedy = "If the cluster still has those records, run the backup until it has caught up, and restore again."
	newest := formatTime(p.point.Began)
	unseen := p.countUnseenOffsets(ctx, p.options.At)
	stopped := wasDownUntil(p.point, p.options.At)
	switch {
	case unseen > 0:
		p.lose("The backup ends at %s, and lacks %d offsets of the cluster that are not known to be from after the requested time. %s", newest, unseen, remedy)
	case stopped:
		p.lose("The backup stopped after %s, which is %v before the requested time. What was written since is not restored. %s", newest, sinceNewest.Round(time.Second), remedy)
	default:
		p.warn("The backup has no restore point after %s. Either nothing has changed since, or the backup has stopped and lacks the later records.", newest)
	}
}

// countUnseenOffsets asks a target that still has the original topics how far they had grown beyond the
// point by a time. A topic that does not respond counts as unchanged.
func (p *Plan) countUnseenOffsets(ctx context.Context, until time.Time) (unseen int64) {
	ends := map[client.TopicPartition]kafka.Offset{}
	for id, saved := range p.point.Partitions {
		t := p.point.Topics[id.Topic]
		if t.Kind != state.Followed && p.options.selects(t.Name) && state.ID(p.existing[t.Name].ID) == id.Topic {
			ends[client.TopicPartition{Topic: t.Name, Partition: id.Partition}] = issuedBy(saved)
		}
	}
	if len(ends) == 0 {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, diagnosticTimeout)
	defer cancel()
	partitions := slices.Collect(maps.Keys(ends))
	latest, latestErr := p.options.Cluster.Admin.ListOffsets(ctx, client.LatestOffset, partitions...)
	firstLater, laterErr := p.options.Cluster.Admin.ListOffsets(ctx, client.TimestampOffset(until.Add(time.Millisecond)), partitions...)
	if err := cmp.Or(latestErr, laterErr); err != nil {
		p.warn("Cannot check whether the cluster has records that the backup lacks: %v", err)
		return 0
	}
	for partition, end := range ends {
		reached := latest[partition]
		// The lookup finds only the first record that is dated after the time. If that is one which the backup
		// has, it says nothing about the records that the backup lacks, so all of those count.
		if offset, found := firstLater[partition]; found && offset >= int64(end) {
			reached = offset
		}
		unseen += max(0, reached-int64(end))
	}
	return unseen
}

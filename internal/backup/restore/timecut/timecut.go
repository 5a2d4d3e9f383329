package timecut

import (
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/finding"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// outage is a period that contains the requested time, and in which the backup took no consistent cut, as when it
// was down. A later point has the records of that period. The restore takes the last point up to the requested
// time, and adds those of the later records that were written up to that time.
type outage struct {
	at time.Time
	// base is the last point up to that time. later is the first consistent cut that has the records
	// of that time, or else the newest point.
	base, later archive.Point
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

// Request asks for the records of a backup up to a time.
type Request struct {
	Archive *archive.Archive
	// Base is the last point up to At.
	Base archive.Point
	At   time.Time
	// Selects reports whether a topic is restored. SkipOffsets is set if no group gets positions.
	Selects     func(topic string) bool
	SkipOffsets bool
	Progress    func(format string, args ...any)
}

// Result is what a restore to a time gets beyond its base point, and what it lacks.
type Result struct {
	// Cuts has the topics that get records of later points. If there are any, Extended replaces the base point.
	Cuts     map[state.ID]archive.TimeCut
	Extended archive.Point
	// Missing counts, by topic, the offsets that are not restored and may be from before the requested time.
	Missing map[state.ID]int64
	// IsPastNewest is set if the base point is too old for the time, and there is no later one.
	IsPastNewest bool
	Notes        []string
	finding.Findings
}

// cutter is the state of Cut.
type cutter struct {
	Request
	Result
}

func (p *cutter) note(format string, args ...any) {
	p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
}

// Cut compares the base point with the requested time. If the point is too old, it adds the missing records or
// reports their loss.
func Cut(ctx context.Context, request Request) (Result, error) {
	c := &cutter{Request: request}
	err := c.reachRequestedTime(ctx)
	return c.Result, err
}

func (p *cutter) reachRequestedTime(ctx context.Context) error {
	o := &outage{at: p.At, base: p.Base, since: p.Base.Began}
	// The time that a listing prints for a point selects that point, however long its round took.
	namesPoint := o.at.Sub(o.base.Ended) < time.Millisecond
	baseIsEnough := o.isCovered() || (namesPoint && o.base.IsCut())
	if o.base.IsGeneration() || baseIsEnough {
		return nil
	}
	// The user of "cluster backup" chooses when it runs, so a pause between its points is no outage.
	if !o.base.IsOfContinuousBackup() {
		p.Warn("The restore point is %v older than the requested time. What was written in between is not restored.", o.at.Sub(o.base.Began).Round(time.Second))
		return nil
	}
	later, err := p.findLaterPoint(ctx, o)
	switch {
	case err != nil || o.isCovered():
	case later == 0:
		p.IsPastNewest = true
	default:
		err = p.cutByTime(ctx, o, later)
	}
	if archive.IsGone(err) {
		p.Lose("What was written between restore point %d of %s and %s is not restored, because the later points cannot be read: %v",
			o.base.Number, archive.FormatTime(o.base.Began), archive.FormatTime(o.at), err)
		return nil
	}
	return err
}

// isCovered reports whether the base point is as close to the requested time as the backup guarantees.
func (o *outage) isCovered() bool {
	return o.base.IsCut() && o.at.Sub(o.since) <= archive.AllowedLagOf(o.base)
}

// findLaterPoint returns the number of outage.later, or zero if there is no later point or none is
// needed. It advances outage.since over the rounds that found the cluster idle.
func (p *cutter) findLaterPoint(ctx context.Context, o *outage) (number int64, err error) {
	for h, err := range p.Archive.Journal.Headers(ctx, o.at, time.Time{}) {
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
	return h.IsCut() && o.at.Sub(h.Began) <= archive.AllowedLagOf(o.base)
}

func (p *cutter) cutByTime(ctx context.Context, o *outage, later int64) (err error) {
	o.later, err = p.Archive.Load(ctx, later)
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
func (p *cutter) scanOutage(ctx context.Context, o *outage) error {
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
	for runs, err := range p.Archive.Journal.ReadUncommitted(ctx, added, from) {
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
		p.Progress("searching %d MB of later records for those up to %s", size/1e6, archive.FormatTime(o.at))
	}
	for _, c := range cuts {
		c.skipTo(c.laterEnd)
	}
	return nil
}

package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

// timeCut identifies what a cut by time has added to a topic. It is zero if the topic is as its point has it.
type timeCut struct {
	At kafka.TimestampMs `json:"at,omitempty"`
	// Unfinished is set if the backup had not caught up or was damaged, so that a later restore to that time can differ.
	Unfinished bool `json:"unfinished,omitempty"`
}

// In a topic id, a cut takes the 40 bits of the point: two flags, and the low bits of the time, which
// repeat after eight years. The point follows from the time.
const (
	cutFlag        = 1 << 39
	unfinishedFlag = 1 << 38
	cutTimeMask    = unfinishedFlag - 1
)

func (c timeCut) bits() int64 {
	bits := cutFlag | c.At&cutTimeMask
	if c.Unfinished {
		bits |= unfinishedFlag
	}
	return bits
}

// cutOf decodes the result of timeCut.bits. It takes the latest time that is at most a day ahead of now.
func cutOf(bits int64, now time.Time) timeCut {
	limit := now.Add(24 * time.Hour).UnixMilli()
	return timeCut{At: limit - (limit-bits)&cutTimeMask, Unfinished: bits&unfinishedFlag != 0}
}

// lastInstant returns the end of the cut's millisecond.
func (c timeCut) lastInstant() time.Time { return time.UnixMilli(c.At).Add(time.Millisecond - 1) }

// option returns the option that repeats the restore.
func (o origin) option() string {
	if o.At == 0 {
		return fmt.Sprint("--generation ", o.Point)
	}
	return "--at " + formatExactTime(time.UnixMilli(o.At))
}

// pointOf returns the number of the point from which a topic was restored. For a cut by time, that is the point
// to which the cut added records, or 0 if the journal does not have it.
func (a *archive) pointOf(ctx context.Context, o origin) (int64, error) {
	if o.At == 0 || a.journal == nil {
		return o.Point, nil
	}
	base, err := a.journal.At(ctx, o.lastInstant())
	if isGone(err) {
		return 0, nil
	}
	return base.Number, err
}

// findPointsOfCuts sets the points of the earlier runs whose topic ids have only a time.
func (p *Plan) findPointsOfCuts(ctx context.Context) error {
	points := map[kafka.TimestampMs]int64{}
	for name, run := range p.earlier {
		if run.At == 0 {
			continue
		}
		if _, known := points[run.At]; !known {
			number, err := p.archive.pointOf(ctx, run.origin)
			if err != nil {
				return err
			}
			points[run.At] = number
		}
		run.Point = points[run.At]
		p.earlier[name] = run
	}
	return nil
}

// continueCutByTime gives an interrupted restore the time of its first run. Suppose that the user asked for "two
// hours ago", and repeats the command after a failure. That is a later time by then, and the remaining topics
// would end at another moment than the first ones. The time of the first run is used if this run names no time or
// a later one, and never if it is after the requested time.
func (p *Plan) continueCutByTime() {
	if p.archive.journal == nil {
		return
	}
	var cut timeCut
	interrupted := false
	for name, incarnations := range incarnationsOf(point{Point: p.archive.journal.Newest()}) {
		run, found := p.earlier[p.options.nameOf(name)]
		if !found || !p.options.selects(name) || !slices.ContainsFunc(incarnations, func(inc incarnation) bool { return fingerprint(inc.id) == run.Topic }) {
			continue
		}
		interrupted = interrupted || !run.finished
		if run.At > cut.At {
			cut = run.timeCut
		}
	}
	moved := p.options.At.IsZero() || p.options.At.UnixMilli() > cut.At
	if interrupted && cut.At > 0 && moved {
		p.options.At = cut.lastInstant()
		p.note("An earlier run has restored up to %s, so this one does too.", formatExactTime(time.UnixMilli(cut.At)))
	}
}

// refuseOtherCut refuses a topic that an earlier run has filled up to another time, or from fewer points.
func (p *Plan) refuseOtherCut(t *Topic, run earlierRun) {
	if run.Unfinished && run.At == p.options.At.UnixMilli() {
		t.problem("Topic %s exists in the target, and was restored when the backup lacked records of that time. Delete it, and restore again.", t.Name)
		return
	}
	t.problem("Topic %s exists in the target, and was restored to another time. Use %s, or delete the topic, or use --topic with --as.", t.Name, run.option())
}

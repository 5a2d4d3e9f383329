package restore

import (
	"context"
	"slices"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/protocol/kafka"
)

// findPointsOfCuts sets the points of the earlier runs whose topic ids have only a time.
func (r *resolution) findPointsOfCuts(ctx context.Context) error {
	points := map[kafka.TimestampMs]int64{}
	for name, run := range r.earlier {
		if run.At == 0 {
			continue
		}
		if _, known := points[run.At]; !known {
			number, err := r.archive.PointOf(ctx, run.Origin)
			if err != nil {
				return err
			}
			points[run.At] = number
		}
		run.Point = points[run.At]
		r.earlier[name] = run
	}
	return nil
}

// continueCutByTime gives an interrupted restore the time of its first run. Suppose that the user asked for "two
// hours ago", and repeats the command after a failure. That is a later time by then, and the remaining topics
// would end at another moment than the first ones. The time of the first run is used if this run names no time or
// a later one, and never if it is after the requested time.
func (r *resolution) continueCutByTime() {
	if r.archive.Journal == nil {
		return
	}
	var cut archive.TimeCut
	interrupted := false
	for name, incarnations := range archive.IncarnationsOf(archive.Point{Point: r.archive.Journal.Newest()}) {
		run, found := r.earlier[r.options.nameOf(name)]
		if !found || !r.options.selects(name) || !slices.ContainsFunc(incarnations, func(inc archive.Incarnation) bool { return archive.Fingerprint(inc.ID) == run.Topic }) {
			continue
		}
		interrupted = interrupted || !run.finished
		if run.At > cut.At {
			cut = run.TimeCut
		}
	}
	moved := r.options.At.IsZero() || r.options.At.UnixMilli() > cut.At
	if interrupted && cut.At > 0 && moved {
		r.options.At = cut.LastInstant()
		r.note("An earlier run has restored up to %s, so this one does too.", archive.FormatExactTime(time.UnixMilli(cut.At)))
	}
}

// refuseOtherCut refuses a topic that an earlier run has filled up to another time, or from fewer points.
func (r *resolution) refuseOtherCut(t *Topic, run earlierRun) {
	if run.Unfinished && run.At == r.options.At.UnixMilli() {
		t.Problem("Topic %s exists in the target, and was restored when the backup lacked records of that time. Delete it, and restore again.", t.Name)
		return
	}
	t.Problem("Topic %s exists in the target, and was restored to another time. Use %s, or delete the topic, or use --topic with --as.", t.Name, run.Option())
}

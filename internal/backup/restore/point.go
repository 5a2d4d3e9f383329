package restore

import (
	"context"
	"math"
	"slices"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
)

func (r *resolution) choosePoint(ctx context.Context) (err error) {
	r.archive, err = r.options.openArchive(ctx)
	if err != nil {
		return archive.SourceError(err)
	}
	if err := r.findPointsOfCuts(ctx); err != nil {
		return archive.SourceError(err)
	}
	lastUpToTime := false
	switch number := r.options.Generation; number {
	case NoGeneration:
		r.point = archive.NoPoint()
	case 0:
		r.continueCutByTime()
		r.point, lastUpToTime, err = r.findPoint(ctx)
	default:
		r.point, err = r.archive.Load(ctx, number)
	}
	if err != nil {
		return archive.SourceError(err)
	}
	if r.archive.DamageErr != nil {
		r.Lose("The restore points after %d cannot be read, so their records are missing and their offsets may be issued again: %v", r.archive.Journal.Newest().Number, r.archive.DamageErr)
	}
	r.Generation = r.point.Number
	r.Time = r.point.Began
	r.Ended = r.point.Ended
	for _, t := range r.existing {
		_, known := r.point.Topics[state.ID(t.ID)]
		r.inPlace = r.inPlace || known || slices.Contains(r.point.Cluster.InternalTopics, state.ID(t.ID))
	}
	if lastUpToTime {
		return archive.SourceError(r.reachRequestedTime(ctx))
	}
	return nil
}

func (o Options) openArchive(ctx context.Context) (*archive.Archive, error) {
	if o.Points != nil {
		return archive.Of(o.Points), nil
	}
	if err := inspect.Reach(ctx, o.Source); err != nil {
		return nil, err
	}
	o.Progress("reading the backup")
	return archive.Open(ctx, o.Source)
}

// findPoint chooses the point if the user has given no number. If an earlier run is to be continued, it returns
// the point of that run, because "the newest" and "two hours ago" mean later points by now, and all topics must
// come from one. Otherwise it returns the newest point, up to any requested time, that has the selected topics.
// lastUpToTime is set if a time was requested, and the chosen point is the last one up to it.
func (r *resolution) findPoint(ctx context.Context) (chosen archive.Point, lastUpToTime bool, err error) {
	var base archive.Point
	limit := int64(math.MaxInt64)
	if r.options.At.IsZero() {
		base, err = r.archive.Newest(ctx)
	} else {
		base, err = r.archive.At(ctx, r.options.At)
		limit = base.Number
	}
	if err != nil {
		return archive.Point{}, false, err
	}
	chosen, found, err := r.pointOfEarlierRun(ctx, limit)
	if found && chosen.Number != base.Number {
		r.note("An earlier run has used restore point %d, so this one does too. It lacks what has changed up to point %d.", chosen.Number, base.Number)
	}
	if !found && err == nil {
		chosen, err = r.lastPointOfAll(ctx, base)
	}
	return chosen, chosen.Number == limit, err
}

// lastPointOfAll returns the newest point up to base that has all selected topics.
func (r *resolution) lastPointOfAll(ctx context.Context, base archive.Point) (archive.Point, error) {
	chosen := base
	for _, name := range r.options.Topics {
		last, err := r.lastPointOf(ctx, base, name)
		if err != nil {
			return archive.Point{}, err
		}
		if last.Number < chosen.Number {
			chosen = last
		}
	}
	if chosen.Number == base.Number || len(r.options.Topics) == 1 {
		return chosen, nil
	}
	report := r.Warn
	for id, newer := range base.Partitions {
		if _, restored := chosen.Topics[id.Topic]; restored && r.options.selects(base.Topics[id.Topic].Name) && newer.End > chosen.Partitions[id].End {
			report = r.Lose
		}
	}
	report("All topics are restored from point %d, because one of them was deleted after it. Restore them one by one to get the newest records of each.", chosen.Number)
	return chosen, nil
}

// pointOfEarlierRun returns the newest point, up to the number limit, from which an earlier run has begun a
// selected topic and not finished it. Unless a time is given, a point from which all selected topics are finished
// counts too, so that repeating a finished restore does not turn to a newer point.
func (r *resolution) pointOfEarlierRun(ctx context.Context, limit int64) (archive.Point, bool, error) {
	numbers := map[int64]bool{}
	for _, run := range r.earlier {
		if run.Point > 0 && run.Point <= limit {
			numbers[run.Point] = true
		}
	}
	for _, number := range slices.Backward(sorting.Keys(numbers)) {
		candidate, err := r.archive.Load(ctx, number)
		if archive.IsGone(err) {
			continue
		}
		if err != nil {
			return archive.Point{}, false, err
		}
		selected := 0
		finished := 0
		for id, t := range candidate.Topics {
			if t.Kind == state.Followed || !r.options.selects(t.Name) {
				continue
			}
			selected++
			run := r.earlier[r.options.nameOf(t.Name)]
			if run.Point != number || run.Topic != archive.Fingerprint(id) {
				continue
			}
			if !run.finished {
				return candidate, true, nil
			}
			finished++
		}
		if r.options.At.IsZero() && finished >= max(selected, len(r.options.Topics), 1) {
			return candidate, true, nil
		}
	}
	return archive.Point{}, false, nil
}

// findIssued finds the highest ends that the topics' names have had, from the point on (invariant 10).
func (r *resolution) findIssued(ctx context.Context) error {
	if r.options.Rules.sourceHasStopped {
		r.keepSourceEnds()
		return nil
	}
	for _, t := range r.Topics {
		t.raiseIssued(r.point, t.id)
	}
	if r.Generation == 0 {
		return nil
	}
	err := r.readLaterPoints(ctx)
	if archive.IsGone(err) {
		r.Warn("Offsets and schema ids that were issued after the restore point may be issued again, because a later point cannot be read: %v", err)
		return nil
	}
	return archive.SourceError(err)
}

func (r *resolution) readLaterPoints(ctx context.Context) error {
	newest, err := r.archive.Newest(ctx)
	if err != nil {
		return err
	}
	type use struct {
		topic *Topic
		id    state.ID
	}
	uses := map[int64][]use{}
	incarnations := archive.IncarnationsOf(newest)
	for _, t := range r.Topics {
		for _, inc := range incarnations[t.Source] {
			// If the backup has gone on since an earlier run, it has the restored topic as a later incarnation.
			// The offsets of that one are this restore's own, and do not count.
			if inc.LastPoint > r.Generation && (inc.ID == t.id || inc.ID != state.ID(r.existing[t.Name].ID)) {
				uses[inc.LastPoint] = append(uses[inc.LastPoint], use{topic: t, id: inc.ID})
				t.lastPoint = max(t.lastPoint, inc.LastPoint)
			}
		}
	}
	for _, number := range slices.Backward(sorting.Keys(uses)) {
		later, err := r.archive.LoadFrom(ctx, newest, number)
		if err != nil {
			return err
		}
		for _, u := range uses[number] {
			u.topic.raiseIssued(later, u.id)
			if _, deleted := newest.Deleted[u.id]; deleted && u.id == u.topic.id {
				r.describeLaterRecords(u.topic, later)
			}
		}
	}
	return nil
}

func (t *Topic) raiseIssued(p archive.Point, id state.ID) {
	for number, issued := range issuedIn(p.Point, id) {
		t.issued[number] = max(t.issued[number], issued)
	}
}

// keepSourceEnds ends each partition where the source's log ends. The source's readers have already seen
// any truncation, so the higher ends that it once had do not count. A margin that its log has not reached is kept.
func (r *resolution) keepSourceEnds() {
	for _, t := range r.Topics {
		gaps := gapsIn(r.point.Point, t.id)
		for number := range int32(t.Partitions) {
			saved := r.point.Partitions[t.partitionID(number)]
			t.issued[number] = max(saved.Start, saved.End, saved.Wanted, gaps[number].End())
		}
	}
}

// describeLaterRecords reports the records that the last point of a deleted topic has beyond the plan's point.
// The plan has an older one if another topic was deleted earlier, or an earlier run has used it.
func (r *resolution) describeLaterRecords(t *Topic, last archive.Point) {
	namesPoint := r.options.Generation != 0 || !r.options.At.IsZero()
	if namesPoint || len(r.options.Topics) == 0 {
		return
	}
	var later int64
	for number := range last.Topics[t.id].Partitions {
		id := t.partitionID(number)
		later += int64(max(0, last.Partitions[id].End-r.point.Partitions[id].End))
	}
	if later > 0 {
		r.Lose("Topic %s lacks the last %d offsets that it had before its deletion. Restore it alone with --generation %d, after deleting any shorter copy or with --as.", t.Source, later, last.Number)
	}
}

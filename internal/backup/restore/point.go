package restore

import (
	"context"
	"math"
	"slices"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

func (p *Plan) choosePoint(ctx context.Context) (err error) {
	if err := inspect.Reach(ctx, p.options.Source); err != nil {
		return sourceError(err)
	}
	p.options.Progress("reading the backup")
	p.archive, err = openArchive(ctx, p.options.Source)
	if err != nil {
		return sourceError(err)
	}
	if err := p.findPointsOfCuts(ctx); err != nil {
		return sourceError(err)
	}
	lastUpToTime := false
	switch number := p.options.Generation; number {
	case NoGeneration:
		p.point = noPoint()
	case 0:
		p.continueCutByTime()
		p.point, lastUpToTime, err = p.findPoint(ctx)
	default:
		p.point, err = p.archive.load(ctx, number)
	}
	if err != nil {
		return sourceError(err)
	}
	if p.archive.damageErr != nil {
		p.lose("The restore points after %d cannot be read, so their records are missing and their offsets may be issued again: %v", p.archive.journal.Newest().Number, p.archive.damageErr)
	}
	p.Generation = p.point.Number
	p.Time = p.point.Began
	p.Ended = p.point.Ended
	for _, t := range p.existing {
		_, known := p.point.Topics[state.ID(t.ID)]
		p.inPlace = p.inPlace || known || slices.Contains(p.point.Cluster.InternalTopics, state.ID(t.ID))
	}
	if lastUpToTime {
		return sourceError(p.reachRequestedTime(ctx))
	}
	return nil
}

// findPoint chooses the point if the user has given no number. If an earlier run is to be continued, it returns
// the point of that run, because "the newest" and "two hours ago" mean later points by now, and all topics must
// come from one. Otherwise it returns the newest point, up to any requested time, that has the selected topics.
// lastUpToTime is set if a time was requested, and the chosen point is the last one up to it.
func (p *Plan) findPoint(ctx context.Context) (chosen point, lastUpToTime bool, err error) {
	var base point
	limit := int64(math.MaxInt64)
	if p.options.At.IsZero() {
		base, err = p.archive.newest(ctx)
	} else {
		base, err = p.archive.at(ctx, p.options.At)
		limit = base.Number
	}
	if err != nil {
		return point{}, false, err
	}
	chosen, found, err := p.pointOfEarlierRun(ctx, limit)
	if found && chosen.Number != base.Number {
		p.note("An earlier run has used restore point %d, so this one does too. It lacks what has changed up to point %d.", chosen.Number, base.Number)
	}
	if !found && err == nil {
		chosen, err = p.lastPointOfAll(ctx, base)
	}
	return chosen, chosen.Number == limit, err
}

// lastPointOfAll returns the newest point up to base that has all selected topics.
func (p *Plan) lastPointOfAll(ctx context.Context, base point) (point, error) {
	chosen := base
	for _, name := range p.options.Topics {
		last, err := p.lastPointOf(ctx, base, name)
		if err != nil {
			return point{}, err
		}
		if last.Number < chosen.Number {
			chosen = last
		}
	}
	if chosen.Number == base.Number || len(p.options.Topics) == 1 {
		return chosen, nil
	}
	report := p.warn
	for id, newer := range base.Partitions {
		if _, restored := chosen.Topics[id.Topic]; restored && p.options.selects(base.Topics[id.Topic].Name) && newer.End > chosen.Partitions[id].End {
			report = p.lose
		}
	}
	report("All topics are restored from point %d, because one of them was deleted after it. Restore them one by one to get the newest records of each.", chosen.Number)
	return chosen, nil
}

// pointOfEarlierRun returns the newest point, up to the number limit, from which an earlier run has begun a
// selected topic and not finished it. Unless a time is given, a point from which all selected topics are finished
// counts too, so that repeating a finished restore does not turn to a newer point.
func (p *Plan) pointOfEarlierRun(ctx context.Context, limit int64) (point, bool, error) {
	numbers := map[int64]bool{}
	for _, run := range p.earlier {
		if run.Point > 0 && run.Point <= limit {
			numbers[run.Point] = true
		}
	}
	for _, number := range slices.Backward(sorting.Keys(numbers)) {
		candidate, err := p.archive.load(ctx, number)
		if isGone(err) {
			continue
		}
		if err != nil {
			return point{}, false, err
		}
		selected := 0
		finished := 0
		for id, t := range candidate.Topics {
			if t.Kind == state.Followed || !p.options.selects(t.Name) {
				continue
			}
			selected++
			run := p.earlier[p.options.nameOf(t.Name)]
			if run.Point != number || run.Topic != fingerprint(id) {
				continue
			}
			if !run.finished {
				return candidate, true, nil
			}
			finished++
		}
		if p.options.At.IsZero() && finished >= max(selected, len(p.options.Topics), 1) {
			return candidate, true, nil
		}
	}
	return point{}, false, nil
}

// loadFrom is archive.load, unless the point is at hand.
func (p *Plan) loadFrom(ctx context.Context, loaded point, number int64) (point, error) {
	if loaded.Number == number {
		return loaded, nil
	}
	return p.archive.load(ctx, number)
}

func issuedBy(p state.Partition) kafka.Offset { return max(p.Issued, p.Wanted, p.End, p.Start) }

// findIssued finds the highest ends that the topics' names have had, from the point on (invariant 10).
func (p *Plan) findIssued(ctx context.Context) error {
	if p.options.Rules.sourceHasStopped {
		p.keepSourceEnds()
		return nil
	}
	for _, t := range p.Topics {
		t.raiseIssued(p.point, t.id)
	}
	if p.Generation == 0 {
		return nil
	}
	err := p.readLaterPoints(ctx)
	if isGone(err) {
		p.warn("Offsets and schema ids that were issued after the restore point may be issued again, because a later point cannot be read: %v", err)
		return nil
	}
	return sourceError(err)
}

func (p *Plan) readLaterPoints(ctx context.Context) error {
	newest, err := p.archive.newest(ctx)
	if err != nil {
		return err
	}
	type use struct {
		topic *Topic
		id    state.ID
	}
	uses := map[int64][]use{}
	incarnations := incarnationsOf(newest)
	for _, t := range p.Topics {
		for _, inc := range incarnations[t.Source] {
			// If the backup has gone on since an earlier run, it has the restored topic as a later incarnation.
			// The offsets of that one are this restore's own, and do not count.
			if inc.lastPoint > p.Generation && (inc.id == t.id || inc.id != state.ID(p.existing[t.Name].ID)) {
				uses[inc.lastPoint] = append(uses[inc.lastPoint], use{topic: t, id: inc.id})
				t.lastPoint = max(t.lastPoint, inc.lastPoint)
			}
		}
	}
	for _, number := range slices.Backward(sorting.Keys(uses)) {
		later, err := p.loadFrom(ctx, newest, number)
		if err != nil {
			return err
		}
		for _, u := range uses[number] {
			u.topic.raiseIssued(later, u.id)
			if _, deleted := newest.Deleted[u.id]; deleted && u.id == u.topic.id {
				p.describeLaterRecords(u.topic, later)
			}
		}
	}
	return nil
}

func (t *Topic) raiseIssued(p point, id state.ID) {
	for number := range p.Topics[id].Partitions {
		t.issued[number] = max(t.issued[number], issuedBy(p.Partitions[state.PartitionID{Topic: id, Partition: number}]))
	}
}

// keepSourceEnds ends each partition where the source's log ends. The source's readers have already seen
// any truncation, so the higher ends that it once had do not count.
func (p *Plan) keepSourceEnds() {
	for _, t := range p.Topics {
		for number := range int32(t.Partitions) {
			saved := p.point.Partitions[t.partitionID(number)]
			t.issued[number] = max(saved.Start, saved.End, saved.Wanted)
		}
	}
}

package restore

import (
	"cmp"
	"context"
	"math"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	// marginFactor allows for a rate that has risen since the backup's last round.
	marginFactor = 10
	// marginStep is the unit of estimated margins.
	marginStep = 10_000
	// minEstimatedMargin is the margin of an idle topic. It allows for a burst just before the loss.
	minEstimatedMargin = 1_000_000
	// marginWithoutRate is the margin if the backup has no two points that show a rate. It is ten thousand records a
	// second for more than a day.
	marginWithoutRate = 1_000_000_000
	// maxEstimatedMargin is the largest estimate. One empty batch covers it.
	maxEstimatedMargin = 2_000_000_000
)

// rateWindows returns the times before a topic's last point over which its rate is measured. The highest rate
// counts, so that neither a burst nor a pause at the end hides the other.
func rateWindows() []time.Duration { return archive.Windows() }

// marginFor returns the margin for a rate in offsets a second, and the time in which the backup saw none of them.
func marginFor(rate float64, unseen time.Duration) kafka.Offset {
	steps := math.Ceil(rate * unseen.Seconds() * marginFactor / marginStep)
	return kafka.Offset(min(max(steps*marginStep, minEstimatedMargin), maxEstimatedMargin))
}

// topicIncarnation pairs a topic that is restored with one incarnation of its name.
type topicIncarnation struct {
	archive.Incarnation
	topic *Topic
}

// estimateMargins estimates how many offsets the topics have issued after the newest points that have them.
// Those are not the restore point if the restore goes back in time. Every topic that has had the name since
// the restore point counts. A point that cannot be read shows no rate; findIssued warns of it.
func (r *resolution) estimateMargins(ctx context.Context, topics []*Topic) (map[*Topic]kafka.Offset, error) {
	margins := map[*Topic]kafka.Offset{}
	if r.point.IsOfContinuousBackup() {
		if err := r.measureMargins(ctx, margins, topics); err != nil {
			return nil, err
		}
	}
	for _, t := range topics {
		margins[t] = cmp.Or(margins[t], marginWithoutRate)
	}
	return margins, nil
}

// measureMargins sets the margins of those topics whose rate the backup shows.
func (r *resolution) measureMargins(ctx context.Context, margins map[*Topic]kafka.Offset, topics []*Topic) error {
	newest, err := r.archive.Newest(ctx)
	if err != nil {
		return err
	}
	incarnations := archive.IncarnationsOf(newest)
	byLastPoint := map[int64][]topicIncarnation{}
	for _, t := range topics {
		for _, inc := range incarnations[t.Source] {
			if inc.LastPoint >= r.Generation {
				byLastPoint[inc.LastPoint] = append(byLastPoint[inc.LastPoint], topicIncarnation{Incarnation: inc, topic: t})
			}
		}
	}
	for _, number := range sorting.Keys(byLastPoint) {
		last, err := r.archive.LoadFrom(ctx, newest, number)
		if err == nil {
			err = r.raiseMargins(ctx, margins, last.Point, byLastPoint[number])
		}
		if err != nil && !archive.IsGone(err) {
			return err
		}
	}
	return nil
}

// raiseMargins raises the margins to the estimates for some incarnations that have the same last point.
func (r *resolution) raiseMargins(ctx context.Context, margins map[*Topic]kafka.Offset, last state.Point, incarnations []topicIncarnation) error {
	for _, window := range rateWindows() {
		before, elapsed, err := r.archive.PointBefore(ctx, last, window)
		if archive.IsGone(err) {
			continue
		}
		if err != nil {
			return err
		}
		if before.Number == last.Number {
			return nil
		}
		for _, inc := range incarnations {
			unseen := time.Since(last.Began)
			if !inc.Deleted.IsZero() {
				unseen = inc.Deleted.Sub(last.Began)
			}
			rate := float64(largestGrowth(before, last, inc.ID)) / elapsed.Seconds()
			margins[inc.topic] = max(margins[inc.topic], marginFor(rate, unseen))
		}
	}
	return nil
}

// largestGrowth returns the most offsets that a partition of a topic has issued between two points. The
// busiest partition stands for all, because producers move between them. The margin of an earlier restore does not count.
func largestGrowth(before, last state.Point, id state.ID) (growth int64) {
	_, known := before.Topics[id]
	if _, restored := archive.OriginOf(kafka.UUID(id)); restored && !known {
		return 0 // its offsets are those of the original
	}
	gaps := gapsIn(last, id)
	for number := range last.Topics[id].Partitions {
		partition := state.PartitionID{Topic: id, Partition: number}
		growth = max(growth, gaps[number].Count(archive.IssuedBy(before.Partitions[partition]), archive.IssuedBy(last.Partitions[partition])))
	}
	return growth
}

package archive

import (
	"context"
	"iter"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Points is what a restore reads if it is given the number of its point, and its target has the topics already.
// A journal provides it, and so does the copy that a standby keeps.
type Points interface {
	Newest() state.Point
	// Point returns a journal.ErrNoPoint if there is none with the number.
	Point(ctx context.Context, number int64) (state.Point, error)
	// Before returns a point that is at least one of the Windows older than last, or else the oldest one.
	// It may have only the ids of its topics, and their issued offsets.
	Before(ctx context.Context, last state.Point, window time.Duration) (state.Point, error)
	// LastComplete returns when the newest point before p began that lacks nothing, or zero.
	LastComplete(ctx context.Context, p state.Header) (time.Time, error)
	// Read yields the batches of a point from the target's log ends on, as journal.Reader.ReadAround does.
	// If onLoss is nil, a loss is an error.
	Read(ctx context.Context, p state.Point, from Offsets, onLoss func(journal.Loss) error) iter.Seq2[[]journal.Records, error]
	// Scan is Read from the log starts on, for a plan. It may leave out the records that change no plan.
	Scan(ctx context.Context, p state.Point, from Offsets, onLoss func(journal.Loss) error) iter.Seq2[[]journal.Records, error]
}

// Offsets has an offset for each of some partitions.
type Offsets = map[state.PartitionID]kafka.Offset

// Windows returns the ages, in ascending order, of the earlier points that a restore compares its point with.
func Windows() []time.Duration { return []time.Duration{time.Minute, time.Hour, 24 * time.Hour} }

// Of returns an archive that has some points, and neither a bucket nor a Journal.
func Of(points Points) *Archive { return &Archive{points: points} }

// PointsOf returns the points of a journal.
func PointsOf(r *journal.Reader) Points { return journalPoints{Reader: r} }

type journalPoints struct{ *journal.Reader }

func (j journalPoints) Before(ctx context.Context, last state.Point, window time.Duration) (state.Point, error) {
	oldest, err := j.Oldest(ctx)
	if err != nil {
		return state.Point{}, err
	}
	if then := last.Ended.Add(-window); then.After(oldest.Ended) {
		return j.At(ctx, then)
	}
	return j.Point(ctx, oldest.Number)
}

func (j journalPoints) LastComplete(ctx context.Context, p state.Header) (began time.Time, err error) {
	// An outage is usually short, and all headers of a long retention are many objects.
	for _, from := range []time.Time{p.Began.Add(-time.Hour), {}} {
		for h, err := range j.Headers(ctx, from, p.Ended) {
			if err != nil {
				return began, err
			}
			if len(h.Lacks) == 0 && h.Number < p.Number && h.Began.After(began) {
				began = h.Began
			}
		}
		if !began.IsZero() {
			break
		}
	}
	return began, nil
}

func (j journalPoints) Read(ctx context.Context, p state.Point, from Offsets, onLoss func(journal.Loss) error) iter.Seq2[[]journal.Records, error] {
	if onLoss == nil {
		return j.Reader.Read(ctx, p, from)
	}
	return j.ReadAround(ctx, p, from, onLoss)
}

func (j journalPoints) Scan(ctx context.Context, p state.Point, from Offsets, onLoss func(journal.Loss) error) iter.Seq2[[]journal.Records, error] {
	return j.Read(ctx, p, from, onLoss)
}

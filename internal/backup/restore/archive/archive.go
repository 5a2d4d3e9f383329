package archive

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

// Archive is the restore points of a bucket: the generations of 0.3, and a journal.
type Archive struct {
	bucket *bucket.Bucket
	// generations are newest first.
	generations []int64
	// points are those of Journal, unless the archive has no bucket.
	points Points
	// Journal is nil if JournalErr says why, or if there is no bucket. A damaged journal does not hide the generations.
	Journal    *journal.Reader
	JournalErr error
	// DamageErr is set if Journal ends before a damaged entry.
	DamageErr error
	// onLoss gets the offsets of damaged objects that a read meets. If it is nil, they are an error.
	onLoss func(journal.Loss) error
}

// Open lists the generations of a bucket, and opens its journal, up to a damaged entry if it must.
func Open(ctx context.Context, b *bucket.Bucket) (a *Archive, err error) {
	a = &Archive{bucket: b}
	a.generations, err = generation.List(ctx, b)
	if err != nil {
		return nil, err
	}
	at := journal.Location{Store: b.Store(), Prefix: b.Prefix()}
	a.Journal, a.JournalErr = journal.Open(ctx, at)
	a.points = PointsOf(a.Journal)
	if !errors.Is(a.JournalErr, journal.ErrDamaged) {
		return a, nil
	}
	intact, err := journal.OpenIntact(ctx, at)
	if errors.Is(err, journal.ErrDamaged) {
		return a, nil
	}
	if err != nil {
		return nil, err
	}
	return &Archive{bucket: b, generations: a.generations, points: PointsOf(intact), Journal: intact, DamageErr: a.JournalErr}, nil
}

func (a *Archive) hasJournal() bool { return !errors.Is(a.JournalErr, journal.ErrNoBackup) }

// IsGone reports whether an error is about a point that has expired or is damaged, and is not a failure of the store.
func IsGone(err error) bool {
	return errors.Is(err, journal.ErrNoPoint) || errors.Is(err, journal.ErrDamaged) || inspect.IsUnusable(err)
}

// Newest returns NoPoint if there is no backup.
func (a *Archive) Newest(ctx context.Context) (Point, error) {
	switch {
	case a.JournalErr == nil:
		return a.PreferLaterGeneration(ctx, a.points.Newest(), func(Point) bool { return true })
	case a.hasJournal():
		return Point{}, a.JournalErr
	case len(a.generations) > 0:
		return a.Load(ctx, a.generations[0])
	}
	return NoPoint(), nil
}

// Load returns the point with a number.
func (a *Archive) Load(ctx context.Context, number int64) (Point, error) {
	if a.hasJournal() && !slices.Contains(a.generations, number) {
		if a.JournalErr != nil {
			return Point{}, a.JournalErr
		}
		loaded, err := a.points.Point(ctx, number)
		return Point{Point: loaded}, err
	}
	index, err := generation.Read(ctx, a.bucket, number)
	if inspect.IsUnusable(err) {
		return Point{}, fmt.Errorf("generation %d cannot be read: %w. Choose another with --generation; the store has %v", number, err, a.generations)
	}
	if err != nil {
		return Point{}, err
	}
	return Point{Point: index.Point(), Index: index}, nil
}

// At returns the newest point that was taken at or before a time.
func (a *Archive) At(ctx context.Context, when time.Time) (Point, error) {
	byThen := func(p Point) bool { return !p.Ended.After(when) }
	err := a.JournalErr
	if err == nil {
		var found state.Point
		found, err = a.Journal.At(ctx, when)
		if err == nil {
			return a.PreferLaterGeneration(ctx, found, byThen)
		}
	}
	if a.hasJournal() && !errors.Is(err, journal.ErrNoPoint) {
		return Point{}, err
	}
	older, found, err := a.FindGeneration(ctx, byThen)
	if err == nil && !found {
		err = fmt.Errorf("the backup has no restore point at or before %s; barnabas cluster restore-points lists those that it has", FormatTime(when))
	}
	return older, err
}

// PreferLaterGeneration returns the later of a journal's point and the newest generation that matches. Barnabas
// 0.3 does not see the journal, so its "cluster backup" goes on writing generations beside the journal, or after a
// downgrade. A point of the continuous backup always wins, because 0.3 has no such backup, and a generation lacks
// most of its records.
func (a *Archive) PreferLaterGeneration(ctx context.Context, p state.Point, matches func(Point) bool) (Point, error) {
	if p.Cluster.Chosen {
		return Point{Point: p}, nil
	}
	g, found, err := a.FindGeneration(ctx, matches)
	if found && g.Ended.After(p.Ended) {
		return g, nil
	}
	return Point{Point: p}, err
}

// FindGeneration returns the newest readable generation that matches.
func (a *Archive) FindGeneration(ctx context.Context, matches func(Point) bool) (Point, bool, error) {
	for _, number := range a.generations {
		p, err := a.Load(ctx, number)
		if err != nil && !IsGone(err) {
			return Point{}, false, err
		}
		if err == nil && matches(p) {
			return p, true, nil
		}
	}
	return Point{}, false, nil
}

// LastComplete returns when the newest point up to p began that lacks nothing, or zero.
func (a *Archive) LastComplete(ctx context.Context, p Point) (began time.Time, err error) {
	if len(p.Lacks) == 0 {
		return p.Began, nil
	}
	if p.IsGeneration() {
		older, _, err := a.FindGeneration(ctx, func(g Point) bool { return g.Number < p.Number && len(g.Lacks) == 0 })
		return older.Began, err
	}
	return a.points.LastComplete(ctx, p.Header)
}

// Read passes the batches of some partitions to take, which must not keep them. The first batch of a partition may
// begin below its offset in from.
func (a *Archive) Read(ctx context.Context, p Point, from map[state.PartitionID]kafka.Offset, take func(state.PartitionID, []byte) error) error {
	return a.read(ctx, p, from, Points.Read, take)
}

// readMethod is Points.Read or Points.Scan.
type readMethod func(Points, context.Context, state.Point, Offsets, func(journal.Loss) error) iter.Seq2[[]journal.Records, error]

func (a *Archive) read(ctx context.Context, p Point, from Offsets, method readMethod, take func(state.PartitionID, []byte) error) error {
	if len(from) == 0 {
		return nil
	}
	if p.IsGeneration() {
		for id := range from {
			batches, err := p.Index.Batches(ctx, a.bucket, id)
			if err == nil {
				err = take(id, batches)
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	for runs, err := range method(a.points, ctx, p.Point, from, a.onLoss) {
		if err != nil {
			return err
		}
		for _, run := range runs {
			if err := take(run.Partition, run.Batches); err != nil {
				return err
			}
		}
	}
	return nil
}

// ReadRecords passes the records of some partitions to take, which must not keep their memory. An archive with a
// bucket passes all, and another one at least those that a plan depends on.
func (a *Archive) ReadRecords(ctx context.Context, p Point, ids []state.PartitionID, take func(state.PartitionID, *record.Record) error) error {
	from := map[state.PartitionID]kafka.Offset{}
	for _, id := range ids {
		from[id] = p.Partitions[id].Start
	}
	return a.read(ctx, p, from, Points.Scan, func(id state.PartitionID, batches []byte) error {
		start := from[id]
		return EachRecord(batches, func(r *record.Record) error {
			if r.Offset < start {
				return nil
			}
			return take(id, r)
		})
	})
}

// EachRecord passes the records of whole batches to take, which must not keep their memory.
func EachRecord(batches []byte, take func(*record.Record) error) error {
	var records record.Iterator
	defer records.Close()
	for len(batches) > 0 {
		header, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		if header.Size > len(batches) {
			return record.ErrShort
		}
		for records.Reset(batches[:header.Size]); records.Next(); {
			if err := take(records.Record()); err != nil {
				return err
			}
		}
		if err := records.Err(); err != nil {
			return err
		}
		batches = batches[header.Size:]
	}
	return nil
}

// FindLosses is that of the journal. An archive without one has no objects that could be lost.
func (a *Archive) FindLosses(ctx context.Context, p Point, from Offsets) ([]journal.Loss, error) {
	if a.Journal == nil {
		return nil, nil
	}
	return a.Journal.FindLosses(ctx, p.Point, from)
}

// Skipping returns an archive whose reads pass the offsets of damaged objects to onLoss, and go on unless that fails.
func (a *Archive) Skipping(onLoss func(journal.Loss) error) *Archive {
	skipping := *a
	skipping.onLoss = onLoss
	return &skipping
}

// LoadFrom is Load, unless the point is at hand.
func (a *Archive) LoadFrom(ctx context.Context, loaded Point, number int64) (Point, error) {
	if loaded.Number == number {
		return loaded, nil
	}
	return a.Load(ctx, number)
}

// PointBefore returns the state of some time before a point, or else the oldest one, and the time between them.
func (a *Archive) PointBefore(ctx context.Context, last state.Point, window time.Duration) (before state.Point, elapsed time.Duration, err error) {
	before, err = a.points.Before(ctx, last, window)
	// An idle cluster gets no points, so an older state has lasted until the window began. If the backup
	// was down instead, the rate is too high, which is the safe side.
	elapsed = min(last.Ended.Sub(before.Ended), window)
	return before, max(elapsed, minRateWindow), err
}

// minRateWindow keeps two points that are a moment apart from showing a few records as a high rate.
const minRateWindow = 10 * time.Second

// SourceError marks a failure of the source.
func SourceError(err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return fmt.Errorf("--from: %w", err)
}

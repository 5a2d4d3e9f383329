package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync/atomic"
	"time"

	"barnabas/internal/backup/state"
)

// Reader reads a journal, which may be written at the same time. It needs no right to write. It reads the
// entries again when upkeep has replaced an object.
type Reader struct {
	objects *objects
	newest  state.Point          // as of Open or Refresh
	view    atomic.Pointer[view] // Only Refresh changes a view in place. Other methods replace it.
}

// Open reads the entries of a journal. It returns an ErrNoBackup if there are none.
func Open(ctx context.Context, at Location) (*Reader, error) {
	o := &objects{Location: at}
	v, err := o.load(ctx)
	if err != nil {
		return nil, err
	}
	if v.newest.number == 0 {
		return nil, fmt.Errorf("%w under %q", ErrNoBackup, o.key(""))
	}
	return newReader(o, v), nil
}

func newReader(o *objects, v *view) *Reader {
	r := &Reader{objects: o, newest: v.point}
	r.view.Store(v)
	return r
}

// ID returns the random id of the journal.
func (r *Reader) ID() state.ID { return r.view.Load().backup }

// Newest returns the point that was the newest at Open or Refresh. The caller owns the state of this and all other points.
func (r *Reader) Newest() state.Point {
	return state.Point{Header: r.newest.Header, State: r.newest.Clone()}
}

// Oldest returns the oldest point that is kept.
func (r *Reader) Oldest(context.Context) (state.Header, error) { return r.view.Load().horizon(), nil }

// withView calls read with the current view. A reader takes no lock, so upkeep may replace and delete an object that
// the view references, and read then fails with an ErrDamaged. If the catalog has changed, withView calls read again
// with a new view. So read must be able to continue or start again after an error.
func (r *Reader) withView(ctx context.Context, read func(*view) error) error {
	for {
		v := r.view.Load()
		err := read(v)
		if errors.Is(err, ErrDamaged) {
			// The ErrDamaged stands only if confirmDamage returns nil.
			err = cmp.Or(r.confirmDamage(ctx, v), err)
		}
		if !errors.Is(err, errCatalogChanged) {
			return err
		}
	}
}

var errCatalogChanged = errors.New("upkeep has changed the catalog")

// confirmDamage decides whether an object of the view old that was not found intact is really damaged. It reads the
// entries again, and returns nil if the catalog is unchanged, which confirms the damage.
//
// If the catalog has changed, upkeep may have replaced the object. confirmDamage then stores the new view, and
// returns errCatalogChanged. It returns another error if the store fails, or if the whole journal has disappeared, as
// it does when a directory is unmounted. Neither of those may be reported as a loss of records.
func (r *Reader) confirmDamage(ctx context.Context, old *view) error {
	v, err := r.objects.load(ctx)
	switch {
	case errors.Is(err, ErrDamaged):
		// The current catalog cannot be read, and the damage counts as confirmed. No writer can open a journal with a
		// damaged entry, so only one that was open before can have replaced the object.
		return nil
	case err != nil:
		return err
	case v.backup != old.backup:
		return fmt.Errorf("the journal under %q has disappeared while it was read", r.objects.key(""))
	case v.catalogEntry == old.catalogEntry:
		return nil
	}
	r.view.Store(v)
	return errCatalogChanged
}

// checkKept returns an ErrNoPoint if a point has expired.
func (v *view) checkKept(number int64) error {
	if oldest := v.horizon(); number < oldest.Number {
		return fmt.Errorf("%w: %d has expired; the oldest is %d, of %s", ErrNoPoint, number, oldest.Number, formatTime(oldest.Ended))
	}
	return nil
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// Point returns the point with a number, or an ErrNoPoint. Not every number is that of a point, because the entries
// of the Editor take numbers too.
func (r *Reader) Point(ctx context.Context, number int64) (p state.Point, err error) {
	if number == r.newest.Number {
		return r.Newest(), nil
	}
	err = r.withView(ctx, func(v *view) error {
		p, err = r.objects.point(ctx, v, number)
		return err
	})
	return p, err
}

func (o *objects) point(ctx context.Context, v *view, number int64) (p state.Point, err error) {
	if err := v.checkKept(number); err != nil {
		return p, err
	}
	for _, c := range v.chapters() {
		if number < c.First || number > c.Last {
			continue
		}
		err = o.replay(ctx, c, number, func(e *entry, s *state.State) {
			if e.Number == number && e.ownPoint() != nil {
				p = state.Point{Header: *e.Point, State: s}
			}
		})
	}
	if err == nil && p.State == nil {
		err = fmt.Errorf("%w: %d; the newest is %d", ErrNoPoint, number, v.point.Number)
	}
	return p, err
}

// At returns the newest point that ended at or before a time, or an ErrNoPoint.
func (r *Reader) At(ctx context.Context, t time.Time) (state.Point, error) {
	var number int64
	err := r.withView(ctx, func(v *view) (err error) {
		number, err = r.numberAt(ctx, v, t)
		return err
	})
	if err != nil {
		return state.Point{}, err
	}
	return r.Point(ctx, number)
}

func (r *Reader) numberAt(ctx context.Context, v *view, t time.Time) (int64, error) {
	oldest := v.horizon()
	for _, c := range slices.Backward(v.chapters()) {
		if c.Earliest.After(t) {
			continue
		}
		headers, err := r.objects.headers(ctx, c)
		if err != nil {
			return 0, err
		}
		for _, h := range slices.Backward(headers) {
			if h.Number >= oldest.Number && !h.Ended.After(t) {
				return h.Number, nil
			}
		}
	}
	return 0, fmt.Errorf("%w: none is from %s or earlier; the oldest is %d, of %s", ErrNoPoint, formatTime(t), oldest.Number, formatTime(oldest.Ended))
}

// Headers yields the points that ended between two times, both inclusive, in the order of their numbers.
// A zero time is no limit. An error ends the sequence.
func (r *Reader) Headers(ctx context.Context, from, to time.Time) iter.Seq2[state.Header, error] {
	outside := func(earliest, latest time.Time) bool {
		return latest.Before(from) || (!to.IsZero() && earliest.After(to))
	}
	return func(yield func(state.Header, error) bool) {
		var next int64
		err := r.withView(ctx, func(v *view) error {
			next = max(next, v.horizon().Number)
			chapters := slices.DeleteFunc(v.chapters(), func(c Chapter) bool { return c.Last < next || outside(c.Earliest, c.Latest) })
			download := func(ctx context.Context, i int) ([]state.Header, error) { return r.objects.headers(ctx, chapters[i]) }
			for headers, err := range parallelInOrder(ctx, len(chapters), smallRequests, download) {
				if err != nil {
					return err
				}
				for _, h := range headers {
					if h.Number >= next && !outside(h.Ended, h.Ended) && !yield(h, nil) {
						return nil
					}
					next = max(next, h.Number+1)
				}
			}
			return nil
		})
		if err != nil {
			yield(state.Header{}, err)
		}
	}
}

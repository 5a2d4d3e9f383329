package upkeep

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/journal/journaltest"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
)

var seeds = flag.Uint64("seeds", 0, "the number of further seeds of the models; with any, each request has every mishap")

const modelRetention = 8 * time.Hour

// A mishap is what happens at one request of an instance.
type mishap string

const (
	crashBefore  mishap = "a crash before"
	crashAfter   mishap = "a crash after"
	lostResponse mishap = "a lost response to"
	rivalWrites  mishap = "a rival's point before"
	rivalFolds   mishap = "a rival's upkeep before"
)

var mishaps = []mishap{crashBefore, crashAfter, lostResponse, rivalWrites, rivalFolds}

// world is a store, and all that instances have tried to write to it. Each point has a time of its own.
type world struct {
	t      *testing.T
	random *rand.Rand
	store  *memstore.Store
	now    time.Time
	// tried has the cluster of each commit by its time, and acknowledged the times of those that succeeded.
	tried        map[time.Time]*journaltest.Cluster
	acknowledged []time.Time
}

func newWorld(t *testing.T, seed uint64) *world {
	return &world{t: t, random: rand.New(rand.NewPCG(seed, 0)), store: memstore.New(), now: journaltest.NewCluster().Now, tried: map[time.Time]*journaltest.Cluster{}}
}

// fork returns a copy of the world that continues with a seed.
func (w *world) fork(seed uint64) *world {
	fork := newWorld(w.t, seed)
	for _, key := range w.store.Keys() {
		data, _ := w.store.Object(key)
		fork.store.Set(key, data)
	}
	fork.now = w.now
	fork.tried = maps.Clone(w.tried)
	fork.acknowledged = slices.Clone(w.acknowledged)
	return fork
}

func (w *world) location() journal.Location { return journal.Location{Store: w.store} }

// run is the life of an instance. It returns the bytes that the journal names at its end.
func (w *world) run(ctx context.Context, rounds int, each time.Duration) (stored int64, err error) {
	writer, err := journal.OpenWriter(ctx, w.location(), journal.WriterOptions{PackSize: 2400, ChapterEntries: 8})
	if err != nil {
		return 0, err
	}
	defer writer.Close()
	upkeep := New(writer, Options{Retention: modelRetention})
	c := journaltest.NewCluster()
	if last, found := writer.Last(); found {
		c = w.tried[last.Ended].Clone()
	}
	for range rounds {
		w.now = w.now.Add(each)
		c.Now = w.now
		c.Other.Cluster.Defaults = map[string]string{"round": c.Now.String()}
		for range w.random.IntN(25) {
			c.Change(w.random)
		}
		w.tried[c.Now] = c.Committed()
		// Upkeep runs while the round has packs that no entry names yet.
		if err := c.Flush(ctx, writer); err != nil {
			return 0, err
		}
		if err := upkeep.Step(ctx, c.Now); err != nil {
			return 0, err
		}
		if _, _, err := c.Commit(ctx, writer); err != nil {
			return 0, err
		}
		w.acknowledged = append(w.acknowledged, c.Now)
	}
	err = New(writer, Options{Retention: modelRetention}).Step(ctx, c.Now)
	return writer.Stats().BytesStored, err
}

type victimKey struct{}

// suffer runs an instance that has a mishap at a request. It reports whether the instance got that far.
func (w *world) suffer(m mishap, request int64, rounds int) bool {
	var sent atomic.Int64
	crashed := fmt.Errorf("%w: the process has ended", objectstore.ErrDenied)
	var rivalErr error
	w.store.Inject(func(ctx context.Context, r memstore.Request) memstore.Fault {
		if ctx.Value(victimKey{}) == nil || r.Key == generationsPrefix {
			return memstore.Fault{}
		}
		switch n := sent.Add(1); {
		case n >= request && (m == crashBefore || m == crashAfter):
			return memstore.Fault{Err: crashed, Applied: n == request && m == crashAfter}
		case n == request && m == lostResponse:
			return memstore.Fault{Err: errors.New("connection reset"), Applied: true}
		case n == request:
			synctest.Wait() // for the victim to block
			rivalErr = w.takeOver(m)
		}
		return memstore.Fault{}
	})
	_, err := w.run(context.WithValue(w.t.Context(), victimKey{}, true), rounds, 50*time.Minute)
	w.store.Inject(nil)
	expected := map[mishap]error{crashBefore: crashed, crashAfter: crashed, rivalWrites: journal.ErrOtherWriter, rivalFolds: journal.ErrOtherWriter}
	if rivalErr != nil || (err != nil && !errors.Is(err, expected[m])) {
		w.t.Fatalf("%s request %d: %v; the rival: %v", m, request, err, rivalErr)
	}
	return sent.Load() >= request
}

func (w *world) takeOver(m mishap) (err error) {
	if m == rivalWrites {
		_, err = w.run(w.t.Context(), 1, time.Second)
	} else {
		_, err = w.run(w.t.Context(), 2, 2*time.Hour)
	}
	return err
}

// check reads every kept point, and compares the kept ones with those that were acknowledged.
func (w *world) check() error {
	ctx := w.t.Context()
	r, err := journal.Open(ctx, w.location())
	if errors.Is(err, journal.ErrNoBackup) && len(w.acknowledged) == 0 {
		return nil
	}
	if err != nil {
		return err
	}
	var kept []time.Time
	for h, err := range r.Headers(ctx, time.Time{}, time.Time{}) {
		if err == nil {
			err = w.tried[h.Ended].Check(ctx, r, h.Number)
		}
		if err != nil {
			return err
		}
		kept = append(kept, h.Ended)
	}
	for _, at := range w.acknowledged {
		mayExpire := at.Before(kept[0]) && len(kept) >= minPoints && w.now.Sub(kept[0]) >= modelRetention
		if !mayExpire && !slices.Contains(kept, at) {
			return fmt.Errorf("the point of %v is not among %v", at, kept)
		}
	}
	report, err := r.Verify(ctx, journal.VerifyOptions{ReadData: true})
	return errors.Join(append(report.Problems, err)...)
}

// recover runs an undisturbed instance, which must leave only objects that the journal names.
func (w *world) recover() error {
	named, err := w.run(w.t.Context(), 1, time.Minute)
	if err != nil {
		return err
	}
	var stored int64
	for _, key := range w.store.Keys() {
		data, _ := w.store.Object(key)
		stored += int64(len(data))
	}
	if stored != named {
		return fmt.Errorf("%d bytes are named, and %d are stored in %q", named, stored, w.store.Keys())
	}
	return nil
}

func TestModelOfLongHistories(t *testing.T) {
	for seed := range 3 + *seeds {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, seed)
			for life := range 10 {
				m := mishaps[w.random.IntN(len(mishaps))]
				request := 1 + w.random.Int64N(250)
				w.suffer(m, request, 8)
				if err := w.check(); err != nil {
					t.Fatalf("seed %d, instance %d with %s request %d: %v", seed, life, m, request, err)
				}
			}
			if err := errors.Join(w.recover(), w.check()); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		})
	}
}

// The history is long enough that the next instance folds, expires, trims, merges and sweeps.
func TestModelWithAMishapAtEveryRequest(t *testing.T) {
	chosen := []mishap{crashAfter, rivalFolds}
	if *seeds > 0 {
		chosen = mishaps
	}
	for seed := range 1 + *seeds/50 {
		synctest.Test(t, func(t *testing.T) {
			past := newWorld(t, seed)
			must(past.run(t.Context(), 15, 50*time.Minute))
			past.now = past.now.Add(3 * time.Hour)
			for _, m := range chosen {
				for request := int64(1); ; request++ {
					w := past.fork(seed)
					reached := w.suffer(m, request, 1)
					if err := errors.Join(w.recover(), w.check()); err != nil {
						t.Fatalf("seed %d, %s request %d: %v", seed, m, request, err)
					}
					if !reached {
						t.Logf("%s each of %d requests", m, request-1)
						break
					}
				}
			}
		})
	}
}

package tiering

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/clock"
	"barnabas/internal/base/vfs"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
)

func newScheduler(t *testing.T) (*scheduler, *strings.Builder) {
	log := new(strings.Builder)
	return &scheduler{
		ctx: t.Context(), clock: clock.System{}, backoff: backoff{first: time.Second, limit: 4 * time.Second},
		failures: failures{log: slog.New(slog.NewTextHandler(log, nil)), jobs: map[string]int{}},
	}, log
}

func TestJobBacksOffAndThenSleepsUntilItsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, log := newScheduler(t)
		start := time.Now()
		var runs []int
		j := &job{pool: &pool{limit: 1}, round: func(context.Context) (time.Time, error) {
			runs = append(runs, int(time.Since(start).Seconds()))
			switch {
			case len(runs) < 5:
				return time.Time{}, errors.New("down")
			case len(runs) == 5:
				return start.Add(time.Minute), nil
			}
			return time.Time{}, nil
		}}
		s.wake(j)
		synctest.Wait()
		s.wake(j)
		time.Sleep(100 * time.Hour)
		synctest.Wait()
		if !slices.Equal(runs, []int{0, 1, 3, 7, 11, 60}) || log.Len() > 0 {
			t.Errorf("ran at %v, and logged %q", runs, log)
		}
	})
}

func TestCauseIsLoggedOnceAndSoIsItsEnd(t *testing.T) {
	for _, failure := range []error{objectstore.ErrCredentials, errors.New("timeout")} {
		synctest.Test(t, func(t *testing.T) {
			s, log := newScheduler(t)
			start := time.Now()
			p := &pool{limit: 2}
			for i := range 5 {
				s.wake(&job{pool: p, round: withoutDeadline(func(context.Context) error {
					if time.Since(start) < time.Duration(i+1)*time.Minute {
						return failure
					}
					return nil
				})})
			}
			time.Sleep(time.Hour)
			synctest.Wait()
			if lines := strings.Split(log.String(), "\n"); len(lines) != 3 || !strings.Contains(lines[0], failure.Error()) || !strings.Contains(lines[1], "recovered") {
				t.Errorf("logged %q", lines)
			}
		})
	}
}

func TestPoolIsBoundedAndAWakeDuringARoundIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newScheduler(t)
		p := &pool{limit: 2}
		var rounds atomic.Int32
		var jobs []*job
		for range 4 {
			jobs = append(jobs, &job{pool: p, round: withoutDeadline(func(context.Context) error {
				rounds.Add(1)
				time.Sleep(time.Second)
				return nil
			})})
		}
		expect := func(want int32) {
			t.Helper()
			synctest.Wait()
			if got := rounds.Load(); got != want {
				t.Errorf("%d rounds, want %d", got, want)
			}
		}
		s.wake(jobs...)
		expect(2)
		s.wake(jobs...)
		s.remove(jobs[3])
		s.setLimit(p, 8)
		expect(3)
		time.Sleep(time.Minute)
		expect(5)
	})
}

func TestStopDoesNotWaitForARoundThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newScheduler(t)
		s.run(func() { time.Sleep(time.Hour) })
		if s.wait(closeTimeout) {
			t.Error("the round cannot have ended")
		}
		time.Sleep(time.Hour)
	})
}

func TestLatestDeletionsSurviveARestart(t *testing.T) {
	disk := vfs.NewMem(nil)
	log := slog.New(slog.DiscardHandler)
	id := func(i int) kafka.UUID { return kafka.UUID{1, byte(i), byte(i >> 8)} }
	d := loadDeletions(disk, "/", log)
	for i := range maxDeletions + 1 {
		d.add(id(i))
	}
	if err := d.save(t.Context()); err != nil {
		t.Fatal(err)
	}
	d = loadDeletions(disk, "/", log)
	if d.has(id(0)) || !d.has(id(1)) || !d.has(id(maxDeletions)) {
		t.Error("exactly the oldest id must be gone")
	}
}

package overview

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/clientkit/doctor"
)

// fakeDoctor counts examinations, each of which takes the same time.
type fakeDoctor struct {
	examiner
	takes       time.Duration
	report      atomic.Pointer[doctor.Report]
	full, brief atomic.Int32
}

func newFakeDoctor(takes time.Duration, partitions int) *fakeDoctor {
	d := &fakeDoctor{takes: takes}
	d.report.Store(&doctor.Report{Verdict: doctor.Healthy, Partitions: partitions})
	return d
}

func (d *fakeDoctor) request(t *testing.T) health {
	spawn := func(work func(context.Context)) error {
		go work(t.Context())
		return nil
	}
	h, err := d.read(t.Context(), spawn, func(ctx context.Context, o doctor.Options) *doctor.Report {
		if o.Brief {
			d.brief.Add(1)
		} else {
			d.full.Add(1)
		}
		select {
		case <-time.After(d.takes):
		case <-ctx.Done():
		}
		return d.report.Load()
	})
	if err != nil {
		t.Error(err)
	}
	return h
}

// poll lets tabs send a request each second.
func (d *fakeDoctor) poll(t *testing.T, tabs, seconds int) {
	var open sync.WaitGroup
	for range tabs {
		open.Go(func() {
			for range seconds {
				d.request(t)
				time.Sleep(time.Second)
			}
		})
	}
	open.Wait()
}

func TestManyTabsCauseTheExaminationsOfOne(t *testing.T) {
	for _, tabs := range []int{1, 50} {
		synctest.Test(t, func(t *testing.T) {
			d := newFakeDoctor(500*time.Millisecond, 10)
			d.poll(t, tabs, 60)
			time.Sleep(time.Hour) // without a tab
			if d.full.Load() != 13 || d.brief.Load() != 0 {
				t.Errorf("%d tabs: %d full and %d brief examinations", tabs, d.full.Load(), d.brief.Load())
			}
		})
	}
}

func TestALargeClusterIsExaminedInFullRarelyOrAfterAChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFakeDoctor(500*time.Millisecond, 10_000)
		d.poll(t, 1, 60)
		if d.full.Load() != 2 || d.brief.Load() != 11 {
			t.Errorf("%d full and %d brief examinations", d.full.Load(), d.brief.Load())
		}
		d.report.Store(&doctor.Report{Partitions: 10_000, Presences: map[int32]doctor.Presence{1: doctor.Silent}})
		d.poll(t, 1, 6)
		if d.full.Load() != 3 {
			t.Errorf("%d full examinations after a broker has stopped", d.full.Load())
		}
	})
}

func TestAnOldReportIsNotShownWhileASlowExaminationRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newFakeDoctor(10*time.Second, 10)
		d.request(t)
		time.Sleep(10 * time.Second)
		if h := d.request(t); h.Report == nil || h.Examining || h.AgeMs != 12_000 {
			t.Errorf("after the first examination: %+v", h)
		}
		time.Sleep(examinationPause)
		if h := d.request(t); h.Report == nil || h.Examining {
			t.Errorf("at the start of the second: %+v", h)
		}
		time.Sleep(overdueAfter + time.Second)
		if h := d.request(t); h.Report == nil || !h.Examining {
			t.Errorf("while the second hangs: %+v", h)
		}
		time.Sleep(time.Hour)
		if h := d.request(t); h.Report != nil || !h.Examining {
			t.Errorf("after an hour: %+v", h)
		}
	})
}

func TestCountsAreUnknownFromACheckThatHangsUntilTheyAreReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		good := doctor.Report{Checks: []string{"disks"}, Presences: map[int32]doctor.Presence{1: doctor.Responds}, Conditions: map[doctor.Condition]int{doctor.InSync: 1}}
		timedOut := good
		timedOut.Findings = []doctor.Finding{{Check: "disks", Severity: doctor.Warning}}
		var x examiner
		last := make(chan *doctor.Report)
		request := func() *doctor.Report {
			h, err := x.read(t.Context(), func(work func(context.Context)) error {
				go work(t.Context())
				return nil
			}, func(_ context.Context, o doctor.Options) *doctor.Report {
				o.Progress(&good)
				return <-last
			})
			if err != nil {
				t.Error(err)
			}
			return h.Report
		}
		expect := func(when string, known bool) {
			t.Helper()
			synctest.Wait()
			if r := request(); (r.Presences != nil) != known || (r.Conditions != nil) != known {
				t.Errorf("%s: %+v", when, r)
			}
		}
		expect("at first", true)
		time.Sleep(overdueAfter)
		expect("while a check hangs", false)
		last <- &timedOut
		expect("after its timeout", false)
		time.Sleep(examinationPause)
		_ = request()
		expect("after a new reading", true)
		time.Sleep(overdueAfter + time.Second)
		last <- &good
		expect("after a slow check that has found no change", true)
	})
}

package restore

import (
	"testing"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func begunFrom(number int64, id state.ID) earlierRun {
	return earlierRun{Point: number, Topic: archive.Fingerprint(id), method: byImport}
}

func finishedFrom(number int64, id state.ID) earlierRun {
	run := begunFrom(number, id)
	run.finished = true
	return run
}

func TestARepeatedRestoreUsesThePointOfItsFirstRun(t *testing.T) {
	b, orders, users := restoretest.ThreePoints(t)
	type runs = map[string]earlierRun
	bothFinished := runs{"orders": finishedFrom(1, orders), "users": finishedFrom(1, users)}
	for name, c := range map[string]struct {
		options Options
		earlier runs
		want    int64
		noted   bool
	}{
		"a first run":                     {want: 3},
		"a first run to a time":           {options: Options{At: restoretest.Second(112)}, want: 2},
		"a first run to a point":          {options: Options{Generation: 1}, want: 1},
		"interrupted":                     {earlier: runs{"orders": begunFrom(1, orders)}, want: 1, noted: true},
		"interrupted at the newest point": {earlier: runs{"orders": begunFrom(3, orders)}, want: 3},
		"interrupted after the time":      {options: Options{At: restoretest.Second(112)}, earlier: runs{"orders": begunFrom(3, orders)}, want: 2},
		"interrupted in another topic":    {options: Options{Exclude: []string{"orders"}}, earlier: runs{"orders": begunFrom(1, orders)}, want: 3},
		"from a topic with another id":    {earlier: runs{"orders": begunFrom(1, users)}, want: 3},
		"from a point that is gone":       {earlier: runs{"orders": begunFrom(99, orders)}, want: 3},
		"all finished":                    {earlier: bothFinished, want: 1, noted: true},
		"all finished, and then a time":   {options: Options{At: restoretest.Second(122)}, earlier: bothFinished, want: 3},
		"one of two finished":             {earlier: runs{"orders": finishedFrom(1, orders)}, want: 3},
		"finished from different points":  {earlier: runs{"orders": finishedFrom(1, orders), "users": finishedFrom(2, users)}, want: 3},
	} {
		p := newPlan(b, c.options)
		p.earlier = c.earlier
		choose(t, p)
		if p.Generation != c.want || (len(p.Notes) > 0) != c.noted || len(p.Warnings) > 0 {
			t.Errorf("%s: point %d with %q and %q, want %d", name, p.Generation, p.Notes, p.Warnings, c.want)
		}
	}
}

func TestAnInterruptedCutByTimeKeepsItsTime(t *testing.T) {
	b, orders, users := restoretest.ThreePoints(t)
	first := archive.TimeCut{At: restoretest.Second(112).UnixMilli()}
	cut := func(run earlierRun) earlierRun {
		run.TimeCut = first
		return run
	}
	type runs = map[string]earlierRun
	interrupted := runs{"orders": cut(begunFrom(0, orders))}
	for name, c := range map[string]struct {
		options Options
		earlier runs
		want    time.Time
	}{
		"without a time":          {earlier: interrupted, want: first.LastInstant()},
		"with a later time":       {options: Options{At: restoretest.Second(122)}, earlier: interrupted, want: first.LastInstant()},
		"with an earlier time":    {options: Options{At: restoretest.Second(102)}, earlier: interrupted, want: restoretest.Second(102)},
		"in another topic":        {options: Options{Exclude: []string{"orders"}}, earlier: interrupted},
		"of another id":           {earlier: runs{"orders": cut(begunFrom(0, users))}},
		"finished":                {earlier: runs{"orders": cut(finishedFrom(0, orders))}},
		"only the cut finished":   {earlier: runs{"orders": cut(finishedFrom(0, orders)), "users": begunFrom(2, users)}, want: first.LastInstant()},
		"interrupted with no cut": {earlier: runs{"orders": begunFrom(2, orders)}},
	} {
		p := newPlan(b, c.options)
		p.earlier = c.earlier
		choose(t, p)
		if !p.options.At.Equal(c.want) {
			t.Errorf("%s: the time is %v, want %v", name, p.options.At, c.want)
		}
		if run := p.earlier["orders"]; run.Point != 2 {
			t.Errorf("%s: the earlier run is taken to be from point %d", name, run.Point)
		}
	}
}

func TestARestoreIsInPlaceIfTheTargetHasATopicOfThePoint(t *testing.T) {
	b, orders, _ := restoretest.ThreePoints(t)
	b.Cluster.InternalTopics = []state.ID{{7}}
	b.Commit(130)
	for id, want := range map[state.ID]bool{orders: true, {7}: true, {8}: false} {
		p := newPlan(b, Options{})
		p.existing["one"] = inspect.Topic{ID: kafka.UUID(id)}
		for _, name := range []string{"a", "b", "c", "d", "e", "f", "g", "h"} {
			p.existing[name] = inspect.Topic{ID: kafka.UUID{name[0]}}
		}
		if choose(t, p).inPlace != want {
			t.Errorf("with the id %v: want %t", id, want)
		}
	}
}

func TestSelectedTopicsComeFromTheLastPointThatHasThemAll(t *testing.T) {
	b, orders, users := restoretest.ThreePoints(t)
	b.Create("idle")
	b.Commit(130)
	b.Delete(orders, 140)
	b.Write(users, 139)
	b.Commit(140)
	for name, c := range map[string]struct {
		topics []string
		want   int64
		report []string
	}{
		"a deleted topic":       {topics: []string{"orders"}, want: 4},
		"two that exist":        {topics: []string{"users", "idle"}, want: 5},
		"beside an idle one":    {topics: []string{"orders", "idle"}, want: 4, report: []string{"warning: restored from point 4"}},
		"beside one that grew":  {topics: []string{"users", "orders"}, want: 4, report: []string{"loss: restored from point 4"}},
		"a name that never was": {topics: []string{"odrers"}, want: 5, report: []string{"problem: Check its name"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := choose(t, newPlan(b, Options{Topics: c.topics}))
			if p.Generation != c.want {
				t.Errorf("point %d, want %d", p.Generation, c.want)
			}
			restoretest.WantReport(t, p.Findings, p.Notes, c.report...)
		})
	}
	for _, o := range []Options{{Generation: 1}, {At: restoretest.Second(102)}} {
		o.Topics = []string{"idle"}
		restoretest.WantReport(t, choose(t, newPlan(b, o)).Findings, nil, "problem: not in the backup at restore point 1")
	}
}

func TestADeletedTopicLacksNoRecordUnnoticed(t *testing.T) {
	b, orders, users := restoretest.ThreePoints(t)
	b.Delete(orders, 130)
	b.Commit(130)
	for name, c := range map[string]struct {
		options Options
		earlier earlierRun
		want    []string
	}{
		"continued from an older point": {options: Options{Topics: []string{"orders"}}, earlier: begunFrom(1, orders), want: []string{"loss: lacks the last 2 offsets"}},
		"a topic that still exists":     {options: Options{Topics: []string{"users"}}, earlier: begunFrom(1, users)},
		"the whole cluster":             {earlier: begunFrom(1, orders)},
		"to a chosen point":             {options: Options{Topics: []string{"orders"}, Generation: 1}},
		"to a chosen time":              {options: Options{Topics: []string{"orders"}, At: restoretest.Second(102)}},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPlan(b, c.options)
			p.earlier = map[string]earlierRun{"orders": c.earlier, "users": c.earlier}
			if choose(t, p).Generation != 1 {
				t.Fatalf("point %d", p.Generation)
			}
			restoretest.WantReport(t, p.Findings, nil, c.want...)
		})
	}
}

func TestNoOffsetThatALaterPointKnowsIsIssuedAgain(t *testing.T) {
	b, orders, _ := restoretest.ThreePoints(t)
	b.Delete(orders, 130)
	successor := b.Create("orders")
	b.Write(successor, 125, 126, 127, 128, 129)
	b.Commit(130)
	for name, c := range map[string]struct {
		options Options
		present state.ID
		want    kafka.Offset
	}{
		"in another cluster":                 {options: Options{Generation: 1}, want: 5},
		"the successor is an earlier run's":  {options: Options{Generation: 1}, present: successor, want: 3},
		"the original is in the target":      {options: Options{Generation: 1}, present: orders, want: 5},
		"a promotion after a planned switch": {options: Options{Generation: 1, Rules: rulesOf(&Promotion{SourceHasStopped: true})}, want: 1},
		"a promotion after a loss":           {options: Options{Generation: 1, Rules: rulesOf(&Promotion{})}, want: 5},
	} {
		p := newPlan(b, c.options)
		p.existing["orders"] = inspect.Topic{ID: kafka.UUID(c.present)}
		if got := choose(t, p).Topics[0]; got.nextOffset(0) != c.want || got.extents[0].End != 1 {
			t.Errorf("%s: %+v continues at %d, want %d", name, got.extents[0], got.nextOffset(0), c.want)
		}
	}
	p := newPlan(b, Options{Generation: 1})
	p.existing["users"] = inspect.Topic{ID: kafka.UUID(choose(t, newPlan(b, Options{})).Topics[1].id)}
	if got := choose(t, p).Topics[1].nextOffset(0); got != 3 {
		t.Errorf("beside its original, a topic continues at %d", got)
	}
}

func TestTheUserChoosesAmongTopicsOfOneNameThatHadRecords(t *testing.T) {
	const choice = "problem: the backup has 2 topics of that name"
	for name, c := range map[string]struct {
		empty, restored, restoredUnseen bool
		at                              time.Time
		want                            int64
		report                          []string
	}{
		"both had records":                        {want: 4, report: []string{choice}},
		"a time is given":                         {at: restoretest.Second(132), want: 4},
		"the new one is empty":                    {empty: true, want: 3},
		"the new one was restored from the old":   {restored: true, want: 4},
		"the target has a restore of the old one": {restoredUnseen: true, want: 3},
	} {
		t.Run(name, func(t *testing.T) {
			b, old, _ := restoretest.ThreePoints(t)
			b.Delete(old, 130)
			id := state.ID{5}
			if c.restored {
				id = restoretest.RestoredID(t, 3, old)
			}
			b.CreateWithID("orders", id)
			if !c.empty {
				b.Write(id, 129)
			}
			b.Commit(130)
			if c.restoredUnseen {
				id = restoretest.RestoredID(t, 3, old)
			}
			p := newPlan(b, Options{Topics: []string{"orders"}, At: c.at})
			p.existing["orders"] = inspect.Topic{ID: kafka.UUID(id)}
			if choose(t, p).Generation != c.want {
				t.Errorf("point %d, want %d", p.Generation, c.want)
			}
			restoretest.WantReport(t, p.Findings, nil, c.report...)
		})
	}
}

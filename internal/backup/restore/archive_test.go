package restore

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
)

func TestWhichPointOfAJournalAndOfGenerationsIsRestored(t *testing.T) {
	continuous := func(b *restoretest.Backup) { b.Commit(100) }
	single := func(b *restoretest.Backup) {
		b.Cluster.Chosen = false
		b.Commit(100)
	}
	noJournal := func(*restoretest.Backup) {}
	damaged := func(b *restoretest.Backup) { b.Store.Set(restoretest.GenerationKey(13), []byte("damaged")) }
	for name, c := range map[string]struct {
		change  func(*restoretest.Backup)
		options Options
		want    string
	}{
		"the newest generation":             {change: noJournal, want: "point 13"},
		"a generation by time":              {change: noJournal, options: Options{At: restoretest.Second(60)}, want: "point 12"},
		"a time before all":                 {change: noJournal, options: Options{At: restoretest.Second(0)}, want: "no restore point at or before"},
		"an unknown number":                 {change: noJournal, options: Options{Generation: 5}, want: "generation 5 cannot be read"},
		"the last generation with a topic":  {change: noJournal, options: Options{Topics: []string{"old"}}, want: "point 12"},
		"not one after the time":            {change: noJournal, options: Options{Topics: []string{"new"}, At: restoretest.Second(60)}, want: "point 12"},
		"a damaged newest generation":       {change: damaged, want: "generation 13 cannot be read"},
		"the same, by time":                 {change: damaged, options: Options{At: restoretest.Second(300)}, want: "point 12"},
		"a failure of the store":            {change: func(b *restoretest.Backup) { restoretest.FailReads(b.Store, restoretest.GenerationKey(13)) }, options: Options{At: restoretest.Second(300)}, want: restoretest.ErrStore.Error()},
		"a continuous backup always wins":   {change: continuous, want: "point 1"},
		"a generation beside it by number":  {change: continuous, options: Options{Generation: 12}, want: "point 12"},
		"a time before the journal":         {change: continuous, options: Options{At: restoretest.Second(60)}, want: "point 12"},
		"a generation after a single point": {change: single, want: "point 13"},
		"a single point after a generation": {change: single, options: Options{At: restoretest.Second(110)}, want: "point 1"},
		"a damaged journal is not passed over": {want: "damaged", change: func(b *restoretest.Backup) {
			b.Commit(100)
			b.Store.Set(b.Keys("entries")[0], []byte("x"))
		}},
		"the same journal, by time": {options: Options{At: restoretest.Second(300)}, want: "damaged", change: func(b *restoretest.Backup) {
			b.Commit(100)
			b.Store.Set(b.Keys("entries")[0], []byte("x"))
		}},
	} {
		b := restoretest.NewBackup(t)
		b.AddGeneration(11, 40, "old")
		b.AddGeneration(12, 50, "old")
		b.AddGeneration(13, 200, "new")
		c.change(b)
		p := newPlan(b, c.options)
		err := p.choosePoint(t.Context())
		if got := fmt.Sprint("point ", p.Generation); (err == nil && got != c.want) || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %s and %v, want %s", name, got, err, c.want)
		}
	}
}

func TestAnIncompleteGenerationIsCompleteUpToAnEarlierOne(t *testing.T) {
	b := restoretest.NewBackup(t)
	b.AddGeneration(1, 10, "orders")
	b.AddGeneration(2, 20, "orders", "the ACLs")
	b.AddGeneration(3, 30, "orders", "the ACLs")
	b.AddGeneration(4, 40, "orders")
	p := choose(t, newPlan(b, Options{Generation: 3}))
	for _, step := range []func(context.Context) error{p.findDamage, p.planCopiedRecords, p.review().describePoint, p.review().describeUndecided} {
		check(t, step(t.Context()))
	}
	restoretest.WantReport(t, p.Findings, p.Notes, "loss: lacks the ACLs", "note: complete only up to "+archive.FormatTime(restoretest.Second(10)))
}

func TestThePointsAfterADamagedEntryAreALoss(t *testing.T) {
	b, orders, _ := restoretest.ThreePoints(t)
	b.Positions[state.PositionKey{Group: "billing", Topic: orders}] = state.Position{}
	b.Commit(130)
	b.Store.Set(b.Keys("entries")[2], []byte("damaged"))
	const lost = "loss: The restore points after 2 cannot be read"
	restoretest.WantReport(t, choose(t, newPlan(b, Options{})).Findings, nil, lost)
}

func TestThePlanWarnsOfCopiedRecordsThatTheRetentionWouldDelete(t *testing.T) {
	const day = 24 * hour
	for name, c := range map[string]struct {
		key, value string
		promotion  *Promotion
		want       []string
	}{
		"no limit":                  {key: "retention.ms", value: "-1"},
		"within the retention":      {key: "retention.ms", value: fmt.Sprint(30 * day * 1000)},
		"the first records":         {key: "retention.ms", value: fmt.Sprint(15 * day * 1000), want: []string{"problem: its first records"}},
		"the whole point":           {key: "retention.ms", value: "1000", want: []string{"problem: the whole restore point is"}},
		"too many bytes":            {key: "retention.bytes", value: "1", want: []string{"warning: more than retention.bytes"}},
		"few bytes":                 {key: "retention.bytes", value: "1000000"},
		"a standby's first records": {key: "retention.ms", value: fmt.Sprint(15 * day * 1000), promotion: &Promotion{}},
		"a standby's whole point":   {key: "retention.ms", value: "1000", promotion: &Promotion{}, want: []string{"warning: will delete all its records"}},
	} {
		t.Run(name, func(t *testing.T) {
			b := restoretest.NewBackup(t)
			b.Write(b.Create("orders"), -10*day, 0)
			b.Create("without-records")
			b.Commit(0)
			p := choose(t, newPlan(b, Options{Rules: rulesOf(c.promotion)}))
			p.defaults = map[string]string{"cleanup.policy": "delete", c.key: c.value}
			check(t, p.planCopiedRecords(t.Context()))
			for _, topic := range p.Topics {
				p.Add(topic.Findings)
			}
			restoretest.WantReport(t, p.Findings, nil, c.want...)
		})
	}
}

package restore

import (
	"fmt"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/finding"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

const hour = 3600

// fourOldTopics returns a backup whose topics t0 to t3 have had records for two hours by the second point.
func fourOldTopics(t *testing.T) (b *restoretest.Backup, ids []state.ID) {
	b = restoretest.NewBackup(t)
	for i := range 4 {
		ids = append(ids, b.Create(fmt.Sprint("t", i)))
		b.Write(ids[i], 0)
	}
	b.Commit(0)
	b.Commit(2 * hour)
	return b, ids
}

func TestTheDeletionOfMostTopicsIsALoss(t *testing.T) {
	const now, named, most = 2*hour + 10, "warning: were deleted before the restore point", "loss: 3 of the cluster's 4 topics were deleted"
	deleteThree := func(b *restoretest.Backup, ids []state.ID) { b.DeleteAll(now, ids[:3]...) }
	for name, c := range map[string]struct {
		history func(*restoretest.Backup, []state.ID)
		options Options
		want    []string
	}{
		"three of four":         {history: deleteThree, want: []string{most, named}},
		"with a chosen point":   {history: deleteThree, options: Options{Generation: 3}, want: []string{named}},
		"with a chosen time":    {history: deleteThree, options: Options{At: restoretest.Second(now + 1)}, want: []string{named}},
		"with a chosen topic":   {history: deleteThree, options: Options{Topics: []string{"t0", "t3"}, Generation: 3}},
		"all three excluded":    {history: deleteThree, options: Options{Exclude: []string{"t0", "t1", "t2"}}},
		"half":                  {history: func(b *restoretest.Backup, ids []state.ID) { b.DeleteAll(now, ids[:2]...) }, want: []string{named}},
		"two of three selected": {history: func(b *restoretest.Backup, ids []state.ID) { b.DeleteAll(now, ids[:2]...) }, options: Options{Exclude: []string{"t3"}}, want: []string{"loss: 2 of the cluster's 3", named}},
		"a day ago": {want: []string{named}, history: func(b *restoretest.Backup, ids []state.ID) {
			deleteThree(b, ids)
			b.Commit(now + 24*hour)
		}},
		"within minutes": {want: []string{most, named}, history: func(b *restoretest.Backup, ids []state.ID) {
			b.DeleteAll(now, ids[:2]...)
			b.DeleteAll(now+300, ids[2])
		}},
		"with a pause": {want: []string{named}, history: func(b *restoretest.Backup, ids []state.ID) {
			b.DeleteAll(now, ids[:2]...)
			b.DeleteAll(now+hour, ids[2])
		}},
		"and one restored since": {want: []string{named}, history: func(b *restoretest.Backup, ids []state.ID) {
			deleteThree(b, ids)
			b.CreateWithID("t0", restoretest.RestoredID(b.T, 2, ids[0]))
			b.Commit(now + 10)
		}},
		"temporary topics": {want: []string{named}, history: func(b *restoretest.Backup, _ []state.ID) {
			var ids []state.ID
			for i := range 5 {
				ids = append(ids, b.Create(fmt.Sprint("temporary", i)))
				b.Write(ids[i], now)
			}
			b.Commit(now)
			b.DeleteAll(now+10, ids...)
		}},
		"beside topics that hold no records of users": {want: []string{most, named}, history: func(b *restoretest.Backup, ids []state.ID) {
			for i := range 2 {
				b.Create(fmt.Sprint("empty", i))
				followed := b.Create(fmt.Sprint("followed", i))
				b.Write(followed, now)
				b.ChangeTopic(followed, func(topic *state.Topic) { topic.Kind = state.Followed })
			}
			b.Commit(now)
			b.Commit(now + 2*hour)
			b.DeleteAll(now+2*hour+10, ids[:3]...)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b, ids := fourOldTopics(t)
			c.history(b, ids)
			p := choose(t, newPlan(b, c.options))
			p.Findings = finding.Findings{}
			check(t, p.review().describeDeletions(t.Context()))
			restoretest.WantReport(t, p.Findings, nil, c.want...)
		})
	}
}

func TestAPromotionCountsTheDeletedTopicsThatTheStandbyStillHas(t *testing.T) {
	b, ids := fourOldTopics(t)
	b.DeleteAll(2*hour+10, ids[:3]...)
	all := map[state.ID]bool{ids[0]: true, ids[1]: true, ids[2]: true}
	for name, c := range map[string]struct {
		promotion Promotion
		want      []string
	}{
		"all three":        {promotion: Promotion{Deleted: all}, want: []string{"loss: are not promoted"}},
		"one":              {promotion: Promotion{Deleted: map[state.ID]bool{ids[0]: true}}},
		"a planned switch": {promotion: Promotion{Deleted: all, SourceHasStopped: true}},
	} {
		t.Run(name, func(t *testing.T) {
			p := choose(t, newPlan(b, Options{Generation: 3, Rules: rulesOf(&c.promotion)}))
			check(t, p.review().describeDeletions(t.Context()))
			restoretest.WantReport(t, p.Findings, nil, c.want...)
		})
	}
}

func TestARestoreOfNothingIsRefused(t *testing.T) {
	const nothing, deleted = "problem: has nothing to restore", "problem: they were deleted before it. --generation 4"
	noTopic := func(p *Plan, _ *Topic) { p.Topics = nil }
	deletion := both(noTopic, func(p *Plan, _ *Topic) { p.point.Deleted[state.ID{2}] = state.Deleted{Name: "users", LastPoint: 4} })
	settings := func(p *Plan, _ *Topic) { p.point.Cluster.Defaults = map[string]string{"log.retention.ms": "1"} }
	excluded := func(p *Plan, _ *Topic) { p.options.Exclude = []string{"orders"} }
	testReports(t, func(_ *testing.T, p *Plan, _ *Topic) { p.review().refuseEmptyRestore() }, map[string]planCase{
		"a topic":       {change: unchanged},
		"nothing":       {change: noTopic, want: []string{nothing}},
		"a wrong name":  {change: both(noTopic, onlyOrders)},
		"a promotion":   {change: both(noTopic, func(p *Plan, _ *Topic) { p.options.Rules = rulesOf(&Promotion{}) })},
		"only settings": {change: both(noTopic, settings)},
		"only the automatic default": {want: []string{nothing},
			change: both(noTopic, func(p *Plan, _ *Topic) { p.point.Cluster.Defaults = map[string]string{"min.insync.replicas": "1"} })},
		"settings after a deletion":         {change: both(deletion, settings), want: []string{deleted}},
		"the same, with the rest excluded":  {change: both(both(deletion, settings), excluded)},
		"a deletion, and the rest excluded": {change: both(deletion, excluded), want: []string{deleted}},
	})
}

func TestTheTimeThatTheBackupHasNotSeenIsReported(t *testing.T) {
	const running = 20 * 24 * hour // after the present
	const stopped = "warning: If the cluster ran for longer"
	deleteAt := func(noticed int) func(*restoretest.Backup, state.ID) {
		return func(b *restoretest.Backup, orders state.ID) { b.DeleteAll(noticed, orders) }
	}
	for name, c := range map[string]struct {
		history func(b *restoretest.Backup, orders state.ID)
		options Options
		inPlace bool
		want    []string
	}{
		"a backup that runs":           {history: func(b *restoretest.Backup, _ state.ID) { b.Commit(running) }},
		"a backup that has stopped":    {history: func(*restoretest.Backup, state.ID) {}, want: []string{stopped}},
		"the same, to a chosen point":  {history: func(*restoretest.Backup, state.ID) {}, options: Options{Generation: 3}},
		"the same, to a chosen time":   {history: func(*restoretest.Backup, state.ID) {}, options: Options{At: restoretest.Second(122)}},
		"the same, in its own cluster": {history: func(*restoretest.Backup, state.ID) {}, inPlace: true, want: []string{"loss: these topics were deleted later: orders."}},
		"a backup of 0.4, which may be idle": {history: func(b *restoretest.Backup, _ state.ID) {
			b.Cluster.IntervalMs = 0
			b.Commit(130)
		}},
		"deleted between two rounds":     {history: deleteAt(125), want: []string{"note: was deleted between"}},
		"deleted while it was down":      {history: deleteAt(500), want: []string{"loss: was deleted between"}},
		"the same, to an earlier time":   {history: deleteAt(500), options: Options{At: restoretest.Second(122)}},
		"the same, to a time after that": {history: deleteAt(500), options: Options{At: restoretest.Second(502)}, want: []string{"loss: was deleted between"}},
		"deleted while it was idle": {want: []string{"note: was deleted between " + archive.FormatTime(restoretest.Second(495))}, history: func(b *restoretest.Backup, orders state.ID) {
			b.IdleUntil = restoretest.Second(495)
			b.DeleteAll(500, orders)
		}},
		"deleted after a point of 0.4": {want: []string{"note: was deleted between"}, history: func(b *restoretest.Backup, orders state.ID) {
			b.Cluster.IntervalMs = 0
			b.Commit(130)
			b.DeleteAll(500, orders)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b, orders, users := restoretest.ThreePoints(t)
			c.history(b, orders)
			c.options.Topics = []string{"orders"}
			p := newPlan(b, c.options)
			if c.inPlace {
				p.existing["users"] = inspect.Topic{ID: kafka.UUID(users)}
			}
			check(t, choose(t, p).review().describeUnseenTime(t.Context()))
			restoretest.WantReport(t, p.Findings, p.Notes, c.want...)
		})
	}
}

package restore

import (
	"errors"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/restore/tiered"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

func TestWhichSegmentsATopicIsRestoredFrom(t *testing.T) {
	const unknown, others = "warning: is restored from its manifests", "warning: The segments of another topic"
	otherID := state.ID{2}
	uploaded := func(id state.ID, n int) *tiered.Topic {
		return &tiered.Topic{ID: kafka.UUID(id), LastUpload: restoretest.Second(n).UnixMilli(), Partitions: map[int32][]*tiered.Segment{2: nil}}
	}
	recreated := []*tiered.Topic{uploaded(restoretest.OrdersID, 90), uploaded(otherID, 110)}
	type result struct {
		id         state.ID
		kind       state.Kind
		partitions int
	}
	original := result{id: restoretest.OrdersID, kind: state.Tiered, partitions: 3}
	successor := result{id: otherID, kind: state.Tiered, partitions: 3}
	for name, c := range map[string]struct {
		// kind is that of the topic in the point, if it has one.
		kind    state.Kind
		found   []*tiered.Topic
		options Options
		lacks   []string
		want    result
		report  []string
	}{
		"tiered":                   {kind: state.Tiered, found: []*tiered.Topic{uploaded(restoretest.OrdersID, 110)}, want: original},
		"tiered, to a time":        {kind: state.Tiered, found: []*tiered.Topic{uploaded(restoretest.OrdersID, 110)}, options: Options{At: restoretest.Second(101)}, want: result{id: restoretest.OrdersID, kind: state.Tiered, partitions: 1}},
		"tiered without segments":  {kind: state.Tiered, want: result{id: restoretest.OrdersID, kind: state.Tiered, partitions: 1}},
		"tiered before the backup": {kind: state.Copied, found: []*tiered.Topic{uploaded(restoretest.OrdersID, 90)}, want: result{id: restoretest.OrdersID, kind: state.Copied, partitions: 1}},
		"tiered after the backup":  {kind: state.Copied, found: []*tiered.Topic{uploaded(restoretest.OrdersID, 110)}, want: original, report: []string{"warning: became tiered"}},
		"an older one of its name": {kind: state.Tiered, found: []*tiered.Topic{uploaded(restoretest.OrdersID, 80), uploaded(otherID, 90)}, want: original, report: []string{others}},
		"a newer one":              {kind: state.Tiered, found: recreated, want: original, report: []string{"problem: Choose with --history", others}},
		"a newer one, to a time":   {kind: state.Tiered, found: recreated, options: Options{At: restoretest.Second(101)}, want: result{id: restoretest.OrdersID, kind: state.Tiered, partitions: 1}, report: []string{others}},
		"--history backup":         {kind: state.Tiered, found: recreated, options: Options{History: tiered.BackupHistory}, want: original, report: []string{others}},
		"--history newest":         {kind: state.Tiered, found: recreated, options: Options{History: tiered.NewestHistory}, want: successor, report: []string{others, unknown}},
		"created after the backup": {found: []*tiered.Topic{uploaded(otherID, 110)}, want: successor, report: []string{unknown}},
		"of an unknown age":        {found: []*tiered.Topic{{ID: kafka.UUID(otherID), Partitions: map[int32][]*tiered.Segment{2: nil}}}, want: successor, report: []string{unknown}},
		"deleted before it":        {found: []*tiered.Topic{uploaded(otherID, 90)}, report: []string{"warning: it was deleted before the backup"}},
		"the same, by name":        {found: []*tiered.Topic{uploaded(otherID, 90)}, options: Options{Topics: []string{"orders"}}, want: successor, report: []string{unknown}},
		"perhaps only not seen":    {found: []*tiered.Topic{uploaded(otherID, 90)}, lacks: []string{"a topic"}, want: successor, report: []string{unknown}},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Plan{Generation: 5, Time: restoretest.Second(100), point: archive.NoPoint(), options: c.options}
			p.point.Lacks = c.lacks
			var id state.ID
			if c.kind != "" {
				id = restoretest.OrdersID
				p.point.Topics[id] = state.Topic{Name: "orders", Kind: c.kind, Partitions: 1}
			}
			var got result
			if topic := p.selectTopic("orders", id, c.found); topic != nil {
				got = result{id: topic.id, kind: topic.Kind, partitions: topic.Partitions}
				p.Add(topic.Findings)
			}
			if got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
			restoretest.WantReport(t, p.Findings, nil, c.report...)
		})
	}
}

func TestATieredTopicIsPlannedUpToTheRequestedTime(t *testing.T) {
	for name, c := range map[string]struct {
		options Options
		lost    bool
		end     kafka.Offset
		report  []string
	}{
		"all segments":      {end: 12},
		"up to a time":      {options: Options{At: restoretest.Second(101)}, end: 6},
		"a gap":             {lost: true, end: 12, report: []string{"problem: has a gap"}},
		"with --allow-gaps": {options: Options{AllowGaps: true}, lost: true, end: 12, report: []string{"loss: is restored with a gap"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := restoretest.NewSource(t)
			stems := []string{s.Upload(restoretest.Plain(), 0, 4), s.Upload(restoretest.Plain(), 4, 8), s.Upload(restoretest.Plain(), 8, 12)}
			if c.lost {
				s.Store.Remove(stems[1] + ".log")
			}
			p, _ := newOrdersPlan()
			c.options.Source = s.Bucket
			c.options.Parallelism = 1
			c.options.Progress = p.options.Progress
			p.options = c.options
			p.Topics = nil
			p.point.Topics[restoretest.OrdersID] = state.Topic{Name: "t", Partitions: 1, Kind: state.Tiered}
			p.point.Partitions[restoretest.OrdersAtPoint] = restoretest.BackupOf(restoretest.Plain(), 6)
			check(t, p.selectTopics(t.Context()))
			topic := p.Topics[0]
			check(t, p.planSegments(t.Context(), topic))
			if got := topic.extents[0]; got.RecordsEnd != c.end || got.End < 12 {
				t.Errorf("the partition is %+v, want records up to %d", got, c.end)
			}
			restoretest.WantReport(t, topic.Findings, nil, c.report...)
		})
	}
}

func TestATargetThatSharesItsObjectsWithTheSourceIsRefused(t *testing.T) {
	s := restoretest.NewSource(t)
	s.Store.Set("0-unrelated", []byte("x"))
	s.Upload(restoretest.Plain(), 0, 4)
	resized := restoretest.NewSource(t)
	for _, key := range s.Store.Keys() {
		resized.Store.Set(key, []byte("x"))
	}
	for name, c := range map[string]struct {
		target *bucket.Bucket
		want   error
	}{
		"the same objects":       {target: bucket.New(s.Store, bucket.Layout{}), want: errSameStore},
		"another store":          {target: restoretest.NewSource(t).Bucket},
		"other objects":          {target: resized.Bucket},
		"a directory of its own": {target: bucket.New(s.Store, bucket.Layout{Prefix: "new/"})},
	} {
		p := &Plan{options: Options{Source: s.Bucket, Target: c.target}}
		if err := p.checkSeparate(t.Context()); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	p := &Plan{options: Options{Source: s.Bucket, Target: bucket.New(s.Store, bucket.Layout{Prefix: "new-"})}}
	check(t, p.checkSeparate(t.Context()))
	s.Store.Set("new-"+inspect.MarkerDir+"cluster", nil)
	s.Store.Set("new/"+inspect.MarkerDir+"cluster", nil)
	if err := p.checkSeparate(t.Context()); err == nil {
		t.Error("the target's objects may look like topics of the source")
	}
	p.options.Target = bucket.New(s.Store, bucket.Layout{Prefix: "new/"})
	check(t, p.checkSeparate(t.Context()))
}

func TestSegmentsOfATopicThatThePointLacksAreRestoredOnlyIfNothingElseProtectsThem(t *testing.T) {
	for name, c := range map[string]struct {
		continuous bool
		options    Options
		want       int
	}{
		"a single point":      {want: 1},
		"an excluded topic":   {options: Options{Exclude: []string{"t"}}},
		"to a time":           {options: Options{At: restoretest.Second(101)}},
		"a continuous backup": {continuous: true},
	} {
		b := restoretest.NewBackup(t)
		p := newPlan(b, c.options)
		p.point = archive.NoPoint()
		p.point.Cluster.Chosen = c.continuous
		(&restoretest.RemoteStore{T: t, Bucket: p.options.Source}).Upload(restoretest.Plain(), 0, 4)
		if found, err := p.findSegments(t.Context(), nil); err != nil || len(found) != c.want {
			t.Errorf("%s: %d topics are found: %v", name, len(found), err)
		}
	}
}

func TestOnlyTheEndOfATieredTopicShowsWhatHadBeenUploaded(t *testing.T) {
	for kind, want := range map[state.Kind]kafka.Offset{state.Tiered: 100, state.Copied: 0} {
		p, orders := newOrdersPlan()
		orders.saved.Kind = kind
		if got := p.newPartition(orders, 0).Saved.End; got != want {
			t.Errorf("a %s topic needs segments up to %d", kind, got)
		}
	}
}

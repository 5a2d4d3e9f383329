package restore

import (
	"errors"
	"slices"
	"testing"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

func TestWhichSegmentsATopicIsRestoredFrom(t *testing.T) {
	const unknown, others = "warning: is restored from its manifests", "warning: The segments of another topic"
	otherID := state.ID{2}
	uploaded := func(id state.ID, n int) *tieredTopic {
		return &tieredTopic{id: kafka.UUID(id), lastUpload: second(n).UnixMilli(), partitions: map[int32][]*sourceSegment{2: nil}}
	}
	recreated := []*tieredTopic{uploaded(ordersID, 90), uploaded(otherID, 110)}
	type result struct {
		id         state.ID
		kind       state.Kind
		partitions int
	}
	original := result{id: ordersID, kind: state.Tiered, partitions: 3}
	successor := result{id: otherID, kind: state.Tiered, partitions: 3}
	for name, c := range map[string]struct {
		// kind is that of the topic in the point, if it has one.
		kind    state.Kind
		found   []*tieredTopic
		options Options
		lacks   []string
		want    result
		report  []string
	}{
		"tiered":                   {kind: state.Tiered, found: []*tieredTopic{uploaded(ordersID, 110)}, want: original},
		"tiered, to a time":        {kind: state.Tiered, found: []*tieredTopic{uploaded(ordersID, 110)}, options: Options{At: second(101)}, want: result{id: ordersID, kind: state.Tiered, partitions: 1}},
		"tiered without segments":  {kind: state.Tiered, want: result{id: ordersID, kind: state.Tiered, partitions: 1}},
		"tiered before the backup": {kind: state.Copied, found: []*tieredTopic{uploaded(ordersID, 90)}, want: result{id: ordersID, kind: state.Copied, partitions: 1}},
		"tiered after the backup":  {kind: state.Copied, found: []*tieredTopic{uploaded(ordersID, 110)}, want: original, report: []string{"warning: became tiered"}},
		"an older one of its name": {kind: state.Tiered, found: []*tieredTopic{uploaded(ordersID, 80), uploaded(otherID, 90)}, want: original, report: []string{others}},
		"a newer one":              {kind: state.Tiered, found: recreated, want: original, report: []string{"problem: Choose with --history", others}},
		"a newer one, to a time":   {kind: state.Tiered, found: recreated, options: Options{At: second(101)}, want: result{id: ordersID, kind: state.Tiered, partitions: 1}, report: []string{others}},
		"--history backup":         {kind: state.Tiered, found: recreated, options: Options{History: BackupHistory}, want: original, report: []string{others}},
		"--history newest":         {kind: state.Tiered, found: recreated, options: Options{History: NewestHistory}, want: successor, report: []string{others, unknown}},
		"created after the backup": {found: []*tieredTopic{uploaded(otherID, 110)}, want: successor, report: []string{unknown}},
		"of an unknown age":        {found: []*tieredTopic{{id: kafka.UUID(otherID), partitions: map[int32][]*sourceSegment{2: nil}}}, want: successor, report: []string{unknown}},
		"deleted before it":        {found: []*tieredTopic{uploaded(otherID, 90)}, report: []string{"warning: it was deleted before the backup"}},
		"the same, by name":        {found: []*tieredTopic{uploaded(otherID, 90)}, options: Options{Topics: []string{"orders"}}, want: successor, report: []string{unknown}},
		"perhaps only not seen":    {found: []*tieredTopic{uploaded(otherID, 90)}, lacks: []string{"a topic"}, want: successor, report: []string{unknown}},
	} {
		t.Run(name, func(t *testing.T) {
			p := &Plan{Generation: 5, Time: second(100), point: noPoint(), options: c.options}
			p.point.Lacks = c.lacks
			var id state.ID
			if c.kind != "" {
				id = ordersID
				p.point.Topics[id] = state.Topic{Name: "orders", Kind: c.kind, Partitions: 1}
			}
			var got result
			if topic := p.selectTopic("orders", id, c.found); topic != nil {
				got = result{id: topic.id, kind: topic.Kind, partitions: topic.Partitions}
				p.add(topic.findings)
			}
			if got != c.want {
				t.Errorf("got %v, want %v", got, c.want)
			}
			wantReport(t, p.findings, nil, c.report...)
		})
	}
}

func TestASegmentOfAnOlderCopyOfTheDiskIsNotRestored(t *testing.T) {
	segment := func(id byte, start, end kafka.Offset, epoch kafka.LeaderEpoch, uploaded kafka.TimestampMs) *sourceSegment {
		described := remotelog.Segment{Start: start, Last: end - 1, Epochs: []kafka.EpochStart{{Epoch: epoch, Start: start}}, EventTimestamp: uploaded}
		return &sourceSegment{name: bucket.Name{ID: kafka.UUID{id}}, manifest: &bucket.Manifest{Segment: described}}
	}
	saved := backupOf(plain(), 20)
	saved.End = 10
	named := []state.ID{{1}, {2}}
	for name, c := range map[string]struct {
		other *sourceSegment
		named []state.ID
		want  bool
	}{
		"the same offsets and epochs":   {other: segment(3, 0, 10, 0, 200), named: named},
		"the point names no segment":    {other: segment(3, 0, 10, 0, 200), want: true},
		"the same offsets, a new epoch": {other: segment(3, 0, 10, 1, 200), named: named, want: true},
		"uploaded after the point's":    {other: segment(3, 10, 20, 0, 100), named: named, want: true},
		"uploaded before the point's":   {other: segment(3, 10, 20, 0, 99), named: named},
		"uploaded at an unknown time":   {other: segment(3, 10, 20, 0, 0), named: named, want: true},
		"without a readable manifest":   {other: &sourceSegment{}, named: named, want: true},
	} {
		own := []*sourceSegment{segment(1, 0, 10, 0, 100), {name: bucket.Name{ID: kafka.UUID{2}}}}
		got := segmentsOfPoint(append(own, c.other, segment(4, 20, 30, 0, 300)), c.named, saved)
		if !slices.Equal(got[:2], own) || slices.Contains(got, c.other) != c.want {
			t.Errorf("%s: %d segments remain", name, len(got))
		}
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
		"up to a time":      {options: Options{At: second(101)}, end: 6},
		"a gap":             {lost: true, end: 12, report: []string{"problem: has a gap"}},
		"with --allow-gaps": {options: Options{AllowGaps: true}, lost: true, end: 12, report: []string{"loss: is restored with a gap"}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSource(t)
			stems := []string{s.upload(plain(), 0, 4), s.upload(plain(), 4, 8), s.upload(plain(), 8, 12)}
			if c.lost {
				s.store.Remove(stems[1] + ".log")
			}
			p, _ := newOrdersPlan()
			c.options.Source = s.bucket
			c.options.Parallelism = 1
			c.options.Progress = p.options.Progress
			p.options = c.options
			p.Topics = nil
			p.point.Topics[ordersID] = state.Topic{Name: "t", Partitions: 1, Kind: state.Tiered}
			p.point.Partitions[ordersAtPoint] = backupOf(plain(), 6)
			check(t, p.selectTopics(t.Context()))
			topic := p.Topics[0]
			check(t, p.planSegments(t.Context(), topic))
			if got := topic.extents[0]; got.RecordsEnd != c.end || got.End < 12 {
				t.Errorf("the partition is %+v, want records up to %d", got, c.end)
			}
			wantReport(t, topic.findings, nil, c.report...)
		})
	}
}

func TestATargetThatSharesItsObjectsWithTheSourceIsRefused(t *testing.T) {
	s := newSource(t)
	s.store.Set("0-unrelated", []byte("x"))
	s.upload(plain(), 0, 4)
	resized := newSource(t)
	for _, key := range s.store.Keys() {
		resized.store.Set(key, []byte("x"))
	}
	for name, c := range map[string]struct {
		target *bucket.Bucket
		want   error
	}{
		"the same objects":       {target: bucket.New(s.store, bucket.Layout{}), want: errSameStore},
		"another store":          {target: newSource(t).bucket},
		"other objects":          {target: resized.bucket},
		"a directory of its own": {target: bucket.New(s.store, bucket.Layout{Prefix: "new/"})},
	} {
		p := &Plan{options: Options{Source: s.bucket, Target: c.target}}
		if err := p.checkSeparate(t.Context()); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	p := &Plan{options: Options{Source: s.bucket, Target: bucket.New(s.store, bucket.Layout{Prefix: "new-"})}}
	check(t, p.checkSeparate(t.Context()))
	s.store.Set("new-"+inspect.MarkerDir+"cluster", nil)
	s.store.Set("new/"+inspect.MarkerDir+"cluster", nil)
	if err := p.checkSeparate(t.Context()); err == nil {
		t.Error("the target's objects may look like topics of the source")
	}
	p.options.Target = bucket.New(s.store, bucket.Layout{Prefix: "new/"})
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
		"to a time":           {options: Options{At: second(101)}},
		"a continuous backup": {continuous: true},
	} {
		b := newBackup(t)
		p := b.newPlan(c.options)
		p.point = noPoint()
		p.point.Cluster.Chosen = c.continuous
		(&source{t: t, bucket: p.options.Source}).upload(plain(), 0, 4)
		if found, err := p.findSegments(t.Context(), nil); err != nil || len(found) != c.want {
			t.Errorf("%s: %d topics are found: %v", name, len(found), err)
		}
	}
}

func TestOnlyTheEndOfATieredTopicShowsWhatHadBeenUploaded(t *testing.T) {
	for kind, want := range map[state.Kind]kafka.Offset{state.Tiered: 100, state.Copied: 0} {
		p, orders := newOrdersPlan()
		orders.saved.Kind = kind
		if got := p.newPartition(orders, 0).saved.End; got != want {
			t.Errorf("a %s topic needs segments up to %d", kind, got)
		}
	}
}

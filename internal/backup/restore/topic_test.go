package restore

import (
	"maps"
	"testing"
	"time"

	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

func TestOnlyATopicOfTheSameRestoreIsContinued(t *testing.T) {
	const foreign, otherPoint = "problem: never overwrites records", "problem: is from restore point 4, not 5"
	with := func(run earlierRun, change func(*earlierRun)) earlierRun {
		change(&run)
		return run
	}
	newOffsets := func(run *earlierRun) { run.method = byProducer }
	cut := func(run *earlierRun) { run.At = restoretest.Second(90).UnixMilli() }
	shortCut := func(run *earlierRun) {
		run.TimeCut = archive.TimeCut{At: restoretest.Second(90).UnixMilli(), Unfinished: true}
	}
	for name, c := range map[string]struct {
		run     earlierRun
		options Options
		want    progress.Phase
		problem string
	}{
		"interrupted":                    {run: begunFrom(5, restoretest.OrdersID), want: progress.Creating},
		"finished":                       {run: finishedFrom(5, restoretest.OrdersID), want: progress.Done},
		"not from a restore":             {problem: foreign},
		"a standby's own":                {options: Options{Rules: rulesOf(&Promotion{})}, problem: "problem: of its own"},
		"from another topic":             {run: begunFrom(5, state.ID{2}), problem: foreign},
		"begun with new offsets":         {run: with(begunFrom(5, restoretest.OrdersID), newOffsets), problem: "problem: with other options"},
		"finished with new offsets":      {run: with(finishedFrom(5, restoretest.OrdersID), newOffsets), want: progress.Done},
		"begun from another point":       {run: begunFrom(4, restoretest.OrdersID), problem: otherPoint},
		"finished from another point":    {run: finishedFrom(4, restoretest.OrdersID), want: progress.Done},
		"the same, and a point is given": {run: finishedFrom(4, restoretest.OrdersID), options: Options{Generation: 5}, problem: otherPoint},
		"the same, and a time is given":  {run: finishedFrom(4, restoretest.OrdersID), options: Options{At: restoretest.Second(101)}, problem: otherPoint},
		"begun up to another time":       {run: with(begunFrom(5, restoretest.OrdersID), cut), problem: "problem: Use --at"},
		"finished up to another time":    {run: with(finishedFrom(5, restoretest.OrdersID), cut), want: progress.Done},
		"a cut that this plan lacks":     {run: with(begunFrom(5, restoretest.OrdersID), cut), options: Options{At: restoretest.Second(90)}, problem: "problem: Use --at"},
		"a short cut to this time":       {run: with(begunFrom(5, restoretest.OrdersID), shortCut), options: Options{At: restoretest.Second(90)}, problem: "problem: lacked records of that time"},
		"a short cut to another time":    {run: with(begunFrom(5, restoretest.OrdersID), shortCut), options: Options{At: restoretest.Second(95)}, problem: "problem: Use --at"},
	} {
		t.Run(name, func(t *testing.T) {
			p, orders := newOrdersPlan()
			p.options = c.options
			p.existing["orders"] = inspect.Topic{ID: kafka.UUID(restoretest.OrdersID)}
			if c.run != (earlierRun{}) {
				p.earlier["orders"] = c.run
			}
			orders.extents = nil
			check(t, p.planTopic(t.Context(), orders))
			if orders.Phase != c.want || orders.createdEarlier != (c.problem == "") || orders.pending() == (c.want == progress.Done) {
				t.Errorf("the phase is %q, want %q", orders.Phase, c.want)
			}
			if plansOffsets := orders.offsets != nil; plansOffsets != orders.pending() {
				t.Errorf("offsets are planned: %t", plansOffsets)
			}
			if c.problem != "" {
				restoretest.WantReport(t, orders.Findings, nil, c.problem)
			}
		})
	}
}

func TestATieredTopicThatExistsKeepsItsSegmentsWhateverThePoint(t *testing.T) {
	stored := progress.Topic{Phase: progress.Creating, Target: state.ID{2}, Partitions: []progress.Extent{{RecordsEnd: 100, End: 101, Diverged: kafka.NoOffset}}}
	for source, want := range map[state.ID]int{restoretest.OrdersID: 1, {3}: 0} {
		p, orders := newOrdersPlan()
		p.options.Target = restoretest.NewSource(t).Bucket
		p.existing["orders"] = inspect.Topic{ID: kafka.UUID(restoretest.OrdersID)}
		p.earlier["orders"] = earlierRun{Point: 4, Topic: archive.Fingerprint(source), method: bySegments}
		p.segmentProgress = map[string]progress.Topic{"orders": stored}
		orders.Kind = state.Tiered
		orders.method = bySegments
		orders.extents = nil
		check(t, p.planTopic(t.Context(), orders))
		if len(orders.extents) != want || len(orders.Problems) != 1-want || (orders.progress.Target == stored.Target) != (want == 1) {
			t.Errorf("from the topic %v: the extents are %v, and the problems %q", source, orders.extents, orders.Problems)
		}
	}
}

func TestATopicThatTheTargetCannotHoldIsRefused(t *testing.T) {
	testReports(t, func(t *testing.T, p *Plan, orders *Topic) {
		p.options.Replicas = 1
		orders.extents = nil
		check(t, p.planTopic(t.Context(), orders))
	}, map[string]planCase{
		"too few brokers":         {change: unchanged, want: []string{"problem: more than the number of live brokers"}},
		"tiered, without a store": {change: func(_ *Plan, orders *Topic) { orders.Kind = state.Tiered }, want: []string{"problem: --storage-config"}},
	})
	for tiering, want := range map[bool]string{false: "problem: lack remote.log.storage.system.enable", true: "problem: live brokers"} {
		p, orders := newOrdersPlan()
		p.brokers.Tiering = tiering
		orders.Kind = state.Tiered
		p.options.Replicas = 1 // only a factor that the user has given is never lowered
		orders.Replicas = 1
		check(t, p.checkCreation(t.Context(), orders))
		restoretest.WantReport(t, orders.Findings, nil, want)
	}
}

func TestTheIDOfAnEarlierRunIsKeptOnlyIfNoTopicHasHadIt(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		before progress.Topic
		want   bool
	}{
		"copying":                    {before: progress.Topic{Source: restoretest.OrdersID, Phase: progress.Copying}, want: true},
		"copying another topic":      {before: progress.Topic{Source: state.ID{3}, Phase: progress.Copying}},
		"registering":                {before: progress.Topic{Source: restoretest.OrdersID, Phase: progress.Registering, Digest: "same", Registered: now}, want: true},
		"registering other segments": {before: progress.Topic{Source: restoretest.OrdersID, Phase: progress.Registering, Digest: "other", Registered: now}},
		"registering long ago":       {before: progress.Topic{Source: restoretest.OrdersID, Phase: progress.Registering, Digest: "same", Registered: now.Add(-maxRegistrationAge)}},
		"creating":                   {before: progress.Topic{Source: restoretest.OrdersID, Phase: progress.Creating, Digest: "same", Registered: now}},
	} {
		c.before.Target = state.ID{2}
		topic := &Topic{id: restoretest.OrdersID, previous: c.before, progress: progress.Topic{Digest: "same"}}
		topic.resume()
		if (topic.progress.Target == c.before.Target) != c.want {
			t.Errorf("%s: the id is %v", name, topic.progress.Target)
		}
	}
}

func TestATopicKeepsTheRetentionThatItInherited(t *testing.T) {
	p, orders := newOrdersPlan()
	p.defaults = map[string]string{"retention.ms": "1", "retention.bytes": "1", "cleanup.policy": "delete"}
	p.options.Configs = map[string]string{"retention.bytes": "5", "asked.for": "x"}
	orders.configs["of.another.vendor"] = "x"
	orders.saved.Inherited = map[string]string{"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete", "unknown.here": "x"}
	p.configure(orders)
	dropped := p.dropUnknownKeys(orders)
	if want := map[string]string{"retention.ms": "-1", "retention.bytes": "5", "asked.for": "x"}; !dropped || !maps.Equal(orders.configs, want) {
		t.Errorf("the topic gets %v", orders.configs)
	}
	p.describeInherited()
	orders.Phase = progress.Done
	p.describeInherited()
	restoretest.WantReport(t, p.Findings, nil, "warning: Topic orders gets retention.ms=-1")
}

func TestACopiedTopicLosesItsTieringOnlyIfTheTargetHasNone(t *testing.T) {
	for name, c := range map[string]struct {
		brokers inspect.Brokers
		kind    state.Kind
		enabled string
		want    bool
	}{
		"no tiered storage":      {brokers: inspect.Brokers{Described: true}, kind: state.Copied, enabled: "true"},
		"tiered storage":         {brokers: inspect.Brokers{Described: true, Tiering: true}, kind: state.Copied, enabled: "true", want: true},
		"unknown":                {kind: state.Copied, enabled: "true", want: true},
		"restored from segments": {brokers: inspect.Brokers{Described: true}, kind: state.Tiered, enabled: "true", want: true},
		"not tiered before":      {brokers: inspect.Brokers{Described: true}, kind: state.Copied, enabled: "false", want: true},
	} {
		p, orders := newOrdersPlan()
		p.brokers = c.brokers
		orders.Kind = c.kind
		orders.configs[remoteStorageKey] = c.enabled
		p.configure(orders)
		if _, kept := orders.configs[remoteStorageKey]; kept != c.want {
			t.Errorf("%s: the topic gets %v", name, orders.configs)
		}
	}
}

func TestThePlanRefusesRecordsThatWouldExpireAtOnce(t *testing.T) {
	old := restoretest.Second(0).UnixMilli()
	for name, c := range map[string]struct {
		policy, retention string
		oldest            kafka.TimestampMs
		want              bool
	}{
		"older than the retention": {policy: "compact,delete", retention: "3600000", oldest: old, want: true},
		"within the retention":     {policy: "delete", retention: "3600000", oldest: time.Now().UnixMilli()},
		"without a timestamp":      {policy: "delete", retention: "3600000", oldest: -1},
		"only compacted":           {policy: "compact", retention: "3600000", oldest: old},
		"unlimited":                {policy: "delete", retention: "-1", oldest: old},
		"an unknown retention":     {policy: "delete", oldest: old},
	} {
		p, orders := newOrdersPlan()
		p.defaults = map[string]string{"cleanup.policy": c.policy, "retention.ms": c.retention}
		p.checkOldest(orders, c.oldest)
		if (len(orders.Problems) > 0) != c.want || len(orders.Warnings) > 0 {
			t.Errorf("%s: %+v", name, orders.Findings)
		}
	}
}

func TestOnlyAnImportedTopicIsCreatedHeld(t *testing.T) {
	id := state.ID{2}
	for m, want := range map[method]map[string]string{
		byImport:   {kafka.RestoreLeaderEpochKey: "7", kafka.RestoreTopicIDKey: id.String(), importer.TopicKey: "true"},
		bySegments: {kafka.RestoreLeaderEpochKey: "7", kafka.RestoreTopicIDKey: id.String()},
		byProducer: {},
	} {
		topic := &Topic{method: m, epoch: 7}
		if m != byProducer {
			topic.progress.Target = id
		}
		if got := topic.request(map[string]string{}).Configs; !maps.Equal(got, want) {
			t.Errorf("method %d: %v", m, got)
		}
	}
}

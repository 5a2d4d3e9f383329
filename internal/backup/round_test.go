package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
)

func startSite(t *testing.T) *site {
	s := newSite(t, newModelCluster(1))
	s.create(kafka.ConsumerOffsetsTopic, 1, "cleanup.policy", "compact")
	return s
}

// fill writes records with ten keys.
func (c *modelCluster) fill(l *modelLog, count int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for range count {
		c.write(l, nil, &fact{key: fmt.Append(nil, l.end%10), value: fmt.Append(nil, c.now().UnixMicro())})
	}
}

// once backs up, and checks whether the point lacks something with a text, or nothing.
func (s *site) once(lack string) Result {
	s.t.Helper()
	s.clock = s.clock.Add(DefaultInterval)
	s.fetched = 0
	result := must(s.runner.Once(s.t.Context()))
	if lacks := strings.Join(result.Point.Lacks, "\n"); !strings.Contains(lacks, lack) || (lack == "" && lacks != "") {
		s.t.Fatalf("the point lacks %q, want %q", lacks, lack)
	}
	return result
}

func (s *site) wantRecords(result Result, want int) {
	s.t.Helper()
	if _, restored := s.read(result.Point.Number); len(restored) != want {
		s.t.Errorf("point %d has %d records, want %d", result.Point.Number, len(restored), want)
	}
}

func (s *site) wantPosition(result Result, group string, l *modelLog, want kafka.Offset) {
	s.t.Helper()
	if got := result.Point.Positions[state.PositionKey{Group: group, Topic: l.topic.id, Partition: l.number}]; got.Offset != want {
		s.t.Errorf("group %s is at %s@%d, want %d", group, l, got.Offset, want)
	}
}

func hasText(list []string, text string) bool {
	return slices.ContainsFunc(list, func(s string) bool { return strings.Contains(s, text) })
}

func TestIdlePartitionsCostNoRequestToTheStore(t *testing.T) {
	s := startSite(t)
	logs := s.create("wide", 10_000).logs
	s.fill(logs[7], 3)
	s.commit("g", logs[7], 2)
	s.once("")
	before := s.store.Counts().Requests
	s.commit("g", logs[7], 2)
	result := must(s.runner.round(t.Context()))
	if after := s.store.Counts().Requests; result.Written || !maps.Equal(before, after) {
		t.Errorf("written: %v; the requests went from %v to %v", result.Written, before, after)
	}
	s.fetched = 0
	must(s.runner.round(t.Context()))
	if status := s.runner.Status(); s.fetched > 0 || status.Partitions != 10_000 || !status.LastComplete.After(status.Point.Ended) {
		t.Errorf("%d bytes were fetched, and the status is %+v", s.fetched, status)
	}
}

func TestARestartKeepsTheOffsetsOfAnOpenTransaction(t *testing.T) {
	s := startSite(t)
	in := s.create("in", 1).logs[0]
	s.fill(in, 5)
	open := &txn{producer: 1, version: 2}
	s.write(s.topics[kafka.ConsumerOffsetsTopic].logs[0], open, commitRecord("app", in, 4))
	for range 1000 {
		s.commit("other", in, 1)
	}
	s.wantPosition(s.once(""), "app", in, 0)
	if s.runner.Status().OldestTransaction.IsZero() {
		t.Error("the status has no open transaction")
	}
	all := s.fetched
	s.restart()
	s.decide(open, true)
	result := s.once("")
	s.wantPosition(result, "app", in, 4)
	s.wantPosition(result, "other", in, 1)
	if s.fetched > all/10 || !s.runner.Status().OldestTransaction.IsZero() {
		t.Errorf("%d of %d bytes were fetched again; status %+v", s.fetched, all, s.runner.Status())
	}
}

func TestRetentionThatComesFirstIsCounted(t *testing.T) {
	s := startSite(t)
	limited := s.create("limited", 1, "retention.ms", "1000").logs[0]
	purged := s.create("purged", 1).logs[0]
	s.fill(limited, 5)
	limited.deleteBefore(3)
	s.once("")
	if lost := s.runner.Status().Lost; lost != 0 {
		t.Errorf("%d records that are older than the backup count as lost", lost)
	}
	s.restart()
	for _, l := range []*modelLog{limited, purged} {
		s.fill(l, 10)
		l.deleteBefore(l.end - 3)
	}
	result := s.once("")
	if s.runner.Status().Lost != 7 || len(result.Point.Notes) != 1 || !hasText(result.Point.Notes, "5 to 11 of partition limited-0") {
		t.Errorf("lost: %d, notes: %q", s.runner.Status().Lost, result.Point.Notes)
	}
	s.wantRecords(result, 6)
}

func TestAnOpenTransactionThatRetentionDeletesIsForgotten(t *testing.T) {
	s := startSite(t)
	l := s.create("t", 1, "retention.ms", "1000").logs[0]
	first := &txn{producer: 1, version: 2}
	s.write(l, first, &fact{value: []byte("first")})
	s.once("")
	s.decide(first, true)
	s.markAll(first)
	l.deleteBefore(l.end)
	if result := s.once(""); len(result.Point.Partitions[l.id()].Transactions) > 0 {
		t.Errorf("the partition is %+v", result.Point.Partitions[l.id()])
	}
}

func TestATruncatedLogIsCopiedFromAnEarlierPoint(t *testing.T) {
	s := startSite(t)
	l := s.create("t", 1).logs[0]
	s.fill(l, 1000)
	s.once("")
	all := s.fetched
	s.fill(l, 10)
	old := s.once("")
	s.truncate(l, 1005)
	l.elect()
	s.fill(l, 2)
	result := s.once("")
	s.wantRecords(result, 1007)
	s.wantRecords(old, 1010)
	p := result.Point.Partitions[l.id()]
	if s.fetched > all/10 || p.Issued != 1010 || s.runner.Status().Truncations != 1 || !hasText(result.Point.Notes, "from offset 1000") {
		t.Errorf("%d of %d bytes were fetched; notes %q; %+v", s.fetched, all, result.Point.Notes, p)
	}
}

func TestAReplacedLogIsNoticedWhenItsLastBatchIsCompacted(t *testing.T) {
	s := startSite(t)
	l := s.create("t", 1, "cleanup.policy", "compact").logs[0]
	s.fill(l, 20)
	s.once("")
	l.elect()
	s.fill(l, 20)
	s.compact(l)
	s.once("")
	if truncations := s.runner.Status().Truncations; truncations != 0 {
		t.Errorf("a new leader and compaction count as %d truncations", truncations)
	}
	s.truncate(l, len(l.batches)-2)
	l.elect()
	s.fill(l, 20)
	s.compact(l)
	s.once("")
	if truncations := s.runner.Status().Truncations; truncations != 1 {
		t.Errorf("%d truncations", truncations)
	}
}

func TestACompactedTopicDoesNotGrowWithoutEnd(t *testing.T) {
	s := startSite(t)
	l := s.create("table", 1, "cleanup.policy", "compact").logs[0]
	for range 30 {
		s.fill(l, 20)
		s.once("")
		s.compact(l)
	}
	if _, restored := s.read(s.once("").Point.Number); len(restored) > 100 {
		t.Errorf("the point has %d records of 10 keys", len(restored))
	}
}

func TestOffsetFetchReplacesAnUnreadableOffsetsTopic(t *testing.T) {
	s := startSite(t)
	in := s.create("in", 1).logs[0]
	s.fill(in, 5)
	s.commit("g", in, 2)
	s.commit("gone", in, 2)
	s.topics[kafka.ConsumerOffsetsTopic].unreadable = true
	result := s.once("")
	s.wantPosition(result, "g", in, 2)
	if !result.Point.Cluster.MayRepeat || !hasText(result.Warnings, "may repeat") {
		t.Errorf("the point does not say that applications may repeat: %q", result.Warnings)
	}
	s.commit("gone", in, kafka.NoOffset)
	s.compact(s.topics[kafka.ConsumerOffsetsTopic].logs[0])
	s.topics[kafka.ConsumerOffsetsTopic].unreadable = false
	result = s.once("")
	s.wantPosition(result, "g", in, 2)
	if result.Point.Cluster.MayRepeat || len(result.Point.Positions) != 1 {
		t.Errorf("with the permission, the point is %+v", result.Point.State)
	}
}

func TestAnOffsetWhoseTombstoneIsGoneIsRemoved(t *testing.T) {
	s := startSite(t)
	in := s.create("in", 1).logs[0]
	s.fill(in, 5)
	s.commit("gone", in, 2)
	s.once("")
	s.commit("gone", in, kafka.NoOffset)
	s.commit("g", in, 3)
	s.compact(s.topics[kafka.ConsumerOffsetsTopic].logs[0])
	s.clock = s.clock.Add(2 * defaultDeleteRetention)
	s.compact(s.topics[kafka.ConsumerOffsetsTopic].logs[0])
	if positions := s.once("").Point.Positions; len(positions) != 1 {
		t.Errorf("the positions are %v", positions)
	}
}

func TestALogIsCheckedUntilACheckHasEnded(t *testing.T) {
	s := startSite(t)
	l := s.create("t", 1).logs[0]
	s.fill(l, 10)
	s.once("")
	s.truncate(l, 5)
	s.fill(l, 10)
	s.clock = s.clock.Add(time.Minute)
	s.runner.session.logs = slowCluster{s.modelCluster}
	must(s.runner.round(t.Context()))
	s.runner.session.logs = s.modelCluster
	must(s.runner.round(t.Context()))
	if status := s.runner.Status(); status.Truncations != 1 {
		t.Errorf("the status is %+v", status)
	}
}

// slowCluster has no time for any range.
type slowCluster struct{ *modelCluster }

func (slowCluster) Fetch(_ context.Context, ranges []source.Range, _ time.Duration, _ source.Take) ([]error, error) {
	return slices.Repeat([]error{source.ErrBacklog}, len(ranges)), nil
}

func TestATopicThatJoinsLateHasItsPositions(t *testing.T) {
	s := startSite(t)
	restored := s.create("restored", 1, kafka.RestoreInProgressKey, "true").logs[0]
	excluded := s.create("excluded", 1).logs[0]
	s.runner.Scope.Exclude = regexp.MustCompile("excluded")
	for _, l := range []*modelLog{restored, excluded} {
		s.fill(l, 5)
		s.commit("g", l, 3)
	}
	if result := s.once(""); len(result.Point.Topics) != 1 || len(result.Point.Positions) > 0 || !hasText(result.Warnings, "restored") {
		t.Errorf("the point is %+v, with the warnings %q", result.Point.State, result.Warnings)
	}
	delete(restored.topic.configs, kafka.RestoreInProgressKey)
	s.wantPosition(s.once(""), "g", restored, 3)
	s.restart()
	result := s.once("")
	s.wantPosition(result, "g", excluded, 3)
	s.wantRecords(result, 10)
}

func TestAHiddenTopicIsNotTakenForDeleted(t *testing.T) {
	s := startSite(t)
	hidden := s.create("hidden", 1).logs[0]
	unreadable := s.create("unreadable", 1).logs[0]
	other := s.create("other", 1).logs[0]
	s.fill(hidden, 2)
	s.once("")
	hidden.topic.hidden = true
	unreadable.topic.unreadable = true
	s.fill(unreadable, 4)
	s.fill(other, 5)
	s.commit("g", other, 5)
	result := s.once("topic hidden")
	s.wantRecords(result, 7)
	s.wantPosition(result, "g", other, 5)
	if !hasText(result.Point.Lacks, "topic unreadable") || result.Unprotected[unreadable.topic.id].Offsets != 4 {
		t.Errorf("the point lacks %q and %v", result.Point.Lacks, result.Unprotected)
	}
	s.remove(hidden.topic)
	unreadable.topic.unreadable = false
	if deleted := s.once("").Point.Deleted[hidden.topic.id]; deleted.Name != "hidden" || deleted.LastPoint != result.Point.Number {
		t.Errorf("the deleted topic is %+v", deleted)
	}
}

func TestAPartitionWithoutALeaderHoldsBackOnlyPositions(t *testing.T) {
	s := startSite(t)
	logs := s.create("t", 2).logs
	first := s.once("")
	logs[0].leaderless = true
	s.fill(logs[1], 5)
	s.commit("g", logs[1], 5)
	s.once("t-0: it has no leader")
	result := s.once("t-0: it has no leader")
	s.wantRecords(result, 5)
	s.wantPosition(result, "g", logs[1], 0)
	if status := s.runner.Status(); !status.Unprotected["t"].Oldest.Equal(first.Point.Began) || !status.LastComplete.Equal(first.Point.Began) {
		t.Errorf("the status is %+v", status)
	}
}

func TestNoRecordIsAheadOfASchemaTopicThatWasNeverRead(t *testing.T) {
	s := startSite(t)
	s.fill(s.create("t", 1).logs[0], 5)
	s.create("_schemas", 1, "cleanup.policy", "compact").logs[0].leaderless = true
	s.wantRecords(s.once("_schemas-0"), 0)
}

func TestANewTopicComesWithItsACLs(t *testing.T) {
	s := startSite(t)
	s.once("")
	s.runner.session.settingsDue = s.clock.Add(time.Hour)
	s.acls = []state.ACL{{ResourceName: "new"}}
	s.create("new", 1)
	if result := must(s.runner.round(t.Context())); len(result.Point.Access.ACLs) != 1 {
		t.Errorf("the point has %+v", result.Point.Access)
	}
}

func TestAJournalBelongsToOneCluster(t *testing.T) {
	s := startSite(t)
	s.create("t", 1)
	s.once("")
	for _, topic := range slices.Clone(s.lives) {
		s.remove(topic)
		s.create(topic.name, 1)
	}
	uploaded := s.store.Counts().Uploaded
	for _, r := range []*Runner{s.runner, s.newRunner()} {
		if _, err := r.Once(t.Context()); !errors.Is(err, ErrOtherCluster) || s.store.Counts().Uploaded != uploaded {
			t.Errorf("a successor with the same cluster id: %v", err)
		}
	}
}

// overwriter ignores the condition of a write.
type overwriter struct{ objectstore.Archive }

func (o overwriter) Put(ctx context.Context, key string, body objectstore.Body, _ objectstore.PutOptions) error {
	return o.Archive.Put(ctx, key, body, objectstore.PutOptions{})
}

func TestAStoreThatIgnoresConditionsIsNamed(t *testing.T) {
	s := startSite(t)
	if warnings := s.once("").Warnings; len(warnings) > 0 {
		t.Errorf("the warnings are %q", warnings)
	}
	s.restart()
	s.runner.location.Store = overwriter{s.store}
	if warnings := s.once("").Warnings; !hasText(warnings, "ignores conditional writes") {
		t.Errorf("the warnings are %q", warnings)
	}
}

// lockedLogs serves one request about logs at a time.
type lockedLogs struct{ *modelCluster }

func (c lockedLogs) List(ctx context.Context) (source.Listing, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.List(ctx)
}

func (c lockedLogs) LookUp(ctx context.Context, names []string) (source.Listing, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.LookUp(ctx, names)
}

func (c lockedLogs) AwaitMarkers(ctx context.Context, wait time.Duration) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.AwaitMarkers(ctx, wait)
}

func (c lockedLogs) Committing(ctx context.Context, wait time.Duration) (map[kafka.ProducerID]bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.Committing(ctx, wait)
}

func (c lockedLogs) Offsets(ctx context.Context, queries []source.Query, wait time.Duration) ([]source.Offset, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.Offsets(ctx, queries, wait)
}

func (c lockedLogs) EpochEnds(ctx context.Context, queries []source.EpochQuery, wait time.Duration) ([]source.EpochEnd, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.EpochEnds(ctx, queries, wait)
}

func (c lockedLogs) Fetch(ctx context.Context, ranges []source.Range, wait time.Duration, take source.Take) ([]error, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.modelCluster.Fetch(ctx, ranges, wait, take)
}

// run runs a runner in a synctest bubble, and returns what stops it.
func (s *site) run(r *Runner) (stop func()) {
	r.now = time.Now
	r.logs = lockedLogs{s.modelCluster}
	ctx, cancel := context.WithCancel(s.t.Context())
	done := make(chan error)
	go func() { done <- r.Run(ctx, func(Result, error) {}) }()
	synctest.Wait()
	return func() {
		cancel()
		if err := <-done; err != nil {
			s.t.Error(err)
		}
	}
}

// pass lets the time of a bubble pass.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func TestASecondInstanceStandsByAndTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSite(t)
		l := s.create("t", 1).logs[0]
		second := s.newRunner()
		stopFirst := s.run(s.runner)
		pass(time.Second)
		stopSecond := s.run(second)
		for range 40 {
			s.fill(l, 1)
			pass(DefaultInterval)
		}
		if s.runner.Status().Standby == second.Status().Standby {
			t.Fatalf("the instances are %+v and %+v", s.runner.Status(), second.Status())
		}
		if s.runner.Status().Standby {
			stopFirst, stopSecond, second = stopSecond, stopFirst, s.runner
		}
		stopFirst()
		s.fill(l, 1)
		pass(2 * takeoverTimeout)
		s.fill(l, 1)
		stopSecond()
		if status := second.Status(); status.Standby || status.Failures > 1 {
			t.Errorf("the status is %+v", status)
		}
		s.wantRecords(Result{Point: state.Point{Header: second.Status().Point}}, 42)
	})
}

func TestOnceFailsBesideAnotherInstance(t *testing.T) {
	s := startSite(t)
	l := s.create("t", 1).logs[0]
	s.once("")
	s.fill(l, 1)
	must(s.newRunner().Once(t.Context()))
	if _, err := s.runner.Once(t.Context()); !errors.Is(err, journal.ErrOtherWriter) {
		t.Error(err)
	}
	s.wantRecords(s.once(""), 1)
}

func TestAFailingStoreDoesNotLoadTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startSite(t)
		l := s.create("t", 1).logs[0]
		stop := s.run(s.runner)
		defer stop()
		s.store.Inject(func(_ context.Context, r memstore.Request) (f memstore.Fault) {
			if r.Op == memstore.Put {
				f.Err = errors.New("the bucket is full")
			}
			return f
		})
		s.fill(l, 100)
		pass(time.Hour)
		if status := s.runner.Status(); s.fetched != 100*len(l.batches[0].data) || status.Err == nil || status.Failures > 130 {
			t.Errorf("%d bytes were fetched; the status is %+v", s.fetched, status)
		}
		s.store.Inject(nil)
		pass(2 * maxBackoff)
		s.wantRecords(Result{Point: state.Point{Header: s.runner.Status().Point}}, 100)
	})
}

func TestATopicThatLosesItsProtectionIsReportedOnce(t *testing.T) {
	s := startSite(t)
	l := s.create("t", 1, "cleanup.policy", "compact").logs[0]
	s.fill(l, 3)
	s.once("")
	s.write(l, nil, &fact{key: []byte("connector-db"), value: []byte(`{"properties":{}}`)})
	first := s.once("").Point
	s.fill(l, 1)
	if second := s.once("").Point; !hasText(first.Notes, "Restore point 1 has them") || second.Number == first.Number || len(second.Notes) > 0 {
		t.Errorf("the points are %+v and %+v", first.Header, second.Header)
	}
}

func TestOnlyConnectsOwnRecordsAreWithheld(t *testing.T) {
	for _, c := range []struct {
		key, value string
		want       state.Role
	}{
		{"connector-db", `{"properties":{"password":"x","unset":null}}`, state.ConnectConfigs},
		{"task-db-0", `{"properties":{"task.class":"x"}}`, state.ConnectConfigs},
		{"session-key", `{"key":"eA==","algorithm":"HmacSHA256","creation-timestamp":1}`, state.ConnectConfigs},
		{"status-task-db-0", `{"state":"FAILED","trace":"x","worker_id":"w","generation":3}`, state.ConnectStatus},
		{"status-connector-db", `{"state":"RUNNING","trace":null,"worker_id":"w","generation":3,"version":"1"}`, state.ConnectStatus},
		{`{"keytype":"NOOP","magic":0}`, "", state.Schemas},
		{`["db",{"server":"a"}]`, "{}", state.ConnectOffsets},
		{`{"schema":null,"payload":["db",{"server":"a"}]}`, "{}", state.ConnectOffsets},
		{"task-17", `{"properties":{"owner":"ann"}}`, ""},
		{"task-list-17", `{"properties":{"done":true}}`, ""},
		{"connector-usb", `{"name":"usb","properties":{"pins":"4"}}`, ""},
		{"session-key", `{"algorithm":"x"}`, ""},
		{"status-task-17", `{"state":"open"}`, ""},
	} {
		s := startSite(t)
		l := s.create("t", 1, "cleanup.policy", "compact").logs[0]
		s.write(l, nil, &fact{key: []byte("other")}, &fact{key: []byte(c.key), value: []byte(c.value)})
		result := s.once("")
		topic := result.Point.Topics[l.topic.id]
		if withheld := secretsOf(c.want) != ""; topic.Role != c.want || (topic.Kind == state.Unprotected) != withheld || len(result.Unprotected) > 0 {
			t.Errorf("%s=%s: %+v", c.key, c.value, topic)
		}
		s.restart()
		s.runner.ConnectConfigs = true
		s.wantRecords(s.once(""), 2)
	}
}

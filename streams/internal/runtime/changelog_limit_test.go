package runtime

import (
	"encoding/binary"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

const (
	hourMs = dayMs / 24
	// operatorsMs is a retention that differs from the one of a new topic.
	operatorsMs = 30 * hourMs
)

// ageRig is a rig whose task writes each record to one store, at the record's time.
type ageRig struct {
	*rig
	spec      *task.StoreSpec
	changelog client.TopicPartition
	log       testwait.Log
}

func windowSpec() *task.StoreSpec {
	return &task.StoreSpec{Name: "aged", Retention: time.Hour, Layout: state.OpenSegmented(state.WindowSuffix, hourMs)}
}

func newAgeRig(t *testing.T, addr string, spec *task.StoreSpec) *ageRig {
	r := &ageRig{rig: newRig(t, addr, "processing.guarantee="+atLeastOnce), spec: spec}
	r.config.Log = slog.New(slog.NewTextHandler(&r.log, nil))
	open := func(a *task.Task) task.Input {
		store := a.Store(spec)
		return &inputFunc{process: func(record *client.Record) {
			r.processed++
			at := record.Timestamp.UnixMilli()
			if spec.Versioned {
				store.PutVersion(record.Key, state.Version{Time: at, Value: record.Value})
				return
			}
			key := windowKey("k")
			binary.BigEndian.PutUint64(key[1:], uint64(at))
			store.Put(key, record.Value, at)
		}}
	}
	b := new(graph.Builder)
	source := b.Add(&graph.Node{Source: &task.Source{Topic: task.Topic{Name: r.in.Topic}, Open: open}})
	b.Add(&graph.Node{Parents: []*graph.Node{source}, Stores: []*task.StoreSpec{spec}})
	var err error
	r.topology, err = b.Compile()
	check(t, err)
	r.topics, err = r.prepareTopics(t.Context())
	check(t, err)
	r.changelog = r.changelogsOf(rigTask)[0]
	r.registry.reset(r.topics)
	generation := r.join()
	r.change(func(p *plan) {
		r.activate(p)
		p.member = r.coordinator.member
		p.generation = generation
	})
	return r
}

// processAged processes records of the given ages in hours, without a commit.
func (r *ageRig) processAged(hours ...time.Duration) {
	want := r.processed + len(hours)
	for _, age := range hours {
		r.writer.Send(r.working, client.ProducerRecord{Topic: r.in.Topic, Partition: &r.in.Partition, Key: []byte("k"), Value: []byte("v"),
			Timestamp: time.Now().Add(-age * time.Hour)}, nil)
	}
	check(r.t, r.writer.Flush(r.working))
	stepUntil(r.t, "the input is processed", r.step, func() bool { return r.processed >= want })
}

func (r *ageRig) commitAged(hours ...time.Duration) {
	r.processAged(hours...)
	check(r.t, r.thread.commit())
}

// limit returns the changelog's limit as the broker has it.
func (r *ageRig) limit() int64 {
	clear(r.facts.configs)
	return numberOr(r.topicConfig(r.working, r.changelog.Topic)[r.guardOf(r.spec).key()], 0)
}

func (r *ageRig) awaitLimit(want int64) {
	r.t.Helper()
	testwait.Until(r.t, "the limit is "+strconv.FormatInt(want, 10), func() bool { return r.limit() == want })
}

func (r *ageRig) setLimitTo(ms int64) {
	check(r.t, r.setLimit(r.working, r.guardOf(r.spec), ms))
	r.awaitLimit(ms)
}

// expectLogged counts the lines that have a text.
func (r *ageRig) expectLogged(text string, want int) {
	r.t.Helper()
	if got := strings.Count(r.log.String(), text); got != want {
		r.t.Fatalf("%q is logged %d times, want %d:\n%s", text, got, want, &r.log)
	}
}

// restoreFromNothing restores the task as a new instance would.
func (r *ageRig) restoreFromNothing() {
	lent := r.thread.tasks[0].replica
	check(r.t, r.thread.dropAll())
	check(r.t, lent.wipe())
	stepUntil(r.t, "the task runs", r.step, func() bool { return len(r.thread.tasks) == 1 })
}

// awaitRetentionCheck returns when the broker has applied the retention to all topics. It waits for three
// deletions in turn, so that a whole check lies between the first and the last.
func (r *ageRig) awaitRetentionCheck() {
	for end := range int64(3) {
		r.writer.Send(r.working, client.ProducerRecord{Topic: r.out.Topic, Timestamp: time.UnixMilli(1)}, nil)
		check(r.t, r.writer.Flush(r.working))
		testwait.Until(r.t, "an old record is deleted", func() bool {
			starts, err := r.admin.ListOffsets(r.working, client.EarliestOffset, r.out)
			return err == nil && starts[r.out] > end
		})
	}
}

func TestWindowsOfAnOldBacklogAreRestored(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Config("log.retention.check.interval.ms", "50"), testnode.Retention())
	r := newAgeRig(t, node.Addr(), windowSpec())
	r.processAged(72, 72, 72)
	r.awaitRetentionCheck() // under at-least-once nothing protects records that await their commit
	check(t, r.thread.commit())
	r.restoreFromNothing()
	if restored := r.metrics.restored.Load(); restored != 3 {
		t.Errorf("%d of 3 records were restored", restored)
	}
}

func TestRetentionIsExtendedUntilEveryTaskHasCaughtUp(t *testing.T) {
	t.Parallel()
	r := newAgeRig(t, testnode.Start(t).Addr(), windowSpec())
	r.setLimitTo(operatorsMs)
	r.processAged(200, 199, 198, 90, 72)
	r.expectLogged("extended the limit", 1)
	r.awaitLimit(extensionMs + operatorsMs)

	// Of the records that are past the retention by event time, the purge leaves one.
	check(t, r.thread.commit())
	r.keepChangelogs()
	if starts, err := r.admin.ListOffsets(r.working, client.EarliestOffset, r.changelog); err != nil || starts[r.changelog] != 2 {
		t.Fatalf("the changelog starts at %v (%v)", starts, err)
	}
	r.restoreFromNothing()
	r.expectLogged("may have lost", 0)

	// The other task runs elsewhere. It has committed nothing, then a backlog, and then has caught up.
	task1 := r.thread.tasks[0]
	behind := task1.Offsets()[r.in]
	r.commitAged(0)
	for _, at := range []client.OffsetAndMetadata{behind, task1.Offsets()[r.in]} {
		r.keepChangelogs()
		r.expectLogged("restored the retention", 0)
		check(t, r.thread.output.commit(r.thread.current, client.Offsets{{Topic: r.in.Topic}: at}))
	}
	r.keepChangelogs()
	r.expectLogged("restored the retention", 1)
	r.awaitLimit(operatorsMs)
	r.expectLogged("WARN", 0)
}

// A shorter retention stands for the time that passes without input.
func TestRetentionIsExtendedWhenEventTimeStandsStill(t *testing.T) {
	t.Parallel()
	r := newAgeRig(t, testnode.Start(t).Addr(), windowSpec())
	r.commitAged(8)
	r.keepChangelogs()
	r.expectLogged("extended the limit", 0)
	r.setLimitTo(12 * hourMs)
	r.keepChangelogs()
	r.expectLogged("extended the limit", 1)
	r.awaitLimit(extensionMs + 12*hourMs)
}

func TestRefusedExtensionAndLostWindowsAreReported(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Config("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
		kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	r := newAgeRig(t, node.Addr(), windowSpec())
	allow := client.ACL{ResourceType: "TOPIC", ResourceName: r.changelog.Topic, PatternType: "LITERAL", Principal: "User:*", Host: "*", Operation: "ALL", Permission: "ALLOW"}
	deny := allow
	deny.Operation = "ALTER_CONFIGS"
	deny.Permission = "DENY"
	check(t, r.admin.CreateACLs(r.working, allow, deny))
	created := r.limit()
	testwait.Until(t, "the ACLs apply", func() bool { return isRefusal(r.setLimit(r.working, r.guardOf(r.spec), created)) })
	r.commitAged(72, 72)
	r.keepChangelogs()
	r.expectLogged("brokers may remove changelog records", 1)

	_, err := r.admin.DeleteRecords(r.working, map[client.TopicPartition]int64{r.changelog: 2}) // as the broker would
	check(t, err)
	r.restoreFromNothing()
	r.expectLogged("may have lost", 1)
}

func TestCompactionWaitsForTheVersionsOfABacklog(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	for name, c := range map[string]struct {
		hours  []time.Duration
		raised int
		want   int64
	}{
		"backlog":     {hours: []time.Duration{80, 79}, raised: 1, want: 5 * dayMs},
		"late update": {hours: []time.Duration{0, 5000}, want: dayMs + hourMs},
	} {
		t.Run(name, func(t *testing.T) {
			r := newAgeRig(t, addr, &task.StoreSpec{Name: "aged", Versioned: true, History: time.Hour, Layout: state.OpenVersioned(hourMs)})
			r.commitAged(c.hours...)
			r.expectLogged("extended the limit", c.raised)
			r.awaitLimit(c.want)
		})
	}
}

func TestRepartitionTopicWithARetentionIsReported(t *testing.T) {
	t.Parallel()
	r := &ageRig{rig: newRig(t, testnode.Start(t).Addr(), "topic.retention.ms=1000000")}
	r.config.Log = slog.New(slog.NewTextHandler(&r.log, nil))
	r.warnOfDeletion()
	r.expectLogged("WARN", 1)
	r.expectLogged("-repartition", 1)
}

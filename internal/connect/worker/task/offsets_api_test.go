package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/worker/offsets"
)

func sinkOffset(partition, offset any) Offset {
	o := Offset{Partition: map[string]any{"kafka_topic": "two", "kafka_partition": partition}}
	if offset != nil {
		o.Offset = map[string]any{"kafka_offset": offset}
	}
	return o
}

func TestAlteringOffsetsOfASinkChangesOnlyWhatItNames(t *testing.T) {
	w := newWorld(t, false)
	config := sinkConfig("topics=two", "other=${vault:x}")
	w.alter = func(changes map[client.TopicPartition]int64) error {
		if changes[client.TopicPartition{Topic: "two"}] == 13 {
			return errors.New("hunter2 is wrong")
		}
		return nil
	}
	for i, step := range []struct {
		changes []Offset
		refused bool
		want    string
	}{
		{changes: []Offset{sinkOffset(0, 5), sinkOffset(1, 6)}, want: "5 6"},
		{changes: []Offset{sinkOffset(0, 0)}, want: "0 6"},
		{changes: nil, refused: true, want: "0 6"},
		{changes: []Offset{sinkOffset(0, 1), sinkOffset(1, -1)}, refused: true, want: "0 6"},
		{changes: []Offset{sinkOffset(0, 1.5)}, refused: true, want: "0 6"},
		{changes: []Offset{sinkOffset(int64(1)<<32, 1)}, refused: true, want: "0 6"},
		{changes: []Offset{sinkOffset(0, 13)}, refused: true, want: "0 6"},
		{changes: []Offset{sinkOffset(0, nil)}, want: "6"},
	} {
		_, err := w.runner.AlterOffsets(t.Context(), config, step.changes)
		if got := w.offset(config); got != step.want || (err != nil) != step.refused || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Fatalf("step %d: the offsets are %q, want %q (%v)", i, got, step.want, err)
		}
	}
	w.alter = func(map[client.TopicPartition]int64) error {
		t.Error("the offsets in the target of a running sink are altered")
		return nil
	}
	w.produce("two", 0, "a")
	w.start(config)
	w.await("a record", func() bool { return w.got() != "" })
	if _, err := w.runner.ResetOffsets(t.Context(), config); err == nil {
		t.Error("the offsets of a running sink were reset")
	}
}

func TestAlteringOffsetsOfASourceChangesOnlyWhatItNames(t *testing.T) {
	w := newWorld(t, false)
	w.send(client.ProducerRecord{Topic: "offsets", Key: []byte("not the key of an offset"), Value: []byte("{}")})
	other := sourceConfig("name=other")
	alter := func(config map[string]string, partition string, offset map[string]any) {
		_, err := w.runner.AlterOffsets(t.Context(), config, []Offset{{Partition: map[string]any{"p": partition}, Offset: offset}})
		must(t, err)
	}
	alter(other, "a", map[string]any{"n": 9})
	for i, partition := range []string{"a", "b", "c"} {
		alter(sourceConfig(), partition, map[string]any{"n": i})
	}
	alter(sourceConfig(), "b", nil)
	if got := w.offset(sourceConfig()); got != "0 2" {
		t.Errorf("the offsets are %q", got)
	}
	_, err := w.runner.ResetOffsets(t.Context(), sourceConfig())
	must(t, err)
	if got := w.offset(sourceConfig()) + "," + w.offset(other); got != ",9" {
		t.Errorf("after a reset the offsets are %q", got)
	}
}

// brokenStore fails each Load with loadErr and each Write with writeErr.
type brokenStore struct {
	offsets.Store
	loadErr, writeErr error
}

func (s brokenStore) Load(ctx context.Context, connector string) (offsets.Set, error) {
	set, err := s.Store.Load(ctx, connector)
	return set, cmp.Or(s.loadErr, err)
}

func (s brokenStore) Write(ctx context.Context, changes []offsets.Change) error {
	if s.writeErr != nil && len(changes) > 0 {
		return s.writeErr
	}
	return s.Store.Write(ctx, changes)
}

func TestSourceDoesNotStartWithoutItsOffsets(t *testing.T) {
	w := newWorld(t, false)
	own, err := offsets.NewTopic("offsets", w.connection(), w.connection(), w.runner.Log)
	must(t, err)
	_, err = own.Load(t.Context(), "src")
	must(t, err)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := own.Load(ended, "src"); err == nil {
		t.Error("offsets are loaded without reading the topic to its end")
	}
	must(t, own.Close())
	if _, err := (&sourceOffsets{runner: w.runner, name: "src", own: own}).load(t.Context()); err == nil {
		t.Error("offsets are loaded without the connector's own topic")
	}
	w.runner.offsets = brokenStore{Store: w.runner.offsets, loadErr: connect.Fatal(errors.New("unreadable"))}
	w.poll = func(context.Context, connect.SourceTask, *int64, connect.Batch) error {
		return connect.Fatal(errors.New("polled"))
	}
	w.start(sourceConfig())
	if trace := w.awaitStatus(Failed); !strings.Contains(trace, "unreadable") {
		t.Errorf("the task has failed with %s", trace)
	}
}

func TestOwnOffsetsTopicDecidesACommitButNotADeletion(t *testing.T) {
	withSmallTopic(t, func(t *testing.T, w *world) {
		w.runner.offsets = brokenStore{Store: w.runner.offsets, writeErr: errors.New("unwritable")}
		const own = "offsets.storage.topic=own"
		task, s := w.enterPoll(own)
		must(t, errors.Join(add(s, "a"), markAt(s, 1), s.Commit()))
		task.Stop()
		// The worker's topic might still have an older offset, which would then be used.
		if _, err := w.runner.ResetOffsets(t.Context(), sourceConfig(own)); err == nil {
			t.Error("the offsets were reset in only one topic")
		}
		if got := w.offset(sourceConfig(own)) + "," + w.offset(sourceConfig()); got != "1," {
			t.Errorf("the offsets in the two topics are %q", got)
		}
		must(t, w.runner.withAdmin(w.connection(), func(admin *client.Admin) error {
			resource := client.TopicConfigs("own")
			described, err := admin.DescribeConfigs(t.Context(), resource)
			if !slices.ContainsFunc(described[resource], func(e client.ConfigEntry) bool { return e.Name == "cleanup.policy" && e.Value == "compact" }) {
				t.Error("the connector's offsets topic is not compacted")
			}
			return err
		}))
	})
}

func TestTransactionsInAnotherClusterKeepTheirOffsetsThere(t *testing.T) {
	w := newWorld(t, true, onDemand)
	elsewhere := "producer.override.bootstrap.servers=" + w.node.Addr() + "," + w.node.Addr()
	w.runner.offsets = brokenStore{Store: w.runner.offsets, writeErr: errors.New("unwritable")}
	_, err := w.runner.AlterOffsets(t.Context(), sourceConfig(elsewhere), []Offset{{Partition: onlyPartition, Offset: map[string]any{"next": 1}}})
	must(t, err)
}

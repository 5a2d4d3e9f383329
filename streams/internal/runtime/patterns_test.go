package runtime

import (
	"context"
	"errors"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// repartitionOf returns a topology that passes a source through a repartition topic.
func repartitionOf(t *testing.T, name func(source *graph.Node)) *graph.Topology {
	b := new(graph.Builder)
	source := b.Add(&graph.Node{Source: new(task.Source)})
	name(source)
	keys := task.Topic{Name: "keys", Internal: true}
	b.Add(&graph.Node{Parents: []*graph.Node{source}, Sink: &graph.Sink{Topic: keys}})
	b.Add(&graph.Node{Source: &task.Source{Topic: keys}, ReadsTime: true})
	topology, err := b.Compile()
	check(t, err)
	return topology
}

func withPattern(source *graph.Node) { source.SetPattern("in.*") }

// Instances of 0.2 share tasks only with members that send this fingerprint.
func TestFingerprintWithoutPatternsIsThatOfTheRelease(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t, kafkatest.Topic("in", 2)).Addr())
	r.topology = repartitionOf(t, func(source *graph.Node) { source.Source.Topic.Name = "in" })
	prepared, err := r.prepareTopics(t.Context())
	check(t, err)
	if prepared.fingerprint != "fb138c011161b9c8" {
		t.Errorf("got %s", prepared.fingerprint)
	}
}

func TestEachChangeOfTheMatchesIsFoundAndChangesTheFingerprint(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	r.topology = repartitionOf(t, withPattern)
	if _, err := r.prepareTopics(t.Context()); !errors.Is(err, errNoMatch) {
		t.Fatalf("without a topic: %v", err)
	}
	create := func(name string, partitions int32) {
		check(t, r.admin.CreateTopics(t.Context(), client.NewTopic{Name: name, Partitions: partitions}))
	}
	seen := map[string]bool{}
	expect := func(change string, topics, tasks int) {
		t.Helper()
		if len(seen) > 0 {
			testwait.Until(t, change, func() bool { return errors.Is(r.compareTopics(), errSourcesChanged) })
		}
		stepUntil(t, change, func() {
			if prepared, err := r.prepareTopics(t.Context()); err == nil {
				r.topics = prepared
			}
		}, func() bool {
			return !seen[r.topics.fingerprint] && len(r.topics.matched.topics) == topics && len(r.tasksOf(r.topics)) == tasks
		})
		seen[r.topics.fingerprint] = true
		check(t, r.compareTopics())
	}
	create("in-a", 3)
	expect("a topic matches", 1, 3+3)
	create("in-b", 1)
	expect("a smaller one matches", 2, 3+3)
	check(t, r.admin.CreatePartitions(t.Context(), client.NewPartitions{Topic: "in-b", Total: 2}))
	expect("it has grown", 2, 3+3)
	if inputs := r.sourcesOf(r.topics, task.ID{Partition: 2}); len(inputs) != 1 || inputs[0].Topic != "in-a" {
		t.Errorf("the last task reads %v", inputs)
	}
	check(t, r.admin.DeleteTopics(t.Context(), "in-b"))
	create("in-b", 2)
	expect("it is created again", 2, 3+3)
	if !r.hasDeleted(client.Offsets{{Topic: "in-b"}: client.At(1)}) || r.hasDeleted(client.Offsets{{Topic: "in-a"}: client.At(1)}) {
		t.Errorf("deleted: %v", *r.deleted.Load())
	}
	check(t, r.admin.DeleteTopics(t.Context(), "in-a", "in-b"))
	expect("nothing matches", 0, 3)
}

func TestOnlyACommitForADeletedTopicIsInterrupted(t *testing.T) {
	m := newMembership(t)
	m.topics.matched.topics = map[string]matchedTopic{"gone": {}, "kept": {}}
	m.running, m.stop = context.WithCancel(t.Context())
	gone := client.Offsets{{Topic: "gone"}: client.At(1), {Topic: "kept"}: client.At(1)}
	err := m.commitOffsets(gone, func(ctx context.Context) error {
		m.deleted.Store(&map[string]bool{"gone": true, "kept": false})
		m.stop()
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("a commit in progress returned %v", err)
	}
	if err := m.commitOffsets(gone, context.Context.Err); !errors.Is(err, errSourceDeleted) {
		t.Errorf("a later commit returned %v", err)
	}
	check(t, m.commitOffsets(client.Offsets{{Topic: "kept"}: client.At(1)}, context.Context.Err))
}

// After a deletion one writer can be left, while the repartition topic still has the records of several.
func TestALinkFromAPatternIsNeverTakenAsOrdered(t *testing.T) {
	if links := repartitionOf(t, withPattern).Timing(true).Layout("app", nil, nil, func(string) bool { return false }).Links; len(links) != 1 || links[0].Immediate {
		t.Errorf("got %+v", links)
	}
}

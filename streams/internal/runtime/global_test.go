package runtime

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/state"
	"barnabas/streams/internal/task"
)

// newGlobalTable returns a table that is open on the rig's input. The value "fails" fails its record.
func newGlobalTable(r *rig) *globalTable {
	spec := &task.StoreSpec{Name: "global", Global: true, Layout: state.OpenKeyValue}
	source := &task.Source{Topic: task.Topic{Name: r.in.Topic}, Open: func(t *task.Task) task.Input {
		return &inputFunc{process: func(record *client.Record) {
			t.Store(spec).Put(record.Key, record.Value, 0)
			if string(record.Value) == "fails" {
				t.Fail(task.Process, errFault)
			}
		}}
	}}
	sub := &graph.Subtopology{Global: true, Sources: []*task.Source{source}, Stores: []*task.StoreSpec{spec}}
	return &globalTable{membership: r.membership, sub: sub, store: state.NewMemory()}
}

// applyNext applies the next record.
func (g *globalTable) applyNext(t *testing.T) error {
	for {
		records, err := g.consumer.Poll(t.Context())
		check(t, err)
		if records.Len() > 0 {
			return g.apply(records)
		}
	}
}

func TestGlobalTableIsLoadedAndCurrentOnlyAtTheEndOfItsTopic(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr(), "global.consumer.max.poll.records=1")
	r.write(r.in, "a=1", "b=2", "a")
	g := newGlobalTable(r)
	loaded := ""
	check(t, g.run(func() {
		loaded = r.contents(g.sub.Stores[0], g.store.Committed())
		r.stop()
	}))
	if loaded != "b=2" {
		t.Errorf("the table counts as loaded with %q", loaded)
	}

	r.running = r.working
	r.write(r.in, "c=3", "d=4")
	g = &globalTable{membership: r.membership, sub: g.sub, store: g.store, consumer: r.openConsumer(r.config.GlobalConsumer)}
	check(t, g.open())
	const longAgo = 1000
	g.checkpoints[1].currentAt = longAgo
	for i, want := range []string{"b=2 c=3", "b=2 c=3 d=4"} {
		check(t, g.applyNext(t))
		got := r.contents(g.sub.Stores[0], g.store.Committed())
		if at := g.checkpoints[1]; got != want || at.offset != int64(4+i) || (at.currentAt == longAgo) != (i == 0) {
			t.Errorf("the table has %q at %+v, want %q", got, at, want)
		}
	}
}

func TestGlobalTableNeverCommitsPastARecordThatItHasLost(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	for name, c := range map[string]struct {
		settings []string
		goesBack bool
	}{
		"the record fails":      {},
		"its dead letter fails": {settings: []string{"errors.dead.letter.queue.topic.name=__consumer_offsets"}},
		"the topic goes back":   {goesBack: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, addr, append(c.settings, "global.consumer.max.poll.records=1")...)
			r.write(r.in, "a=1", "b=fails")
			g := newGlobalTable(r)
			g.consumer = r.openConsumer(r.config.GlobalConsumer)
			check(t, g.open())
			check(t, g.applyNext(t))
			if c.goesBack {
				check(t, g.consumer.Seek(r.in, 0))
			}
			if err := g.applyNext(t); err == nil || g.checkpoints[1].offset != 1 {
				t.Errorf("the table is at offset %d after %v", g.checkpoints[1].offset, err)
			}
			if g.deadLetters != nil {
				_ = g.deadLetters.Close()
			} // it repeats the error
		})
	}
}

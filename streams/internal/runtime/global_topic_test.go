package runtime

import (
	"errors"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
)

func TestGlobalTableStopsWhenItsConsumerFindsAnotherTopic(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	recreate := func(r *rig) {
		check(r.t, r.admin.DeleteTopics(r.working, r.in.Topic))
		check(r.t, r.admin.CreateTopics(r.working, client.NewTopic{Name: r.in.Topic, Partitions: 2}))
		producer, err := client.NewProducer(client.Properties{"bootstrap.servers": addr})
		closeAtEnd(r.t, producer, err)
		r.writeWith(producer, r.in, "a=2", "c=2", "d=2")
	}
	grow := func(r *rig) {
		check(r.t, r.admin.CreatePartitions(r.working, client.NewPartitions{Topic: r.in.Topic, Total: 3}))
	}
	for name, c := range map[string]struct {
		settings []string
		change   func(*rig)
	}{
		"created again":   {settings: []string{"metadata.max.age.ms=300000"}, change: recreate},
		"a new partition": {change: grow},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, addr, c.settings...)
			r.write(r.in, "a=1", "b=1")
			g := newGlobalTable(r)
			defer time.AfterFunc(testwait.Limit, r.stop).Stop()
			check(t, g.run(func() { c.change(r) }))
			if got := r.contents(g.sub.Stores[0], g.store.Committed()); got != "a=1 b=1" || !errors.Is(r.err, errSourcesChanged) {
				t.Errorf("the table has %q, and the membership has ended with %v", got, r.err)
			}
		})
	}
}

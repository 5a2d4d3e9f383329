package graph

import (
	"testing"

	"barnabas/streams/internal/task"
)

func TestOnlyAStepAfterACacheCanMakeAFlushSlow(t *testing.T) {
	for last, quick := range map[string]bool{"to-stream": true, "peek": false} {
		b := new(Builder)
		n := b.Add(&Node{Kind: "source", Source: &task.Source{Topic: task.Topic{Name: "in"}}})
		n = b.Add(&Node{Kind: "map", Parents: []*Node{n}})
		n = b.Add(&Node{Kind: "aggregate", Parents: []*Node{n}, Stores: []*task.StoreSpec{{Name: "counts"}}})
		b.Add(&Node{Kind: last, Parents: []*Node{n}})
		topology, err := b.Compile()
		if err != nil {
			t.Fatal(err)
		}
		if got := topology.Subtopologies[0].QuickFlush; got != quick {
			t.Errorf("with %s after the aggregate, QuickFlush is %v", last, got)
		}
	}
}

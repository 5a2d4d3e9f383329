package eventtime

import (
	"math/rand/v2"
	"slices"
	"testing"

	"barnabas/client"
)

func TestMergedTasksProcessInOneTimeOrderAndWaitForEachOther(t *testing.T) {
	r := newRig(t, 0, Layout{Subtopologies: []Subtopology{{Merged: true}}})
	r.assigned[0] = 3
	random := rand.New(rand.NewPCG(1, 1))
	var all []int64
	for partition := range int32(3) {
		r.expect("before all tasks have started")
		r.start(0, partition, InputConfig{Topic: "in"})
		at := int64(0)
		for range 50 {
			at += random.Int64N(20)
			all = append(all, at)
			r.fetchFrom(client.TopicPartition{Topic: "in", Partition: partition}, at)
		}
	}
	var want []string
	for _, at := range slices.Sorted(slices.Values(all)) {
		want = append(want, record("in", at))
	}
	r.expect("with all tasks", want...)
	r.lags[client.TopicPartition{Topic: "in", Partition: 1}] = 1
	r.fetch("in", 5000)
	r.expect("while another task lags")
	clear(r.lags)
	r.expect("when that has caught up", "in 5000")
}

func TestTasksBeforeAProcessorWithoutAStoreAreMergedOnlyIfItUsesTime(t *testing.T) {
	r := newRig(t, 0, Layout{Subtopologies: []Subtopology{{Merged: true, Processors: []int{1}}, {}}})
	r.start(0, 0, InputConfig{Topic: "in"})
	r.start(0, 1, InputConfig{Topic: "in"})
	r.lags[client.TopicPartition{Topic: "in", Partition: 1}] = 12_000
	r.fetch("in", 1)
	r.expect("while the processor is unknown")
	processor := r.start(1, 0, InputConfig{Topic: "keys"})
	r.expect("when it has started", "in 1")
	processor.NoteUse()
	r.fetch("in", 2)
	r.expect("when it has read the stream time")
}

func TestWhichMergedTaskGoesFirstAndHowFar(t *testing.T) {
	for _, c := range []struct {
		times  []int64
		oldest int
		until  int64
	}{
		{[]int64{100, 99, 200}, 1, 100},
		{[]int64{100, 100, 200}, 0, 100},
		{[]int64{100, 101, 200}, 0, 101},
	} {
		g := mergeGroup{times: c.times}
		if oldest, until := g.oldest(); oldest != c.oldest || until != c.until {
			t.Errorf("of %v, task %d goes on until %d", c.times, oldest, until)
		}
	}
}

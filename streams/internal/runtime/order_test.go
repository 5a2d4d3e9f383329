package runtime

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams/internal/config"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// orderRig is a thread without a cluster. Its tasks note the timestamps that they process.
type orderRig struct {
	*thread
	t     *testing.T
	order []int64
}

func newOrderRig(t *testing.T) *orderRig {
	r := &orderRig{thread: newThread(newMembership(t), 0), t: t}
	r.merges = []bool{true}
	r.current.active = map[task.ID]grant{}
	return r
}

// start starts a task whose inputs are caught up.
func (r *orderRig) start(partition int32, names ...string) *activeTask {
	id := task.ID{Partition: partition}
	plan := new(task.Plan)
	start := client.Offsets{}
	for _, name := range names {
		plan.Sources = append(plan.Sources, &task.Source{Topic: task.Topic{Name: name}, Open: func(*task.Task) task.Input {
			return &inputFunc{process: func(record *client.Record) { r.order = append(r.order, record.Timestamp.UnixMilli()) }}
		}})
		start[client.TopicPartition{Topic: name, Partition: partition}] = client.At(0)
	}
	c := r.taskConfig()
	c.Cache = r.cache
	started, err := task.New(id, plan, c, start)
	check(r.t, err)
	a := &activeTask{Task: started, replica: &replica{id: id}}
	for p := range start {
		a.SetCaughtUp(p.Topic, true)
		r.inputs[p] = &input{task: a, delayed: true, caughtUp: true}
	}
	r.current.active[id] = grant{}
	r.tasks = append(r.tasks, a)
	r.groupTasks()
	return a
}

// arrive adds a record to an input of task 0, and holds it as of a second of the wall clock.
func (r *orderRig) arrive(topic string, timeMs, second int64) {
	p := client.TopicPartition{Topic: topic}
	in := r.inputs[p]
	record := &client.Record{Offset: in.fetched, Timestamp: time.UnixMilli(timeMs)}
	in.task.Add(topic, record)
	r.hold(in, p, []*client.Record{record})
	in.held[len(in.held)-1].at = time.Unix(second, 0)
}

func (r *orderRig) expect(when string, want ...int64) {
	r.t.Helper()
	r.order = nil
	_, err := r.merged[0].process()
	if err != nil || !slices.Equal(r.order, want) {
		r.t.Fatalf("%s: processed %v (%v), want %v", when, r.order, err, want)
	}
}

func TestMergedTasksProcessInOneTimeOrderAndWaitForEachOther(t *testing.T) {
	r := newOrderRig(t)
	r.current.active[task.ID{Partition: 2}] = grant{}
	random := rand.New(rand.NewPCG(1, 1))
	var all []int64
	for partition := range int32(3) {
		r.expectIdle()
		a := r.start(partition, "in")
		at := int64(0)
		for offset := range int64(50) {
			at += random.Int64N(20)
			all = append(all, at)
			a.Add("in", &client.Record{Offset: offset, Timestamp: time.UnixMilli(at)})
		}
	}
	slices.Sort(all)
	r.expect("with all tasks", all...)
	r.tasks[0].SetCaughtUp("in", false)
	r.tasks[1].Add("in", &client.Record{Offset: 50, Timestamp: time.UnixMilli(5000)})
	r.expect("while another task lags")
	r.tasks[0].SetCaughtUp("in", true)
	r.expect("when that has caught up", 5000)
}

func (r *orderRig) expectIdle() {
	if len(r.tasks) > 0 {
		r.expect("before all tasks have started")
	}
}

func TestWhichSubtopologiesAreMerged(t *testing.T) {
	link := func(name string) task.Topic { return task.Topic{Name: name, Internal: true} }
	for name, c := range map[string]struct {
		last task.Plan
		idle time.Duration
		want bool
	}{
		"a table":                   {last: task.Plan{Stores: []*task.StoreSpec{{}}}},
		"windows":                   {last: task.Plan{Stores: []*task.StoreSpec{{Retention: 1}}}, want: true},
		"a join":                    {last: task.Plan{Sources: []*task.Source{{}}}, want: true},
		"a join that does not wait": {last: task.Plan{Sources: []*task.Source{{}}}, idle: -1},
	} {
		c.last.Sources = append(c.last.Sources, &task.Source{Topic: link("b")})
		topology := &graph.Topology{Subtopologies: []*graph.Subtopology{
			{ID: 0, Sinks: []*graph.Sink{{Topic: link("a")}}},
			{ID: 1, Sinks: []*graph.Sink{{Topic: link("b")}}, Plan: task.Plan{Sources: []*task.Source{{Topic: link("a")}}}},
			{ID: 2, Plan: c.last},
		}}
		if got := mergedSubtopologies(&config.Config{MaxTaskIdle: c.idle}, topology); !slices.Equal(got, []bool{c.want, c.want, false}) {
			t.Errorf("two steps before %s: %v", name, got)
		}
	}
}

func inputEnds(a, b int64) map[client.TopicPartition]int64 {
	return map[client.TopicPartition]int64{{Topic: "a"}: a, {Topic: "b"}: b}
}

func TestRecordsWaitForAProbeOfAllInputsThatBeganAfterThem(t *testing.T) {
	r := newOrderRig(t)
	r.start(0, "a", "b")
	r.arrive("a", 10, 1)
	r.arrive("a", 20, 2)
	r.expect("before a probe")
	r.applyProbe(time.Unix(2, 0), map[client.TopicPartition]int64{{Topic: "a"}: 2})
	r.expect("after a probe that lacks an input")
	r.applyProbe(time.Unix(1, 0), inputEnds(2, 0))
	r.expect("after the first probe", 10)
	r.applyProbe(time.Unix(2, 0), inputEnds(2, 3))
	if end := r.inputs[client.TopicPartition{Topic: "b"}].end; end != 3 {
		t.Errorf("the other input must be fetched up to %d, want 3", end)
	}
}

func TestOverdueRecordPassesOnlyRecordsThatWereWrittenAfterItsRelease(t *testing.T) {
	for name, c := range map[string]struct {
		end  int64
		lags bool
		want []int64
	}{
		"written later":         {end: 1, want: []int64{900}},
		"written earlier":       {end: 2},
		"in an input that lags": {end: 1, lags: true},
	} {
		r := newOrderRig(t)
		r.start(0, "a", "b")
		r.arrive("b", 5, 1)
		r.arrive("a", 900, 1)
		r.applyProbe(time.Unix(1, 0), inputEnds(1, c.end))
		// A later probe releases a further record, which is not overdue.
		r.arrive("a", 901, 2)
		r.applyProbe(time.Unix(2, 0), inputEnds(2, c.end))
		r.arrive("b", 10, 3)
		r.expect(name, 5)
		r.inputs[client.TopicPartition{Topic: "b"}].caughtUp = !c.lags
		r.delay.markedAt = time.Unix(1, 0)
		r.passNewRecords()
		r.expect(name, c.want...)
	}
}

func TestTasksIgnoreLagOnlyIfAskedTo(t *testing.T) {
	m := newMembership(t)
	for idle, want := range map[time.Duration]bool{-time.Millisecond: true, 0: false} {
		m.config.MaxTaskIdle = idle
		if m.taskConfig().IgnoreLag != want {
			t.Errorf("with max.task.idle.ms=%v, IgnoreLag is not %v", idle, want)
		}
	}
}

func TestEndOfAnInputIsWhatItsConsumerCanRead(t *testing.T) {
	m := newMembership(t)
	for level, want := range map[string]client.OffsetSpec{"": client.LatestOffset, "read_committed": client.LatestOffset.ReadCommitted()} {
		m.config.Consumer = client.Properties{"isolation.level": level}
		if got := m.endOfInput(); got != want {
			t.Errorf("%q: got %+v", level, got)
		}
	}
}

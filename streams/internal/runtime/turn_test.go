package runtime

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/streams/internal/eventtime"
	"barnabas/streams/internal/task"
)

// slowTasks is a thread with three tasks, each of whose steps takes a whole turn.
type slowTasks struct {
	*thread
	t     *testing.T
	steps []int32 // the partition of each step
}

func newSlowTasks(t *testing.T) *slowTasks {
	m := newMembership(t)
	s := &slowTasks{thread: newThread(m, 0), t: t}
	s.output = new(output)
	open := func(a *task.Task) task.Input { return &inputFunc{process: func(*client.Record) { s.work(a) }} }
	plan := &task.Plan{Sources: []*task.Source{{Topic: task.Topic{Name: "in"}, Open: open}}}
	c := m.taskConfig()
	c.Cache = s.cache
	c.TurnOver = &s.turn.over
	for p := range int32(3) {
		id := task.ID{Partition: p}
		a, err := task.New(id, plan, c, client.Offsets{{Topic: "in", Partition: p}: client.At(0)})
		check(t, err)
		for i := range int64(10) {
			a.Add("in", &client.Record{Offset: i, Timestamp: time.UnixMilli(3*i + int64(p))})
		}
		s.tasks = append(s.tasks, &activeTask{Task: a, replica: &replica{id: id}})
	}
	s.arrange(false)
	return s
}

// fetchedHost is a host without a consumer.
type fetchedHost struct{ *host }

func (fetchedHost) Position(client.TopicPartition) (position, lag int64, known bool) {
	return 0, 0, true
}

// arrange gives the tasks of a thread with one sub-topology turns of their own, or merges them.
func (t *thread) arrange(merged bool) {
	layout := &eventtime.Layout{Subtopologies: []eventtime.Subtopology{{Merged: merged}}}
	t.time = eventtime.NewThread(eventtime.ThreadConfig{Layout: layout, BatchRecords: batchRecords}, fetchedHost{t.host})
	t.noteTasks()
}

func (s *slowTasks) work(a *task.Task) {
	s.steps = append(s.steps, a.ID().Partition)
	testwait.Until(s.t, "the turn is over", s.turn.over.Load)
}

// endlessBacklog is always due.
type endlessBacklog func()

func (endlessBacklog) Due() bool { return true }

func (b endlessBacklog) Step() error {
	b()
	return nil
}

func TestTurnEndsAfterOneSlowStepAndEachTaskGetsItsShare(t *testing.T) {
	for name, prepare := range map[string]func(*slowTasks) (turn func() error){
		"records": func(s *slowTasks) func() error { return s.processTasks },
		"merged records": func(s *slowTasks) func() error {
			s.arrange(true)
			return s.processTasks
		},
		"backlogs": func(s *slowTasks) func() error {
			for _, a := range s.tasks {
				a.AddBacklog(endlessBacklog(func() { s.work(a.Task) }))
			}
			return s.processTasks
		},
		"punctuators": func(s *slowTasks) func() error {
			for _, a := range s.tasks {
				a.Time().ScheduleWallClock(time.Now().UnixMilli(), 1, func(int64) { s.work(a.Task) })
			}
			return s.punctuateTasks
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSlowTasks(t)
			turn := prepare(s)
			served := map[int32]bool{}
			stepUntil(t, "each task has worked", func() {
				s.steps = nil
				check(t, turn())
				if len(s.steps) > 1 || (len(s.steps) == 1 && !s.busy) {
					t.Fatalf("one turn had %d steps; busy is %v", len(s.steps), s.busy)
				}
				for _, p := range s.steps {
					served[p] = true
				}
			}, func() bool { return len(served) == 3 })
			if s.tasks[0].Buffered("in") == 0 {
				t.Error("the first task has processed all its records before the others had their turn")
			}
		})
	}
}

func TestCommitThatTheStopTimeoutAbandonsIsAnError(t *testing.T) {
	t.Parallel()
	r := newBusyRig(t, testnode.Start(t).Addr(), "processing.guarantee="+exactlyOnce)
	working := r.working
	ended, abandon := context.WithCancel(working)
	abandon()
	r.working = ended
	err := r.thread.finish()
	r.working = working
	check(t, err)
	if err := r.result(ended); err == nil || !strings.Contains(err.Error(), "did not finish within 30s") || errors.Is(err, context.Canceled) {
		t.Errorf("Run returns %v", err)
	}
	r.fail(errSourcesChanged)
	if err := r.result(working); !errors.Is(err, errSourcesChanged) {
		t.Errorf("a restart of all tasks ends with %v", err)
	}
}

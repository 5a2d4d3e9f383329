package herder

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var errFatal = errors.New("wrong password")

// world stands for the systems that connectors use. It fails the test if a task runs twice.
type world struct {
	t *testing.T

	mu      sync.Mutex
	tasks   map[TaskID]*fakeTask
	starts  map[TaskID]int
	plans   map[string]int
	planErr map[string]error
	tables  string // part of every task configuration
	events  []string

	lastOwners map[string]string
	historyErr error
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *world) task(connector string, id int) (task *fakeTask, starts int) {
	w.locked(func() {
		task = w.tasks[TaskID{Connector: connector, Task: id}]
		starts = w.starts[TaskID{Connector: connector, Task: id}]
	})
	return task, starts
}

func (w *world) planned(connector string) (n int) {
	w.locked(func() { n = w.plans[connector] })
	return n
}

func (w *world) log(format string, args ...any) {
	w.locked(func() { w.events = append(w.events, fmt.Sprintf(format, args...)) })
}

func (w *world) takeEvents() (events []string) {
	w.locked(func() {
		events = w.events
		w.events = nil
	})
	return events
}

// fakeRunner runs connectors with the keys tasks.max and refresh.ms.
type fakeRunner struct{ *world }

func (fakeRunner) Open(context.Context) error                  { return nil }
func (fakeRunner) Describe(map[string]string) (string, string) { return "source", "1.0" }
func (fakeRunner) IsFatal(err error) bool                      { return errors.Is(err, errFatal) }

func (fakeRunner) Validate(config map[string]string) error {
	if _, err := strconv.Atoi(config["tasks.max"]); err != nil {
		return badRequest("tasks.max is not a number")
	}
	return nil
}

func (r fakeRunner) Plan(_ context.Context, config map[string]string) (tasks []map[string]string, refresh time.Duration, err error) {
	count, _ := strconv.Atoi(config["tasks.max"])
	ms, _ := strconv.Atoi(config["refresh.ms"])
	r.locked(func() {
		r.plans[config["name"]]++
		err = r.planErr[config["name"]]
		for i := range count {
			tasks = append(tasks, map[string]string{"part": strconv.Itoa(i), "tables": r.tables})
		}
	})
	return tasks, time.Duration(ms) * time.Millisecond, err
}

func (r fakeRunner) FenceTasks(_ context.Context, _ map[string]string, count int) error {
	r.log("fence %d", count)
	return nil
}

func (fakeRunner) Offsets(context.Context, map[string]string) ([]Offset, error) { return nil, nil }

func (fakeRunner) NoteDeleted(context.Context, map[string]string) error    { return nil }
func (fakeRunner) CheckSuccessor(context.Context, map[string]string) error { return nil }
func (fakeRunner) ForgetDeleted(context.Context, string) error             { return nil }

func (r fakeRunner) LastOwner(_ context.Context, name string) (owner string, err error) {
	r.locked(func() {
		owner = r.lastOwners[name]
		err = r.historyErr
	})
	return owner, err
}

func (r fakeRunner) SetLastOwner(_ context.Context, name, owner string) (err error) {
	r.locked(func() {
		err = r.historyErr
		if err == nil {
			r.lastOwners[name] = owner
		}
	})
	return err
}

// IsNameUsed is true once a task has ended, which is when it commits its offsets.
func (r fakeRunner) IsNameUsed(_ context.Context, config map[string]string) (bool, error) {
	task, starts := r.task(config["name"], 0)
	return task == nil && starts > 0, nil
}

func (fakeRunner) ForgetHistory(context.Context, string) error { return nil }

func (r fakeRunner) AlterOffsets(ctx context.Context, config map[string]string, _ []Offset) (string, error) {
	return r.ResetOffsets(ctx, config)
}

func (r fakeRunner) ResetOffsets(_ context.Context, config map[string]string) (message string, err error) {
	if task, _ := r.task(config["name"], 0); task != nil {
		r.t.Error("offsets were modified while a task was running")
	}
	r.log("modify offsets")
	return "done", nil
}

type fakeTask struct {
	*world
	TaskSpec
	cancel  context.CancelFunc
	opening sync.WaitGroup // Stop waits for it
}

func (r fakeRunner) Start(spec TaskSpec) Task {
	ctx, cancel := context.WithCancel(context.Background())
	task := &fakeTask{world: r.world, TaskSpec: spec, cancel: cancel}
	id := TaskID{Connector: spec.Connector, Task: spec.ID}
	r.locked(func() {
		if r.tasks[id] != nil {
			r.t.Errorf("task %v runs twice", id)
		}
		r.tasks[id] = task
		r.starts[id]++
	})
	if spec.Fence == nil {
		task.SetPaused(spec.Paused)
		return task
	}
	task.opening.Go(func() {
		for errors.Join(spec.Fence(ctx), spec.Current(ctx)) != nil {
			if !retry.Sleep(ctx, 10*time.Millisecond) {
				return
			}
		}
		r.log("produce")
		task.SetPaused(spec.Paused)
	})
	return task
}

func (t *fakeTask) SetPaused(paused bool) {
	t.Report(map[bool]State{false: Running, true: Paused}[paused], "", "")
}

func (t *fakeTask) Stop() {
	t.cancel()
	t.opening.Wait()
	time.Sleep(15 * time.Millisecond) // A task commits its offsets, which gives a successor the time to start too early.
	t.locked(func() { delete(t.tasks, TaskID{Connector: t.Connector, Task: t.ID}) })
}

// cluster is a Connect group, or a standalone worker, with its broker.
type cluster struct {
	*world
	ctx    context.Context
	broker *kafkatest.Node
	seeds  string // bootstrap.servers
	nodes  []*node
	group  *Group
	owners *Owners // of the workers that start next
}

type node struct {
	*worker
	server *httptest.Server
	cancel context.CancelFunc
	result chan error
	levels chan string
}

func newStandalone(t *testing.T) *cluster {
	c := newCluster(t)
	c.group = nil
	return c
}

func withoutBrokers(t *testing.T) *cluster {
	t.Parallel()
	return &cluster{ctx: testwait.Context(t), world: &world{t: t, tasks: map[TaskID]*fakeTask{}, starts: map[TaskID]int{}, plans: map[string]int{}, planErr: map[string]error{},
		lastOwners: map[string]string{}}}
}

func newCluster(t *testing.T, options ...kafkatest.Option) *cluster {
	c := withoutBrokers(t)
	c.broker = testnode.Start(t, append(options, kafkatest.Config("group.min.session.timeout.ms", "100"))...)
	c.seeds = c.broker.Addr()
	c.group = testGroup()
	return c
}

func testGroup() *Group {
	return &Group{
		ID: "workers", ConfigTopic: Topic{Name: "configs"}, StatusTopic: Topic{Name: "statuses", Partitions: 2}, OffsetTopic: Topic{Name: "offsets"},
		SessionTimeout: 30 * time.Second, HeartbeatInterval: 50 * time.Millisecond,
	}
}

// inBothModes runs a test on a standalone worker and on a group of three.
func inBothModes(t *testing.T, test func(*testing.T, *cluster)) {
	t.Parallel()
	t.Run("standalone", func(t *testing.T) {
		c := newStandalone(t)
		c.add(1)
		test(t, c)
	})
	t.Run("distributed", func(t *testing.T) {
		c := newCluster(t)
		c.add(3)
		test(t, c)
	})
}

func (c *cluster) connection() client.Properties {
	return client.Properties{"bootstrap.servers": c.seeds}
}

// launch starts a worker without waiting for it.
func (c *cluster) launch() *node {
	mux := http.NewServeMux()
	n := &node{server: httptest.NewServer(mux), result: make(chan error, 1), levels: make(chan string, 8)}
	h, err := New(Config{Runner: fakeRunner{c.world}, URL: n.server.URL, Connection: c.connection(), Group: c.group, Owners: c.owners,
		SetLogLevel: func(logger, level string) { n.levels <- logger + "=" + level }, Log: slog.New(slog.NewTextHandler(c.t.Output(), nil))})
	c.must(err)
	for route, serve := range map[string]func(context.Context, string, SignedRequest) error{
		"POST /connectors/{name}/tasks": h.PutTaskConfigs, "PUT /connectors/{name}/fence": h.FenceZombies,
	} {
		mux.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if err := serve(r.Context(), r.PathValue("name"), SignedRequest{Header: r.Header, Body: body}); err != nil {
				w.WriteHeader(statusOf(err))
				_ = json.NewEncoder(w).Encode(err)
			}
		})
	}
	ctx, cancel := context.WithCancel(context.Background())
	n.worker = h.(*worker)
	n.cancel = cancel
	go func() {
		n.result <- h.Run(ctx)
		close(n.result)
	}()
	c.t.Cleanup(func() { c.remove(n) })
	c.nodes = append(c.nodes, n)
	return n
}

// add starts workers one after the other, so the first of a group is its leader.
func (c *cluster) add(count int) {
	for range count {
		n := c.launch()
		select {
		case <-n.Ready():
		case err := <-n.result:
			c.t.Fatalf("the worker has stopped: %v", err)
		case <-c.ctx.Done():
			c.t.Fatal("the worker has not started")
		}
	}
}

func (c *cluster) remove(n *node) {
	n.cancel()
	if err := <-n.result; err != nil {
		c.t.Errorf("Run: %v", err)
	}
	n.server.Close()
	c.nodes = slices.DeleteFunc(c.nodes, func(other *node) bool { return other == n })
}

// kill ends a worker that neither leaves its group nor writes its last statuses.
func (c *cluster) kill(n *node) {
	var statusLog store.Log
	c.must(n.onLoop(func(l *loop) {
		_ = l.member.Close(c.ctx, groupmember.Remain)
		l.member = nil
		l.events = nil
		l.rebalancing = true
		statusLog = l.statusLog
		l.statusLog = store.InMemory(func(int64, store.Record) {})
	}))
	c.remove(n)
	c.must(statusLog.Close())
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// call sends a request to the last worker and follows two redirects, as the REST API does.
func (c *cluster) call(request func(Herder) error) error {
	err := request(c.nodes[len(c.nodes)-1])
	for range 2 {
		if redirect, is := errors.AsType[*Redirect](err); is {
			if i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.URL == redirect.URL }); i >= 0 {
				err = request(c.nodes[i])
			}
		}
	}
	return err
}

func configOf(name string, tasks int, pairs ...string) map[string]string {
	config := map[string]string{"name": name, "tasks.max": strconv.Itoa(tasks)}
	for pair := range slices.Chunk(pairs, 2) {
		config[pair[0]] = pair[1]
	}
	return config
}

func (c *cluster) put(name string, tasks int, pairs ...string) {
	c.t.Helper()
	c.must(c.call(func(h Herder) error {
		_, _, err := h.Put(c.ctx, name, configOf(name, tasks, pairs...))
		return err
	}))
}

func (c *cluster) setState(name string, state State) {
	c.t.Helper()
	c.must(c.call(func(h Herder) error { return h.SetState(c.ctx, name, state) }))
}

// awaitStates waits until every worker shows these states of a connector and its tasks.
func (c *cluster) awaitStates(name string, connector State, tasks ...State) {
	c.t.Helper()
	for _, n := range c.nodes {
		testwait.Equal(c.t, "the states", fmt.Sprint(connector, tasks), func() string {
			status, err := n.Status(c.ctx, name)
			if err != nil {
				return err.Error()
			}
			var states []State
			for _, task := range status.Tasks {
				states = append(states, task.State)
			}
			return fmt.Sprint(status.Connector.State, states)
		})
	}
}

// awaitSpread waits until the live workers run these numbers of a connector's tasks, in ascending order.
func (c *cluster) awaitSpread(name string, want ...int) {
	c.t.Helper()
	for _, n := range c.nodes {
		testwait.Equal(c.t, "the spread of the tasks", fmt.Sprint(want), func() string {
			status, _ := n.Status(c.ctx, name)
			counts := map[string]int{}
			for _, task := range status.Tasks {
				if task.State == Running && slices.ContainsFunc(c.nodes, func(n *node) bool { return n.id == task.WorkerID }) {
					counts[task.WorkerID]++
				}
			}
			return fmt.Sprint(slices.Sorted(maps.Values(counts)))
		})
	}
}

// awaitStarts waits until the first tasks of a connector run and were started so many times.
func (c *cluster) awaitStarts(name string, want ...int) {
	c.t.Helper()
	testwait.Equal(c.t, "the starts of the tasks", fmt.Sprint(want), func() string {
		got := make([]int, len(want))
		for i := range got {
			if task, starts := c.task(name, i); task != nil {
				got[i] = starts
			}
		}
		return fmt.Sprint(got)
	})
}

func (c *cluster) totalStarts() (total int) {
	c.locked(func() {
		for _, n := range c.starts {
			total += n
		}
	})
	return total
}

func statusOf(err error) int {
	if e, is := errors.AsType[*httpd.Error](err); is {
		return e.Status()
	}
	return http.StatusTeapot
}

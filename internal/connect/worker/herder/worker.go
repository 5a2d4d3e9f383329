package herder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/clientkit/topictable"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
)

// farewellTimeout bounds the last status writes and the LeaveGroup request of a worker that stops.
const farewellTimeout = 3 * time.Second

// worker implements Herder for one caller.
type worker struct {
	*state
	// user is the caller, who sees only its own connectors. It is empty for administrators and for the worker's own work.
	user string
}

// state is what all callers share.
type state struct {
	Config
	id       string
	configs  *store.Configs
	statuses *store.Statuses
	ready    chan struct{}
	calls    chan func(*loop)

	// These are set before view.open.
	life                 context.Context // ends when the worker begins to stop
	configLog, statusLog store.Log

	writing     chan struct{} // a semaphore for writes to configLog
	claimedTerm int           // in which configLog was claimed; guarded by writing

	mu      sync.Mutex
	view    view                     // guarded by mu
	changed chan struct{}            // closed and replaced when view changes; guarded by mu
	busy    map[string]chan struct{} // see lockConnector; guarded by mu

	groupSession groupmember.Session
}

// view is what requests and jobs know about the worker and its group.
type view struct {
	clusterID    string
	open, closed bool
	// problem is why the worker cannot work. It is nil from an assignment to the next problem.
	problem error

	// stable is set from an assignment to the next rebalance.
	stable bool
	// term is positive on the leader, and differs each time the worker becomes the leader.
	term         int
	leaderURL    string
	generation   int32
	signed       bool
	configOffset int64
	owners       map[assign.Job]string // the URLs of the workers; known only to the leader
	// withoutOwners is the URL of a member that does not run owned connectors, or empty. Only the leader knows it.
	withoutOwners string
	// stoppedOffset is the config offset up to which the jobs that were removed have ended. Only the leader knows it.
	stoppedOffset int64
}

// New checks the configuration and returns a worker that has not contacted Kafka yet.
func New(config Config) (Herder, error) {
	address, err := url.Parse(config.URL)
	if err != nil || address.Host == "" || len(config.URL) > assign.MaxNameBytes/2 {
		return nil, fmt.Errorf("the advertised URL %q is not valid", config.URL)
	}
	if config.Group != nil {
		config.Group, err = config.Group.withDefaults()
		if err != nil {
			return nil, err
		}
	}
	config.URL = strings.TrimSuffix(config.URL, "/") + "/"
	config.Log = cmp.Or(config.Log, slog.Default())
	config.HTTP = cmp.Or(config.HTTP, http.DefaultClient)
	connection := client.Properties{}
	maps.Copy(connection, config.Connection)
	config.Connection = connection
	return &worker{state: &state{
		Config: config, id: address.Host, configs: store.NewConfigs(config.Log), statuses: store.NewStatuses(config.Log),
		ready: make(chan struct{}), calls: make(chan func(*loop)), writing: make(chan struct{}, 1),
		view: view{problem: ErrStarting}, changed: make(chan struct{}), busy: map[string]chan struct{}{},
	}}, nil
}

func (w *worker) Run(ctx context.Context) (err error) {
	life, end := context.WithCancel(ctx)
	w.life = life
	defer func() {
		end()
		w.update(func(v *view) {
			v.closed = true
			v.problem = cmp.Or(err, errors.New("the worker has stopped"))
		})
		w.writing <- struct{}{}
		for _, log := range []store.Log{w.configLog, w.statusLog} {
			if log != nil {
				err = errors.Join(err, log.Close())
			}
		}
	}()
	if err := w.open(life); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	w.configs.TakeRequests() // They were meant for the workers that ran at the time.
	w.update(func(v *view) { v.open = true })

	l := newLoop(w)
	l.background.Go(func() { w.statuses.Write(life, w.statusLog) })
	if w.Group != nil {
		l.background.Go(func() { w.lead(life) })
	}
	err = l.run(life)
	end()
	l.shutDown()
	return err
}

// open reads the three internal topics side by side.
func (w *worker) open(ctx context.Context) error {
	if err := w.prepareTopics(ctx); err != nil {
		return err
	}
	g := w.Group
	if g == nil {
		w.configLog = store.InMemory(w.configs.Apply)
		w.statusLog = store.InMemory(w.statuses.Apply)
		return w.Runner.Open(ctx)
	}
	configTopic := store.Topic{Name: g.ConfigTopic.Name, Connection: w.Connection, Log: w.Log}
	if g.ExactlyOnce != "disabled" {
		configTopic.TransactionalID = g.leaderTransactionalID()
	}
	var errs [3]error
	var opening sync.WaitGroup
	opening.Go(func() { w.configLog, errs[0] = store.OpenTopic(ctx, configTopic, w.configs.Apply) })
	opening.Go(func() {
		w.statusLog, errs[1] = store.OpenTopic(ctx, store.Topic{Name: g.StatusTopic.Name, Connection: w.Connection, Log: w.Log}, w.statuses.Apply)
	})
	errs[2] = topictable.AwaitCluster(ctx, w.Log, w.Connection, w.Runner.Open)
	opening.Wait()
	if err := errors.Join(errs[:]...); err != nil || !g.UsesDecision {
		return err
	}
	return w.applyDecision(ctx)
}

func (w *worker) Ready() <-chan struct{} { return w.ready }

func (w *worker) Health() error {
	v, _ := w.watch()
	return v.problem
}

func (w *worker) ClusterID() string {
	v, _ := w.watch()
	return v.clusterID
}

func (w *worker) exactlyOnce() bool { return w.Group != nil && w.Group.ExactlyOnce == "enabled" }

// watch returns the view, and a channel that is closed when it changes.
func (w *worker) watch() (view, <-chan struct{}) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.view, w.changed
}

func (w *worker) update(change func(*view)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change(&w.view)
	close(w.changed)
	w.changed = make(chan struct{})
}

func errStopping() error {
	return httpd.Errorf(http.StatusServiceUnavailable, "The worker is shutting down")
}

// await returns the first view of an open worker that meets a condition.
func (w *worker) await(ctx context.Context, condition func(view) bool) (view, error) {
	for {
		v, changed := w.watch()
		if v.closed {
			return v, errStopping()
		} else if v.open && condition(v) {
			return v, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if v.problem != nil {
				return v, httpd.Errorf(http.StatusInternalServerError, "Request timed out: %v", v.problem)
			}
			return v, conflict("Cannot complete the request because the workers are rebalancing")
		}
	}
}

// settled reports whether the assignment covers all connectors and tasks that this worker knows.
func (w *worker) settled(v view) bool {
	return v.stable && v.configOffset >= w.configs.Snapshot().JobsVersion
}

// onLoop runs a function on the loop and waits for it.
func (w *worker) onLoop(f func(*loop)) error {
	done := make(chan struct{})
	select {
	case w.calls <- func(l *loop) { f(l); close(done) }:
		<-done
		return nil
	case <-w.life.Done():
		return errStopping()
	}
}

// lockConnector serializes the leader's slow operations on one connector, which must not block
// the writes for other connectors.
func (w *worker) lockConnector(ctx context.Context, name string) (unlock func(), err error) {
	for {
		w.mu.Lock()
		released, taken := w.busy[name]
		if !taken {
			released = make(chan struct{})
			w.busy[name] = released
		}
		w.mu.Unlock()
		if !taken {
			return func() {
				w.mu.Lock()
				defer w.mu.Unlock()
				delete(w.busy, name)
				close(released)
			}, nil
		}
		select {
		case <-released:
		case <-ctx.Done():
			return nil, conflict("Another operation on connector %s is in progress", name)
		}
	}
}

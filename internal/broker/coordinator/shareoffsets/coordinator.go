package shareoffsets

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/broker/coordinator/consumergroup"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/runtime"
	"barnabas/internal/broker/coordinator/sharegroup"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

const (
	// maxJobs bounds the requests that wait or run.
	maxJobs = 10_000
	// window bounds the operations that one request has at the share coordinators.
	window = 1000
)

// Options configure a Coordinator. All fields are required.
type Options struct {
	// WithGroup runs an operation on the core that holds a group, or calls refuse.
	WithGroup func(id string, op runtime.Operation[*group.Core], refuse func(kafka.ErrorCode))
	Store     sharestate.Store
	// Topics returns the current topics of the cluster.
	Topics func() consumergroup.Topics
	// HighWatermarks blocks until it has the ends of the partitions whose leaders respond.
	HighWatermarks func(context.Context, []kafka.TopicPartition) map[kafka.TopicPartition]kafka.Offset
	Now            func() time.Time
	Log            *slog.Logger
}

// Coordinator runs the requests. Its methods may be called from any goroutine.
type Coordinator struct {
	o       Options
	ctx     context.Context // done after Close
	cancel  context.CancelFunc
	running sync.WaitGroup
	warned  retry.LogLimiter[string] // by group

	mu sync.Mutex
	// Guarded by mu. A group has an entry in queues while a goroutine works for it.
	queues map[string][]func()
	jobs   int
	closed bool
}

// New returns an idle Coordinator.
func New(o Options) *Coordinator {
	c := &Coordinator{o: o, queues: map[string][]func(){}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Close fails the outstanding requests with NOT_COORDINATOR and waits for their replies.
func (c *Coordinator) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.running.Wait()
}

// The errors of a request that cannot start, and of one that Close interrupts.
func errBusy() sharestate.Error   { return sharestate.Error{Code: kafka.ErrCoordinatorNotAvailable} }
func errClosed() sharestate.Error { return sharestate.Error{Code: kafka.ErrNotCoordinator} }

// change runs job after the earlier changes of the group. It returns false if the job is refused.
func (c *Coordinator) change(id string, job func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.jobs >= maxJobs {
		return false
	}
	c.jobs++
	queue, active := c.queues[id]
	c.queues[id] = append(queue, job)
	if !active {
		c.running.Go(func() {
			for job := c.next(id); job != nil; job = c.next(id) {
				job()
				c.finish()
			}
		})
	}
	return true
}

// next takes the first change of a group. It returns nil, and ends the queue, if there is none.
func (c *Coordinator) next(id string) func() {
	c.mu.Lock()
	defer c.mu.Unlock()
	queue := c.queues[id]
	if len(queue) == 0 {
		delete(c.queues, id)
		return nil
	}
	c.queues[id] = queue[1:]
	return queue[0]
}

// read is change for a job that changes nothing and therefore does not queue.
func (c *Coordinator) read(job func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.jobs >= maxJobs {
		return false
	}
	c.jobs++
	c.running.Go(func() {
		job()
		c.finish()
	})
	return true
}

func (c *Coordinator) finish() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.jobs--
}

// step runs an operation on the group's core and waits for its outcome.
func (c *Coordinator) step(id string, op func(core *group.Core, now time.Time, done func(group.ShareStep)) machine.Decision) group.ShareStep {
	if c.ctx.Err() != nil {
		return group.ShareStep{Error: errClosed()}
	}
	outcome := make(chan group.ShareStep, 1)
	done := func(s group.ShareStep) { outcome <- s }
	c.o.WithGroup(id, func(core *group.Core, now time.Time) machine.Decision { return op(core, now, done) },
		func(code kafka.ErrorCode) { done(group.ShareStep{Error: sharestate.Error{Code: code}}) })
	select {
	case s := <-outcome:
		return s
	case <-c.ctx.Done():
		return group.ShareStep{Error: errClosed()}
	}
}

// result is the outcome of an operation at a share coordinator.
type result struct {
	key   sharestate.Key
	state sharestate.State
	err   sharestate.Error
}

// each starts an operation for every partition and waits for all results.
func (c *Coordinator) each(id string, partitions sharegroup.Set, start func(sharestate.Key, func(sharestate.State, sharestate.Error))) map[sharestate.Key]result {
	results := map[sharestate.Key]result{}
	arrived := make(chan result, window)
	pending := 0
	awaitAtMost := func(n int) {
		for pending > n && c.ctx.Err() == nil {
			select {
			case r := <-arrived:
				results[r.key] = r
				pending--
			case <-c.ctx.Done():
			}
		}
	}
	for _, t := range partitions {
		for _, p := range t.Partitions {
			key := sharestate.Key{Group: id, TopicID: t.ID, Partition: p}
			results[key] = result{key: key, err: errClosed()}
			awaitAtMost(window - 1)
			if c.ctx.Err() == nil {
				pending++
				start(key, func(state sharestate.State, err sharestate.Error) {
					arrived <- result{key: key, state: state, err: err}
				})
			}
		}
	}
	awaitAtMost(0)
	return results
}

// withoutState adapts a callback of each to the operations that return no state.
func withoutState(done func(sharestate.State, sharestate.Error)) func(sharestate.Error) {
	return func(err sharestate.Error) { done(sharestate.State{}, err) }
}

// splitTopics returns the topics all of whose partitions succeeded, and an error of each other one.
func splitTopics(id string, partitions sharegroup.Set, results map[sharestate.Key]result) (sharegroup.Set, map[kafka.UUID]sharestate.Error) {
	var succeeded sharegroup.Set
	failed := map[kafka.UUID]sharestate.Error{}
	for _, t := range partitions {
		for _, p := range t.Partitions {
			if err := results[sharestate.Key{Group: id, TopicID: t.ID, Partition: p}].err; err.Code != kafka.ErrNone {
				failed[t.ID] = err
			}
		}
		if _, bad := failed[t.ID]; !bad {
			succeeded = append(succeeded, t)
		}
	}
	return succeeded, failed
}

// errNoPartition is the error for a topic or partition that does not exist.
func errNoPartition() sharestate.Error {
	return sharestate.Error{Code: kafka.ErrUnknownTopicOrPartition, Message: "This server does not host this topic-partition."}
}

// fields returns an error as responses carry it.
func fields(err sharestate.Error) (code int16, message *string) {
	if err.Message != "" {
		message = &err.Message
	}
	return int16(err.Code), message
}

package sharestore

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/java"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/wheel"
	"barnabas/internal/base/workers"
	"barnabas/internal/broker/coordinator/cluster"
	"barnabas/internal/broker/coordinator/shareshard"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

const (
	// retryFor is how long after its start an operation is still retried. It covers the default
	// session timeout of a broker, and stays below the request timeout of clients.
	retryFor = 15 * time.Second
	// The pause before a retry doubles from firstPause to longestPause.
	firstPause   = 10 * time.Millisecond
	longestPause = 250 * time.Millisecond
	// responseMargin is how long a request may take beyond the coordinator's commit timeout.
	responseMargin = 2 * time.Second

	// connectionsPerBroker is the number of requests that can be in flight to one broker.
	connectionsPerBroker = 8
	// maxQueued limits the operations that wait for one connection.
	maxQueued = 10_000
	// retryWorkers limits the goroutines that run retries, which may wait for a disk.
	retryWorkers = 8
)

// Cluster is the metadata of the cluster and the way to other brokers. *cluster.View
// implements it.
type Cluster interface {
	// Leader returns the leadership of a partition and whether the partition exists.
	Leader(tp kafka.TopicPartition) (cluster.Leader, bool)
	Connect(id kafka.BrokerID) cluster.Connection
}

// RouterOptions configure a Router. All fields are required.
type RouterOptions struct {
	// Local is this broker's coordinator. The Router shares its clock and its timeout.
	Local   *Coordinator
	Cluster Cluster
	// CreateTopic requests the creation of __share_group_state. It must not block.
	CreateTopic func()
}

// Router implements sharestate.Store. All methods may be called from any goroutine.
type Router struct {
	o        RouterOptions
	channels [connectionsPerBroker]*cluster.Channels[*call]
	workers  *workers.Pool

	retries, abandoned atomic.Int64

	mu     sync.Mutex
	paused map[*call]struct{} // guarded by mu
	closed bool               // guarded by mu
}

// call is an operation with its callback. Whoever runs its current attempt owns it.
type call struct {
	shareshard.Operation
	r        *Router
	reply    shareshard.Reply
	deadline time.Time
	backoff  retry.Backoff
	timer    *wheel.Timer
	last     sharestate.Error // of the previous attempt
}

// NewRouter returns a Router. It connects to a broker when it first needs it.
func NewRouter(o RouterOptions) *Router {
	r := &Router{o: o, workers: workers.New(retryWorkers), paused: map[*call]struct{}{}}
	for i := range r.channels {
		r.channels[i] = cluster.NewChannels(cluster.ChannelOptions[*call]{
			Connect: o.Cluster.Connect, Timeout: o.Local.o.CommitTimeout + responseMargin, MaxQueued: maxQueued,
			Take: takeRequest, Request: buildRequest, Complete: completeCalls,
		})
	}
	return r
}

// Initialize implements sharestate.Store.
func (r *Router) Initialize(key sharestate.Key, stateEpoch int32, start kafka.Offset, done func(sharestate.Error)) {
	r.start(shareshard.Initialize, key, sharestate.State{StateEpoch: stateEpoch, Start: start}, withoutState(done))
}

// Read implements sharestate.Store.
func (r *Router) Read(key sharestate.Key, leader kafka.LeaderEpoch, done func(sharestate.State, sharestate.Error)) {
	r.start(shareshard.Read, key, sharestate.State{LeaderEpoch: leader}, done)
}

// Write implements sharestate.Store.
func (r *Router) Write(key sharestate.Key, change sharestate.State, done func(sharestate.Error)) {
	r.start(shareshard.Write, key, change, withoutState(done))
}

// Summary implements sharestate.Store.
func (r *Router) Summary(key sharestate.Key, done func(sharestate.State, sharestate.Error)) {
	r.start(shareshard.Summary, key, sharestate.State{}, done)
}

// Delete implements sharestate.Store.
func (r *Router) Delete(key sharestate.Key, done func(sharestate.Error)) {
	r.start(shareshard.Delete, key, sharestate.State{}, withoutState(done))
}

func withoutState(done func(sharestate.Error)) shareshard.Reply {
	return func(_ sharestate.State, err sharestate.Error) { done(err) }
}

func (r *Router) start(kind shareshard.Kind, key sharestate.Key, state sharestate.State, reply shareshard.Reply) {
	c := &call{
		Kind: kind, Key: key, State: state,
		r: r, reply: reply, deadline: r.o.Local.o.Now().Add(retryFor),
	}
	c.attempt()
}

// attempt passes the operation to the coordinator that the metadata names now.
func (c *call) attempt() {
	r := c.r
	partition := r.o.Local.partitionOf(c.Key)
	leader, exists := r.o.Cluster.Leader(kafka.TopicPartition{Topic: kafka.ShareGroupStateTopic, Partition: partition})
	switch {
	case !exists:
		r.o.CreateTopic()
		c.unavailable("The topic " + kafka.ShareGroupStateTopic + " does not exist yet.")
	case leader.ID == kafka.NoBroker:
		c.unavailable("The partition of " + kafka.ShareGroupStateTopic + " has no leader.")
	case leader.Remote:
		r.channels[uint32(java.StringHash(c.Key.Group))%connectionsPerBroker].Add(leader.ID, c)
	default:
		r.o.Local.applyAt(partition, &c.Operation, c.finish)
	}
}

// unavailable ends an attempt that got no response from a coordinator.
func (c *call) unavailable(reason string) {
	c.finish(sharestate.State{}, sharestate.Error{Code: kafka.ErrCoordinatorNotAvailable, Message: reason})
}

// unanswered ends an attempt whose request may still reach the coordinator. An initialization is
// not repeated, because the first copy could arrive last and reset state that is in use.
func (c *call) unanswered(reason string) {
	if c.Kind != shareshard.Initialize {
		c.unavailable(reason)
		return
	}
	c.reply(sharestate.State{}, sharestate.Error{Code: kafka.ErrCoordinatorNotAvailable, Message: reason})
}

// finish ends an attempt.
func (c *call) finish(state sharestate.State, err sharestate.Error) {
	if c.retriable(err.Code) {
		c.last = err
		if c.r.retryLater(c) {
			return
		}
		c.r.abandoned.Add(1)
	}
	c.reply(state, err)
}

func (c *call) retriable(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrNotCoordinator, kafka.ErrCoordinatorNotAvailable, kafka.ErrCoordinatorLoadInProgress, kafka.ErrRequestTimedOut:
		return true
	case kafka.ErrUnknownTopicOrPartition:
		// If this broker knows the partition, the coordinator's metadata may be behind.
		return c.Key.Partition < c.r.o.Local.o.TopicPartitions(c.Key.TopicID)
	}
	return false
}

// retryLater schedules the next attempt, unless the time is over or the Router is closed.
func (r *Router) retryLater(c *call) bool {
	local := &r.o.Local.o
	at := local.Now().Add(c.backoff.Next(firstPause, longestPause))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || at.After(c.deadline) {
		return false
	}
	c.timer = new(wheel.Timer)
	r.paused[c] = struct{}{}
	local.Wheel.Schedule(c.timer, at, func() { r.workers.Submit(func() { r.resume(c) }) })
	return true
}

// resume runs the next attempt, unless Close has taken the call.
func (r *Router) resume(c *call) {
	r.mu.Lock()
	_, waiting := r.paused[c]
	delete(r.paused, c)
	r.mu.Unlock()
	if waiting {
		r.retries.Add(1)
		c.attempt()
	}
}

// Disconnect fails the requests to brokers that were fenced, restarted or deposed, so that
// their operations are retried now and not after the request timeout.
func (r *Router) Disconnect(lost []kafka.BrokerID) {
	for _, id := range lost {
		for _, channels := range r.channels {
			channels.Disconnect(id)
		}
	}
}

// Close fails the operations that wait for a retry or for another broker, and ends all
// retries. Operations at the local coordinator end when that is closed.
func (r *Router) Close() {
	r.mu.Lock()
	r.closed = true
	paused := slices.Collect(maps.Keys(r.paused))
	clear(r.paused)
	r.mu.Unlock()
	for _, c := range paused {
		r.o.Local.o.Wheel.Cancel(c.timer)
		c.reply(sharestate.State{}, c.last)
	}
	for _, channels := range r.channels {
		channels.Close()
	}
	r.workers.Close()
}

// RouterStats count the attempts that were repeated, and the operations that failed because
// no coordinator served them in time.
type RouterStats struct{ Retries, Abandoned int64 }

// Stats returns the current numbers.
func (r *Router) Stats() RouterStats {
	return RouterStats{Retries: r.retries.Load(), Abandoned: r.abandoned.Load()}
}

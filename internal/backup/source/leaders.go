package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// brokersAtATime limits the requests in flight, and so the memory of their responses.
const brokersAtATime = 8

var errOmitted = errors.New("the response omits it")

// task is the work of one call for one partition.
type task struct {
	// index is its place in the arguments of the call.
	index int
	id    state.PartitionID
	name  string
	// epoch is the leader epoch that requests carry. If pinned is set, another one ends the task.
	epoch  kafka.LeaderEpoch
	pinned bool
	// err is the failure of the last attempt.
	err  error
	done bool
}

// call is a request to the leaders of some partitions.
type call struct {
	key kmsg.Key
	// timeout is the time after which no failed task is repeated, and no Fetch is sent. Requests in flight go on.
	timeout time.Duration
	// requestTimeout and size limit one request's time and partitions.
	requestTimeout time.Duration
	size           int
	// send runs on a goroutine of its own, which owns the tasks. It sets their errors.
	send func(ctx context.Context, broker kmsg.Requestor, tasks []*task) error
	// apply, if set, runs on the caller's goroutine after send. It may reorder the tasks.
	apply func(tasks []*task) error
}

// dispatch is the state of one call.
type dispatch struct {
	*Source
	call
	queues    map[int32][]*task
	busy      map[int32]bool
	responses chan response
	// failed are the tasks that wait for new metadata.
	failed []*task
}

type response struct {
	broker int32
	tasks  []*task
}

// run ends when each task is done, has failed for good, or is out of time. An error ends all tasks.
func (s *Source) run(ctx context.Context, c call, tasks []*task) error {
	d := &dispatch{Source: s, call: c, queues: map[int32][]*task{}, busy: map[int32]bool{}, responses: make(chan response)}
	ctx, cancel := context.WithCancel(ctx)
	d.route(tasks)
	err := d.loop(ctx)
	cancel()
	for range d.busy {
		<-d.responses
	}
	if err != nil {
		return err
	}
	for _, t := range d.failed {
		s.failing[failure{partition: t.id, request: c.key}] = true
	}
	return nil
}

func (d *dispatch) loop(ctx context.Context) error {
	deadline := time.Now().Add(d.timeout)
	var backoff retry.Backoff
	var retryDue <-chan time.Time
	d.start(ctx)
	for {
		inTime := time.Now().Before(deadline)
		if inTime || d.key != kmsg.Fetch {
			d.start(ctx)
		}
		if retryDue == nil && inTime && len(d.failed) > 0 {
			retryDue = time.After(backoff.Next(adminconn.RetryPause, time.Second/2))
		}
		if len(d.busy) == 0 && retryDue == nil {
			return nil
		}
		var err error
		select {
		case <-ctx.Done():
		case r := <-d.responses:
			delete(d.busy, r.broker)
			err = d.receive(r)
		case <-retryDue:
			retryDue = nil
			err = d.reroute(ctx, deadline)
		}
		if err := cmp.Or(ctx.Err(), err); err != nil {
			return err
		}
	}
}

// route queues tasks at their leaders.
func (d *dispatch) route(tasks []*task) {
	for _, t := range tasks {
		leader, err := d.leaderOf(t)
		if err != nil {
			t.err = err
			d.fail(t)
			continue
		}
		t.epoch = leader.epoch
		d.queues[leader.broker] = append(d.queues[leader.broker], t)
	}
}

func (d *dispatch) leaderOf(t *task) (leader, error) {
	topic := d.topics[t.id.Topic]
	switch {
	case topic == nil:
		return leader{}, fmt.Errorf("%w: its topic is not listed", ErrChanged)
	case topic.err != nil:
		return leader{}, topic.err
	}
	t.name = topic.name
	if int(t.id.Partition) >= len(topic.leaders) || topic.leaders[t.id.Partition].broker < 0 {
		return leader{}, ErrNoLeader
	}
	l := topic.leaders[t.id.Partition]
	if t.pinned && l.epoch != t.epoch {
		return leader{}, fmt.Errorf("%w: it has a new leader", ErrChanged)
	}
	return l, nil
}

// fail keeps a task for another attempt, unless its error is permanent or its partition is in Source.failing.
func (d *dispatch) fail(t *task) {
	for _, final := range []error{ErrChanged, client.ErrTopicAuthorization, client.ErrUnsupportedVersion, kerr.CorruptMessage, errDamaged} {
		if errors.Is(t.err, final) {
			return
		}
	}
	if !d.failing[failure{partition: t.id, request: d.key}] {
		d.failed = append(d.failed, t)
	}
}

// start sends a request to each broker that has tasks and no request.
func (d *dispatch) start(ctx context.Context) {
	for broker, queue := range d.queues {
		if len(queue) == 0 || d.busy[broker] || len(d.busy) == brokersAtATime {
			continue
		}
		size := min(len(queue), d.size)
		tasks := queue[:size:size]
		d.queues[broker] = queue[size:]
		d.busy[broker] = true
		go func() {
			d.attempt(ctx, broker, tasks)
			d.responses <- response{broker: broker, tasks: tasks}
		}()
	}
}

func (d *dispatch) attempt(ctx context.Context, broker int32, tasks []*task) {
	ctx, cancel := context.WithTimeout(ctx, d.requestTimeout)
	defer cancel()
	for _, t := range tasks {
		t.err = errOmitted
	}
	err := d.send(ctx, d.cluster.Conn.Engine.Broker(int(broker)), tasks)
	for i := 0; err != nil && i < len(tasks); i++ {
		tasks[i].err = fmt.Errorf("broker %d: %w", broker, err)
	}
}

func (d *dispatch) receive(r response) error {
	if d.apply != nil {
		if err := d.apply(r.tasks); err != nil {
			return err
		}
	}
	for _, t := range r.tasks {
		if t.err != nil {
			d.fail(t)
			continue
		}
		delete(d.failing, failure{partition: t.id, request: d.key})
		if !t.done {
			d.queues[r.broker] = append(d.queues[r.broker], t)
		}
	}
	return nil
}

// reroute looks up the leaders of the failed tasks.
func (d *dispatch) reroute(ctx context.Context, deadline time.Time) error {
	if time.Now().After(deadline) {
		return nil
	}
	ids := map[string]state.ID{}
	for _, t := range d.failed {
		ids[t.name] = t.id.Topic
	}
	listing, err := d.LookUp(ctx, slices.Collect(maps.Keys(ids)))
	if err != nil {
		return err
	}
	for name, id := range ids {
		switch refusal := listing.Refused[name]; {
		case errors.Is(refusal, client.ErrTopicAuthorization):
			d.topics[id].err = refusal
		case refusal == nil && state.ID(listing.Topics[name].ID) != id:
			d.topics[id].err = fmt.Errorf("%w: its topic was deleted", ErrChanged)
		}
	}
	failed := d.failed
	d.failed = nil
	d.route(failed)
	return nil
}

// byTopic groups the tasks of a request, in the order of each topic's first task.
func byTopic(tasks []*task) [][]*task {
	var groups [][]*task
	places := map[state.ID]int{}
	for _, t := range tasks {
		place, ok := places[t.id.Topic]
		if !ok {
			place = len(groups)
			places[t.id.Topic] = place
			groups = append(groups, nil)
		}
		groups[place] = append(groups[place], t)
	}
	return groups
}

// byName indexes the tasks of a request.
func byName(tasks []*task) map[kafka.TopicPartition]*task {
	index := make(map[kafka.TopicPartition]*task, len(tasks))
	for _, t := range tasks {
		index[kafka.TopicPartition{Topic: t.name, Partition: t.id.Partition}] = t
	}
	return index
}

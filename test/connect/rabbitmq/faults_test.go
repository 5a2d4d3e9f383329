package rabbitmq

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/client"
	"barnabas/test/kit"
)

// chain carries numbers from the topic "in" through the sink, a quorum queue and the source to the topic "out".
// A message that either connector loses never arrives.
type chain struct {
	*rig
	output   *client.Consumer
	produced atomic.Int64
	seen     map[int64]int
	// complete is the first number that has not arrived.
	complete int64
	// restarting waits for a killed node, which starts again during the next faults.
	restarting sync.WaitGroup
}

// TestNothingIsLostInTwentyFaults kills or freezes a worker that runs a task of each connector, 20 times.
// Every third time it also kills a node of RabbitMQ: the queue's leader, or the node that the tasks prefer.
func TestNothingIsLostInTwentyFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("not with -short")
	}
	c := &chain{rig: newRig(t, 3), seen: map[int64]int{}}
	equal(t, "nodes in the cluster", c.eval(t, "length(rabbit_nodes:all_running())."), "3")
	c.addWorker(t)
	c.addWorker(t)
	c.declare(t, "out", amqp.Table{"x-queue-type": "quorum"})
	check(t, c.admin.CreateTopics(t.Context(), client.NewTopic{Name: "in", Partitions: 4, ReplicationFactor: 1}))
	c.sink(t, "in", "rabbitmq.routing.key=out", "tasks.max=4", "errors.tolerance=all")
	c.source(t, "out", "rabbitmq.queue.consumer.mode=shared", "tasks.max=4", "rabbitmq.requested.heartbeat.seconds=2", "producer.override.linger.ms=100")
	c.output = c.consumer(t, "out")
	t.Cleanup(c.restarting.Wait)
	stop := c.stream(t)
	c.awaitArrival(t)
	for i := range 20 {
		began := time.Now()
		c.disrupt(t, i)
		t.Logf("fault %d took %.1f s", i+1, time.Since(began).Seconds())
	}
	stop()
	c.restarting.Wait()
	c.awaitArrival(t)
	c.awaitCount(t, "out", 0)
	duplicates := 0
	for _, count := range c.seen {
		duplicates += count - 1
	}
	equal(t, "distinct records", int64(len(c.seen)), c.produced.Load())
	t.Logf("%d records arrived, with %d duplicates", len(c.seen), duplicates)
}

func (c *chain) disrupt(t *testing.T, i int) {
	victim := c.busyWorker(t, i/2)
	var node *kit.RabbitMQ
	if i%3 == 1 {
		c.restarting.Wait()
		node = c.nodes[0]
		if i%9 != 4 {
			node = c.leader(t, node)
		}
		check(t, node.Kill())
	}
	if i%2 == 0 {
		check(t, victim.Kill())
		c.awaitArrival(t)
		check(t, victim.Start())
	} else {
		check(t, victim.Freeze())
		c.frozen = victim
		c.awaitArrival(t)
		c.frozen = nil
		check(t, victim.Thaw())
		check(t, victim.WaitHealthy())
	}
	if node != nil {
		leader := c.leader(t, c.nodes[slices.IndexFunc(c.nodes, func(n *kit.RabbitMQ) bool { return n != node })])
		t.Logf("killed %s; the queue's leader is %s", node.Name, leader.Name)
		c.restarting.Go(func() {
			if err := node.Start(); err != nil {
				t.Error(err)
			}
		})
	}
}

// busyWorker waits until a worker runs a task of each connector.
func (c *chain) busyWorker(t *testing.T, turn int) *kit.Worker {
	w := c.workers[turn%len(c.workers)]
	c.await(t, func() error {
		for _, name := range []string{"in", "out"} {
			status, err := c.worker().Status(name)
			if err != nil {
				return err
			}
			if !slices.ContainsFunc(status.Tasks, func(task kit.ConnectState) bool { return task.WorkerID == w.ID() && task.State == "RUNNING" }) {
				return fmt.Errorf("%s has no task on %s", name, w.ID())
			}
		}
		return nil
	})
	c.awaitArrival(t)
	return w
}

func (c *chain) leader(t *testing.T, asked *kit.RabbitMQ) *kit.RabbitMQ {
	var name string
	c.await(t, func() (err error) {
		name, err = asked.Eval(`{ok, _, {_, Leader}} = ra:members({'%2F_out', node()}), Leader.`)
		return err
	})
	return c.nodes[slices.IndexFunc(c.nodes, func(n *kit.RabbitMQ) bool { return n.Name == strings.Trim(name, "'") })]
}

// stream produces about 500 numbers a second until stop is called.
func (c *chain) stream(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ticks := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-ticks {
			for range 10 {
				number := strconv.AppendInt(nil, c.produced.Add(1)-1, 10)
				c.producer.Send(context.WithoutCancel(ctx), client.ProducerRecord{Topic: "in", Key: number, Value: number}, nil)
			}
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// awaitArrival waits for every number that has been produced so far.
func (c *chain) awaitArrival(t *testing.T) {
	t.Helper()
	end := c.produced.Load()
	c.await(t, func() error {
		for {
			records, err := c.output.TryPoll()
			if err != nil || records.Len() == 0 {
				check(t, err)
				break
			}
			for record := range records.All() {
				number, err := strconv.ParseInt(string(record.Value), 10, 64)
				check(t, err)
				c.seen[number]++
			}
		}
		for c.seen[c.complete] > 0 {
			c.complete++
		}
		if c.complete < end {
			return fmt.Errorf("record %d has not arrived", c.complete)
		}
		return nil
	})
}

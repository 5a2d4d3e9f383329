package generated

import (
	"context"
	"fmt"
	"slices"

	"barnabas/connect"
	"barnabas/connect/builtin"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/test/connect/generated/script"
)

// capture runs the source task. It is also the task's connect.Batch.
type capture struct {
	connect.Batch
	run        *run
	worker     *connectortest.Source
	converters converters
	// task is nil while none is open. Its calls get lifetime, which cancel ends.
	task     connect.Source
	lifetime context.Context
	cancel   func()

	// pending holds the records after the committed offset, and marks the offsets among them.
	pending []entry
	marks   []connectortest.Mark
	// streaming is set if the last offset of the open task is not within a snapshot.
	streaming bool
	// copies holds the copy for each topic that has had an event.
	copies map[string]string
}

func newCapture(r *run) capture {
	worker := &connectortest.Source{Transactional: r.script.ExactlyOnce}
	worker.Name = r.database()
	worker.Logger = r.logger()
	return capture{run: r, worker: worker, converters: r.newConverters(), copies: map[string]string{}}
}

// start opens a task unless one is open.
func (c *capture) start() error {
	r := c.run
	for c.task == nil {
		connector := connectortest.New[connect.SourceConnector](r.t, builtin.All(), r.engine.class, r.engine.captureConfig(r.server, r.database(), r.script))
		c.lifetime, c.cancel = context.WithCancel(r.ctx)
		task, err := c.worker.Open(c.lifetime, connector)
		if err == nil {
			c.task = task
			break
		}
		c.cancel()
		if err := r.backOff("source", err); err != nil {
			return err
		}
	}
	return nil
}

// poll polls once, and restarts the task as a worker does.
func (c *capture) poll() error {
	for {
		if err := c.start(); err != nil {
			return err
		}
		failure := c.pollOnce()
		if failure == nil {
			return nil
		}
		if err := c.run.backOff("source", failure); err != nil {
			return err
		}
	}
}

// pollOnce kills the task if it fails.
func (c *capture) pollOnce() error {
	err := c.task.Poll(c.lifetime, c)
	if err != nil {
		c.kill()
	}
	return err
}

func (c *capture) pollUntil(what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(context.Background(), testwait.Limit)
	defer cancel()
	for !done() {
		if ctx.Err() != nil {
			return fmt.Errorf("%s has not arrived after %v", what, testwait.Limit)
		}
		if err := c.poll(); err != nil {
			return err
		}
	}
	return nil
}

// commit commits the first marks, and lets the sink read the records before them.
func (c *capture) commit(marks int) {
	records := 0
	for _, m := range c.marks[:marks] {
		c.worker.SetOffset(m.Partition, m.Offset)
		records = m.Records
	}
	c.run.topic = append(c.run.topic, c.pending[:records]...)
	c.pending = c.pending[records:]
	c.marks = c.marks[marks:]
	for i := range c.marks {
		c.marks[i].Records -= records
	}
}

// kill ends the task with some of its marks committed. Without exactly-once, some later records are in Kafka too.
func (c *capture) kill() {
	r := c.run
	c.commit(r.random.IntN(len(c.marks) + 1))
	c.close()
	if !r.script.ExactlyOnce {
		written := c.pending[:script.Pick(r.random, len(c.pending), r.random.IntN(len(c.pending)+1))]
		if at := slices.IndexFunc(written, func(e entry) bool { return r.migrations[e.marker] != nil }); at >= 0 {
			r.applied[script.ReplayAcrossMigration]++
			written = written[:at]
		}
		r.topic = append(r.topic, written...)
	}
	c.pending = nil
	c.marks = nil
}

func (c *capture) close() {
	if c.task == nil {
		return
	}
	c.cancel()
	if err := c.task.Close(); err != nil {
		c.run.logger().Info("closing the source", "error", err)
	}
	c.task = nil
	c.streaming = false
}

// Add implements connect.Batch.
func (c *capture) Add(record *connect.Record) error {
	table := field(record.Value, "source", "table").Text()
	switch {
	case table == script.Markers && !field(record.Value, "after").IsNull():
		c.pending = append(c.pending, entry{marker: int(field(record.Value, "after", "id").Int())})
		return nil
	case !record.Value.IsNull() && field(record.Value, "op").IsNull():
		return nil // The sink does not read heartbeats, transactions and schema changes.
	}
	e, err := c.converters.encode(c.lifetime, record)
	if err != nil {
		return connect.Fatal(fmt.Errorf("converting a record of %s: %w", e.topic, err))
	}
	if at := slices.IndexFunc(c.run.script.Captured, func(t script.Table) bool { return t.Name == table }); at >= 0 {
		c.copies[e.topic] = c.run.script.Captured[at].Copy
	}
	e.copy = c.copies[e.topic]
	if e.copy == "" {
		return connect.Fatal(fmt.Errorf("a record of %s is for no captured table", e.topic))
	}
	c.pending = append(c.pending, e)
	return nil
}

// Mark implements connect.Batch.
func (c *capture) Mark(partition, offset connect.Position) error {
	c.marks = append(c.marks, connectortest.Mark{Partition: partition, Offset: offset, Records: len(c.pending)})
	c.streaming = offset["snapshot"] == nil || offset["snapshot_completed"] == true
	return nil
}

// Commit implements connect.Batch.
func (c *capture) Commit() error {
	c.commit(len(c.marks))
	return nil
}

// field follows a path of field names.
func field(v connect.Value, path ...string) connect.Value {
	for _, name := range path {
		v, _ = v.Get(name)
	}
	return v
}

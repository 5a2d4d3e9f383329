package sink

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/bounded"
)

// maxTopics bounds the topics that a task remembers. Transforms can make any number of names.
const maxTopics = 10_000

type sink struct {
	*connector
	task   connect.SinkTask
	server server
	now    func() time.Time

	// plans holds one for each topic with overrides, and the others' under "".
	plans       map[string]*plan
	topics      bounded.Map[string, *topic]
	knownSeries bounded.Map[namespace, struct{}]
	draft       draft
	queue       queue

	// taken is how many records of the current Put are queued, written or rejected, and lastRejected the
	// position of the last that the server refused, or -1. The worker repeats a failed Put with the same
	// records, so both are reset only when a Put succeeds.
	taken, lastRejected int
	// window is the most statements in the next command. It shrinks after a failure, so that a command that
	// takes too long is not repeated as it is, and a run of bad records does not send the rest again for each.
	window int
	// confirmed is when the task last owned its partitions for certain.
	confirmed time.Time
	// warnedOfDrop is set once a dropped record has been logged.
	warnedOfDrop bool
}

type topic struct {
	*plan
	// batches counts towards the next pause.
	batches int
	// warnedOfPath is set once an ambiguous path has been logged.
	warnedOfPath bool
}

func newSink(c *connector, task connect.SinkTask, to server) *sink {
	return &sink{connector: c, task: task, server: to, now: time.Now, plans: map[string]*plan{}, lastRejected: -1, window: maxWindow}
}

// Put implements connect.Sink.
func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.draft.now = s.now()
	for s.taken < len(records) {
		if s.queue.full() {
			if err := s.drain(ctx, records); err != nil {
				return err
			}
		}
		if err := s.take(ctx, records); err != nil {
			return err
		}
		s.taken++
	}
	if err := s.drain(ctx, records); err != nil {
		return err
	}
	s.taken = 0
	s.lastRejected = -1
	return nil
}

// take queues the statements of the next record, or rejects it.
func (s *sink) take(ctx context.Context, records []connect.Record) error {
	r := &records[s.taken]
	t, err := s.topic(r.Topic)
	if err != nil {
		return connect.Fatal(err)
	}
	n, fault := t.translate(&s.draft, r)
	if fault == nil {
		if path := s.draft.ambiguousPath; path != "" && !t.warnedOfPath {
			t.warnedOfPath = true
			s.task.Log().Warn("an update without the full document is applied to a nested field, which is wrong if the source has a field with a dot in its name; "+
				"in that case set change.stream.full.document=updateLookup or capture.mode=change_streams_update_full on the source",
				"topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset, "path", fmt.Sprintf("%.200s", path))
		}
		for _, one := range s.draft.statements {
			s.queue.add(one, t, n, s.taken)
		}
		return nil
	}
	if _, skipped := errors.AsType[skippedEvent](fault); skipped {
		s.task.Log().Warn(fault.Error(), "topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset)
		return nil
	}
	// Whoever moves the offset past the record that failed the task must not lose the ones before it.
	if !t.tolerant || (s.hasDeadLetterQueue && !s.workerTolerates) {
		if err := s.drain(ctx, records); err != nil {
			return err
		}
	}
	return s.reject(ctx, t.plan, r, fault)
}

func (s *sink) topic(name string) (t *topic, err error) {
	if t, known := s.topics.Get(name); known {
		return t, nil
	}
	name = strings.Clone(name)
	own := ""
	if s.overrides[name] != nil {
		own = name
	}
	p := s.plans[own]
	if p == nil {
		p, err = s.plan(own)
		if err != nil {
			return nil, err
		}
		s.plans[own] = p
	}
	if p.collection == "" && p.mapper == defaultMapper {
		if err := (namespace{database: p.database, collection: name}).check(); err != nil {
			return nil, fmt.Errorf("the topic cannot name its collection; set the key collection: %w", err)
		}
	}
	t = &topic{plan: p}
	s.topics.Put(name, t, maxTopics)
	return t, nil
}

// dropCounter is the worker's task, which reports a stall if all records of a topic are dropped.
type dropCounter interface {
	NoteDropped(record *connect.Record, cause error)
}

// reject treats a bad record by mongo.errors.tolerance. A record is never dropped past a dead letter queue.
func (s *sink) reject(ctx context.Context, p *plan, r *connect.Record, cause error) error {
	drops := p.tolerant && !s.workerTolerates && !s.hasDeadLetterQueue
	if p.logErrors || (drops && (p.workerLogs || !s.warnedOfDrop)) {
		s.warnedOfDrop = true
		s.task.Log().Error("a record cannot be written", "topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset, "error", cause)
	}
	switch {
	case drops:
		if counter, ok := s.task.(dropCounter); ok {
			counter.NoteDropped(r, cause)
		}
		return nil
	case !p.tolerant && s.workerTolerates:
		return connect.Fatal(fmt.Errorf("offset %d of %s-%d: %w (mongo.errors.tolerance=all would skip it)", r.Origin.Offset, r.Origin.Topic, r.Origin.Partition, cause))
	}
	return s.task.Reject(ctx, r, cause)
}

// Flush implements connect.Sink. Read covers only calls of Put that have succeeded (invariant 1).
func (s *sink) Flush(_ context.Context, read client.Offsets) (client.Offsets, error) {
	return read, nil
}

// Close implements connect.Sink.
func (s *sink) Close() error { return s.server.close() }

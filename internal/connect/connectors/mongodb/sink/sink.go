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
	"barnabas/internal/connect/secrets"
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
	commands    builder
	// queue has records of the current Put, which all have its tolerance. held has those that the worker retries later.
	queue, held queue
	tolerance   connect.Tolerance
	hasWritten  bool
	targets     [connect.TolerateNone + 1]connect.Target

	// taken is how many records of the current Put are queued, delivered or rejected. The worker repeats a failed
	// Put with the same records, so it is reset only when a Put succeeds.
	taken int
	// window is the most statements in the next command. It shrinks after a failure, so that a command that
	// takes too long is not repeated as it is, and a run of bad records does not send the rest again for each.
	window int
	// replied is when the primary last completed a command.
	replied time.Time
	// transaction is the number of the last retryable write.
	transaction int64
}

type topic struct {
	*plan
	// batches counts towards the next pause.
	batches int
}

func newSink(c *connector, task connect.SinkTask, to server) *sink {
	s := &sink{connector: c, task: task, server: to, now: time.Now, plans: map[string]*plan{}, window: maxWindow}
	s.draft.ids.task = task
	for tolerance := range s.targets {
		s.targets[tolerance] = connect.Target{Write: s.write, Key: s.documentKey, Report: s.report, Tolerance: connect.Tolerance(tolerance)}
	}
	return s
}

// Put implements connect.Sink.
func (s *sink) Put(ctx context.Context, records []connect.Record) error {
	s.draft.now = s.now()
	for s.taken < len(records) {
		if err := s.take(ctx, &records[s.taken]); err != nil {
			return err
		}
		s.taken++
	}
	if err := s.drain(ctx); err != nil {
		return err
	}
	s.taken = 0
	return nil
}

// drain delivers the queue. After an error it stays as it is.
func (s *sink) drain(ctx context.Context) error {
	if err := s.task.Deliver(ctx, &s.targets[s.tolerance], s.queue.records); err != nil {
		return err
	}
	s.queue.reset()
	return nil
}

// take queues the statements of a record, or rejects it.
func (s *sink) take(ctx context.Context, r *connect.Record) error {
	t, err := s.topic(r.Topic)
	if err != nil {
		return connect.Fatal(err)
	}
	if tolerance := s.toleranceOf(t.plan); s.queue.full() || tolerance != s.tolerance {
		if err := s.drain(ctx); err != nil {
			return err
		}
		s.tolerance = tolerance
	}
	n, fault := t.translate(&s.draft, r)
	isRemoval, stop := t.judgeRemoval(fault)
	if stop != nil {
		if err := s.drain(ctx); err != nil {
			return err
		}
		return fmt.Errorf("offset %d of %s-%d: %w", r.Origin.Offset, r.Origin.Topic, r.Origin.Partition, stop)
	}
	if _, skipped := errors.AsType[skippedEvent](fault); skipped || isRemoval {
		s.task.NoteDropped(r, fault)
		return nil
	}
	if fault != nil {
		return s.reject(ctx, t.plan, r, fault)
	}
	if path := s.draft.ambiguousPath; path != "" {
		s.task.WarnOnce("an update without the full document is applied to a nested field, which is wrong if the source has a field with a dot in its name; "+
			"in that case set change.stream.full.document=updateLookup or capture.mode=change_streams_update_full on the source",
			"topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset, "path", path[:min(len(path), 200)])
	}
	if s.draft.ignoredText {
		s.task.NoteAltered(r, "text after a JSON document is left out")
	}
	s.queue.add(&s.draft, t, n)
	return nil
}

// translateHeld fills held with records that have been in the queue before.
func (s *sink) translateHeld(records []connect.Record) error {
	s.draft.now = s.now()
	for i := range records {
		t, err := s.topic(records[i].Topic)
		if err != nil {
			return connect.Fatal(err)
		}
		n, err := t.translate(&s.draft, &records[i])
		if err != nil {
			return &connect.Refusal{Cause: err, Record: &records[i], Certain: true}
		}
		s.held.add(&s.draft, t, n)
	}
	return nil
}

// documentKey implements connect.Target.Key for a record of the queue.
func (s *sink) documentKey(r *connect.Record) string {
	return s.queue.documentKey(&s.queue.entries[s.queue.slotOf(r).start])
}

func (s *sink) topic(name string) (t *topic, err error) {
	if t, known := bounded.Get(&s.topics, name); known {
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
	bounded.Put(&s.topics, name, t, maxTopics)
	return t, nil
}

// toleranceOf applies mongo.errors.tolerance. As in the Java connector, a dead letter queue needs errors.tolerance=all.
func (c *connector) toleranceOf(p *plan) connect.Tolerance {
	switch {
	case p.tolerant && !c.workerTolerates && !c.hasDeadLetterQueue:
		return connect.TolerateAll
	case !p.tolerant && c.workerTolerates:
		return connect.TolerateNone
	}
	return connect.TolerateByWorker
}

// skipsAtOnce reports whether a key of the connector asks to skip whatever the server refuses, such as any number of
// duplicates.
func (c *connector) skipsAtOnce(p *plan) bool {
	return p.tolerant && (p.tolerance != "" || !c.workerTolerates)
}

// advise adds the remedy where the worker names none. Before the first write, the error may meet every record.
func (s *sink) advise(p *plan, cause error) error {
	if s.hasWritten && s.toleranceOf(p) == connect.TolerateNone {
		return fmt.Errorf("%w (mongo.errors.tolerance=all would skip it)", cause)
	}
	return cause
}

// report implements connect.Target.Report.
func (s *sink) report(_ context.Context, r *connect.Record, cause error) error {
	t, err := s.topic(r.Topic)
	if err == nil && (t.logErrors || (t.workerLogs && !s.workerLogs)) {
		s.task.Log().Error("a record cannot be written", "topic", r.Origin.Topic, "partition", r.Origin.Partition, "offset", r.Origin.Offset, "error", secrets.MayQuoteRecord(cause))
	}
	return connect.Fatal(err)
}

// reject takes a record that cannot be translated.
func (s *sink) reject(ctx context.Context, p *plan, r *connect.Record, cause error) error {
	// Whoever moves the offset past the record that failed the task must not lose the ones before it.
	if s.tolerance != connect.TolerateAll && (!p.tolerant || !s.workerTolerates) {
		if err := s.drain(ctx); err != nil {
			return err
		}
	}
	if err := s.report(ctx, r, cause); err != nil {
		return err
	}
	switch s.tolerance {
	case connect.TolerateAll:
		return s.task.Skip(ctx, r, cause)
	case connect.TolerateNone:
		return connect.Fatal(fmt.Errorf("offset %d of %s-%d: %w", r.Origin.Offset, r.Origin.Topic, r.Origin.Partition, s.advise(p, cause)))
	}
	return s.task.Reject(ctx, r, cause)
}

// Flush implements connect.Sink. Read covers only records that are delivered (invariant 1).
func (s *sink) Flush(_ context.Context, read client.Offsets) (client.Offsets, error) {
	return read, nil
}

// Close implements connect.Sink.
func (s *sink) Close() error { return s.server.close() }

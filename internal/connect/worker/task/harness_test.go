package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/serde"
)

// world is a broker, a runner, and the behavior of the test's connectors.
type world struct {
	t      *testing.T
	node   *kafkatest.Node
	runner *Runner
	// login has the security properties of the test's own clients, if the broker needs any.
	login client.Properties

	poll  func(ctx context.Context, task connect.SourceTask, next *int64, b connect.Batch) error
	open  func(task connect.SinkTask) error
	put   func(ctx context.Context, task connect.SinkTask, records []connect.Record) error
	flush func(read client.Offsets) (client.Offsets, error)
	close func()
	alter func(offsets map[client.TopicPartition]int64) error

	mu       sync.Mutex
	statuses []Status
	received []string
	used     map[string]bool
}

func newWorld(t *testing.T, exactlyOnce bool, properties ...string) *world {
	return newWorldWith(t, kafkatest.Config("transaction.max.timeout.ms", "900000"), exactlyOnce, properties...)
}

func newWorldWith(t *testing.T, broker kafkatest.Option, exactlyOnce bool, properties ...string) *world {
	return newWorldOn(t, []kafkatest.Option{broker}, exactlyOnce, properties...)
}

func newWorldOn(t *testing.T, broker []kafkatest.Option, exactlyOnce bool, properties ...string) *world {
	t.Parallel()
	w := &world{t: t, used: map[string]bool{}}
	w.node = testnode.Start(t, append([]kafkatest.Option{kafkatest.Topic("offsets", 2, "cleanup.policy=compact"), kafkatest.Topic("data", 1), kafkatest.Topic("two", 2),
		kafkatest.Config("transaction.abort.timed.out.transaction.cleanup.interval.ms", "50")}, broker...)...)
	registry, err := plugins.New([]connect.Plugin{
		{Name: "test.NumberSourceConnector", New: func() connect.Configurable { return &numberSource{w: w} }},
		{Name: "test.ListSinkConnector", New: func() connect.Configurable { return &listSink{w: w} }},
		{Name: "test.RelatedSinkConnector", New: func() connect.Configurable { return &relatedSink{listSink{w: w}} }},
		{Name: "test.TextConverter", Aliases: []string{"SimpleHeaderConverter"}, New: func() connect.Configurable { return &textConverter{} }},
		{Name: "test.HeadedConverter", New: func() connect.Configurable { return &headedConverter{} }},
		{Name: "test.SiteConverter", New: func() connect.Configurable { return &siteConverter{} }},
		{Name: "test.Stamp", New: func() connect.Configurable { return &stamp{w: w} }},
		{Name: "test.PlannedSourceConnector", New: func() connect.Configurable { return &plannedSource{w: w} }},
		{Name: "test.Drop", New: func() connect.Configurable { return drop{} }},
		{Name: "test.EventConverter", New: func() connect.Configurable { return &eventConverter{} }},
		{Name: "test.KeepTombstones", New: func() connect.Configurable { return keepTombstones{} }},
		{Name: "test.ExtractNewRecordState", New: func() connect.Configurable { return unwrap{} }},
		{Name: "test.Odd", New: func() connect.Configurable { return odd{} }},
	})
	must(t, err)
	expand := func(text string) (string, error) { return strings.ReplaceAll(text, "${vault:x}", "hunter2"), nil }
	w.runner, err = NewRunner(Config{Plugins: registry, Connection: w.connection(), GroupID: "workers", OffsetsTopic: "offsets",
		ExactlyOnce: exactlyOnce, Log: slog.New(slog.DiscardHandler), Expand: expand,
		Settings: httpd.NewSettings(pairs(append([]string{"key.converter=Text", "value.converter=Text", "offset.flush.interval.ms=20",
			"task.shutdown.graceful.timeout.ms=60000"}, properties...)...))})
	must(t, err)
	must(t, w.runner.Open(t.Context()))
	t.Cleanup(func() { must(t, w.runner.Close()) })
	return w
}

func (w *world) connection() client.Properties {
	return merged(client.Properties{"bootstrap.servers": w.node.Addr()}, w.login)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func pairs(all ...string) map[string]string {
	m := map[string]string{}
	for _, pair := range all {
		name, value, _ := strings.Cut(pair, "=")
		m[name] = value
	}
	return m
}

func sourceConfig(more ...string) map[string]string {
	return pairs(append([]string{"name=src", "connector.class=NumberSource"}, more...)...)
}

func sinkConfig(more ...string) map[string]string {
	return pairs(append([]string{"name=snk", "connector.class=ListSink", "topics=data"}, more...)...)
}

func (w *world) start(config map[string]string) *Task {
	task := w.runner.Start(Spec{Connector: config["name"], Config: config,
		Report:    func(s Status) { w.locked(func() { w.statuses = append(w.statuses, s) }) },
		UsesTopic: func(topic string) { w.locked(func() { w.used[topic] = true }) }})
	w.t.Cleanup(task.Stop)
	return task
}

func (w *world) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// await waits for a condition, which runs without the lock.
func (w *world) await(what string, holds func() bool) {
	w.t.Helper()
	testwait.NoError(w.t, what, func() error {
		if holds() {
			return nil
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		return fmt.Errorf("statuses %v, received %v", w.statuses, w.received)
	})
}

// awaitStatus waits for a status in the state whose trace has all the parts, and returns the trace.
func (w *world) awaitStatus(state string, parts ...string) (trace string) {
	w.t.Helper()
	w.await(state+" with "+strings.Join(parts, ", "), func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
	statuses:
		for i, s := range w.statuses {
			for _, part := range parts {
				if !strings.Contains(s.Trace, part) {
					continue statuses
				}
			}
			if s.State == state {
				trace = s.Trace
				w.statuses = w.statuses[i+1:]
				return true
			}
		}
		return false
	})
	return trace
}

func (w *world) got() (all string) {
	w.locked(func() { all = strings.Join(w.received, " ") })
	return all
}

func (w *world) awaitReceived(want string) {
	w.t.Helper()
	w.await("the records "+want, func() bool { return w.got() == want })
}

// offset returns the values of a connector's offsets as text.
func (w *world) offset(config map[string]string) string {
	all, err := w.runner.Offsets(w.t.Context(), config)
	must(w.t, err)
	var texts []string
	for _, o := range all {
		for _, value := range o.Offset {
			texts = append(texts, strconv.FormatInt(value.(int64), 10))
		}
	}
	return strings.Join(texts, " ")
}

func (w *world) awaitOffset(config map[string]string, want string) {
	w.t.Helper()
	w.await("the offset "+want, func() bool { return w.offset(config) == want })
}

func (w *world) produce(topic string, partition int32, values ...string) {
	p, err := client.NewProducer(w.connection())
	must(w.t, err)
	for _, value := range values {
		p.Send(w.t.Context(), client.ProducerRecord{Topic: topic, Partition: &partition, Value: []byte(value), Headers: []client.Header{{Key: "h", Value: []byte("v")}}}, nil)
	}
	must(w.t, p.Close())
}

// read returns the committed records of partition 0.
func (w *world) read(topic string) (all []*client.Record) {
	ctx := testwait.Context(w.t)
	partition := client.TopicPartition{Topic: topic}
	c, err := client.NewConsumer(merged(w.connection(), pairs("isolation.level=read_committed", "auto.offset.reset=earliest")), client.ReportProgress())
	must(w.t, err)
	defer func() { must(w.t, c.Close()) }()
	must(w.t, c.Assign(partition))
	ends, err := c.EndOffsets(ctx, partition)
	must(w.t, err)
	for at := int64(0); at < ends[partition]; {
		records, err := c.Poll(ctx)
		must(w.t, err)
		for r := range records.All() {
			all = append(all, r)
		}
		at = records.NextOffsets()[partition].Offset
	}
	return all
}

func (w *world) awaitValues(topic, want string) {
	w.t.Helper()
	w.await(topic+" to hold "+want, func() bool {
		var values []string
		for _, r := range w.read(topic) {
			values = append(values, string(r.Value))
		}
		got := strings.Join(values, " ")
		if !strings.HasPrefix(want, got) {
			w.t.Fatalf("%s holds %q, want %q", topic, got, want)
		}
		return got == want
	})
}

var onlyPartition = connect.Position{"p": "only"}

type numberSource struct {
	w    *world
	task connect.SourceTask
	next int64
}

func (*numberSource) Define(k *connect.Keys) {
	k.Password(new(string), "pin", "")
	k.Int(new(int), "number", 0, "")
}
func (*numberSource) ExactlyOnce() bool { return true }
func (*numberSource) Close() error      { return nil }

func (s *numberSource) OpenSource(_ context.Context, task connect.SourceTask) (connect.Source, error) {
	s.task = task
	s.next, _ = task.Committed(onlyPartition)["next"].(int64)
	return s, nil
}

func (s *numberSource) Poll(ctx context.Context, b connect.Batch) error {
	if !retry.Sleep(ctx, time.Millisecond) {
		return ctx.Err()
	}
	return s.w.poll(ctx, s.task, &s.next, b)
}

func add(b connect.Batch, value string) error {
	return b.Add(&connect.Record{Topic: "data", Value: connect.StringValue(value)})
}

// emit makes a source that adds and marks one of the values in each poll.
func emit(values ...string) func(context.Context, connect.SourceTask, *int64, connect.Batch) error {
	return func(_ context.Context, _ connect.SourceTask, next *int64, b connect.Batch) error {
		if int(*next) == len(values) {
			return nil
		}
		_ = add(b, values[*next]) // a careless source: Mark has to fail too
		*next++
		return b.Mark(onlyPartition, connect.Position{"next": *next})
	}
}

type listSink struct {
	w    *world
	task connect.SinkTask
}

func (*listSink) Define(*connect.Keys) {}

func (s *listSink) Close() error {
	if s.task != nil && s.w.close != nil {
		s.w.close()
	}
	return nil
}

func (s *listSink) AlterOffsets(_ context.Context, _ string, offsets map[client.TopicPartition]int64) error {
	if s.w.alter != nil {
		return s.w.alter(offsets)
	}
	return nil
}

func (s *listSink) OpenSink(_ context.Context, task connect.SinkTask) (connect.Sink, error) {
	s.task = task
	if s.w.open != nil {
		return s, s.w.open(task)
	}
	return s, nil
}

func (s *listSink) Put(ctx context.Context, records []connect.Record) error {
	if s.w.put != nil && len(records) > 0 {
		if err := s.w.put(ctx, s.task, records); err != nil {
			return err
		}
	}
	s.w.locked(func() {
		for _, r := range records {
			s.w.received = append(s.w.received, r.Value.Text())
		}
	})
	return nil
}

func (s *listSink) Flush(_ context.Context, read client.Offsets) (client.Offsets, error) {
	if s.w.flush != nil {
		return s.w.flush(read)
	}
	return read, nil
}

// textConverter fails on "poison", ends the task on "fatal", is unavailable for "outage", and needs
// two calls for "flaky".
type textConverter struct{ tried bool }

func (*textConverter) Define(*connect.Keys) {}

func (c *textConverter) check(text string) error {
	switch {
	case text == "poison":
		return errors.New("not digestible")
	case text == "fatal":
		return connect.Fatal(errors.New("not to be skipped"))
	case text == "outage":
		return serde.ErrUnavailable
	case text == "flaky" && !c.tried:
		c.tried = true
		return connect.Retry(errors.New("not yet"))
	}
	return nil
}

func (c *textConverter) Append(_ *serde.Site, dst []byte, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	return append(dst, v.Text()...), c.check(v.Text())
}

func (c *textConverter) Decode(_ *serde.Site, b []byte) (connect.Value, error) {
	if b == nil {
		return connect.Value{}, nil
	}
	return connect.TextValue(b), c.check(string(b))
}

func (c *textConverter) AppendHeader(dst []byte, _, _ string, v connect.Value) ([]byte, error) {
	return c.Append(nil, dst, v)
}

func (c *textConverter) DecodeHeader(_, _ string, b []byte) (connect.Value, error) {
	return c.Decode(nil, b)
}

type drop struct{}

func (drop) Define(*connect.Keys)                                 {}
func (drop) Apply(context.Context, *connect.Record) (bool, error) { return false, nil }

type odd struct{}

func (odd) Define(*connect.Keys) {}
func (odd) Test(r *connect.Record) bool {
	n, _ := strconv.Atoi(r.Value.Text())
	return n%2 == 1
}

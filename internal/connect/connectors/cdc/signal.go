package cdc

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/drivers/kafkaconn"
)

// Limits of signals and of the tables that wait for a snapshot. Both are stored in the offset,
// which must fit in a record.
const (
	maxSignalBytes    = 32 << 10
	maxWaitingSignals = 8
	maxQueueBytes     = 256 << 10
)

// signal is a request that has been received and not handled yet.
type signal struct {
	ID   string `json:"id"`
	Type string `json:"type"`
	Data string `json:"data"`
}

type signalData struct {
	Tables     []string `json:"data-collections"`
	Type       string   `json:"type"`
	Conditions []struct {
		Table  string `json:"data-collection"`
		Filter string `json:"filter"`
	} `json:"additional-conditions"`
	OldCondition string `json:"additional-condition"`
	SurrogateKey string `json:"surrogate-key"`
	Message      string `json:"message"`
}

func (s signal) size() int { return len(s.ID) + len(s.Type) + len(s.Data) }

// planSignals finds the columns id, type and data by their names or else, as in Debezium, takes the only
// three in order. A table without them gives no signals, and is captured like any other.
func (e *Emitter) planSignals(t *Table) {
	var columns []int
	for _, name := range []string{"id", "type", "data"} {
		columns = append(columns, slices.IndexFunc(t.Columns, func(c Column) bool { return strings.EqualFold(c.Name, name) }))
	}
	if slices.Contains(columns, -1) && len(t.Columns) == 3 {
		columns = []int{0, 1, 2}
	}
	notText := func(i int) bool { return t.Columns[i].Schema == nil || t.Columns[i].Schema.Type() != connect.String }
	if slices.Contains(columns, -1) || slices.ContainsFunc(columns[1:], notText) {
		e.task.WarnOnce("the signals in a table are ignored; it needs a column id and the text columns type and data", "table", t.name)
		return
	}
	t.signal = columns
	for _, i := range columns {
		t.needed[i] = t.Columns[i].Schema != nil
	}
}

// signalID returns the id of a signal for the log, or "" if it is neither a text nor an integer.
func signalID(v connect.Value) string {
	switch {
	case v.IsNull():
	case v.Type() == connect.String:
		return v.Text()
	case v.Type() <= connect.Int64:
		return fmt.Sprint(v.Int())
	}
	return ""
}

// receive queues a signal. It is handled between transactions.
func (n *Incremental) receive(id, kind, data string) {
	if strings.HasPrefix(kind, "snapshot-window-") {
		return // a watermark that Debezium has written
	}
	if kind == addedSignal {
		return // only the connector requests that
	}
	s := signal{ID: strings.Clone(id), Type: strings.Clone(kind), Data: strings.Clone(data)}
	waiting := s.size()
	for _, other := range n.state.Signals {
		waiting += other.size() + 32
	}
	if s.size() > maxSignalBytes || waiting > maxWaitingSignals*maxSignalBytes {
		n.emitter.log.Error("a signal is ignored: the limits are 32 KiB for one signal and 256 KiB for those of one transaction", "id", id[:min(len(id), 100)])
		return
	}
	n.state.Signals = append(n.state.Signals, s)
	n.modified()
}

// handleSignals reads the topic only when no signal is waiting, so that those after a blocking
// snapshot stay in the topic and not in the offset.
func (n *Incremental) handleSignals(ctx context.Context) error {
	if err := n.handleWaiting(ctx); err != nil || n.blocking != nil {
		return err
	}
	if err := n.pollTopic(ctx); err != nil {
		return err
	}
	return n.handleWaiting(ctx)
}

func (n *Incremental) handleWaiting(ctx context.Context) error {
	for len(n.state.Signals) > 0 && n.blocking == nil {
		s := n.state.Signals[0]
		if err := n.handle(ctx, s); connect.IsFatal(err) && s.Type != addedSignal {
			n.emitter.log.Error("a signal is ignored", "id", s.ID, "type", s.Type, "error", err)
		} else if err != nil {
			return err
		}
		if n.blocking == nil {
			n.nextSignal()
		}
	}
	return nil
}

func (n *Incremental) nextSignal() {
	n.state.Signals = n.state.Signals[1:]
	n.state.BlockingProgress = nil
	n.modified()
}

// handle returns a fatal error for a mistake in the signal.
func (n *Incremental) handle(ctx context.Context, s signal) error {
	if s.Type == addedSignal {
		return n.beginAdded(ctx, s)
	}
	var data signalData
	if err := json.Unmarshal([]byte(cmp.Or(s.Data, "{}")), &data); err != nil {
		return connect.Fatal(fmt.Errorf("its data is not valid: %w", err))
	}
	if s.Type == "execute-snapshot" && strings.EqualFold(data.Type, "blocking") {
		return n.requestBlocking(ctx, &data)
	}
	if data.Type != "" && !strings.EqualFold(data.Type, "incremental") {
		return connect.Fatal(fmt.Errorf("the type %q is not supported; use incremental or, with execute-snapshot, blocking", data.Type))
	}
	switch s.Type {
	case "execute-snapshot":
		return n.execute(ctx, &data)
	case "stop-snapshot":
		return n.stop(data.Tables)
	case "pause-snapshot":
		n.state.Paused = len(n.state.Queue) > 0
		n.window = nil
	case "resume-snapshot":
		n.state.Paused = false
	case "log":
		n.emitter.log.Info("signal", "id", s.ID, "message", data.Message)
	default:
		return connect.Fatal(errors.New("the types are execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot and log"))
	}
	return nil
}

// matchTable reports whether a table has one of the names, which may be quoted or be regular expressions.
func matchTable(table string, names ...string) (bool, error) {
	if slices.ContainsFunc(names, func(name string) bool { return strings.ReplaceAll(name, `"`, "") == table }) {
		return true, nil
	}
	list, err := compilePatterns(names...)
	if err != nil {
		return false, connect.Fatal(err)
	}
	return list.match(table)
}

// selectTables returns the captured tables that a signal names, with their filters.
func (n *Incremental) selectTables(ctx context.Context, data *signalData) (selected []queuedTable, err error) {
	if data.OldCondition != "" {
		return nil, connect.Fatal(errors.New("additional-condition has been replaced by additional-conditions"))
	}
	tables, err := n.reader.Tables(ctx)
	if err != nil {
		return nil, err
	}
	matched := make([]bool, len(data.Conditions))
	for _, id := range tables {
		if matches, err := matchTable(id.String(), data.Tables...); err != nil {
			return nil, err
		} else if !matches {
			continue
		}
		entry := queuedTable{Name: id.String(), SurrogateKey: strings.Trim(data.SurrogateKey, `"`), id: &id}
		for i, c := range data.Conditions {
			if matches, err := matchTable(entry.Name, c.Table); err != nil {
				return nil, err
			} else if matches {
				matched[i] = true
				entry.Filter = cmp.Or(entry.Filter, c.Filter)
			}
		}
		selected = append(selected, entry)
	}
	if selected == nil {
		return nil, connect.Fatal(errors.New("data-collections matches no captured table"))
	}
	for i, c := range data.Conditions {
		if !matched[i] {
			n.emitter.log.Warn("an entry of additional-conditions matches nothing that the signal selects, so its filter is not used", "data-collection", c.Table)
		}
	}
	return selected, nil
}

func (n *Incremental) execute(ctx context.Context, data *signalData) error {
	selected, err := n.selectTables(ctx, data)
	if err != nil {
		return err
	}
	queue := slices.Concat(n.state.Queue, selected)
	if text, err := json.Marshal(queue); err != nil || len(text) > maxQueueBytes {
		return connect.Fatal(errors.New("too many tables are waiting for a snapshot; send the signal again later or name fewer tables"))
	}
	n.emitter.log.Info("an incremental snapshot is queued", "tables", len(queue)-len(n.state.Queue))
	n.state.Queue = queue
	return nil
}

// stop removes tables from the queue; without names, all of them.
func (n *Incremental) stop(names []string) error {
	var kept []queuedTable
	headStopped := false
	for i, entry := range n.state.Queue {
		matches, err := matchTable(entry.Name, names...)
		if err != nil {
			return err
		}
		if !matches && len(names) > 0 {
			kept = append(kept, entry)
		} else if i == 0 {
			headStopped = true
		}
	}
	if headStopped {
		n.nextTable()
	}
	n.state.Queue = kept
	n.state.Paused = n.state.Paused && len(kept) > 0
	return nil
}

// signalTopic reads signals from Kafka. Its position is stored in the connector's offset, so that
// a signal takes effect once.
type signalTopic struct{ consumer *client.Consumer }

// topicCheckTimeout bounds the time for which checkTopic delays capture, once in a task's life.
const topicCheckTimeout = 5 * time.Second

// checkTopic warns of signals that cannot arrive, which polling the topic does not show.
func (n *Incremental) checkTopic(ctx context.Context, topic string) {
	ctx, cancel := context.WithTimeout(ctx, topicCheckTimeout)
	defer cancel()
	partitions, err := n.topic.consumer.PartitionsFor(ctx, topic)
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
	case err != nil:
		n.emitter.log.Warn("the signal topic cannot be read yet; check signal.kafka.bootstrap.servers and signal.kafka.topic", "topic", topic, "error", err)
	case len(partitions) > 1:
		n.emitter.log.Warn("only partition 0 of the signal topic is read; signals in the others are ignored", "topic", topic, "partitions", len(partitions))
	}
}

func (n *Incremental) openTopic(ctx context.Context) error {
	c := n.emitter.config
	properties := client.Properties{"bootstrap.servers": c.signalServers, "group.id": c.signalGroup,
		"auto.offset.reset": "earliest", "isolation.level": "read_committed", "max.poll.records": fmt.Sprint(maxWaitingSignals - 1)}
	maps.Copy(properties, c.signalConsumer)
	properties["enable.auto.commit"] = "false"
	consumer, err := kafkaconn.NewConsumer(c.Limits, properties, client.Logger(n.emitter.log.With("consumer", "signals")))
	if err != nil {
		return connect.Fatal(err)
	}
	n.topic = &signalTopic{consumer}
	partition := client.TopicPartition{Topic: cmp.Or(c.signalTopic, c.TopicPrefix+"-signal")}
	n.checkTopic(ctx, partition.Topic)
	if err := consumer.Assign(partition); err != nil || n.state.NextSignal == 0 {
		return err
	}
	return consumer.Seek(partition, n.state.NextSignal)
}

func (n *Incremental) pollTopic(ctx context.Context) error {
	c := n.emitter.config
	if !slices.Contains(c.signalChannels, "kafka") {
		return nil
	}
	if n.topic == nil {
		if err := n.openTopic(ctx); err != nil {
			return fmt.Errorf("open the signal topic: %w", err)
		}
	}
	records, err := n.topic.consumer.TryPoll()
	if err != nil {
		// Capture goes on while the signal topic is unavailable.
		n.emitter.task.WarnOnce("the signal topic cannot be read; signal.kafka.topic names it", "error", err.Error())
	}
	for r := range records.All() {
		n.state.NextSignal = r.Offset + 1
		n.modified()
		if string(r.Key) != c.TopicPrefix {
			level := slog.LevelInfo // connectors may share the topic
			if len(r.Key) == 0 {
				level = slog.LevelWarn
			}
			n.emitter.log.Log(ctx, level, "a signal is ignored because its key is not topic.prefix", "offset", r.Offset, "key", string(r.Key[:min(len(r.Key), 100)]))
			continue
		}
		var s struct {
			ID, Type string
			Data     json.RawMessage
		}
		if err := json.Unmarshal(r.Value, &s); err != nil {
			n.emitter.log.Error("a signal is ignored because it is not valid JSON", "offset", r.Offset, "error", err)
			continue
		}
		n.receive(s.ID, s.Type, string(s.Data))
	}
	return nil
}

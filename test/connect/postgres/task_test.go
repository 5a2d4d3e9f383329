package postgres

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/connectors/cdc/postgres"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/test/kit"
)

// task runs the connector without a worker. Its records and offsets outlive restarts.
type task struct {
	connectortest.Source
	t      *testing.T
	db     *kit.Database
	config map[string]string
	source connect.Source
	cancel func()
	log    testwait.Log
}

func newTask(t *testing.T, db *kit.Database, config map[string]string) *task {
	k := &task{t: t, db: db, config: maps.Clone(config)}
	k.Logger = slog.New(slog.NewTextHandler(&k.log, nil))
	t.Cleanup(k.stop)
	return k
}

// run creates a database and starts a task for it.
func run(t *testing.T, db *kit.Database, statements string, settings ...string) *task {
	t.Helper()
	k := newTask(t, db, newDatabase(t, db, statements, settings...))
	k.start()
	return k
}

// open stops the running task, if there is one, and opens another.
func (k *task) open() (err error) {
	k.t.Helper()
	k.stop()
	var ctx context.Context
	ctx, k.cancel = context.WithCancel(context.Background())
	k.source, err = k.Open(ctx, connectortest.New[connect.SourceConnector](k.t, postgres.Plugins(), "PostgresConnector", k.config))
	return err
}

func (k *task) start() {
	k.t.Helper()
	if err := k.open(); err != nil {
		k.t.Fatal(err)
	}
}

func (k *task) stop() {
	if k.cancel != nil {
		k.cancel()
	}
	if k.source != nil {
		if err := k.source.Close(); err != nil {
			k.t.Error(err)
		}
	}
	k.source = nil
}

func (k *task) sql(format string, args ...any) string {
	k.t.Helper()
	return sql(k.t, k.db, k.config, fmt.Sprintf(format, args...))
}

func (k *task) until(done func() bool) {
	k.t.Helper()
	if err := k.PollUntil(k.t.Context(), k.source, done); err != nil {
		k.t.Fatalf("after %d records: %v\n%s", len(k.Records), err, &k.log)
	}
}

func (k *task) untilRecords(n int) {
	k.t.Helper()
	k.until(func() bool { return len(k.Records) >= n })
}

// untilLast polls until the summary of a new record is the given one.
func (k *task) untilLast(want string) {
	k.t.Helper()
	seen := len(k.Records)
	k.until(func() bool {
		for ; seen < len(k.Records); seen++ {
			if summary(k.Records[seen]) == want {
				return true
			}
		}
		return false
	})
}

// untilStreaming polls until the snapshot is complete and the slot is being read.
func (k *task) untilStreaming() {
	k.t.Helper()
	before := strings.Count(k.log.String(), "following the log")
	k.until(func() bool { return strings.Count(k.log.String(), "following the log") > before })
}

// failure polls until the task fails.
func (k *task) failure() error {
	return k.PollUntil(k.t.Context(), k.source, func() bool { return false })
}

func (k *task) offset() connect.Position { return k.Marks[len(k.Marks)-1].Offset }

// field follows a path of field names.
func field(v connect.Value, path ...string) connect.Value {
	for _, name := range path {
		v, _ = v.Get(name)
	}
	return v
}

// summary is such as "t c 1 x" for an insert of (1, 'x') into t, and shows a delete's old row.
func summary(r connect.Record) string {
	parts := []string{r.Topic[strings.LastIndexByte(r.Topic, '.')+1:]}
	if r.Value.IsNull() {
		return parts[0] + " tombstone"
	}
	parts = append(parts, field(r.Value, "op").Text()+field(r.Value, "status").Text())
	for _, v := range append(field(r.Value, "after").Elements(), field(r.Value, "message").Elements()...) {
		parts = append(parts, show(v))
	}
	if parts[1] == "d" {
		parts = append(parts, show(field(r.Value, "before").Elements()[0]))
	}
	return strings.Join(parts, " ")
}

func show(v connect.Value) string {
	switch {
	case v.IsNull():
		return "NULL"
	case v.Type() <= connect.Int64:
		return fmt.Sprint(v.Int())
	case v.Type() == connect.String || v.Type() == connect.Bytes:
		return v.Text()
	}
	return v.Type().String()
}

func summaries(records []connect.Record) string {
	var lines []string
	for _, r := range records {
		lines = append(lines, summary(r))
	}
	return strings.Join(lines, "; ")
}

func (k *task) expect(want string) {
	k.t.Helper()
	k.untilRecords(strings.Count(want, ";") + 1)
	if got := summaries(k.Records); got != want {
		k.t.Fatalf("got  %s\nwant %s", got, want)
	}
}

func compare(t *testing.T, got, want string) {
	t.Helper()
	a := strings.Split(got, "\n")
	b := strings.Split(want, "\n")
	for i := range min(len(a), len(b)) {
		// The hash of a schema differs if one of the lines after it does.
		if a[i] != b[i] && !strings.HasPrefix(a[i], "<") {
			t.Fatalf("line %d:\ngot  %s\nwant %s", i+1, a[i], b[i])
		}
	}
	if got != want {
		t.Fatalf("got:\n%s\nwant:\n%s", got, want)
	}
}

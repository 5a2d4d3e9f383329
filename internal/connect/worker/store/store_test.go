package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/connect/worker/assign"
)

func quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }

func raw(key, value string) Record { return Record{Key: key, Value: []byte(value)} }

func replay(log *slog.Logger, records []Record) *Configs {
	c := NewConfigs(log)
	for offset, r := range records {
		c.Apply(int64(offset), r)
	}
	return c
}

func parts(version string, count int) (tasks []map[string]string) {
	for range count {
		tasks = append(tasks, map[string]string{"v": version})
	}
	return tasks
}

func TestRecordsHaveApacheKafkasFormats(t *testing.T) {
	records := slices.Concat(
		[]Record{ConnectorRecord("a", map[string]string{"k": "v"})}, TaskRecords("a", []map[string]string{nil}),
		[]Record{TargetRecord("a", Stopped), FencingRecord("a", 3), Restart{
			Connector:    "a",
			IncludeTasks: true,
			OnlyFailed:   false,
		}.Record(), LogLevel{Logger: "root", Level: "INFO"}.Record(),
			SessionKey{Key: []byte("key"), Algorithm: "HmacSHA256", Created: time.UnixMilli(5)}.Record(),
			Status{
				State:      "RUNNING",
				Trace:      "",
				WorkerID:   "h:1",
				Generation: 4,
				Version:    "1.0",
			}.record(assign.Connector("a")), Status{
				State:      "FAILED",
				Trace:      "why",
				WorkerID:   "h:1",
				Generation: 4,
				Version:    "1.0",
			}.record(assign.Job{Connector: "a"})},
		DeleteRecords("a"))
	s := NewStatuses(quiet())
	s.UseTopic(assign.Job{Connector: "a", Task: 1}, "", "t", time.UnixMilli(5))
	var got strings.Builder
	for _, r := range append(records, flush(t, s)...) {
		fmt.Fprintf(&got, "%s=%s\n", r.Key, r.Value)
	}
	const want = `connector-a={"properties":{"k":"v"}}
task-a-0={"properties":{}}
commit-a={"tasks":1}
target-state-a={"state":"PAUSED","state.v2":"STOPPED"}
tasks-fencing-a={"task-count":3}
restart-connector-a={"include-tasks":true,"only-failed":false}
logger-cluster-root={"level":"INFO"}
session-key={"key":"a2V5","algorithm":"HmacSHA256","creation-timestamp":5}
status-connector-a={"state":"RUNNING","trace":null,"worker_id":"h:1","generation":4,"version":"1.0"}
status-task-a-0={"state":"FAILED","trace":"why","worker_id":"h:1","generation":4,"version":"1.0"}
connector-a=
target-state-a=
status-topic-t:connector-a={"topic":{"name":"t","connector":"a","task":1,"discoverTimestamp":5}}
`
	if got.String() != want {
		t.Errorf("got\n%s", got.String())
	}
}

func TestReplay(t *testing.T) {
	connector := []Record{ConnectorRecord("a", nil)}
	v1 := TaskRecords("a", parts("1", 2))
	v2 := TaskRecords("a", parts("2", 2))
	fenced := []Record{FencingRecord("a", 2)}
	for name, test := range map[string]struct {
		records []Record
		want    string
	}{
		"committed":           {slices.Concat(connector, v1), "STARTED [map[v:1] map[v:1]] current unfenced"},
		"uncommitted":         {slices.Concat(connector, v1, fenced, v2[:2]), "STARTED [map[v:1] map[v:1]] current unfinished"},
		"compacted task":      {slices.Concat(connector, v1[1:], v2[:1]), "STARTED [] unfinished unfenced"},
		"reconfigured":        {slices.Concat(connector, v1, fenced, connector), "STARTED [map[v:1] map[v:1]]"},
		"tasks of a deletion": {slices.Concat(v1, connector), "STARTED []"},
		"created again":       {slices.Concat(connector, v1, []Record{TargetRecord("a", Paused)}, DeleteRecords("a"), connector), "STARTED []"},
		"initial state":       {slices.Concat([]Record{TargetRecord("a", Stopped)}, connector), "STOPPED []"},
		"old target state":    {slices.Concat(connector, []Record{raw("target-state-a", `{"state":"PAUSED"}`)}), "PAUSED []"},
		"planned by Java":     {slices.Concat(connector, v1[:1], []Record{raw("commit-a", `{"tasks":1}`)}), "STARTED [map[v:1]] unfenced"},
	} {
		c := replay(quiet(), test.records).Snapshot().Connectors["a"]
		got := fmt.Sprint(c.Target, " ", c.Tasks)
		for i, holds := range []bool{c.Current, c.Unfinished, !c.Fenced()} {
			if holds {
				got += []string{" current", " unfinished", " unfenced"}[i]
			}
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

// Invariant 3: if a reader of all records finds nothing to plan, a reader of the compacted topic
// has the same tasks.
func TestCompactionChangesNothingThatRuns(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		var log []Record
		for step := range 12 {
			tasks := TaskRecords("a", parts(fmt.Sprint(step), r.IntN(4)))
			c := replay(quiet(), log).Snapshot().Connectors["a"]
			switch choice := r.IntN(8); {
			case c == nil || choice == 0:
				log = append(log, ConnectorRecord("a", parts(fmt.Sprint(step), 1)[0]))
			case choice == 1:
				log = append(log, DeleteRecords("a")...)
			case choice == 2:
				log = append(log, tasks[:r.IntN(len(tasks))]...) // The leader was killed.
			case choice == 3:
				log = append(log, FencingRecord("a", len(c.Tasks)))
			default:
				log = append(log, tasks...)
			}
		}
		compacted := NewConfigs(quiet())
		cleaned := r.IntN(len(log) + 1)
		for i, record := range log {
			if i >= cleaned || (record.Value != nil && !slices.ContainsFunc(log[i+1:cleaned], func(later Record) bool { return later.Key == record.Key })) {
				compacted.Apply(int64(i), record)
			}
		}
		whole := replay(quiet(), log).Snapshot().Connectors["a"]
		got := compacted.Snapshot().Connectors["a"]
		switch {
		case whole == nil || got == nil:
			if whole != got {
				t.Fatalf("seed %d: %+v, want %+v", seed, got, whole)
			}
		case got.Current || (whole.Current && !whole.Unfinished):
			if got.Current != whole.Current || !reflect.DeepEqual(got.Tasks, whole.Tasks) || got.FencedCount != whole.FencedCount || got.Fenced() != whole.Fenced() {
				t.Fatalf("seed %d: %+v, want %+v", seed, got, whole)
			}
		}
	}
}

func badRecords() []Record {
	return []Record{
		raw("", "{}"), raw("other", "{}"), raw("connector-a", "secret"), raw("connector-a", `{"properties":{"k":["secret"]}}`), raw("connector-a", "null"),
		raw("connector-"+strings.Repeat("a", 1<<15), `{"properties":{}}`), raw("task-a", `{"properties":{}}`), raw("task-a-x", `{"properties":{}}`),
		raw("commit-a", `{}`), raw("commit-a", `{"tasks":-1}`), raw("commit-a", `{"tasks":2147483647}`), raw("tasks-fencing-a", `{"task-count":1e9}`),
		raw("target-state-a", `{"state":"secret"}`), raw("session-key", `{"key":"secret!"}`), raw("logger-cluster-a", `{}`), raw("restart-connector-a", `[]`),
		raw("status-connector-a", `{"state":"secret"}`), raw("status-task-a", `{"state":"RUNNING"}`), raw("status-topic-t", `{}`),
	}
}

func TestBadRecordsAreLoggedAndSkipped(t *testing.T) {
	good := append([]Record{ConnectorRecord("a", nil)}, TaskRecords("a", parts("1", 1))...)
	for _, bad := range badRecords() {
		var lines bytes.Buffer
		log := slog.New(slog.NewTextHandler(&lines, nil))
		c := replay(log, append(slices.Clone(good), bad))
		s := NewStatuses(log)
		s.Apply(0, bad)
		if !reflect.DeepEqual(c.Snapshot().Connectors, replay(log, good).Snapshot().Connectors) || len(c.TakeRequests())+len(s.read)+len(s.topics) > 0 {
			t.Errorf("%.40s=%s has changed the state", bad.Key, bad.Value)
		}
		if text := lines.String(); strings.Count(text, "\n") != 2 || strings.Contains(text, "secret") {
			t.Errorf("%.40s=%s: the log is %s", bad.Key, bad.Value, text)
		}
	}
}

func flush(t *testing.T, s *Statuses) (written []Record) {
	if err := s.Flush(t.Context(), InMemory(func(_ int64, r Record) { written = append(written, r) })); err != nil {
		t.Fatal(err)
	}
	return written
}

func TestLateStatusesDoNotWin(t *testing.T) {
	job := assign.Job{Connector: "a"}
	mine := Status{State: "RUNNING", WorkerID: "me", Generation: 5}
	from := func(state string, generation int32) Record {
		return Status{State: state, WorkerID: "other", Generation: generation}.record(job)
	}
	release := func(s *Statuses) { s.Release(job, 6) }
	for name, test := range map[string]struct {
		read Record
		then func(*Statuses)
		want []Record
	}{
		"own status":           {read: mine.record(job)},
		"release by the last":  {read: from(Unassigned, 5), want: []Record{mine.record(job)}},
		"report of a zombie":   {read: from("FAILED", 4), want: []Record{mine.record(job)}},
		"late tombstone":       {read: Record{Key: statusKey(job)}, want: []Record{mine.record(job)}},
		"report of the next":   {read: from("RUNNING", 6)},
		"release after theirs": {read: from("RUNNING", 6), then: release},
		"release":              {read: mine.record(job), then: release, want: []Record{Status{State: Unassigned, WorkerID: "me", Generation: 6}.record(job)}},
		"prune":                {read: mine.record(job), then: func(s *Statuses) { s.Prune(&Snapshot{}) }, want: []Record{{Key: statusKey(job)}}},
	} {
		s := NewStatuses(quiet())
		s.Put(job, mine)
		flush(t, s)
		s.Apply(0, test.read)
		if test.then != nil {
			test.then(s)
		}
		if got := flush(t, s); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: wrote %s, want %s", name, got, test.want)
		}
	}
}

type failingLog struct {
	Log
	during func()
}

func (l failingLog) Append(context.Context, ...Record) error {
	l.during()
	return errors.New("no broker")
}

func TestFailedWriteIsRepeatedUnlessSuperseded(t *testing.T) {
	s := NewStatuses(quiet())
	a := assign.Connector("a")
	b := assign.Connector("b")
	s.Put(a, Status{State: "RUNNING"})
	s.Put(b, Status{State: "RUNNING"})
	if s.Flush(t.Context(), failingLog{Log: InMemory(nil), during: func() { s.Put(b, Status{State: "FAILED", Trace: strings.Repeat("é", 1<<20)}) }}) == nil {
		t.Fatal("Flush has succeeded")
	}
	reader := NewStatuses(quiet())
	for _, r := range flush(t, s) {
		reader.Apply(0, r)
	}
	if reader.Get(a).State != "RUNNING" || reader.Get(b).State != "FAILED" || len(reader.Get(b).Trace) != maxTraceBytes {
		t.Errorf("a is %s and b is %s", reader.Get(a).State, reader.Get(b).State)
	}
}

func FuzzApply(f *testing.F) {
	prefix := append([]Record{ConnectorRecord("a", nil)}, TaskRecords("a", parts("1", 2))[:2]...)
	for _, r := range slices.Concat(badRecords()[6:], prefix, []Record{raw("commit-a", `{"tasks":2}`), raw("status-topic-t:connector-a", `{"topic":{}}`)}) {
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		r := Record{Key: key, Value: value}
		snapshot := replay(quiet(), append(slices.Clone(prefix), r)).Snapshot()
		for _, job := range snapshot.Jobs() {
			if c := snapshot.Connectors[job.Connector]; c.Config == nil || (job.IsTask() && c.Tasks[job.Task] == nil) {
				t.Errorf("%v has no configuration", job)
			}
		}
		s := NewStatuses(quiet())
		s.Apply(0, r)
		s.Prune(&Snapshot{})
		for _, tombstone := range flush(t, s) {
			s.Apply(1, tombstone)
		}
		if len(s.read)+len(s.topics) > 0 {
			t.Errorf("the status of %q cannot be deleted", key)
		}
	})
}

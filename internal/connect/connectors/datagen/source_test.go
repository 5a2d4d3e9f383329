package datagen

import (
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/convert/codec"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func properties(settings ...string) map[string]string {
	p := map[string]string{"kafka.topic": "out", "max.interval": "0"}
	for _, setting := range settings {
		key, value, _ := strings.Cut(setting, "=")
		p[key] = value
	}
	return p
}

func open(t *testing.T, worker *connectortest.Source, settings ...string) (connect.Source, error) {
	t.Helper()
	return worker.Open(t.Context(), connectortest.New[connect.SourceConnector](t, Plugins(), "DatagenConnector", properties(settings...)))
}

// runTo runs a task until it has produced count records in all its runs.
func runTo(t *testing.T, worker *connectortest.Source, count int, settings ...string) {
	t.Helper()
	task, err := open(t, worker, append(settings, fmt.Sprint("iterations=", count))...)
	must(t, err)
	must(t, worker.PollUntil(t.Context(), task, func() bool { return len(worker.Records) >= count }))
	must(t, task.Close())
	worker.Commit()
}

func headers(r connect.Record) (text string) {
	for _, h := range r.Headers {
		text += fmt.Sprintf("%s=%d:%v ", h.Key, h.Value.Int(), h.Value.Schema().Type())
	}
	return text
}

// sameValue is Value.Equal, but ignores the order of a map's entries.
func sameValue(a, b connect.Value) bool {
	if a.Type() != connect.Map || a.Len() != b.Len() {
		return a.Equal(b)
	}
	for entry := range slices.Chunk(a.Elements(), 2) {
		if other, _ := b.Get(entry[0].Text()); !other.Equal(entry[1]) {
			return false
		}
	}
	return true
}

// test/connect/datagen checks that testdata/java.txt is what avro-random-generator gives. Each record
// here comes from a new task, which resumes from the offset of the one before.
func TestRecordsAndSeedsEqualThoseOfJava(t *testing.T) {
	recorded, err := os.ReadFile("testdata/java.txt")
	must(t, err)
	workers := map[string]*connectortest.Source{}
	for line := range strings.Lines(string(recorded)) {
		var file, digits string
		var task int
		var seed int64
		_, err := fmt.Sscan(line, &file, &task, &seed, &digits)
		must(t, err)
		run := fmt.Sprint(file, " of task ", task)
		if workers[run] == nil {
			workers[run] = &connectortest.Source{Index: task, Count: 3}
		}
		worker := workers[run]
		n := len(worker.Records)
		runTo(t, worker, n+1, "schema.filename=testdata/"+file, "random.seed=7")
		want := decode(t, "testdata/"+file, digits)
		for i, got := range worker.Records[n].Value.Elements() {
			if !sameValue(got, want.Elements()[i]) {
				t.Errorf("%s, record %d: field %s differs", run, n, want.Schema().Fields()[i].Name)
			}
		}
		if got := worker.Committed(connect.Position{"task.id": task})["random.seed"]; got != seed {
			t.Fatalf("%s, record %d: the seed is %v, want %d", run, n, got, seed)
		}
	}
	if len(workers) != 4 {
		t.Errorf("the recording has %d runs", len(workers))
	}
}

func decode(t *testing.T, schemaFile, digits string) connect.Value {
	text, err := os.ReadFile(schemaFile)
	must(t, err)
	reader, err := newReader(string(text))
	must(t, err)
	data, err := hex.DecodeString(digits)
	must(t, err)
	value, _, err := reader.Decode(new(codec.Builder), data)
	must(t, err)
	return value
}

func TestResumesExactlyAtEachMark(t *testing.T) {
	settings := []string{"schema.filename=testdata/annotations.avsc", "random.seed=1"}
	var whole, crashed connectortest.Source
	runTo(t, &whole, 30, settings...)
	for count := 5; count <= 30; count += 5 {
		runTo(t, &crashed, count, settings...)
		marks := len(crashed.Marks)
		runTo(t, &crashed, count+3, settings...)
		crashed.Crash(marks)
	}
	if len(crashed.Records) != 30 {
		t.Fatalf("%d records precede the last mark", len(crashed.Records))
	}
	for i, r := range crashed.Records {
		want := fmt.Sprintf("task.generation=%d:INT64 task.id=0:INT64 current.iteration=%d:INT64 ", i/5, i)
		if !r.Value.Equal(whole.Records[i].Value) || headers(r) != want {
			t.Fatalf("record %d differs from that of an uninterrupted task; its headers are %s", i, headers(r))
		}
	}
}

func TestContinuesAnOffsetOfTheJavaConnector(t *testing.T) {
	var worker connectortest.Source
	partition := connect.Position{"task.id": 0}
	worker.SetOffset(partition, connect.Position{"task.generation": 3, "current.iteration": 41, "random.seed": -5})
	task, err := open(t, &worker, "quickstart=ORDERS", "iterations=42")
	must(t, err)
	must(t, worker.PollUntil(t.Context(), task, func() bool { return len(worker.Marks) > 0 }))
	worker.Commit()
	r := worker.Records[0]
	if r.Topic != "out" || r.Key.Int() != 41 || headers(r) != "task.generation=3:INT64 task.id=0:INT64 current.iteration=41:INT64 " {
		t.Errorf("the record has the key %d and the headers %s", r.Key.Int(), headers(r))
	}
	if offset := worker.Committed(partition); len(offset) != 3 || offset["task.generation"] != int64(4) || offset["current.iteration"] != int64(42) {
		t.Errorf("the offset is %v", offset)
	}
	worker.SetOffset(partition, connect.Position{"task.generation": 3, "current.iteration": "41", "random.seed": 1})
	if _, err := open(t, &worker, "quickstart=orders"); !connect.IsFatal(err) || !strings.Contains(err.Error(), "current.iteration") {
		t.Errorf("with an invalid offset: %v", err)
	}
}

func TestTasksHaveTheirOwnRecordsAndOffsets(t *testing.T) {
	plan, err := connectortest.New[connect.Planner](t, Plugins(), "DatagenConnector", properties("quickstart=users")).Plan(t.Context(), 3)
	if err != nil || len(plan.Tasks) != 3 {
		t.Fatalf("the plan is %v, %v", plan, err)
	}
	seen := map[int64]bool{}
	for id := range 3 {
		worker := connectortest.Source{Index: id, Count: 3}
		runTo(t, &worker, 1, "quickstart=users", "random.seed=1")
		seen[worker.Records[0].Value.Elements()[0].Int()] = true
		if worker.Committed(connect.Position{"task.id": id}) == nil {
			t.Errorf("task %d has marked %v", id, worker.Marks)
		}
	}
	if len(seen) != 3 {
		t.Errorf("three tasks made %d different records", len(seen))
	}
}

func TestStopsAfterIterations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var worker connectortest.Source
		for range 2 {
			task, err := open(t, &worker, "quickstart=users", "iterations=7")
			must(t, err)
			for range 3 {
				must(t, worker.Poll(t.Context(), task))
			}
			worker.Commit()
		}
		if len(worker.Records) != 7 {
			t.Errorf("two runs made %d records", len(worker.Records))
		}
	})
}

func TestPausesLastForSeveralPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var worker connectortest.Source
		task, err := open(t, &worker, "quickstart=users", "max.interval=4000")
		must(t, err)
		for end := time.Now().Add(1000 * time.Second); time.Now().Before(end); {
			began := time.Now()
			must(t, worker.Poll(t.Context(), task))
			if took := time.Since(began); took > time.Second {
				t.Fatalf("Poll took %v", took)
			}
		}
		// The mean is 500, with a standard deviation of 13.
		if n := len(worker.Records); n < 400 || n > 600 || worker.Marks[len(worker.Marks)-1].Records != n {
			t.Errorf("%d records in 1000 s", n)
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		began := time.Now()
		must(t, worker.Poll(ended, task))
		if time.Since(began) > 0 {
			t.Error("Poll waited after its context had ended")
		}
	})
}

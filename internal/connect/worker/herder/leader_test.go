package herder

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"log/slog"
	"math"
	"net/http"
	"reflect"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/connect/worker/store"
)

var errBroken = errors.New("broken")

// laggingLog is a config topic whose records are applied only when it is read to its end.
type laggingLog struct {
	store.Log
	unread []store.Record
	// broken is the name of the call that fails.
	broken string
	claims int
}

func (l *laggingLog) call(name string) error {
	if l.broken == name {
		return errBroken
	}
	return nil
}

func (l *laggingLog) Claim(context.Context) error {
	l.claims++
	return l.call("Claim")
}

func (l *laggingLog) Append(_ context.Context, records ...store.Record) error {
	if l.broken != "Append" {
		l.unread = append(l.unread, records...)
	}
	return l.call("Append")
}

func (l *laggingLog) ReadToEnd(ctx context.Context) error {
	if err := l.call("ReadToEnd"); err != nil {
		return err
	}
	records := l.unread
	l.unread = nil
	return l.Log.Append(ctx, records...)
}

// brokenRunner fails the same calls as its log. An alteration of offsets calls during.
type brokenRunner struct {
	fakeRunner
	topic  *laggingLog
	during func([]Offset)
}

func (r *brokenRunner) FenceTasks(ctx context.Context, config map[string]string, count int) error {
	return errors.Join(r.fakeRunner.FenceTasks(ctx, config, count), r.topic.call("FenceTasks"))
}

func (r *brokenRunner) AlterOffsets(_ context.Context, _ map[string]string, offsets []Offset) (string, error) {
	r.during(offsets)
	return "", r.topic.call("AlterOffsets")
}

// idleLeader returns a leader without a loop and without brokers. It has yet to read the connector
// "a", which had two fenced tasks, and the later records.
func idleLeader(t *testing.T, later ...store.Record) (*worker, *laggingLog, *brokenRunner) {
	group := testGroup()
	group.ExactlyOnce = "enabled"
	log := &laggingLog{unread: slices.Concat([]store.Record{store.ConnectorRecord("a", configOf("a", 2))},
		store.TaskRecords("a", []map[string]string{{"part": "0"}, {"part": "1"}}), []store.Record{store.FencingRecord("a", 2)}, later)}
	runner := &brokenRunner{world: &world{t: t}, topic: log}
	h, err := New(Config{Runner: runner, URL: "http://127.0.0.1:1", Group: group, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	w := h.(*worker)
	log.Log = store.InMemory(w.configs.Apply)
	w.configLog = log
	w.life = t.Context()
	w.view = view{open: true, stable: true, term: 1, signed: true, configOffset: math.MaxInt64}
	return w, log, runner
}

var (
	stopRecord = store.TargetRecord("a", store.Stopped)
	noTasks    = store.TaskRecords("a", nil)[0]
)

func TestOffsetsChangeOnlyAfterEveryTaskIsGoneAndFenced(t *testing.T) {
	change := []Offset{{Partition: map[string]any{"p": 1}}}
	for name, test := range map[string]struct {
		records []store.Record
		broken  string
		behind  bool
		altered bool
	}{
		"stopped":             {records: []store.Record{stopRecord, noTasks}, altered: true},
		"no tasks yet":        {records: []store.Record{noTasks}},
		"tasks still exist":   {records: []store.Record{stopRecord}},
		"no rebalance yet":    {records: []store.Record{stopRecord, noTasks}, behind: true},
		"claim fails":         {records: []store.Record{stopRecord, noTasks}, broken: "Claim"},
		"read fails":          {records: []store.Record{stopRecord, noTasks}, broken: "ReadToEnd"},
		"fencing fails":       {records: []store.Record{stopRecord, noTasks}, broken: "FenceTasks"},
		"fencing not written": {records: []store.Record{stopRecord, noTasks}, broken: "Append"},
		"alteration fails":    {records: []store.Record{stopRecord, noTasks}, broken: "AlterOffsets", altered: true},
	} {
		w, log, runner := idleLeader(t, test.records...)
		log.broken = test.broken
		timeout := testwait.Limit
		if test.behind {
			w.view.configOffset = 0
			timeout = 20 * time.Millisecond
		}
		altered := false
		runner.during = func(offsets []Offset) {
			altered = reflect.DeepEqual(offsets, change)
			if w.busy["a"] == nil || !slices.Equal(runner.takeEvents(), []string{"fence 2"}) {
				t.Errorf("%s: the connector can be resumed meanwhile, or its tasks are not fenced", name)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		_, err := w.AlterOffsets(ctx, "a", change)
		cancel()
		if altered != test.altered || (err == nil) != (name == "stopped") {
			t.Errorf("%s: altered is %v (%v)", name, altered, err)
		}
	}
}

func TestLeaderClaimsTheTopicInEachTermAndDecidesOnAllOfIt(t *testing.T) {
	w, log, _ := idleLeader(t, stopRecord, noTasks)
	if _, err := w.Create(t.Context(), "a", configOf("a", 1), ""); statusOf(err) != http.StatusConflict {
		t.Errorf("creating a connector that the leader had not read yet: %v", err)
	}
	if err := w.writeTasks(t.Context(), "a", 0, []map[string]string{{}}); statusOf(err) != http.StatusConflict {
		t.Errorf("writing tasks of a stopped connector: %v", err)
	}
	before := w.configs.Snapshot().Connectors["a"]
	w.view.term++
	if _, err := w.Patch(t.Context(), "a", map[string]*string{"color": new("red")}); err != nil || log.claims != 2 {
		t.Errorf("%d claims in two terms (%v)", log.claims, err)
	}
	if after := w.configs.Snapshot().Connectors["a"]; after.Target != store.Stopped || after.Config["color"] != "red" || before.Config["color"] != "" {
		t.Errorf("the patch has changed %+v to %+v", before, after)
	}
}

func TestTaskIsNotCurrentOrFencedWithoutEvidence(t *testing.T) {
	t.Parallel()
	w, log, _ := idleLeader(t, store.TargetRecord("a", store.Paused), store.TaskRecords("a", []map[string]string{{"part": "0"}})[0], store.TaskRecords("a", make([]map[string]string, 1))[1])
	if err := log.ReadToEnd(t.Context()); err != nil {
		t.Fatal(err)
	}
	c := w.configs.Snapshot().Connectors["a"]
	spec := newJob(w, firstTask, c).taskSpec(c)
	if !spec.Paused || spec.Config["part"] != "0" || c.Config["part"] != "" {
		t.Errorf("the task has %+v, and the connector %v", spec, c.Config)
	}
	log.broken = "FenceTasks"
	if spec.Current(t.Context()) != nil || spec.Fence(t.Context()) == nil {
		t.Error("the task is not current, or may produce beside tasks that are not fenced")
	}
	log.broken = "ReadToEnd"
	if spec.Current(t.Context()) == nil {
		t.Error("the task is current although the config topic cannot be read")
	}
	log.broken = ""
	log.unread = []store.Record{noTasks}
	if spec.Current(t.Context()) == nil {
		t.Error("the task is current although the config topic has replaced it")
	}
}

func TestSignatureCoversTheBodyWithARandomKey(t *testing.T) {
	w, log, _ := idleLeader(t)
	log.unread = w.nextKey(w.view, new(store.Snapshot))
	if err := log.ReadToEnd(t.Context()); err != nil {
		t.Fatal(err)
	}
	key := w.configs.Snapshot().SessionKey.Key
	if bytes.Equal(key, make([]byte, len(key))) {
		t.Errorf("the key is %x", key)
	}
	header := http.Header{}
	header.Set(algorithmHeader, defaultAlgorithm)
	header.Set(signatureHeader, base64.StdEncoding.EncodeToString(sign(defaultAlgorithm, key, []byte("signed"))))
	for body, valid := range map[string]bool{"signed": true, "other": false} {
		if err := w.verify(SignedRequest{Header: header, Body: []byte(body)}); (err == nil) != valid {
			t.Errorf("the body %q: %v", body, err)
		}
	}
}

func TestEagerWorkerGivesUpAllJobsBeforeItJoins(t *testing.T) {
	w, _, _ := idleLeader(t)
	l := newLoop(w)
	l.eager = true
	l.owned[firstTask] = true
	if err := l.handleEvent(groupmember.Rebalance{}); err != nil || len(l.owned) > 0 {
		t.Errorf("the worker owns %v (%v)", l.owned, err)
	}
}

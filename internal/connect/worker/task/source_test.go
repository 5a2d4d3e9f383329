package task

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/serde"
)

func bothModes(t *testing.T, test func(*testing.T, *world)) {
	t.Parallel()
	for _, exactlyOnce := range []bool{false, true} {
		t.Run(fmt.Sprint("exactlyOnce=", exactlyOnce), func(t *testing.T) { test(t, newWorld(t, exactlyOnce)) })
	}
}

func TestSourceResumesFromItsOffsets(t *testing.T) {
	bothModes(t, func(t *testing.T, w *world) {
		w.poll = emit("a", "b")
		task := w.start(sourceConfig())
		w.awaitOffset(sourceConfig(), "2")
		task.Stop()
		w.poll = emit("a", "b", "c")
		task = w.start(sourceConfig())
		w.awaitOffset(sourceConfig(), "3")
		task.Stop()
		_, err := w.runner.AlterOffsets(t.Context(), sourceConfig(), []Offset{{onlyPartition, map[string]any{"next": 1}}})
		must(t, err)
		task = w.start(sourceConfig())
		w.awaitValues("data", "a b c b c")
		task.Stop()
		_, err = w.runner.ResetOffsets(t.Context(), sourceConfig())
		must(t, err)
		if got := w.offset(sourceConfig()); got != "" || !w.used["data"] {
			t.Errorf("offsets after a reset: %q; topics in use: %v", got, w.used)
		}
	})
}

func TestNoOffsetPassesAnUndeliveredRecord(t *testing.T) {
	for bad, cause := range map[string]string{"poison": "not digestible", strings.Repeat("x", 2<<20): "max.request.size"} {
		t.Run(cause, func(t *testing.T) {
			bothModes(t, func(t *testing.T, w *world) {
				w.poll = emit("a", bad, "c")
				w.start(sourceConfig())
				w.awaitStatus(Failed, cause)
				if got := w.offset(sourceConfig()); got != "" && got != "1" {
					t.Errorf("the offset is %s", got)
				}
			})
		})
	}
}

func TestSourceSkipsWhatItTolerates(t *testing.T) {
	w := newWorld(t, false)
	w.poll = emit("a", "poison", strings.Repeat("x", 2<<20), "flaky", "outage", "z")
	config := sourceConfig("errors.tolerance=all", "errors.retry.timeout=60000", "errors.retry.delay.max.ms=1")
	w.start(config)
	w.awaitStatus(Restarting, "unavailable")
	w.awaitOffset(config, "4")
	w.awaitValues("data", "a flaky")
}

func TestTransactionsEndOnlyAtMarks(t *testing.T) {
	w := newWorld(t, true)
	var polls atomic.Int64
	// A mark covers three records, a poll has two, and every fifth poll fails.
	w.poll = func(_ context.Context, _ connect.SourceTask, next *int64, b connect.Batch) error {
		if polls.Add(1)%5 == 0 && *next < 12 {
			return errors.New("connection lost")
		}
		for i := 0; i < 2 && *next < 12; i++ {
			err := add(b, strconv.FormatInt(*next, 10))
			*next++
			if err == nil && *next%3 == 0 {
				err = b.Mark(onlyPartition, connect.Position{"next": *next})
			}
			if err != nil {
				return err
			}
		}
		return nil
	}
	w.start(sourceConfig())
	w.awaitStatus(Restarting, "connection lost")
	w.awaitStatus(Running)
	w.awaitValues("data", "0 1 2 3 4 5 6 7 8 9 10 11")
}

func TestFencedSourceCommitsNothing(t *testing.T) {
	w := newWorld(t, true)
	added := make(chan struct{})
	fenced := make(chan struct{})
	var woken atomic.Bool
	w.poll = func(ctx context.Context, task connect.SourceTask, next *int64, b connect.Batch) error {
		if woken.Swap(true) {
			return emit("a", "b")(ctx, task, next, b)
		}
		err := add(b, "zombie")
		close(added)
		<-fenced
		return errors.Join(err, b.Mark(onlyPartition, connect.Position{"next": 1}))
	}
	w.start(sourceConfig())
	<-added
	must(t, w.runner.FenceTasks(t.Context(), sourceConfig(), 1))
	close(fenced)
	w.awaitStatus(Restarting)
	w.awaitValues("data", "a b")
}

func TestSourceMayReuseItsBuffers(t *testing.T) {
	bothModes(t, func(t *testing.T, w *world) {
		const count = 5000
		var acknowledged atomic.Int64
		var buffer []byte
		text := func(n int64) string { return strings.Repeat(fmt.Sprint(n, ";"), int(n%50)) }
		w.poll = func(_ context.Context, _ connect.SourceTask, next *int64, b connect.Batch) error {
			for end := min(*next+700, count); *next < end; *next++ {
				n := *next
				buffer = append(buffer[:0], text(n)...)
				v := connect.TextValue(buffer)
				record := connect.Record{Topic: "data", Value: v, Headers: []connect.Header{{Key: v.Text(), Value: v}, {Key: "null"}}}
				if err := b.AddThen(&record, func(client.RecordMetadata) { acknowledged.Add(1) }); err != nil {
					return err
				}
			}
			return b.Mark(onlyPartition, connect.Position{"next": *next})
		}
		w.start(sourceConfig())
		w.await("acknowledgements", func() bool { return acknowledged.Load() == count && len(w.read("data")) == count })
		for i, r := range w.read("data") {
			want := text(int64(i))
			if r.Key != nil || r.Value == nil || string(r.Value) != want || r.Headers[0].Key != want || string(r.Headers[0].Value) != want || r.Headers[1].Value != nil {
				t.Fatalf("record %d is %+v", i, r)
			}
		}
	})
}

func TestSourceCreatesTopicsAndKeepsOwnOffsets(t *testing.T) {
	bothModes(t, func(t *testing.T, w *world) {
		w.poll = emit("a")
		task := w.start(sourceConfig())
		w.awaitOffset(sourceConfig(), "1")
		task.Stop()
		w.poll = func(_ context.Context, _ connect.SourceTask, next *int64, b connect.Batch) error {
			if *next != 1 {
				return nil
			}
			*next++
			return errors.Join(b.Add(&connect.Record{Topic: "big-1"}), b.Add(&connect.Record{Topic: "big-not"}), b.Mark(onlyPartition, connect.Position{"next": *next}))
		}
		config := sourceConfig("offsets.storage.topic=own", "topic.creation.default.partitions=2", "topic.creation.default.replication.factor=-1",
			"topic.creation.groups=big", "topic.creation.big.include=big-.*", "topic.creation.big.exclude=.*not", "topic.creation.big.partitions=5")
		w.start(config)
		w.awaitOffset(config, "2")
		w.awaitOffset(sourceConfig(), "2")
		must(t, w.runner.withAdmin(w.connection(), func(admin *client.Admin) error {
			topics, err := admin.DescribeTopics(t.Context(), "big-1", "big-not", "own")
			if got := fmt.Sprint(len(topics["big-1"].Partitions), len(topics["big-not"].Partitions), len(topics["own"].Partitions)); got != "5 2 2" {
				t.Errorf("partitions: %s", got)
			}
			return err
		}))
	})
}

func TestPausedSourceIsNotPolled(t *testing.T) {
	w := newWorld(t, false, "offset.flush.interval.ms=3600000")
	var polls atomic.Int64
	w.poll = func(ctx context.Context, task connect.SourceTask, next *int64, b connect.Batch) error {
		polls.Add(1)
		return emit("a")(ctx, task, next, b)
	}
	task := w.start(sourceConfig())
	w.awaitValues("data", "a")
	task.SetPaused(true)
	w.awaitStatus(Paused)
	before := polls.Load()
	if got := w.offset(sourceConfig()); got != "1" || polls.Load() != before {
		t.Errorf("offset %q, %d polls while paused", got, polls.Load()-before)
	}
	task.SetPaused(false)
	w.await("a poll", func() bool { return polls.Load() > before })
}

func TestSecretsStayHidden(t *testing.T) {
	w := newWorld(t, false)
	var log testwait.Log
	w.runner.Log = slog.New(slog.NewTextHandler(&log, nil))
	w.poll = func(_ context.Context, task connect.SourceTask, _ *int64, _ connect.Batch) error {
		task.Log().With("pin", 12345).Warn("tried hunter2", "error", errors.New("hunter2 is wrong"))
		panic("hunter2 and 12345")
	}
	w.start(sourceConfig("pin=12345", "other=${vault:x}"))
	w.awaitStatus(Failed, "panic: [hidden] and [hidden]")
	if text := log.String(); strings.Contains(text, "hunter2") || !strings.Contains(text, "pin=[hidden]") {
		t.Errorf("the log has a secret: %s", text)
	}
	report, err := w.runner.Validate(sourceConfig("number=${vault:x}"))
	must(t, err)
	if report.Err() == nil {
		t.Fatal("a word passed as a number")
	}
	for _, key := range report.Keys {
		if key.Value != nil && strings.Contains(*key.Value+strings.Join(key.Errors, ""), "hunter2") {
			t.Errorf("%s shows the secret: %v", key.Name, key.Errors)
		}
	}
}

func TestValidationNamesTheKey(t *testing.T) {
	w := newWorld(t, false, "connector.client.config.override.policy=Allowlist", "connector.client.config.override.allowlist=acks")
	for key, config := range map[string]map[string]string{
		"exactly.once.support":              sourceConfig("exactly.once.support=required"),
		"transaction.boundary":              sourceConfig("transaction.boundary=connector"),
		"producer.override.linger.ms":       sourceConfig("producer.override.linger.ms=1"),
		"producer.override.acks":            sourceConfig("producer.override.acks=many"),
		"transforms.a.type":                 sourceConfig("transforms=a", "transforms.a.type=com.example.Mine"),
		"transforms.a.predicate":            sourceConfig("transforms=a", "transforms.a.type=Drop", "transforms.a.predicate=p"),
		"transforms":                        sourceConfig("transforms=a,a", "transforms.a.type=Drop"),
		"value.converter":                   sourceConfig("value.converter=Drop"),
		"topic.creation.default.partitions": sourceConfig("topic.creation.default.replication.factor=1"),
		"topics":                            sinkConfig("errors.deadletterqueue.topic.name=data"),
		"topics.regex":                      sinkConfig("topics=", "topics.regex=("),
	} {
		report, err := w.runner.Validate(config)
		must(t, err)
		var failed []string
		for _, k := range report.Keys {
			if len(k.Errors) > 0 {
				failed = append(failed, k.Name)
			}
		}
		if len(failed) != 1 || failed[0] != key {
			t.Errorf("%s: mistakes at %v: %v", key, failed, report.Err())
		}
	}
	if _, err := w.runner.Validate(pairs("connector.class=com.example.Jar")); err == nil || !strings.Contains(err.Error(), "com.example.Jar") {
		t.Errorf("an unknown class: %v", err)
	}
	report, err := w.runner.Validate(sourceConfig("nmber=1", "value.converter.schemas.enable=false"))
	if got := strings.Join(report.Warnings, "\n"); err != nil || !strings.Contains(got, "nmber is unknown") || !strings.Contains(got, "unless value.converter is set") {
		t.Errorf("warnings: %s; %v", got, err)
	}
}

func TestRestartAverseSourceWaitsOutAnOutage(t *testing.T) {
	w := newWorld(t, false, onDemand)
	_, s := w.enterPoll("errors.retry.delay.max.ms=1")
	s.waitsOutOutages = true
	calls := 0
	must(t, s.repeat(stageValue, "c", serde.ErrUnavailable, func() error {
		calls++
		if calls < 3 {
			return serde.ErrUnavailable
		}
		return nil
	}))
	if s.repeat(stageValue, "c", errors.New("a bad record"), func() error { return nil }) == nil {
		t.Error("a fault of the record is retried")
	}
	properties := client.Properties{"delivery.timeout.ms": "2000"}
	s.removeTimeouts(properties)
	if properties["delivery.timeout.ms"] != "2147483647" || properties["max.block.ms"] != "2147483647" {
		t.Errorf("the producer's properties are %v", properties)
	}
}

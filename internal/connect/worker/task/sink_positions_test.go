package task

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/drivers/recreation"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func (w *world) withAdmin(use func(*client.Admin) error) {
	w.t.Helper()
	must(w.t, w.runner.withAdmin(w.connection(), use))
}

func (w *world) deleteBefore(offset int64) {
	w.withAdmin(func(admin *client.Admin) error {
		_, err := admin.DeleteRecords(w.t.Context(), map[client.TopicPartition]int64{data: offset})
		return err
	})
}

func (w *world) setGroupOffset(offset int64) {
	w.withAdmin(func(admin *client.Admin) error {
		return admin.AlterConsumerGroupOffsets(w.t.Context(), "connect-snk", client.Offsets{data: client.At(offset)})
	})
}

func (w *world) dataID() (id kafka.UUID) {
	w.withAdmin(func(admin *client.Admin) error {
		described, err := admin.DescribeTopics(w.t.Context(), data.Topic)
		id = described[data.Topic].ID
		return err
	})
	return id
}

// replaceData replaces the topic data by one with a configuration.
func (w *world) replaceData(configs map[string]string) {
	w.withAdmin(func(admin *client.Admin) error {
		return errors.Join(admin.DeleteTopics(w.t.Context(), data.Topic),
			admin.CreateTopics(w.t.Context(), client.NewTopic{Name: data.Topic, Partitions: 1, Configs: configs}))
	})
}

func restoredFrom(source kafka.UUID, end kafka.Offset) map[string]string {
	return testnode.RestoredConfigs(kafka.UUID{7}, offsetgap.Restore{Source: source, Shared: map[int32]kafka.Offset{0: end}})
}

// restoreUnderSink lets a sink commit a and b, and then replaces its topic. The task waits in a Flush meanwhile, since a
// real restore serves no client until the topic has its records.
func (w *world) restoreUnderSink(configs map[string]string, values ...string) {
	var restoring sync.Mutex
	flushing := make(chan struct{})
	w.flush = func(read client.Offsets) (client.Offsets, error) {
		select {
		case flushing <- struct{}{}:
			restoring.Lock()
			defer restoring.Unlock()
		default:
		}
		return read, nil
	}
	w.produce("data", 0, "a", "b")
	w.start(sinkConfig())
	w.awaitOffset(sinkConfig(), "2")
	restoring.Lock()
	defer restoring.Unlock()
	<-flushing
	w.replaceData(configs)
	w.produce("data", 0, values...)
}

func TestStoppedSinkReadsARecreatedTopicFromItsStart(t *testing.T) {
	w := newWorld(t, false)
	w.produce("data", 0, "a", "b")
	task := w.start(sinkConfig())
	w.awaitOffset(sinkConfig(), "2")
	task.Stop()
	w.recreate("data", "x", "y", "z")
	w.start(sinkConfig())
	if got := w.awaitLast(); got != "a b x y z" {
		t.Errorf("received %q", got)
	}
}

func TestRunningSinkGoesOnInARestoredTopic(t *testing.T) {
	for name, c := range map[string]struct {
		end          kafka.Offset
		values, want []string
	}{
		"behind the backup":   {end: 3, values: []string{"a", "b", "c", "z"}, want: []string{"a", "b", "c", "z"}},
		"ahead of the backup": {end: 1, values: []string{"a", "y", "z"}, want: []string{"a", "b", "y", "z"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, false)
			w.restoreUnderSink(restoredFrom(w.dataID(), c.end), c.values...)
			if got := "[" + w.awaitLast() + "]"; got != fmt.Sprint(c.want) {
				t.Errorf("received %s", got)
			}
		})
	}
}

func TestRunningSinkStopsAtACopyOfAnUnknownTopic(t *testing.T) {
	w := newWorld(t, false)
	w.restoreUnderSink(restoredFrom(kafka.UUID{9}, 2), "x", "y", "z")
	w.awaitStatus(Failed, "not known to be a copy", "at offset 2")
	if got := w.got(); got != "a b" {
		t.Errorf("received %q", got)
	}
}

func TestSinkStopsAtDeletedRecordsUntilTheUserDecides(t *testing.T) {
	w := newWorld(t, false)
	w.produce("data", 0, "a", "b", "c", "z")
	w.setGroupOffset(1)
	w.deleteBefore(3)
	for range 2 {
		task := w.start(sinkConfig())
		w.awaitStatus(Failed, "offsets 1 to 2 of data-0 were deleted", "consumer.override.auto.offset.reset")
		task.Stop()
	}
	if got, offset := w.got(), w.offset(sinkConfig()); got != "" || offset != "1" {
		t.Fatalf("received %q, with the offset %s", got, offset)
	}
	task := w.start(sinkConfig("consumer.override.auto.offset.reset=earliest"))
	w.awaitReceived("z")
	testwait.Contains(t, func() string {
		task.reporting.Lock()
		defer task.reporting.Unlock()
		return task.notice.text
	}, "offsets 1 to 2 of data-0")
}

func TestSinkStopsAtDeletedRecordsAfterTheOffsetInItsTarget(t *testing.T) {
	w := newWorld(t, false)
	w.produce("data", 0, "a", "b", "z")
	w.deleteBefore(2)
	w.open = seekTo(1)
	w.start(sinkConfig())
	w.awaitStatus(Failed, "offsets 1 to 1 of data-0 were deleted")
}

func TestSinkStopsAtDeletedRecordsOfAPartitionThatItHasWrittenNothingOf(t *testing.T) {
	for name, c := range map[string]struct{ before, after []string }{
		"empty":     {after: []string{"a", "b", "c", "z"}},
		"emptied":   {before: []string{"a"}, after: []string{"b", "c", "z"}},
		"unflushed": {before: []string{"a", "b"}, after: []string{"c", "z"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, false)
			w.flush = func(client.Offsets) (client.Offsets, error) { return nil, nil }
			start := min(len(c.before), 1)
			w.produce("data", 0, c.before...)
			w.deleteBefore(int64(start))
			task := w.start(sinkConfig())
			w.awaitOffset(sinkConfig(), fmt.Sprint(start))
			task.Stop()
			w.produce("data", 0, c.after...)
			w.deleteBefore(3)
			w.start(sinkConfig())
			w.awaitStatus(Failed, fmt.Sprintf("offsets %d to 2 of data-0 were deleted", start))
		})
	}
}

func seekTo(offset int64) func(connect.SinkTask) error {
	return func(task connect.SinkTask) error {
		task.Seek(data, offset)
		return nil
	}
}

func TestSinkThatHasMissedNothingGoesOnAtTheStartOfTheLog(t *testing.T) {
	for name, prepare := range map[string]func(*world){
		"new connector":            func(*world) {},
		"new connector that seeks": func(w *world) { w.open = seekTo(0) },
		"offset at the start":      func(w *world) { w.setGroupOffset(3) },
		"offset past the end":      func(w *world) { w.setGroupOffset(9) },
		"seek behind the group": func(w *world) {
			w.setGroupOffset(3)
			w.open = seekTo(2)
		},
		"margin of a restore": func(w *world) {
			w.replaceData(testnode.GapConfigs(1, 3))
			w.setGroupOffset(1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, false)
			prepare(w)
			w.produce("data", 0, "a", "b", "c", "z")
			w.deleteBefore(3)
			w.start(sinkConfig())
			w.awaitReceived("z")
		})
	}
}

func TestCompactedRecordsAreNoGap(t *testing.T) {
	w := newWorldWith(t, kafkatest.Config("log.cleaner.backoff.ms", "10"), false)
	w.replaceData(pairs("cleanup.policy=compact", "segment.ms=1", "min.cleanable.dirty.ratio=0"))
	w.setGroupOffset(1)
	w.await("the compaction", func() bool {
		w.sendCompressed(client.ProducerRecord{Topic: data.Topic, Key: []byte("k"), Value: []byte("z")})
		return w.read(data.Topic)[0].Offset > 2
	})
	w.start(sinkConfig())
	w.awaitLast()
}

func TestEachTopicOfANameHasItsOwnBase(t *testing.T) {
	w := newWorld(t, false)
	var base int64
	w.open = func(task connect.SinkTask) error {
		bases, err := recreation.OffsetBases(t.Context(), task)
		w.locked(func() { base = bases[data.Topic] })
		return err
	}
	expect := func(step string, generation int64) {
		w.locked(func() { w.received = nil })
		w.produce("data", 0, "z")
		task := w.start(sinkConfig())
		w.awaitLast()
		task.Stop()
		if base != generation*recreation.BaseStep {
			t.Fatalf("%s has the base %d", step, base)
		}
	}
	expect("the first topic", 0)
	w.replaceData(nil)
	second := w.dataID()
	expect("the second topic", 1)
	expect("the second topic after a restart", 1)
	w.replaceData(nil)
	expect("the third topic", 2)
	w.replaceData(restoredFrom(second, 1))
	expect("a copy of the second topic", 1)
	w.replaceData(testnode.GapConfigs(0, 1))
	expect("a copy of an unknown topic", 2)
}

func TestHistoryKeepsItsFormat(t *testing.T) {
	w := newWorld(t, false)
	w.open = func(task connect.SinkTask) error {
		_, err := recreation.OffsetBases(t.Context(), task)
		return err
	}
	w.produce("data", 0, "z")
	w.start(sinkConfig())
	w.awaitLast()
	must(t, w.runner.NoteDeleted(t.Context(), sinkConfig("file=abc")))
	history, err := w.runner.offsets.Load(t.Context(), "snk\thistory")
	must(t, err)
	for subject, want := range map[string]string{
		`{"deleted":true}`: "map[connector.class:test.ListSinkConnector file:ba7816bf8f01cfea version:1 workers.group:true]",
		`{"topic":"data","topic_id":"` + w.dataID().String() + `"}`: "map[generation:0 version:1]",
	} {
		if got := fmt.Sprint(history[subject].Offset); got != want {
			t.Errorf("%s has %s in %v", subject, got, history)
		}
	}
}

func TestANewSinkGetsTheBaseOfAStandbysTopic(t *testing.T) {
	w := newWorld(t, false)
	configs := restoredFrom(kafka.UUID{}, 0)
	configs[kafka.RestoreInProgressKey] = "true"
	configs[kafka.RestoreFollowsKey] = "npRIs8SrQSeJeDnISxusFA"
	configs[kafka.RestoreReadableKey] = "true"
	w.replaceData(configs)
	outcome := "not opened"
	w.open = func(task connect.SinkTask) error {
		bases, err := recreation.OffsetBases(t.Context(), task)
		w.locked(func() { outcome = fmt.Sprint(bases[data.Topic], " ", err) })
		return err
	}
	w.start(sinkConfig())
	testwait.Equal(t, "the base", "0 <nil>", func() (text string) {
		w.locked(func() { text = outcome })
		return text
	})
}

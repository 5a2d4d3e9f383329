package task

import (
	"context"
	"fmt"
	"io/fs"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/worker/offsets"
	"barnabas/internal/protocol/kafka"
)

const day = 24 * time.Hour

// stoppedSink is a sink that has read the record a of the topic data, and was stopped.
type stoppedSink struct {
	*world
	config map[string]string
	ahead  atomic.Int64 // of the runner's clock
}

func newStoppedSink(t *testing.T, keys ...string) *stoppedSink {
	s := &stoppedSink{world: newWorld(t, false), config: sinkConfig(keys...)}
	s.runner.Now = func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }
	task := s.start(s.config)
	s.awaitOffset(s.config, "0")
	s.produce("data", 0, "a")
	s.awaitOffset(s.config, "1")
	task.Stop()
	return s
}

// lose writes the records x, y and z to a partition, and deletes all before z.
func (s *stoppedSink) lose(topic string, partition int32) {
	s.produce(topic, partition, "x", "y", "z")
	p := client.TopicPartition{Topic: topic, Partition: partition}
	s.withAdmin(func(admin *client.Admin) error {
		ends, err := admin.ListOffsets(s.t.Context(), client.LatestOffset, p)
		must(s.t, err)
		_, err = admin.DeleteRecords(s.t.Context(), map[client.TopicPartition]int64{p: ends[p] - 1})
		return err
	})
}

func (s *stoppedSink) create(topic string) {
	s.withAdmin(func(admin *client.Admin) error {
		return admin.CreateTopics(s.t.Context(), client.NewTopic{Name: topic, Partitions: 1})
	})
}

// loseGroup deletes the group's offsets after a time, as their expiry does.
func (s *stoppedSink) loseGroup(after time.Duration) {
	s.ahead.Store(int64(after))
	s.withAdmin(func(admin *client.Admin) error { return admin.DeleteConsumerGroups(s.t.Context(), "connect-snk") })
}

// addPartition leaves the group without an offset in the new partition, as Apache Kafka's brokers do.
func (s *stoppedSink) addPartition() {
	s.withAdmin(func(admin *client.Admin) error {
		return admin.CreatePartitions(s.t.Context(), client.NewPartitions{Topic: "data", Total: 2})
	})
	s.lose("data", 1)
	s.loseGroup(0)
	s.setGroupOffset(1)
}

func byPattern() []string { return []string{"topics=", "topics.regex=data.*"} }

func TestSinkStopsAtDeletedRecordsOfAPartitionWithoutAnOffset(t *testing.T) {
	for name, c := range map[string]struct {
		keys    []string
		prepare func(*stoppedSink)
		want    string
	}{
		"added partition": {want: "0 to 1 of data-1", prepare: (*stoppedSink).addPartition},
		"added partition and a longer list": {want: "0 to 1 of data-1", prepare: func(s *stoppedSink) {
			s.addPartition()
			s.config["topics"] = "data,two"
		}},
		"new topic": {keys: byPattern(), want: "0 to 1 of data2-0", prepare: func(s *stoppedSink) {
			s.create("data2")
			s.lose("data2", 0)
		}},
		"recreated topic": {want: "0 to 1 of data-0", prepare: func(s *stoppedSink) {
			s.replaceData(nil)
			s.lose("data", 0)
		}},
		"recreated topic and a sink that seeks": {want: "0 to 1 of data-0", prepare: func(s *stoppedSink) {
			s.replaceData(nil)
			s.lose("data", 0)
			s.open = seekTo(0)
		}},
		"expired offset": {want: "1 to 2 of data-0", prepare: func(s *stoppedSink) {
			s.lose("data", 0)
			s.loseGroup(91 * day)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStoppedSink(t, c.keys...)
			c.prepare(s)
			for range 2 {
				task := s.start(s.config)
				s.awaitStatus(Failed, "offsets "+c.want+" were deleted", "consumer.override.auto.offset.reset")
				task.Stop()
			}
			s.config["consumer.override.auto.offset.reset"] = "earliest"
			s.start(s.config)
			s.awaitReceived("a z")
		})
	}
}

func TestSinkWithoutAnOffsetGoesOnIfItOwesNoRecord(t *testing.T) {
	for name, prepare := range map[string]func(*stoppedSink){
		"topic added to the list": func(s *stoppedSink) {
			s.create("other")
			s.lose("other", 0)
			s.config["topics.regex"] = "data.*|other"
		},
		"topic with records from before the connector": func(s *stoppedSink) {
			s.create("data2")
			for _, value := range []string{"y", "z"} {
				s.sendCompressed(client.ProducerRecord{Topic: "data2", Value: []byte(value), Timestamp: time.Now().Add(-time.Hour)})
			}
			s.withAdmin(func(admin *client.Admin) error {
				_, err := admin.DeleteRecords(s.t.Context(), map[client.TopicPartition]int64{{Topic: "data2"}: 1})
				return err
			})
		},
		"restored topic": func(s *stoppedSink) {
			s.replaceData(restoredFrom(kafka.UUID{9}, 3))
			s.lose("data", 0)
		},
		"expired offset at the start of the log": func(s *stoppedSink) {
			s.produce("data", 0, "z")
			s.deleteBefore(1)
			s.loseGroup(91 * day)
		},
		"group deleted before its expiry": func(s *stoppedSink) {
			s.lose("data", 0)
			s.loseGroup(30 * day)
		},
		"other group": func(s *stoppedSink) {
			s.replaceData(nil)
			s.lose("data", 0)
			s.config["consumer.override.group.id"] = "other"
		},
		"reset": func(s *stoppedSink) {
			s.lose("data", 0)
			s.ahead.Store(int64(91 * day))
			_, err := s.runner.ResetOffsets(s.t.Context(), s.config)
			must(s.t, err)
		},
		"deleted offset": func(s *stoppedSink) {
			s.addPartition()
			_, err := s.runner.AlterOffsets(s.t.Context(), s.config, []Offset{{Partition: map[string]any{"kafka_topic": "data", "kafka_partition": 1}}})
			must(s.t, err)
		},
		"new connector with the name": func(s *stoppedSink) {
			must(s.t, s.runner.NoteDeleted(s.t.Context(), s.config))
			s.lose("data", 0)
			s.loseGroup(91 * day)
			must(s.t, s.runner.CheckSuccessor(s.t.Context(), s.config))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStoppedSink(t, byPattern()...)
			prepare(s)
			s.start(s.config)
			s.awaitReceived("a z")
		})
	}
}

// readOnlyStore is the offsets file of a standalone worker on a read-only file system.
type readOnlyStore struct{ offsets.Store }

func (readOnlyStore) Write(context.Context, []offsets.Change) error { return fs.ErrPermission }

func TestSinkRunsIfItsHistoryCannotBeWritten(t *testing.T) {
	w := newWorld(t, false)
	w.runner.offsets = readOnlyStore{w.runner.offsets}
	w.produce("data", 0, "a", "z")
	w.deleteBefore(1)
	w.start(sinkConfig())
	w.awaitReceived("z")
}

func TestCoverageKeepsItsFormat(t *testing.T) {
	s := newStoppedSink(t)
	history, err := s.runner.loadHistory(t.Context(), "snk")
	must(t, err)
	entries := map[string]connect.Position{}
	for _, entry := range history {
		entries[fmt.Sprint(entry.Partition)] = entry.Offset
	}
	for subject, want := range map[string]connect.Position{
		"map[coverage:true]":                            {"topics": s.dataID().String() + ":1", "version": 1},
		"map[group:connect-snk partition:0 topic:data]": {"topic_id": s.dataID().String(), "offset": 1, "version": 1},
	} {
		facts := entries[subject]
		for key, value := range want {
			if _, hasTime := facts["time"].(int64); !hasTime || fmt.Sprint(facts[key]) != fmt.Sprint(value) {
				t.Errorf("%s has %v, want a time and %s=%v", subject, facts, key, value)
			}
		}
	}
}

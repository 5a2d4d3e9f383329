package config

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams/internal/task"
)

func parse(pairs ...string) (c *Config, log string, err error) {
	properties := client.Properties{"application.id": "app", "bootstrap.servers": "localhost:1"}
	for _, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		properties[name] = value
	}
	var lines bytes.Buffer
	c, err = Parse(properties, Options{Log: slog.New(slog.NewTextHandler(&lines, nil))})
	if err == nil {
		err = c.CheckClients()
	}
	return c, lines.String(), err
}

func TestPropertiesReachTheirClients(t *testing.T) {
	c, log, err := parse("compression.type=lz4", "max.poll.records=7", "restore.consumer.max.poll.records=9", "producer.linger.ms=3",
		"topic.min.insync.replicas=2", "processing.guarantee=exactly_once_v2", "topology.optimization=none",
		"security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN",
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`)
	if err != nil || log != "" {
		t.Fatalf("error %v, log %q", err, log)
	}
	for _, check := range [][2]string{
		{c.Producer["compression.type"], "lz4"}, {c.Consumer["compression.type"], ""}, {c.Producer["linger.ms"], "3"},
		{c.Consumer["max.poll.records"], "7"}, {c.RestoreConsumer["max.poll.records"], "9"}, {c.TopicConfigs["min.insync.replicas"], "2"},
		{c.Consumer["isolation.level"], "read_committed"}, {c.Consumer["group.id"], "app"}, {c.RestoreConsumer["group.id"], ""},
		{c.Admin["sasl.mechanism"], "PLAIN"}, {c.GlobalConsumer["security.protocol"], "SASL_PLAINTEXT"},
	} {
		if check[0] != check[1] {
			t.Errorf("got %q, want %q", check[0], check[1])
		}
	}
}

func TestMistakesAreRefusedByName(t *testing.T) {
	for _, pairs := range [][]string{
		{"application.id=../x"}, {"processing.guarantee=exactly_once"}, {"num.stream.threads=0"}, {"application.server=host"},
		{"topology.optimization=all"}, {"group.protocol=streams"}, {"default.timestamp.extractor=my.Extractor"},
		{"enable.auto.commit=true"}, {"group.id=other"}, {"transactional.id=mine"}, {"acks=0"}, {"memory.budget.bytes=1000"},
		{"statestore.cache.max.bytes=9999999999"}, {"linger.ms=soon"}, {"bootstrap.servers="}, {"auto.offset.reset=by_duration:PT1H"},
		{"isolation.level=read_uncommitted", "processing.guarantee=exactly_once_v2"},
		{"commit.interval.ms=30000", "processing.guarantee=exactly_once_v2"},
	} {
		name, _, _ := strings.Cut(pairs[0], "=")
		if _, _, err := parse(pairs...); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%v: got %v", pairs, err)
		}
	}
}

func TestPropertiesWithoutEffectGetAWarning(t *testing.T) {
	for _, name := range []string{"rocksdb.config.setter", "default.key.serde", "client.tag.zone", "num.stream.thread"} {
		if _, log, err := parse(name + "=1"); err != nil || strings.Count(log, name) != 1 {
			t.Errorf("%s: error %v, log %q", name, err, log)
		}
	}
}

func TestClientsHaveWhatTheGuaranteesNeed(t *testing.T) {
	for _, guarantee := range []string{"at_least_once", "exactly_once_v2"} {
		c, _, err := parse("processing.guarantee="+guarantee, "auto.offset.reset=latest")
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range []client.Properties{c.RestoreConsumer, c.GlobalConsumer} {
			if p["isolation.level"] != "read_committed" || p["auto.offset.reset"] != "earliest" || p["allow.auto.create.topics"] != "false" {
				t.Errorf("%s: state is read with %v", guarantee, p)
			}
		}
	}
	if c, _, err := parse(); err != nil || c.Consumer["auto.offset.reset"] != "earliest" || c.AdditionalRetention != 24*time.Hour {
		t.Errorf("the defaults are %+v (%v)", c, err)
	}
	if _, _, err := parse("processing.guarantee=exactly_once_v2", "enable.idempotence=false"); err == nil {
		t.Error("exactly-once without idempotence is accepted")
	}
}

func TestRecordIsDroppedOnlyIfTheHandlerSaysSo(t *testing.T) {
	for _, c := range []struct {
		handle func(*task.Failure) (skip, deadLetter bool)
		want   task.HandlerResponse
	}{
		{want: task.HandlerResponse{Skip: true, DeadLetterTopic: "dead"}},
		{handle: func(*task.Failure) (bool, bool) { return false, false }},
		{handle: func(*task.Failure) (bool, bool) { return true, false }, want: task.HandlerResponse{Skip: true}},
	} {
		config, _, err := parse("errors.dead.letter.queue.topic.name=dead")
		if err != nil {
			t.Fatal(err)
		}
		config.Handle = c.handle
		if got := config.Handler()(new(task.Failure)); got != c.want {
			t.Errorf("got %+v, want %+v", got, c.want)
		}
	}
}

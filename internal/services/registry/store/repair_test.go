package store

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// logLines receives each line of a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// await returns when a line has a text. No earlier line may be that of a repair.
func (l logLines) await(t *testing.T, text string) {
	t.Helper()
	for {
		line := testwait.Receive(t, "a log line with "+strconv.Quote(text), l)
		if strings.Contains(line, text) {
			return
		}
		if strings.Contains(line, "wrote records") {
			t.Fatalf("a repair comes before %q", text)
		}
	}
}

func TestRepairsWaitUntilAnotherRegistryHasStopped(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()
	connection := client.Properties{"bootstrap.servers": addr}
	producer, err := client.NewProducer(connection)
	check(t, err)
	// The greatest id is that of a deleted version.
	version := schemaRecord("s", 1, `"int"`)
	for _, r := range []catalog.Record{version, {Key: version.Key}} {
		_, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: "_schemas", Key: r.Key, Value: r.Value})
		check(t, err)
	}
	check(t, producer.Close())
	member, err := client.NewConsumer(client.Properties{"bootstrap.servers": addr, "group.id": "other", "auto.offset.reset": "earliest"})
	check(t, err)
	check(t, member.Subscribe([]string{"_schemas"}, client.RebalanceListener{}))
	ctx := testwait.Context(t)
	_, err = member.Poll(ctx)
	check(t, err)

	log := make(logLines, 1000)
	s, err := Open(t.Context(), Config{Properties: connection, Topic: "_schemas", Group: "other", WriteTimeout: testwait.Limit,
		Log: slog.New(slog.NewTextHandler(log, nil))})
	check(t, err)
	defer func() { check(t, s.Close()) }()
	log.await(t, "another registry is running")
	if latest, _ := s.Latest(t.Context()); len(latest.Repairs()) == 0 {
		t.Error("the topic has been repaired")
	}
	check(t, member.Close())
	log.await(t, "wrote records")
}

func TestOnlyATransactionMarksProtobufAsTheEarlierReleases(t *testing.T) {
	t.Parallel()
	const text = "message O {\n  map<string, string> m = 1;\n\n  message A {}\n  message B {}\n}\n"
	record := func(subject string, id int32) catalog.Record {
		r := schemaRecord(subject, id, text)
		r.Value = append([]byte(`{"schemaType":"PROTOBUF",`), r.Value[1:]...)
		return r
	}
	connection := client.Properties{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()}
	producer, err := client.NewProducer(connection)
	check(t, err)
	other := record("other", 1)
	_, err = producer.SendSync(t.Context(), client.ProducerRecord{Topic: "_schemas", Key: other.Key, Value: other.Value})
	check(t, err)
	check(t, producer.Close())
	s := open(t, connection)
	check(t, s.Change(t.Context(), func(*catalog.Snapshot, func(string) int32) ([]catalog.Record, error) {
		return []catalog.Record{record("earlier", 2)}, nil
	}))
	latest, _ := s.Latest(t.Context())
	for subject, want := range map[string]bool{"other": false, "earlier": true} {
		v, err := latest.Version(subject, 1, catalog.Live)
		check(t, err)
		if served := v.Served().Schema; (served != text) != want {
			t.Errorf("%s is served as %q", subject, served)
		}
	}
}

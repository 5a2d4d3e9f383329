package cdc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestSignalTableOfAnyShapeIsCaptured(t *testing.T) {
	signals := []signal{{ID: "1", Type: "log", Data: "{}"}}
	for _, c := range []struct {
		columns string
		row     []connect.Value
		want    []signal
	}{
		{"id type data created_at", row("1", "log", "{}", "now"), signals},
		{"created_at DATA ID TYPE", row("now", "{}", "1", "log"), signals},
		{"a b c", row("1", "log", "{}"), signals},
		{"id type data", append([]connect.Value{connect.Int64Value(1)}, row("log", "{}")...), signals},
		{"id type data", append(row("1", "log"), connect.Int64Value(1)), nil},
		{"id type", row("1", "log"), nil},
	} {
		f := newFixture(t, nil, "signal.data.collection=s.signals")
		var columns []Column
		for i, name := range strings.Fields(c.columns) {
			columns = append(columns, Column{Name: name, Schema: connect.Primitive(c.row[i].Type(), true)})
		}
		table, err := f.emitter.NewTable(TableID{Namespace: "s", Name: "signals"}, columns, nil)
		f.check(err)
		f.check(f.emitter.Create(discard{}, table, c.row))
		if got := f.incremental.state.Signals; !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", c.columns, got, c.want)
		}
	}
}

func TestSignalTopicIsReadOrReported(t *testing.T) {
	const topic = " signal.kafka.topic=s signal.kafka.bootstrap.servers=127.0.0.1:1"
	for settings, want := range map[string]string{
		"database.server.name=p" + topic:                                "[source kafka] 0",
		"database.server.name=p signal.kafka.topic=s":                   "[source] 1",
		"database.server.name=p signal.enabled.channels=source" + topic: "[source] 2",
		"topic.prefix=p" + topic:                                        "[source] 2",
		"topic.prefix=p signal.enabled.channels=kafka" + topic:          "[kafka] 0",
	} {
		c, warnings := configureWithoutPrefix(t, settings)
		if got := fmt.Sprint(c.signalChannels, len(warnings)); got != want {
			t.Errorf("%s: got %q, want %q; warnings: %q", settings, got, want, warnings)
		}
	}
}

// awaitSignalLog opens the signal topic until the log has all texts. Each attempt has twice the time of the last.
func awaitSignalLog(t *testing.T, servers string, texts ...string) {
	t.Helper()
	var log testwait.Log
	isMissing := func(text string) bool { return !strings.Contains(log.String(), text) }
	for limit := 100 * time.Millisecond; slices.ContainsFunc(texts, isMissing); limit *= 2 {
		if limit > testwait.Limit {
			t.Fatalf("want %q in the log: %s", texts, &log)
		}
		f := newFixture(t, nil, "signal.enabled.channels=kafka", "signal.kafka.bootstrap.servers="+servers)
		f.logTo(slog.New(slog.NewTextHandler(&log, nil)))
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		// If this attempt runs out of time, the loop makes another.
		_ = testwait.Poll(ctx, func() error {
			f.check(f.incremental.handleSignals(ctx))
			if slices.ContainsFunc(texts, isMissing) {
				return errors.New("a text is missing")
			}
			return nil
		})
		cancel()
	}
}

func TestSignalsThatAreNotReadAreLogged(t *testing.T) {
	t.Parallel()
	cluster := testnode.Start(t, kafkatest.Topic("db-signal", 1))
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": cluster.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = producer.Close() }()
	for _, key := range [][]byte{nil, []byte("another")} {
		if _, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: "db-signal", Key: key, Value: []byte("{}")}); err != nil {
			t.Fatal(err)
		}
	}
	awaitSignalLog(t, cluster.Addr(), `WARN msg="a signal is ignored because its key`, "key=another")
}

func TestFurtherPartitionsOfTheSignalTopicAreLogged(t *testing.T) {
	t.Parallel()
	awaitSignalLog(t, testnode.Start(t, kafkatest.Topic("db-signal", 3)).Addr(), "partitions=3")
}

func TestUnreachableSignalBrokersAreLogged(t *testing.T) {
	t.Parallel()
	awaitSignalLog(t, "127.0.0.1:1", "check signal.kafka.bootstrap.servers", "consumer=signals")
}

// discard is a batch that keeps nothing.
type discard struct{ connect.Batch }

func (discard) Add(*connect.Record) error { return nil }

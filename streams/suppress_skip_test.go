package streams_test

import (
	"bytes"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/streams"
)

// Both updates must precede one commit. That takes a broker, since streamstest commits after each record.
func TestASkippedUpdateIsNotInTheChangelogOfASuppression(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("in", 1)).Addr()
	r := newWindowRig(t)
	table := r.in.ToTable("table")
	table.Suppress("held", time.Hour)
	table.Stream().Peek(func(update streams.Record[string, string]) error {
		if update.Value == "skipped" {
			return errors.New("refused")
		}
		return nil
	})
	produce(t, addr,
		client.ProducerRecord{Topic: "in", Key: []byte("a"), Value: []byte("accepted")},
		client.ProducerRecord{Topic: "in", Key: []byte("a"), Value: []byte("skipped")})
	var skipped atomic.Bool
	properties := client.Properties{"processing.guarantee": "at_least_once", "commit.interval.ms": "600000", "statestore.cache.max.bytes": "0"}
	app := start(t, addr, r.builder, properties, streams.OnError(func(*streams.RecordError) streams.Action {
		skipped.Store(true)
		return streams.Skip
	}))
	testwait.Until(t, "the second update is skipped", skipped.Load)
	app.stop(t)
	readUntil(t, addr, "app-held-store-changelog", func(record *client.Record) bool {
		if !bytes.Contains(record.Value, []byte("accepted")) || bytes.Contains(record.Value, []byte("skipped")) {
			t.Errorf("the changelog has %q", record.Value)
		}
		return true
	})
}

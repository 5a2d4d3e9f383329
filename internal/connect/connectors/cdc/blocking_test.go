package cdc

import (
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

const blockAll = `{"type": "BLOCKING", "data-collections": [".*"]}`

func TestBlockingSignalStaysInTheOffsetUntilItsEnd(t *testing.T) {
	f := newFixture(t, nil)
	f.incremental.receive("1", "execute-snapshot", snapshotAll)
	f.open()
	f.incremental.receive("2", "execute-snapshot", blockAll)
	f.incremental.receive("3", "execute-snapshot", blockAll)
	f.open()
	f.finish("") // the open chunk is discarded
	f.check(f.incremental.Blocking().SetProgress(7))
	f = newFixture(t, f.offset())
	for _, want := range []int{7, 0} {
		if f.open() || f.incremental.Blocking() == nil {
			t.Fatalf("no blocking snapshot is due with %v", f.offset())
		}
		progress := 0
		f.check(f.incremental.Blocking().LoadProgress(&progress))
		if progress != want {
			t.Errorf("the progress is %d, want %d", progress, want)
		}
		f.incremental.Blocking().End(nil)
	}
	f.finish("r1ab r2ab r3ab r4ab")
	if len(f.offset()) > 0 {
		t.Errorf("the offset still has %v", f.offset())
	}
}

func TestFilterOfBlockingSnapshotIsAQuery(t *testing.T) {
	for filter, accepted := range map[string]bool{"select * from t": true, " (WITH x AS (SELECT 1) SELECT 1)": true, "id > 1": false, "COMMIT": false} {
		f := newFixture(t, nil)
		f.incremental.receive("1", "execute-snapshot", strings.TrimSuffix(blockAll, "}")+`, "additional-conditions": [{"data-collection": "s.t", "filter": "`+filter+`"}]}`)
		f.open()
		if b := f.incremental.Blocking(); (b != nil) != accepted || (accepted && b.SelectOverride(f.table.ID) != filter) {
			t.Errorf("%s: %v", filter, b)
		}
	}
}

func TestSignalsWaitInTheTopicDuringABlockingSnapshot(t *testing.T) {
	cluster := testnode.Start(t, kafkatest.Topic("db-signal", 1))
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": cluster.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = producer.Close() }()
	f := newFixture(t, nil, "signal.enabled.channels=kafka", "signal.kafka.bootstrap.servers="+cluster.Addr())
	const signals = 3 * maxWaitingSignals
	for range signals {
		_, err := producer.SendSync(t.Context(), client.ProducerRecord{Topic: "db-signal", Key: []byte("db"), Value: []byte(`{"type": "execute-snapshot", "data": ` + blockAll + `}`)})
		f.check(err)
	}
	for ended := range signals {
		testwait.Until(t, "the next blocking snapshot", func() bool {
			f.open()
			f.open()
			if waiting := len(f.incremental.state.Signals); waiting > maxWaitingSignals {
				t.Fatalf("%d signals are in the offset after %d snapshots", waiting, ended)
			}
			b := f.incremental.Blocking()
			if b != nil {
				b.End(nil)
			}
			return b != nil
		})
	}
}

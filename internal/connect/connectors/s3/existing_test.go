package s3

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
	"barnabas/internal/objectstore"
)

const firstObject = "partition=0/t+0+0000000000.json"

func TestOtherContentForTheSameOffsetsFailsTheTask(t *testing.T) {
	for name, change := range map[string]func(*world){
		"reset of offsets":                  func(w *world) { w.now = noon.Add(time.Minute) },
		"second connector at the same time": func(w *world) { w.properties["name"] = "second" },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t).open()
			w.put(records(0, "4111", "4112", "4113")...)
			w.stop()
			clear(w.group.Offsets)
			change(w)
			for attempt := range 2 { // The restarted task inherits the plan of the one that failed.
				w.open().put(records(0, "1000", "1000", "1000")...)
				if err := w.settle(); !connect.IsFatal(err) || !strings.Contains(err.Error(), firstObject) {
					t.Fatalf("attempt %d: %v", attempt, err)
				}
				w.crash()
			}
			w.expect(firstObject + " 4111 4112 4113")
			w.properties["enable.conditional.writes"] = "false"
			w.open().put(records(0, "1000", "1000", "1000")...)
			w.stop()
			w.expect(firstObject + " 1000 1000 1000")
			w.expectOffset(3)
		})
	}
}

func TestResetWithTheSameContentGoesOn(t *testing.T) {
	for _, format := range []string{jsonFormat, avroFormat} {
		w := newWorld(t, "format.class="+format, "store.kafka.keys=true")
		for range 2 {
			clear(w.group.Offsets)
			w.now = w.now.Add(time.Minute)
			w.open().put(numbers(0, 3)...)
			w.stop()
			w.expectOffset(3)
		}
	}
}

func TestRecoveryMayBuildOtherBytes(t *testing.T) {
	w := newWorld(t, "name=old")
	for _, value := range []string{"1", "22", "333"} {
		w.open().put(records(0, value, value, value)...)
		w.must(w.settle())
		w.crash()
		w.now = w.now.Add(time.Minute)
		w.properties["name"] = "new"
		w.properties["consumer.override.group.id"] = "connect-old"
	}
	w.expect(firstObject + " 1 1 1")
}

// earlierStore writes only the metadata that release 0.2 does.
type earlierStore struct{ objectstore.Store }

func (e earlierStore) Put(ctx context.Context, key string, body objectstore.Body, o objectstore.PutOptions) error {
	o.Metadata = map[string]string{topicIDMetadata: o.Metadata[topicIDMetadata], offsetsMetadata: o.Metadata[offsetsMetadata]}
	return e.Store.Put(ctx, key, body, o)
}

func TestObjectsWithoutAChecksumAreKept(t *testing.T) {
	var log bytes.Buffer
	w := newWorld(t)
	w.group.Logger = slog.New(slog.NewTextHandler(&log, nil))
	u := w.open().sink.(*sink).uploader
	u.store = earlierStore{Store: u.store}
	w.put(numbers(0, 6)...)
	w.must(w.settle())
	w.crash()
	for warnings := range 2 { // A recovery, and then a reset.
		w.now = w.now.Add(time.Minute)
		w.open().put(records(0, "7", "7", "7", "7", "7", "7")...)
		w.stop()
		w.expectOffset(6)
		if strings.Count(log.String(), "cannot be compared") != warnings {
			t.Errorf("want %d warnings in %q", warnings, log.String())
		}
		clear(w.group.Offsets)
	}
	w.expect(firstObject+" 0 1 2", "partition=0/t+0+0000000003.json 3 4 5")
}

func TestFailureNamesTheOffsetsThatMayBeDuplicated(t *testing.T) {
	w := newWorld(t).open()
	w.put(numbers(0, 3)...)
	w.stop()
	clear(w.group.Offsets)
	w.properties["flush.size"] = "2"
	w.open().put(numbers(0, 7)...)
	if err := w.settle(); !connect.IsFatal(err) || !strings.Contains(err.Error(), "objects of t-0 up to offset 5") {
		t.Errorf("got %v", err)
	}
}

func TestObjectMetadataKeepsItsFormat(t *testing.T) {
	w := newWorld(t, "name=orders").open()
	w.put(numbers(0, 3)...)
	w.must(w.settle())
	info, err := w.sink.(*sink).uploader.store.Head(t.Context(), "topics/t/"+firstObject)
	w.must(err)
	want := map[string]string{"kafka-topic-id": "t", "kafka-offsets": "0:0-2", "kafka-plan": "4bf83758@1772884800000", "kafka-content": "6:b7ad19d2"}
	if !maps.Equal(info.Metadata, want) {
		t.Errorf("the metadata is %v, want %v", info.Metadata, want)
	}
}

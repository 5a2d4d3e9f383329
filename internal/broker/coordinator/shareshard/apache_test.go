package shareshard

import (
	"bytes"
	"encoding/hex"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharerec"
	"barnabas/internal/protocol/sharestate"
)

// recording is testdata/apache.txt.
type recording struct {
	key        sharestate.Key
	operations []string
	records    []machine.Record
}

func readRecording() (rec recording) {
	for line := range strings.Lines(string(must(os.ReadFile("testdata/apache.txt")))) {
		words := strings.Fields(line)
		times := 1
		if n, err := strconv.Atoi(strings.TrimSuffix(words[0], "x")); err == nil {
			times = n
			words = words[1:]
		}
		switch words[0] {
		case "#":
		case "key":
			rec.key = sharestate.Key{Group: words[1], TopicID: must(kafka.ParseUUID(words[2]))}
		case "record":
			record := machine.Record{Key: must(hex.DecodeString(words[1]))}
			if len(words) > 2 {
				record.Value = must(hex.DecodeString(words[2]))
			}
			rec.records = append(rec.records, slices.Repeat([]machine.Record{record}, times)...)
		default:
			rec.operations = append(rec.operations, slices.Repeat([]string{strings.Join(words, " ")}, times)...)
		}
	}
	return rec
}

func (rec *recording) rig(t *testing.T) *rig {
	r := newRig(t, 500)
	r.key = rec.key
	r.topics[rec.key.TopicID] = 3
	return r
}

func TestResultsAndRecordsEqualApacheKafkas(t *testing.T) {
	rec := readRecording()
	r := rec.rig(t)
	for _, line := range rec.operations {
		at := len(r.Log)
		if at < len(rec.records) && rec.records[at].Value != nil && must(sharerec.DecodeKey(rec.records[at].Key)).Type() == sharerec.TypeShareSnapshot {
			snapshot := must(sharerec.DecodeValue(sharerec.TypeShareSnapshot, rec.records[at].Value)).(*sharerec.ShareSnapshotValue)
			r.Now = time.UnixMilli(snapshot.WriteTimestamp)
		}
		r.run(line)
		for i, got := range r.Log[at:] {
			if want := rec.records[at+i]; !bytes.Equal(got.Key, want.Key) || !bytes.Equal(got.Value, want.Value) {
				t.Fatalf("%s: record %d is\n%x %x, want\n%x %x", line, at+i, got.Key, got.Value, want.Key, want.Value)
			}
		}
	}
	if len(r.Log) != len(rec.records) || len(r.Log) < 500 {
		t.Errorf("%d records, and Apache Kafka wrote %d", len(r.Log), len(rec.records))
	}
}

func TestRecordsOfApacheKafkaLoad(t *testing.T) {
	rec := readRecording()
	r := rec.rig(t)
	for i, record := range rec.records {
		r.Log = append(r.Log, machine.Replayed{Record: record, Offset: kafka.Offset(i)})
	}
	r.restart()
	last := rec.operations[len(rec.operations)-3:] // a summary, a read, and a write that changes nothing
	r.run(last...)
}

func FuzzReplay(f *testing.F) {
	rec := readRecording()
	for _, record := range rec.records[:20] {
		f.Add(record.Key, record.Value)
	}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r := rec.rig(t)
		r.run("initialize 0 1 0", "write 0 1 0 2 0 3,9,0,1 20,29,2,1")
		if r.core.Replay(machine.Replayed{Key: key, Value: value, Offset: 2}) != nil {
			return
		}
		for key, e := range timeline.All(r.core.entries) {
			if !isNormal(e.Batches, e.Start) {
				t.Fatalf("%+v has batches %v from %d", key, e.Batches, e.Start)
			}
			if err := r.core.Replay(machine.Replayed{Record: snapshot(key, &e)}); err != nil {
				t.Fatal(err)
			}
		}
	})
}

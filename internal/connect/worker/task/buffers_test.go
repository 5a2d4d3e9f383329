package task

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
)

func TestRecordsOfASinkKeepTheirOwnHeadersAcrossSlabs(t *testing.T) {
	w := newWorld(t, false)
	var sent []client.ProducerRecord
	for i, count := range []int{1, 2, 0, headerSlab - 4, 2, headerSlab + 1, 1, 1} {
		r := client.ProducerRecord{Topic: "data", Value: []byte("x")}
		for j := range count {
			r.Headers = append(r.Headers, client.Header{Key: strconv.Itoa(i), Value: []byte(strconv.Itoa(j))})
		}
		sent = append(sent, r)
	}
	w.send(sent...)
	w.put = func(_ context.Context, _ connect.SinkTask, records []connect.Record) error {
		for i := range records { // A header that a sink adds must not reach the next record.
			records[i].Headers = append(records[i].Headers, connect.Header{Key: "added"})
		}
		for _, r := range records {
			var got []client.Header
			for _, h := range r.Headers[:len(r.Headers)-1] {
				got = append(got, client.Header{Key: h.Key, Value: []byte(h.Value.Text())})
			}
			if fmt.Sprint(got) != fmt.Sprint(sent[r.Origin.Offset].Headers) {
				t.Errorf("record %d has the headers %.80s", r.Origin.Offset, fmt.Sprintf("%s", got))
			}
		}
		return nil
	}
	w.start(sinkConfig())
	w.awaitReceived("x x x x x x x x")
}

// The producer holds the records of several slabs until each commit. Later rounds reuse the slabs.
func TestRecordsOfASourceKeepTheirBytesUntilTheyAreAcknowledged(t *testing.T) {
	const rounds, perRound = 3, 20
	w := newWorld(t, false, onDemand)
	_, s := w.enterPoll("producer.override.batch.size=1000000")
	value := func(i int) string { return strings.Repeat(fmt.Sprintf("%04d", i), slabSize/20) }
	for i := range rounds * perRound {
		id := connect.StringValue(strconv.Itoa(i))
		must(t, s.Add(&connect.Record{Topic: "data", Key: id, Value: connect.StringValue(value(i)), Headers: []connect.Header{{Key: "h", Value: id}}}))
		if (i+1)%perRound == 0 {
			must(t, errors.Join(markAt(s, i+1), s.Commit()))
		}
	}
	written := w.read("data")
	if len(written) != rounds*perRound {
		t.Fatalf("%d records are written", len(written))
	}
	for i, r := range written {
		if fmt.Sprintf("%s %s", r.Key, r.Headers) != fmt.Sprintf("%d [{h %d}]", i, i) || string(r.Value) != value(i) {
			t.Fatalf("record %d has the key %q, the headers %s and the value %.12q", i, r.Key, r.Headers, r.Value)
		}
	}
}

func TestSinkThatChangesTheArgumentOfFlushChangesNoLaterFlush(t *testing.T) {
	w := newWorld(t, false, onDemand)
	w.produce("data", 0, "a")
	w.put = func(_ context.Context, task connect.SinkTask, _ []connect.Record) error {
		task.RequestFlush()
		return nil
	}
	var seen []int64
	w.flush = func(read client.Offsets) (client.Offsets, error) {
		seen = append(seen, read[data].Offset)
		read[data] = client.At(99)
		return nil, nil
	}
	task := w.start(sinkConfig())
	w.awaitReceived("a")
	task.Stop()
	if fmt.Sprint(seen) != "[1 1]" {
		t.Errorf("the flushes were given the offsets %v", seen)
	}
}

package task

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
)

// withOutput gives the fixture's task topics with limits, and a handler with a fixed response. It
// returns what the task sends.
func (f *fixture) withOutput(limits Limits, response HandlerResponse) *[]client.ProducerRecord {
	sent := new([]client.ProducerRecord)
	f.config.Limits = func(string) Limits { return limits }
	f.config.Send = func(r client.ProducerRecord) { *sent = append(*sent, r) }
	f.config.Handle = func(*Failure) HandlerResponse { return response }
	started, err := New(f.id, f.plan, f.config, f.Offsets())
	succeed(f.t, err)
	f.Task = started
	return sent
}

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRecordThatItsTopicWouldRefuseFailsItsUnit(t *testing.T) {
	key := []byte("k")
	for name, c := range map[string]struct {
		record   client.ProducerRecord
		aheadMs  int
		accepted bool
	}{
		"the largest":   {record: client.ProducerRecord{Key: key, Value: make([]byte, 99)}, accepted: true},
		"too large":     {record: client.ProducerRecord{Key: key, Value: make([]byte, 100)}},
		"large headers": {record: client.ProducerRecord{Key: key, Headers: []client.Header{{Key: "h", Value: make([]byte, 90)}}}},
		"no key":        {},
		"the earliest":  {record: client.ProducerRecord{Key: key}, aheadMs: -10, accepted: true},
		"too early":     {record: client.ProducerRecord{Key: key}, aheadMs: -11},
		"the latest":    {record: client.ProducerRecord{Key: key}, aheadMs: 20, accepted: true},
		"too late":      {record: client.ProducerRecord{Key: key}, aheadMs: 21},
	} {
		f := newFixture(t, true, nil)
		sent := f.withOutput(Limits{MaxBytes: batchOverhead + 100, Compacted: true, MaxBeforeMs: 10, MaxAfterMs: 20}, HandlerResponse{})
		c.record.Timestamp = f.now.Add(time.Duration(c.aheadMs) * time.Millisecond)
		err := f.run(Process, Origin{}, nil, func() { f.Output(Topic{Name: "out"}).Send(c.record) })
		if (err == nil) != c.accepted || (len(*sent) == 1) != c.accepted || f.NeedsCommit() != c.accepted {
			t.Errorf("%s: %d records were sent (%v)", name, len(*sent), err)
		}
	}
}

func TestOutputOwnsItsBytesWhateverTheirSize(t *testing.T) {
	f := newFixture(t, true, nil)
	sent := f.withOutput(Limits{MaxBytes: 1 << 20, MaxBeforeMs: math.MaxInt64}, HandlerResponse{})
	sizes := slices.Repeat([]int{0, 1, slabBytes / 8, slabBytes/8 + 1, 2 * slabBytes}, 10)
	for i, size := range sizes {
		buffer := bytes.Repeat([]byte{byte(i + 1)}, size)
		succeed(t, f.RunFinal(func() {
			f.Output(Topic{Name: "out"}).Send(client.ProducerRecord{Key: buffer, Value: buffer, Timestamp: f.now})
		}))
		clear(buffer)
	}
	for i, size := range sizes {
		want := bytes.Repeat([]byte{byte(i + 1)}, size)
		if r := (*sent)[i]; !reflect.DeepEqual(r.Key, want) || !reflect.DeepEqual(r.Value, want) {
			t.Errorf("record %d of %d bytes has changed", i, size)
		}
	}
}

func TestDeadLetterHasItsRecordOrAtLeastLocatesIt(t *testing.T) {
	own := client.Header{Key: "own", Value: []byte("1")}
	for name, c := range map[string]struct {
		record     client.Record
		compacted  bool
		key, value string
	}{
		"whole":             {record: client.Record{Key: []byte("k"), Value: []byte("v")}, compacted: true, key: "k", value: "v"},
		"no key":            {record: client.Record{Value: []byte("v")}, value: "v"},
		"no key, compacted": {record: client.Record{Value: []byte("v")}, compacted: true, key: "s-0-7", value: "v"},
		"too large":         {record: client.Record{Key: []byte("k"), Value: make([]byte, 1000)}},
	} {
		f := newFixture(t, true, nil)
		sent := f.withOutput(Limits{MaxBytes: 1000, Compacted: c.compacted}, HandlerResponse{Skip: true, DeadLetterTopic: "dead"})
		c.record.Headers = []client.Header{own}
		succeed(t, f.Forward(NewOrigin("s", 7), func() { f.Fail(Process, errors.New("bad")) }, func() *client.Record { return &c.record }))
		r := (*sent)[0]
		headers := fmt.Sprintf("%s", r.Headers)
		if r.Topic != "dead" || string(r.Key) != c.key || string(r.Value) != c.value || strings.Contains(headers, "{own 1}") != (c.value != "") ||
			!strings.Contains(headers, "topic s} {__streams.errors.partition 0} {__streams.errors.offset 7}") || !f.NeedsCommit() {
			t.Errorf("%s: the dead letter is %q=%q with %s", name, r.Key, r.Value, headers)
		}
	}
}

// Such work sums up earlier records, which a skip would lose.
func TestWritingACacheEntryCannotBeSkipped(t *testing.T) {
	f := newFixture(t, true, nil)
	f.withOutput(Limits{}, HandlerResponse{Skip: true})
	fail := func() { f.Fail(Produce, errors.New("bad")) }
	if f.FlushEntry(Origin{}, fail, func() {}, nil) == nil || f.RunFinal(fail) == nil {
		t.Error("the failure was skipped")
	}
}

func TestUnitThatIsRepeatedWithoutItsBacklogWritesOnce(t *testing.T) {
	for _, fatal := range []bool{false, true} {
		f := newFixture(t, true, nil)
		sent := f.withOutput(Limits{MaxBytes: 1000}, HandlerResponse{Skip: true})
		err := f.run(Process, Origin{}, nil, func() {
			f.Output(Topic{Name: "out"}).Send(client.ProducerRecord{Timestamp: f.now})
			f.RunAhead(func() {
				f.Fail(Process, errors.New("bad"))
				if fatal {
					f.Fatal(errors.New("the disk"))
				}
			})
		})
		if (err != nil) != fatal || (len(*sent) == 1) == fatal {
			t.Errorf("fatal %v: %d records were sent (%v)", fatal, len(*sent), err)
		}
	}
}

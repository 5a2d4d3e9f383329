package task

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/serde"
	"barnabas/streams/internal/state"
)

// A handler that skips everything must not lose records to a fault that is not theirs.
func TestOnlyFaultsOfTheRecordCanBeSkipped(t *testing.T) {
	cause := errors.New("a fault")
	for name, c := range map[string]struct {
		fail    func(*Task)
		skipped bool
	}{
		"the record": {fail: func(task *Task) { task.Fail(Process, cause) }, skipped: true},
		"the disk":   {fail: func(task *Task) { task.Fatal(cause) }},
		"the disk after the record": {fail: func(task *Task) {
			task.Fail(Process, cause)
			task.Fatal(cause)
		}},
		"a serde's resource": {fail: func(task *Task) { task.Fail(Decode, serde.ErrUnavailable) }},
		"the end of the context": {fail: func(task *Task) {
			ended, cancel := context.WithCancel(t.Context())
			cancel()
			task.config.Context = ended
			task.Fail(Process, ended.Err())
		}},
	} {
		f := newFixture(t, true, nil)
		f.config.Handle = func(*Failure) HandlerResponse { return HandlerResponse{Skip: true} }
		f.config.Send = func(client.ProducerRecord) { t.Errorf("%s: the output of a failed unit is sent", name) }
		err := f.run(Process, Origin{}, nil, func() {
			f.unit.output = append(f.unit.output, client.ProducerRecord{})
			c.fail(f.Task)
		})
		if (err == nil) != c.skipped {
			t.Errorf("a fault of %s: %v", name, err)
		}
		if err := f.run(Process, Origin{}, nil, func() {}); err != nil {
			t.Errorf("%s: the next unit: %v", name, err)
		}
	}
}

func TestEveryChangeOfOffsetsOrClocksNeedsACommit(t *testing.T) {
	f := newFixture(t, true, nil)
	f.add("s", 10)
	for i, change := range []func(){
		func() { f.expect("s10") },
		func() { f.SetPosition("s", 5) },
		func() { f.time.Clock("c").Advance(20) },
	} {
		f.Committed()
		change()
		if !f.NeedsCommit() {
			t.Errorf("change %d needs no commit", i)
		}
	}
	f.SetPosition("s", 2)
	if got := f.Offsets()[client.TopicPartition{Topic: "s"}].Offset; got != 5 {
		t.Errorf("the offset has gone back to %d", got)
	}
}

func TestRestorerAppliesTombstonesAndKeepsEmptyValues(t *testing.T) {
	for _, timestamped := range []bool{false, true} {
		r, err := (&StoreSpec{Timestamped: timestamped, Layout: state.OpenKeyValue}).NewRestorer(state.NewMemory())
		if err != nil {
			t.Fatal(err)
		}
		for _, value := range [][]byte{[]byte("v"), {}, nil} {
			want := value
			if timestamped && value != nil {
				want = AppendTimestamped(nil, 7, value)
			}
			applyErr := r.Apply(&client.Record{Key: []byte("k"), Value: value, Timestamp: time.UnixMilli(7)})
			got, err := r.Get([]byte("k"))
			if err := errors.Join(applyErr, err); err != nil || !bytes.Equal(got, want) || (got == nil) != (want == nil) {
				t.Errorf("timestamped %v: %#v is restored as %#v (%v)", timestamped, value, got, err)
			}
		}
	}
}

func TestRestorerKeepsAnEmptyKey(t *testing.T) {
	r, err := (&StoreSpec{Layout: state.OpenKeyValue}).NewRestorer(state.NewMemory())
	succeed(t, err)
	succeed(t, errors.Join(r.Apply(&client.Record{Key: []byte{}, Value: []byte("empty")}), r.Apply(&client.Record{Value: []byte("null")})))
	if got, err := r.Get([]byte{}); string(got) != "empty" {
		t.Errorf("got %q (%v)", got, err)
	}
}

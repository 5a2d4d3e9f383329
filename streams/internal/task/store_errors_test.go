package task

import (
	"errors"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams/internal/state"
)

var errStep = errors.New("the step has failed")

// failingStep is a layout, a cache and an input that fails at the step of its name.
type failingStep struct {
	name    string
	process func()
}

func (s *failingStep) at(step string) error {
	if step == s.name {
		return errStep
	}
	return nil
}

func (s *failingStep) Get([]byte) ([]byte, error)           { return nil, s.at("get") }
func (s *failingStep) Put(_, _ []byte) error                { return s.at("put") }
func (s *failingStep) Expire() error                        { return s.at("expire") }
func (s *failingStep) Flush() error                         { return s.at("flush") }
func (s *failingStep) Evict()                               {}
func (s *failingStep) Decode(*client.Record) (int64, error) { return 7, s.at("decode") }
func (s *failingStep) Process()                             { s.process() }

// runStoreTask processes and flushes one record at offset 4 of partition 3, which reads and writes
// a store. It returns the task, what it has sent and its first error.
func runStoreTask(t *testing.T, failing string, skip bool) (running *Task, sent []client.ProducerRecord, err error) {
	step := &failingStep{name: failing}
	spec := &StoreSpec{Name: "store", Layout: func(state.Writer, *state.Undo) (state.Layout, error) { return step, step.at("open") }}
	open := func(opened *Task) Input {
		store := opened.Store(spec)
		opened.AddCache(spec, step)
		step.process = func() {
			store.Get([]byte("k"))
			store.Put([]byte("k"), []byte("v"), 0)
			if err := step.at("process"); err != nil {
				opened.Fail(Process, err)
			}
		}
		return step
	}
	running, err = New(ID{Partition: 3}, &Plan{Sources: []*Source{{Topic: Topic{Name: "s"}, Open: open}}, Stores: []*StoreSpec{spec}},
		Config{Context: t.Context(), Now: func() time.Time { return time.UnixMilli(0) }, Cache: NewCache(1<<20, true), IgnoreLag: true, Counters: new(Counters),
			Store:  func(*StoreSpec) state.Store { return state.NewMemory() },
			Limits: func(string) Limits { return Limits{MaxBytes: 1000} },
			Send:   func(r client.ProducerRecord) { sent = append(sent, r) },
			Handle: func(*Failure) HandlerResponse { return HandlerResponse{Skip: skip} }},
		client.Offsets{{Topic: "s", Partition: 3}: client.At(4)})
	if err != nil {
		return nil, nil, err
	}
	running.Add("s", &client.Record{Topic: "s", Offset: 4})
	_, err = running.Process(1)
	if err == nil {
		err = running.Flush()
	}
	return running, sent, err
}

func TestFailureAtAnyStepOfAStoreCannotBeSkipped(t *testing.T) {
	for _, step := range []string{"open", "get", "put", "flush", "expire"} {
		if _, _, err := runStoreTask(t, step, true); !errors.Is(err, errStep) {
			t.Errorf("%s: got %v", step, err)
		}
	}
}

func TestTaskLogsAndCommitsItsOwnPartitionAndOnlyWhatItHasProcessed(t *testing.T) {
	for _, c := range []struct {
		failing           string
		skip, isProcessed bool
		offset            int64
	}{
		{isProcessed: true, offset: 5},
		{failing: "decode", offset: 4},
		{failing: "decode", skip: true, offset: 5},
		{failing: "process", skip: true, offset: 5},
	} {
		running, sent, err := runStoreTask(t, c.failing, c.skip)
		offset := running.Offsets()[client.TopicPartition{Topic: "s", Partition: 3}].Offset
		if offset != c.offset || (err == nil) != (offset == 5) || (running.time.StreamTime() == 7) != c.isProcessed || (len(sent) == 1) != c.isProcessed {
			t.Errorf("%+v: the offset is %d, the time %d, and %d records were sent (%v)", c, offset, running.time.StreamTime(), len(sent), err)
		}
		for _, r := range sent {
			if r.Partition == nil || *r.Partition != 3 {
				t.Errorf("the changelog record is %+v", r)
			}
		}
	}
}

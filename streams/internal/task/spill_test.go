package task

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/streams/internal/state"
)

func spilledRecord(i int) client.ProducerRecord {
	r := client.ProducerRecord{Topic: "out", Key: fmt.Append(nil, i), Value: make([]byte, 500), Timestamp: time.UnixMilli(int64(i))}
	switch i % 3 {
	case 0:
		r.Key = nil
		r.Value = []byte{}
		r.Partition = new(int32(i))
	case 1:
		r.Value = nil
		r.Headers = []client.Header{{Key: "null"}, {Key: "", Value: []byte{}}, {Key: "k", Value: []byte("v")}}
	}
	return r
}

func TestLargeOutputOfAPunctuatorWaitsInAFileAndIsStillAllOrNothing(t *testing.T) {
	const records = 3000
	for name, c := range map[string]struct {
		atEnd   func(*Task)
		badDir  bool
		sent    int
		stopped bool
	}{
		"it succeeds":   {atEnd: func(*Task) {}, sent: records},
		"it is skipped": {atEnd: func(task *Task) { task.Fail(Process, errors.New("a fault")) }},
		"it is repeated": {sent: records, atEnd: func(task *Task) {
			task.RunAhead(func() { task.Fail(Process, errors.New("a fault")) })
		}},
		"the file cannot be created": {atEnd: func(*Task) {}, badDir: true, stopped: true},
		"the file is cut off":        {atEnd: func(task *Task) { succeed(t, task.spill.file.Truncate(100)) }, stopped: true},
	} {
		f := newFixture(t, true, nil)
		dir := t.TempDir()
		f.undo = new(state.Undo)
		f.config.Handle = func(*Failure) HandlerResponse { return HandlerResponse{Skip: true} }
		f.config.Limits = func(string) Limits {
			return Limits{MaxBytes: 1000, MaxBeforeMs: math.MaxInt64, MaxAfterMs: math.MaxInt64}
		}
		f.config.OutputBytes = 20_000
		f.config.SpillDir = dir
		if c.badDir {
			f.config.SpillDir = filepath.Join(dir, "missing")
		}
		sent := 0
		f.config.Send = func(r client.ProducerRecord) {
			if want := spilledRecord(sent); !reflect.DeepEqual(r, want) {
				t.Fatalf("%s: sent %+v, want %+v", name, r, want)
			}
			sent++
		}
		out := f.Output(Topic{Name: "out"})
		held := 0
		f.time.ScheduleWallClock(f.now.UnixMilli(), 1, func(int64) {
			for i := range records {
				out.Send(spilledRecord(i))
				held = max(held, len(f.unit.output))
			}
			c.atEnd(f.Task)
		})
		f.now = f.now.Add(time.Millisecond)
		if err := f.Punctuate(); (err != nil) != c.stopped || sent != c.sent || held > 100 {
			t.Errorf("%s: %d records are sent, and %d were in memory (%v)", name, sent, held, err)
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 || f.spill.file != nil {
			t.Errorf("%s: %v and %v remain (%v)", name, files, f.spill.file, err)
		}
	}
}

func FuzzDecodeSpilled(f *testing.F) {
	for i := range 3 {
		f.Add(appendSpilled(nil, new(spilledRecord(i))))
	}
	f.Fuzz(func(t *testing.T, chunk []byte) {
		_ = decodeSpilled(chunk, func(r client.ProducerRecord) { // any input may be refused
			succeed(t, decodeSpilled(appendSpilled(nil, &r), func(again client.ProducerRecord) {
				if !reflect.DeepEqual(again, r) {
					t.Errorf("%+v is read back as %+v", r, again)
				}
			}))
		})
	})
}

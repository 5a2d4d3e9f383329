package eventtime

import (
	"testing"
	"time"

	"barnabas/client"
)

// began is the wall clock at which the tasks of newTask start.
var began = time.Unix(1_000_000, 0)

func newTask() *Task { return NewTask(TaskConfig{}, began) }

// addInput adds an input that is caught up, and has a record for each timestamp from offset 0 on.
func addInput(task *Task, config InputConfig, timestampsMs ...int64) *Input {
	in := task.AddInput(config, client.At(0))
	in.SetCaughtUp(true)
	for _, ms := range timestampsMs {
		in.Add([]*client.Record{{Offset: in.position, Timestamp: time.UnixMilli(ms), Value: []byte("v")}})
	}
	decodeHead(in)
	return in
}

func decodeHead(in *Input) {
	if head := in.Head(); head != nil {
		in.SetHeadTime(head.Timestamp.UnixMilli())
	}
}

// take processes the first record of an input, whose timestamp counts and reaches the given clocks.
func take(in *Input, clocks ...*Clock) (farAhead bool) {
	in.task.SetLimitsFor(in)
	in.task.Begin(in)
	in.task.KeepTime()
	for _, c := range clocks {
		c.Advance(in.headTime)
	}
	farAhead = in.task.End(in, began.UnixMilli())
	decodeHead(in)
	return farAhead
}

func TestOnlyALaterOffsetMovesThePosition(t *testing.T) {
	for offset, want := range map[int64]bool{1: false, 2: false, 3: true} {
		in := addInput(newTask(), InputConfig{}, 10, 20)
		if moved := in.SetPosition(offset); moved != want || in.position != max(offset, 2) {
			t.Errorf("from 2 to %d: moved = %v, and the position is %d", offset, moved, in.position)
		}
	}
}

func TestRecordIsNotBeforeItsOwnOffset(t *testing.T) {
	for offset, want := range map[int64]bool{0: false, 1: true} {
		if got := addInput(newTask(), InputConfig{}, 10).hasRecordBefore(offset); got != want {
			t.Errorf("the record at offset 0 is before %d: %v", offset, got)
		}
	}
}

package eventtime

import (
	"testing"
	"time"

	"barnabas/client"
)

func TestCompleteCheckRaisesTheWatermarkOnlyToTimestampsThatCount(t *testing.T) {
	task := NewTask(TaskConfig{}, time.Time{})
	direct := task.AddInput(InputConfig{Topic: "direct"}, client.At(0))
	awaited := task.AddInput(InputConfig{Topic: "awaited", Awaited: true}, client.At(0))
	for i, timestamp := range []int64{10, 9000} {
		direct.Add([]*client.Record{{Offset: int64(i)}})
		direct.SetHeadTime(timestamp)
		task.SetLimitsFor(direct)
		task.Begin(direct)
		if timestamp == 10 {
			task.KeepTime()
		}
		task.End(direct, 0)
	}
	awaited.upstream.complete(0, task.newCheckStart(time.Time{}))
	if got := task.watermark(0, nil); got != 10 || task.StreamTime() != 9000 {
		t.Errorf("the watermark is %d and the stream time %d, want 10 and 9000", got, task.StreamTime())
	}
}

func TestDroppedTimestampRaisesTheStreamTimeOnlyWhenNoRecordIsLeft(t *testing.T) {
	task := NewTask(TaskConfig{}, time.Time{})
	in := task.AddInput(InputConfig{Topic: "in"}, client.At(0))
	in.SetCaughtUp(true)
	in.Add([]*client.Record{{Offset: 0}, {Offset: 1}})
	task.Drop(in, 9000)
	in.SetHeadTime(10)
	task.Begin(in)
	during := task.StreamTime()
	task.End(in, 0)
	if during != 10 || task.StreamTime() != 9000 {
		t.Errorf("the stream time is %d during the next record and %d after it, want 10 and 9000", during, task.StreamTime())
	}
}

func TestOnlyATimestampOverAnHourAheadIsFarAhead(t *testing.T) {
	for ahead, want := range map[time.Duration]bool{time.Hour: false, time.Hour + time.Millisecond: true} {
		if got := take(addInput(newTask(), InputConfig{}, began.Add(ahead).UnixMilli())); got != want {
			t.Errorf("%v ahead is far ahead: %v", ahead, got)
		}
	}
}

package task

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"barnabas/client"
)

// fixture is a task that reads a stream and a table, and notes the order of their records.
type fixture struct {
	*Task
	t       *testing.T
	now     time.Time
	order   []string
	offsets map[string]int64
}

type noting struct {
	f    *fixture
	head string
}

func (n *noting) Decode(r *client.Record) (int64, error) {
	n.head = fmt.Sprint(r.Topic, r.Timestamp.UnixMilli())
	return r.Timestamp.UnixMilli(), nil
}

func (n *noting) Process() { n.f.order = append(n.f.order, n.head) }

func newFixture(t *testing.T, maxIdle time.Duration, start client.Offsets) *fixture {
	f := &fixture{t: t, now: time.Unix(1000, 0), offsets: map[string]int64{}}
	open := func(*Task) Input { return &noting{f: f} }
	plan := &Plan{Sources: []*Source{{Topic: Topic{Name: "s"}, Open: open}, {Topic: Topic{Name: "t"}, Table: true, Open: open}}}
	if start == nil {
		start = client.Offsets{{Topic: "s"}: client.At(0), {Topic: "t"}: client.At(0)}
	}
	var err error
	f.Task, err = New(ID{}, plan, Config{Context: context.Background(), Now: func() time.Time { return f.now },
		Cache: NewCache(1<<20, true), MaxIdle: maxIdle, Counters: new(Counters)}, start)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func (f *fixture) add(topic string, timestamps ...int64) {
	for _, ms := range timestamps {
		f.Add(topic, &client.Record{Topic: topic, Offset: f.offsets[topic], Timestamp: time.UnixMilli(ms)})
		f.offsets[topic]++
	}
}

func (f *fixture) expect(want ...string) {
	f.t.Helper()
	f.order = nil
	if n, err := f.Process(100); err != nil || n != len(want) || !slices.Equal(f.order, want) {
		f.t.Fatalf("processed %d records, %v (%v), want %v", n, f.order, err, want)
	}
}

func TestRecordsAreTakenInTimeOrderAndALaggingInputIsAwaited(t *testing.T) {
	f := newFixture(t, 0, nil)
	f.add("s", 10, 20, 15, 40)
	f.expect()
	f.add("t", 5, 20)
	f.expect("t5", "s10", "t20")
	f.SetCaughtUp("t", true)
	f.expect("s20", "s15", "s40")
}

func TestMaxIdleWaitsForAnInputWithoutLag(t *testing.T) {
	f := newFixture(t, time.Second, nil)
	f.SetCaughtUp("s", true)
	f.SetCaughtUp("t", true)
	f.expect()
	f.now = f.now.Add(time.Hour) // time without any record does not count
	f.add("s", 10)
	f.expect()
	f.now = f.now.Add(time.Second)
	f.expect("s10")

	f = newFixture(t, -1, nil)
	f.add("s", 10)
	f.expect("s10")
}

func TestOffsetsStopAtTheFirstUnprocessedRecordAndCarryTheTimes(t *testing.T) {
	f := newFixture(t, 0, nil)
	f.add("s", 10, 30)
	f.add("t", 20)
	f.SetPosition("s", 7)
	f.SetPosition("t", 5)
	f.expect("s10", "t20")
	f.Clock("window").Advance(17)
	offsets := f.Offsets()
	if s, table := offsets[client.TopicPartition{Topic: "s"}], offsets[client.TopicPartition{Topic: "t"}]; s.Offset != 1 || table.Offset != 5 {
		t.Fatalf("the offsets are %+v", offsets)
	}
	if f = newFixture(t, 0, offsets); f.StreamTime() != 20 || f.Clock("window").Time() != 17 {
		t.Errorf("after a restart the stream time is %d and the clock is at %d", f.StreamTime(), f.Clock("window").Time())
	}
}

func FuzzMetadata(f *testing.F) {
	f.Add("")
	f.Add("AgAAAAAAAAAU")
	f.Add(encodeMetadata(5, map[string]*Clock{"a": {time: 7, used: true}, "bc": {time: 9, used: true}}))
	f.Fuzz(func(t *testing.T, text string) {
		partitionTime, times := decodeMetadata(text)
		maps.DeleteFunc(times, func(_ string, time int64) bool { return time < 0 })
		clocks := map[string]*Clock{}
		for name, time := range times {
			clocks[name] = &Clock{time: time, used: true}
		}
		if again, timesAgain := decodeMetadata(encodeMetadata(partitionTime, clocks)); again != partitionTime || !maps.Equal(times, timesAgain) {
			t.Errorf("%d and %v became %d and %v", partitionTime, times, again, timesAgain)
		}
	})
}

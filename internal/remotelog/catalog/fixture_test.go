package catalog

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

var orders = kafka.TopicIDPartition{ID: kafka.UUID{0: 7}, Topic: "orders", Partition: 3}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// fixture is a catalog with methods that write records to it.
type fixture struct {
	*Catalog
	t        testing.TB
	uploaded uint64
}

func newFixture(t testing.TB) *fixture {
	return &fixture{Catalog: New(), t: t}
}

// epochs takes pairs of an epoch and its first offset.
func epochs(pairs ...int) []kafka.EpochStart {
	var list []kafka.EpochStart
	for i := 0; i < len(pairs); i += 2 {
		list = append(list, kafka.EpochStart{Epoch: kafka.LeaderEpoch(pairs[i]), Start: kafka.Offset(pairs[i+1])})
	}
	return list
}

// segment returns a new segment up to end, exclusive, with pairs as for epochs. Each record has one
// byte, and its offset as its timestamp.
func (f *fixture) segment(end kafka.Offset, pairs ...int) remotelog.Segment {
	f.uploaded++
	s := remotelog.Segment{Partition: orders, Last: end - 1, MaxTimestamp: int64(end - 1), Broker: 1, Epochs: epochs(pairs...)}
	s.Start = s.Epochs[0].Start
	s.Size = int32(end - s.Start)
	binary.BigEndian.PutUint64(s.ID[:], f.uploaded)
	return s
}

func (f *fixture) replay(value []byte) {
	f.t.Helper()
	if _, err := f.Replay(value); err != nil {
		f.t.Fatal(err)
	}
}

// record writes one record for each state.
func (f *fixture) record(s remotelog.Segment, states ...remotelog.State) remotelog.Segment {
	f.t.Helper()
	for _, state := range states {
		s.State = state
		if state == remotelog.CopyStarted {
			f.replay(must(EncodeSegment(s)))
		} else {
			f.replay(must(EncodeUpdate(s)))
		}
	}
	return s
}

func (f *fixture) upload(end kafka.Offset, pairs ...int) remotelog.Segment {
	f.t.Helper()
	return f.record(f.segment(end, pairs...), remotelog.CopyStarted, remotelog.CopyFinished)
}

func (f *fixture) remove(segments ...remotelog.Segment) {
	f.t.Helper()
	for _, s := range segments {
		f.record(s, remotelog.DeleteStarted, remotelog.DeleteFinished)
	}
}

// leader returns the view of a leader without retention. Its local segments begin at bounds, but
// for the last bound, which is the log end. Records are as in fixture.segment.
func leader(history []kafka.EpochStart, bounds ...kafka.Offset) remotelog.View {
	end := bounds[len(bounds)-1]
	v := remotelog.View{
		History:     remotelog.History{Partition: orders, Epochs: history, LocalStart: bounds[0], LogEnd: end},
		LeaderEpoch: history[len(history)-1].Epoch,
		Leads:       true,
		LastStable:  end,
		ActiveSize:  int64(end - bounds[len(bounds)-2]),
		Policy:      remotelog.Policy{Retention: -1, RetentionBytes: -1, CopyLagBytes: -1},
	}
	for i, start := range bounds[:len(bounds)-2] {
		next := bounds[i+1]
		v.Sealed = append(v.Sealed, remotelog.LocalSegment{Start: start, Next: next, Size: int64(next - start), MaxTimestamp: int64(next - 1)})
	}
	return v
}

// ranges returns segments as "0-100 100-200", with exclusive ends.
func ranges(segments ...remotelog.Segment) string {
	var texts []string
	for _, s := range segments {
		texts = append(texts, fmt.Sprintf("%d-%d", s.Start, s.Last+1))
	}
	return strings.Join(texts, " ")
}

// expectPlan compares a plan with a text such as "start 100, delete 0-100, upload 200-300".
func (f *fixture) expectPlan(v remotelog.View, now kafka.TimestampMs, want string) Plan {
	f.t.Helper()
	plan := f.Plan(v, now)
	got := fmt.Sprint("start ", plan.LogStart)
	if len(plan.Delete) > 0 {
		got += ", delete " + ranges(plan.Delete...)
	}
	if plan.Upload != nil {
		got += ", upload " + ranges(*plan.Upload)
	}
	if got != want {
		f.t.Errorf("the plan is %q, want %q", got, want)
	}
	return plan
}

func expect[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

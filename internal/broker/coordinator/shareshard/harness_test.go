package shareshard

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/machine/machinetest"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

const interval = 5 * time.Minute

// rig is a core with a log, a clock and a table of topics.
type rig struct {
	machinetest.Rig
	t        testing.TB
	core     *Core
	settings Settings
	key      sharestate.Key // of run, without the partition
	topics   map[kafka.UUID]int32
	logStart kafka.Offset
}

func newRig(t testing.TB, updatesPerSnapshot int) *rig {
	r := &rig{
		t: t, key: sharestate.Key{Group: "g", TopicID: kafka.UUID{1}}, topics: map[kafka.UUID]int32{{1}: 3},
		settings: Settings{UpdatesPerSnapshot: updatesPerSnapshot, ColdSnapshotInterval: interval, PruneInterval: interval},
	}
	r.Now = time.UnixMilli(1_000_000)
	r.restart()
	return r
}

// prunedCore does not see the records below the log start.
type prunedCore struct {
	*Core
	start kafka.Offset
}

func (c prunedCore) Replay(record machine.Replayed) error {
	if record.Offset < c.start {
		return nil
	}
	return c.Core.Replay(record)
}

// restart loses what is in flight and loads a new core from the log start.
func (r *rig) restart() {
	r.Start(func(registry *timeline.Registry) machine.Machine {
		r.core = New(Options{
			Settings: r.settings, Registry: registry,
			Partitions: func(topic kafka.UUID) int32 { return r.topics[topic] },
			Prune:      func(below kafka.Offset) { r.logStart = max(r.logStart, below) },
		})
		return prunedCore{Core: r.core, start: r.logStart}
	})
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// parse reads an operation in the notation of testdata/apache.txt.
func (r *rig) parse(text string) *Operation {
	words := strings.Fields(strings.ReplaceAll(text, ",", " "))
	var n []int64
	for _, word := range words[1:] {
		n = append(n, must(strconv.ParseInt(word, 10, 64)))
	}
	op := &Operation{Key: r.key}
	op.Key.Partition = int32(n[0])
	switch words[0] {
	case "initialize":
		op.State = sharestate.State{StateEpoch: int32(n[1]), Start: kafka.Offset(n[2])}
	case "read":
		op.Kind = Read
		op.LeaderEpoch = kafka.LeaderEpoch(n[1])
	case "write":
		op.Kind = Write
		op.State = sharestate.State{StateEpoch: int32(n[1]), LeaderEpoch: kafka.LeaderEpoch(n[2]), Start: kafka.Offset(n[3]), Complete: int32(n[4])}
		for b := n[5:]; len(b) > 0; b = b[4:] {
			op.Batches = append(op.Batches, sharestate.Batch{First: kafka.Offset(b[0]), Last: kafka.Offset(b[1]), State: sharestate.Delivery(b[2]), Count: int16(b[3])})
		}
	case "summary":
		op.Kind = Summary
	case "delete":
		op.Kind = Delete
	default:
		r.t.Fatalf("unknown operation %q", text)
	}
	return op
}

// begin starts an operation. The result is empty until the operation ends.
func (r *rig) begin(op *Operation) (result *string) {
	result = new(string)
	r.Do(r.core.Apply(r.Now, op, func(state sharestate.State, err sharestate.Error) {
		switch {
		case err.Code != kafka.ErrNone:
			*result = err.Code.String() + ": " + err.Message
		case op.Kind == Read:
			*result = fmt.Sprintf("%d %d", state.StateEpoch, state.Start)
			for _, b := range state.Batches {
				*result += fmt.Sprintf(" %d,%d,%d,%d", b.First, b.Last, b.State, b.Count)
			}
		case op.Kind == Summary:
			*result = fmt.Sprintf("%d %d %d %d", state.StateEpoch, state.LeaderEpoch, state.Start, state.Complete)
		default:
			*result = "ok"
		}
	}))
	return result
}

// run runs lines of the form "OPERATION => RESULT". The result defaults to "ok", and that of
// an error may leave out the message.
func (r *rig) run(lines ...string) {
	r.t.Helper()
	for _, line := range lines {
		text, want, found := strings.Cut(line, " => ")
		if !found {
			want = "ok"
		}
		if got := *r.begin(r.parse(text)); got != want && !strings.HasPrefix(got, want+": ") {
			r.t.Fatalf("%s: got %q", line, got)
		}
	}
}

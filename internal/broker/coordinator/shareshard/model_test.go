package shareshard

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

var seeds = flag.Int("seeds", 48, "how many histories the model test runs")

// mark is the state of one offset.
type mark struct {
	count int16
	state sharestate.Delivery
}

// modelPartition is a share partition with one state for each offset.
type modelPartition struct {
	stateEpoch, complete int32
	leaderEpoch, fence   kafka.LeaderEpoch
	start                kafka.Offset
	offsets              map[kafka.Offset]mark // replaced, never changed
}

type model map[sharestate.Key]modelPartition

// apply returns what rig.begin should report, without the message of an error.
func (m model) apply(op *Operation) string {
	p, exists := m[op.Key]
	usesState := op.Kind == Read || op.Kind == Write
	switch {
	case usesState && !exists:
		return "INVALID_REQUEST"
	case usesState && op.LeaderEpoch < p.fence:
		return "FENCED_LEADER_EPOCH"
	case (op.Kind == Initialize || op.Kind == Write) && op.StateEpoch < p.stateEpoch:
		return "FENCED_STATE_EPOCH"
	}
	switch op.Kind {
	case Initialize:
		m[op.Key] = modelPartition{stateEpoch: op.StateEpoch, start: op.Start, fence: p.fence}
	case Read:
		if op.LeaderEpoch > p.fence {
			p.fence = op.LeaderEpoch
			p.leaderEpoch = op.LeaderEpoch
			m[op.Key] = p
		}
		return p.String()
	case Write:
		m[op.Key] = p.write(op)
	case Summary:
		if !exists {
			return "0 0 -1 -1"
		}
		return fmt.Sprintf("%d %d %d %d", p.stateEpoch, p.leaderEpoch, p.start, p.complete)
	case Delete:
		delete(m, op.Key)
	}
	return "ok"
}

func (p modelPartition) write(op *Operation) modelPartition {
	if op.Start > p.start || (op.Start == p.start && op.Complete > p.complete) {
		p.start = op.Start
		p.complete = op.Complete
	}
	offsets := map[kafka.Offset]mark{}
	maps.Copy(offsets, p.offsets)
	for _, b := range op.Batches {
		for offset := b.First; offset <= b.Last; offset++ {
			if old := offsets[offset]; 10*int(b.Count)+int(b.State) > 10*int(old.count)+int(old.state) {
				offsets[offset] = mark{count: b.Count, state: b.State}
			}
		}
	}
	maps.DeleteFunc(offsets, func(offset kafka.Offset, _ mark) bool { return offset < p.start })
	p.offsets = offsets
	return p
}

// String returns the result of a read: the longest runs of offsets with one state.
func (p modelPartition) String() string {
	text := fmt.Sprintf("%d %d", p.stateEpoch, p.start)
	for _, offset := range slices.Sorted(maps.Keys(p.offsets)) {
		m := p.offsets[offset]
		if p.offsets[offset-1] != m {
			text += fmt.Sprintf(" %d", offset)
		}
		if p.offsets[offset+1] != m {
			text += fmt.Sprintf(",%d,%d,%d", offset, m.state, m.count)
		}
	}
	return text
}

// history runs random operations on a core and on the model. Appends wait until it commits
// or fails them.
type history struct {
	*rig
	random            *rand.Rand
	latest, committed model
	pending           []pendingResult
}

type pendingResult struct {
	op   *Operation
	got  *string
	want string
}

func (h *history) operation() *Operation {
	n := h.random.IntN
	op := &Operation{Kind: Write, Key: h.key}
	op.Key.Partition = int32(n(3))
	p := h.latest[op.Key]
	up := n(10) / 9
	down := n(10) / 9
	op.StateEpoch = max(0, p.stateEpoch+int32(up-down))
	op.LeaderEpoch = max(0, p.fence+kafka.LeaderEpoch(n(4)/3-n(10)/9))
	op.Start = max(0, p.start+kafka.Offset(n(8)-4))
	switch choice := n(40); {
	case choice < 3:
		op.Kind = Initialize
	case choice < 4:
		op.Kind = Delete
	case choice < 12:
		op.Kind = Read
	case choice < 15:
		op.Kind = Summary
	default:
		op.Complete = int32(n(10))
		for range n(5) {
			first := p.start + kafka.Offset(n(30)-5)
			op.Batches = append(op.Batches, sharestate.Batch{First: first, Last: first + kafka.Offset(n(8)), State: sharestate.Delivery(n(5)), Count: int16(1 + n(3))})
		}
	}
	return op
}

func (h *history) commit() {
	h.Release()
	h.committed = maps.Clone(h.latest)
	for _, p := range h.pending {
		if got, _, _ := strings.Cut(*p.got, ":"); got != p.want {
			h.t.Fatalf("%+v: got %q, want %q", p.op, *p.got, p.want)
		}
	}
	h.pending = nil
}

func (h *history) fail() {
	h.Fail(kafka.ErrNotCoordinator)
	h.latest = maps.Clone(h.committed)
	for _, p := range h.pending {
		if !strings.HasPrefix(*p.got, "NOT_COORDINATOR") {
			h.t.Fatalf("%+v was not committed, and got %q", p.op, *p.got)
		}
	}
	h.pending = nil
}

// reload restarts the core. The fence of an earlier state epoch may have been pruned, which
// loses nothing: that epoch's leaders are fenced by the state epoch.
func (h *history) reload() {
	h.fail()
	h.restart()
	for key, p := range h.latest {
		e, exists := timeline.Get(h.core.entries, key)
		if !exists || e.fence < p.leaderEpoch || e.fence > p.fence {
			h.t.Fatalf("%+v was loaded as %+v, want %+v", key, e, p)
		}
		p.fence = e.fence
		h.latest[key] = p
	}
	h.committed = maps.Clone(h.latest)
}

func (h *history) step() {
	switch choice := h.random.IntN(100); {
	case choice < 70:
		op := h.operation()
		h.pending = append(h.pending, pendingResult{op: op, got: h.begin(op), want: h.latest.apply(op)})
	case choice < 86:
		h.commit()
	case choice < 89:
		h.fail()
	case choice < 91:
		h.reload()
	default:
		h.Pass(time.Duration(h.random.Int64N(int64(2 * interval))))
	}
}

func TestCoreEqualsAModelWithOneStateForEachOffset(t *testing.T) {
	var pruned kafka.Offset
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &history{rig: newRig(t, int(seed%8)), random: rand.New(rand.NewPCG(seed, 0)), latest: model{}, committed: model{}}
			h.Hold = true
			for range 500 {
				h.step()
			}
			h.commit()
			pruned += h.logStart
		})
	}
	if pruned < kafka.Offset(50**seeds) {
		t.Errorf("only %d records were pruned", pruned)
	}
}

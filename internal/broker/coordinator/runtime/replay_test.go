package runtime

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// witness is a core that notes all that it is told about its log.
type witness struct {
	*counter
	seen []string
}

func (c *witness) Replay(r machine.Replayed) error {
	c.seen = append(c.seen, fmt.Sprintf("%d %q=%q null %v, producer %d/%d %v", r.Offset, r.Key, r.Value, r.Value == nil, r.ProducerID, r.ProducerEpoch, r.Transactional))
	return nil
}

func (c *witness) Ended(id kafka.ProducerID, epoch kafka.ProducerEpoch, commit bool) {
	c.seen = append(c.seen, fmt.Sprint("marker ", id, epoch, commit))
}

// witnessOf loads a log. The core is nil if that has failed.
func witnessOf(t *testing.T, l *fakeLog) (r *Runtime[*witness], core *witness) {
	w := newWorld(t, nil)
	o := w.r.o
	r = New(Options[*witness]{
		New:   func(p int32, registry *timeline.Registry) *witness { return &witness{counter: newCounter(p, registry)} },
		Wheel: o.Wheel, Now: o.Now, Log: o.Log, Linger: time.Second, CommitTimeout: o.CommitTimeout, LoadBuffer: o.LoadBuffer,
	})
	r.loads = w.tasks
	r.workers = w.tasks
	t.Cleanup(r.Close)
	r.Lead(0, l.leadership())
	w.run()
	r.Do(0, func(c *witness, _ time.Time) machine.Decision {
		core = c
		return machine.Decision{}
	}, func(kafka.ErrorCode) {})
	return r, core
}

func TestLoadTellsACoreWhatItsPredecessorWasTold(t *testing.T) {
	l := newFakeLog()
	r, live := witnessOf(t, l)
	succeed := func(code kafka.ErrorCode) {
		if code != kafka.ErrNone {
			t.Error(code)
		}
	}
	write := func(of *machine.Transaction) {
		r.Do(0, func(*witness, time.Time) machine.Decision {
			return machine.Decision{Records: []machine.Record{numberRecord("a", 1), {Key: []byte("b")}}, Transaction: of, Done: succeed}
		}, succeed)
	}
	for _, commit := range []bool{true, false} {
		write(nil)
		write(&machine.Transaction{ProducerID: 7, Epoch: 3, Guard: 11})
		if l.guard != 11 {
			t.Errorf("the log got the verification guard %d", l.guard)
		}
		write(nil) // its batch is still open when the marker comes
		r.WriteMarker(0, kafka.Marker{ProducerID: 7, ProducerEpoch: 4, Commit: commit}, succeed)
	}
	if _, next := witnessOf(t, l); len(live.seen) != 14 || !slices.Equal(next.seen, live.seen) {
		t.Errorf("loaded %q\nwant %q", next.seen, live.seen)
	}
	l.start = 1 // inside a batch
	if _, next := witnessOf(t, l); !slices.Equal(next.seen, live.seen[1:]) {
		t.Errorf("from offset 1 it loaded %q", next.seen)
	}
}

func TestDamagedBatchFailsTheLoad(t *testing.T) {
	const crcAt, crcFrom = 17, 21
	for name, damage := range map[string]func(record.Batch){
		"a changed value": func(b record.Batch) { b[len(b)-2] ^= 1 },
		"a record that cannot be decoded": func(b record.Batch) {
			b[record.HeaderSize] = 0x7e // its length
			binary.BigEndian.PutUint32(b[crcAt:], crc32.Checksum(b[crcFrom:], crc32.MakeTable(crc32.Castagnoli)))
		},
	} {
		l := newFakeLog()
		l.put(numberRecord("a", 1))
		damage(l.batches[0])
		if _, core := witnessOf(t, l); core != nil {
			t.Errorf("%s: it serves after loading %q", name, core.seen)
		}
	}
}

func TestReadWaitsForEveryWriteThatItHasSeen(t *testing.T) {
	w, l := serving(t, func(o *Options[*counter]) { o.Linger = time.Second })
	l.lag = true
	read := func() *answer {
		return w.do(func(_ *counter, done func(kafka.ErrorCode)) machine.Decision { return machine.Decision{Done: done} })
	}
	w.increment("a")
	w.advance(time.Second)
	w.increment("a")
	beforeTheAppend := read()
	w.advance(time.Second)
	afterTheAppend := read()
	for offset, want := range []string{"", "", "NONE"} {
		l.commit(kafka.Offset(offset))
		w.run()
		w.want(beforeTheAppend, want)
		w.want(afterTheAppend, want)
	}
}

func TestFailedWriteDoesNotTakeBackTheMarkerBeforeIt(t *testing.T) {
	w, l := serving(t, nil)
	w.do(func(c *counter, _ func(kafka.ErrorCode)) machine.Decision {
		c.onEnd = func() { timeline.Set(c.numbers, "ended", 1) }
		return machine.Decision{}
	})
	w.want(w.mark(kafka.Marker{ProducerID: 7, Commit: true}), "NONE")
	l.fail = kafka.ErrNotEnoughReplicas
	w.want(w.increment("a"), "COORDINATOR_NOT_AVAILABLE")
	w.wantNumbers("ended", 1, 1)
}

// Another leader may have replaced the records, and the log can end where it did.
func TestStateIsKeptOnlyIfNobodyElseCanHaveWritten(t *testing.T) {
	for name, tc := range map[string]struct {
		topic   kafka.UUID
		epoch   kafka.LeaderEpoch
		records int
	}{
		"an epoch is skipped":     {epoch: 2, records: 1},
		"another topic":           {topic: kafka.UUID{1}, epoch: 1, records: 1},
		"the log has another end": {epoch: 1, records: 2},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := serving(t, nil)
			w.want(w.increment("a"), "NONE")
			other := newFakeLog()
			other.epoch = tc.epoch
			other.put(slices.Repeat([]machine.Record{numberRecord("free", 5)}, tc.records)...)
			next := other.leadership()
			next.Topic = tc.topic
			w.r.Lead(0, next)
			w.run()
			w.wantNumbers("a", 0, 0)
			w.wantNumbers("free", 5, 5)
		})
	}
}

package task

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/remotelog/catalog"
)

var errDown = errors.New("down")

// world is a metadata topic of one partition, a store, and the topic t.
type world struct {
	t       *testing.T
	now     time.Time
	random  *rand.ChaCha8
	store   *memstore.Store
	records [][]byte
	id      kafka.TopicIDPartition
	state   TopicState
	// onRefresh and onAppend run first in those calls. An error of onAppend fails the call.
	onRefresh func()
	onAppend  func() error
}

func newWorld(t *testing.T) *world {
	return &world{
		t: t, now: time.UnixMilli(1e12), random: rand.NewChaCha8([32]byte{}), store: memstore.New(), state: Live,
		id:        kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"},
		onRefresh: func() {}, onAppend: func() error { return nil },
	}
}

func (w *world) State(kafka.TopicIDPartition) TopicState { return w.state }

func (w *world) Refresh(context.Context) error {
	w.onRefresh()
	return nil
}

// states returns the recorded segments as "start:state".
func (w *world) states() string {
	c := catalog.New()
	for _, value := range w.records {
		if _, err := c.Replay(value); err != nil {
			w.t.Fatal(err)
		}
	}
	var all []string
	for _, s := range c.All(w.id) {
		all = append(all, fmt.Sprint(s.Start, ":", [...]string{"started", "finished", "deleting"}[s.State]))
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func (w *world) expect(states string, objects int) {
	w.t.Helper()
	keys := slices.DeleteFunc(w.store.Keys(), func(key string) bool { return strings.Contains(key, clustersDir) })
	if got := w.states(); got != states || len(keys) != objects {
		w.t.Fatalf("the segments are %q with %d objects, want %q with %d", got, len(keys), states, objects)
	}
}

// during calls f in each request of a kind for a key with a suffix. Its error fails the request.
func (w *world) during(op memstore.Op, suffix bucket.Suffix, f func() error) {
	w.store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
		if r.Op == op && strings.HasSuffix(r.Key, string(suffix)) {
			return memstore.Fault{Err: f()}
		}
		return memstore.Fault{}
	})
}

// run repeats a round while it has more to do.
func (w *world) run(round func(context.Context) (time.Time, error)) error {
	for range 100 {
		again, err := round(w.t.Context())
		if err != nil || again.IsZero() || again.After(w.now) {
			return err
		}
	}
	w.t.Fatal("the round does not end")
	return nil
}

func (w *world) must(round func(context.Context) (time.Time, error)) {
	w.t.Helper()
	if err := w.run(round); err != nil {
		w.t.Fatal(err)
	}
}

// broker is a worker with a replica of t. It reads the metadata only in Sync and Append.
type broker struct {
	*Partition
	world    *world
	catalogs Catalogs
	shard    *Shard
	sweeper  *Sweeper
	read     int
	view     remotelog.View
	damaged  bool
	reported []kafka.Offset
}

// broker returns a leader in epoch 0 with sealed segments of ten offsets each.
func (w *world) broker(prefix string, segments int) *broker {
	b := &broker{world: w, view: remotelog.View{
		History: remotelog.History{Partition: w.id, Epochs: []kafka.EpochStart{{}}},
		Leads:   true, Policy: remotelog.Policy{Retention: -1, RetentionBytes: -1},
	}}
	b.roll(segments)
	b.catalogs.SetTopic(kafka.UUID{9}, 1)
	b.shard = b.catalogs.Follow(0, ShardOptions{})
	b.catchUp()
	b.shard.CaughtUp()
	worker := New(Options{
		ClusterID: "c", Catalogs: &b.catalogs, Topic: b, Bucket: bucket.New(w.store, bucket.Layout{Prefix: prefix}),
		Now: func() time.Time { return w.now }, Random: w.random, Lifetime: w.t.Context(),
	})
	b.Partition = worker.Host(w.id, b)
	b.sweeper = worker.NewSweeper(b.shard, w)
	return b
}

func (b *broker) roll(segments int) {
	for range segments {
		start := b.view.History.LogEnd
		b.view.Sealed = append(b.view.Sealed, remotelog.LocalSegment{Start: start, Next: start + 10, Size: int64(len(b.batch(start)))})
		b.view.History.LogEnd += 10
		b.view.LastStable += 10
	}
}

func (b *broker) batch(start kafka.Offset) []byte {
	builder := record.NewBuilder(record.BatchOptions{BaseOffset: start})
	builder.Append(record.Record{Value: []byte("v")})
	batch, err := builder.Build()
	if err != nil {
		b.world.t.Fatal(err)
	}
	if b.damaged {
		batch[len(batch)-2]++
	}
	return batch
}

func (b *broker) covered() kafka.Offset {
	b.catchUp()
	end, _ := b.catalogs.Covered(b.view.History, b.view.History.LocalStart)
	return end
}

func (b *broker) catchUp() {
	for ; b.read < len(b.world.records); b.read++ {
		b.shard.Apply(kafka.Offset(b.read), b.world.records[b.read])
	}
}

func (b *broker) Append(_ context.Context, _ int32, values [][]byte) (kafka.Offset, error) {
	if err := b.world.onAppend(); err != nil {
		return kafka.NoOffset, err
	}
	b.world.records = append(b.world.records, values...)
	b.catchUp()
	return kafka.Offset(b.read), nil
}

func (b *broker) Sync(context.Context, int32) error {
	b.catchUp()
	return nil
}

func (b *broker) Ends(context.Context, []int32) map[int32]kafka.Offset {
	return map[int32]kafka.Offset{0: kafka.Offset(len(b.world.records))}
}

func (b *broker) View() (remotelog.View, error)   { return b.view, nil }
func (b *broker) ReportDamage(start kafka.Offset) { b.reported = append(b.reported, start) }

func (b *broker) Open(_ kafka.LeaderEpoch, start kafka.Offset) (remotelog.Upload, error) {
	indexes := remotelog.Indexes{ProducerSnapshot: fmt.Append(nil, "after ", start), LeaderEpochs: []byte("0\n1\n0 0\n")}
	return remotelog.Upload{Log: bytes.NewReader(b.batch(start)), Indexes: indexes, Release: func() {}}, nil
}

func (b *broker) RaiseLogStart(_ kafka.LeaderEpoch, offset kafka.Offset) error {
	b.view.History.LogStart = offset
	b.view.History.LocalStart = max(offset, b.view.History.LocalStart)
	b.view.Sealed = slices.DeleteFunc(b.view.Sealed, func(s remotelog.LocalSegment) bool { return s.Next <= offset })
	return nil
}

// keepLast sets a retention that keeps only the last segment.
func (b *broker) keepLast() { b.view.Policy.RetentionBytes = 1 }

// failAppend fails the nth append from now on.
func (w *world) failAppend(n int) {
	w.onAppend = func() error {
		n--
		if n == 0 {
			return errDown
		}
		return nil
	}
}

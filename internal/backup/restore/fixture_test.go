package restore

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/progress"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

// The tests give times as seconds after secondZero. The backups that they write have stopped long ago.
var secondZero = time.Now().AddDate(0, 0, -10).Truncate(time.Second)

func second(n int) time.Time { return secondZero.Add(time.Duration(n) * time.Second) }

// ordersID is the id of the topic in plans that have no backup.
var (
	ordersID      = state.ID{1}
	ordersAtPoint = state.PartitionID{Topic: ordersID}
)

// newOrdersPlan returns a plan that imports the offsets 10 to 99 of the only partition of the topic orders.
func newOrdersPlan() (*Plan, *Topic) {
	p := &Plan{Generation: 5, point: noPoint(), existing: map[string]inspect.Topic{}, earlier: map[string]earlierRun{}}
	p.options.Progress = func(string, ...any) {}
	p.point.Header = state.Header{Number: 5, Began: second(100), Ended: second(101)}
	p.point.Cluster = state.Cluster{Chosen: true, IntervalMs: 5000, Undecided: &state.Undecided{}}
	p.point.Topics[ordersID] = state.Topic{Name: "orders", Partitions: 1, Kind: state.Copied}
	p.point.Partitions[ordersAtPoint] = state.Partition{Start: 10, End: 100, Wanted: 100}
	orders := p.newTopic("orders", ordersID, nil)
	orders.issued[0] = 100
	orders.extents = []progress.Extent{{LogStart: 10, RecordsEnd: 100, End: 100, Diverged: kafka.NoOffset}}
	p.Topics = []*Topic{orders}
	return p, orders
}

// planCase changes the plan of newOrdersPlan, and lists what it then reports, as wantReport takes it.
type planCase struct {
	change func(*Plan, *Topic)
	want   []string
}

func unchanged(*Plan, *Topic) {}

func onlyOrders(p *Plan, _ *Topic) { p.options.Topics = []string{"orders"} }

func produced(_ *Plan, orders *Topic) { orders.method = byProducer }

func finished(_ *Plan, orders *Topic) { orders.Phase = progress.Done }

func renamed(_ *Plan, orders *Topic) { orders.Name = "copy" }

func inGeneration(p *Plan, _ *Topic) { p.point.index = &generation.Index{} }

func both(first, second func(*Plan, *Topic)) func(*Plan, *Topic) {
	return func(p *Plan, orders *Topic) {
		first(p, orders)
		second(p, orders)
	}
}

func testReports(t *testing.T, step func(*testing.T, *Plan, *Topic), cases map[string]planCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p, orders := newOrdersPlan()
			c.change(p, orders)
			step(t, p, orders)
			p.add(orders.findings)
			wantReport(t, p.findings, p.Notes, c.want...)
		})
	}
}

// wantReport checks all that a plan reports: its problems, losses, other warnings and notes, in that order. Each
// wanted text is a kind and a part of the message, as in "loss: lacks 3 offsets".
func wantReport(t *testing.T, f findings, notes []string, want ...string) {
	t.Helper()
	var got []string
	add := func(kind string, texts []string) {
		for _, text := range texts {
			got = append(got, kind+": "+text)
		}
	}
	add("problem", f.Problems)
	add("loss", f.Losses)
	add("warning", slices.DeleteFunc(slices.Clone(f.Warnings), func(text string) bool { return slices.Contains(f.Losses, text) }))
	add("note", notes)
	matches := func(got, want string) bool {
		kind, part, _ := strings.Cut(want, ": ")
		return strings.HasPrefix(got, kind) && strings.Contains(got, part)
	}
	if !slices.EqualFunc(got, want, matches) {
		t.Errorf("the plan reports\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func batchOf(t *testing.T, options record.BatchOptions, records ...record.Record) []byte {
	t.Helper()
	builder := record.NewBuilder(options)
	for _, r := range records {
		builder.Append(r)
	}
	batch, err := builder.Build()
	check(t, err)
	return batch
}

// backup writes a journal as a continuous backup would. Its State becomes the next point.
type backup struct {
	*state.State
	t      *testing.T
	store  *memstore.Store
	writer *journal.Writer
	last   int64
	// idleUntil goes into the header of the next point.
	idleUntil time.Time
}

func newBackup(t *testing.T) *backup {
	b := &backup{State: state.New(), t: t, store: memstore.New()}
	b.Cluster = state.Cluster{ID: "source", Chosen: true, IntervalMs: 5000, Undecided: &state.Undecided{}}
	var err error
	b.writer, err = journal.OpenWriter(t.Context(), journal.Location{Store: b.store}, journal.WriterOptions{MaxPause: time.Second})
	check(t, err)
	t.Cleanup(b.writer.Close)
	return b
}

// create adds a copied topic with one partition.
func (b *backup) create(name string) state.ID {
	return b.createWithID(name, state.ID{0: 1, 1: byte(b.Cluster.LastCopy)})
}

func (b *backup) createWithID(name string, id state.ID) state.ID {
	b.Cluster.LastCopy++
	b.Topics[id] = state.Topic{Name: name, Partitions: 1, Kind: state.Copied}
	b.Partitions[state.PartitionID{Topic: id}] = state.Partition{Extents: []state.Extent{{Copy: b.Cluster.LastCopy}}}
	return id
}

func (b *backup) changeTopic(id state.ID, change func(*state.Topic)) {
	topic := b.Topics[id]
	change(&topic)
	b.Topics[id] = topic
}

func changePartition(s *state.State, id state.ID, change func(*state.Partition)) {
	p := s.Partitions[state.PartitionID{Topic: id}]
	change(&p)
	s.Partitions[state.PartitionID{Topic: id}] = p
}

// write appends one record for each of some seconds.
func (b *backup) write(id state.ID, seconds ...int) {
	for _, n := range seconds {
		b.append(id, record.BatchOptions{}, record.Record{Timestamp: second(n).UnixMilli()})
	}
}

func (b *backup) append(id state.ID, options record.BatchOptions, r record.Record) {
	changePartition(b.State, id, func(p *state.Partition) {
		options.BaseOffset = p.End
		run := journal.Run{Partition: state.PartitionID{Topic: id}, Copy: lastCopy(*p), From: p.End, To: p.End + 1, Batches: batchOf(b.t, options, r)}
		check(b.t, b.writer.Add(b.t.Context(), run))
		p.End++
		p.Wanted = p.End
	})
}

// delete removes a topic that the last point has.
func (b *backup) delete(id state.ID, noticed int) {
	b.Deleted[id] = state.Deleted{Name: b.Topics[id].Name, LastPoint: b.last, Noticed: second(noticed)}
	delete(b.Topics, id)
	delete(b.Partitions, state.PartitionID{Topic: id})
}

// commit takes a point whose round begins in a second, and lasts until the next.
func (b *backup) commit(began int, lacks ...string) {
	b.t.Helper()
	header, _, err := b.writer.Commit(b.t.Context(), state.Header{Began: second(began), Ended: second(began + 1), IdleUntil: b.idleUntil, Lacks: lacks}, b.State)
	check(b.t, err)
	b.last = header.Number
	b.idleUntil = time.Time{}
}

// keys returns the names of the journal's objects of a kind, oldest first.
func (b *backup) keys(kind string) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(b.store.Keys())), func(key string) bool { return !strings.HasPrefix(key, journal.Dir+kind+"/") })
}

// losePack removes the records that were written for a point.
func (b *backup) losePack(number int) { b.store.Remove(b.keys("packs")[number-1]) }

func (b *backup) options(o Options) Options {
	o.Source = bucket.New(b.store, bucket.Layout{})
	o.Parallelism = 1
	o.Progress = func(string, ...any) {}
	return o
}

// newPlan returns a plan for an empty target. It has no connection to a cluster.
func (b *backup) newPlan(o Options) *Plan {
	return &Plan{options: b.options(o), existing: map[string]inspect.Topic{}, earlier: map[string]earlierRun{}}
}

// choose runs the steps of a plan that choose the point, the topics and their offsets.
func choose(t *testing.T, p *Plan) *Plan {
	t.Helper()
	for _, step := range []func(context.Context) error{p.choosePoint, p.selectTopics, p.findIssued} {
		check(t, step(t.Context()))
	}
	for _, topic := range p.Topics {
		p.planExtents(topic)
	}
	return p
}

// restoredID returns an id that a topic gets if it is imported from another one.
func restoredID(t *testing.T, number int64, source state.ID) state.ID {
	id, err := origin{Point: number, Topic: fingerprint(source)}.newID()
	check(t, err)
	return state.ID(id)
}

// rulesOf returns the rules of a promotion, or for nil those of another restore.
func rulesOf(p *Promotion) Rules {
	if p == nil {
		return Rules{}
	}
	return p.Rules()
}

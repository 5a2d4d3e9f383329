package restoretest

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore/memstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog/bucket"
)

// secondZero is where the times of the tests begin. The backups that they write have stopped long ago.
var secondZero = time.Now().AddDate(0, 0, -10).Truncate(time.Second)

// Second returns the time n seconds after secondZero.
func Second(n int) time.Time { return secondZero.Add(time.Duration(n) * time.Second) }

// OrdersID is the id of the topic in plans that have no backup.
var (
	OrdersID = state.ID{1}
	// OrdersAtPoint is its only partition.
	OrdersAtPoint = state.PartitionID{Topic: OrdersID}
)

// OrdersInTarget is that partition in the target.
var OrdersInTarget = client.TopicPartition{Topic: "orders"}

// OrdersPoint returns point 5, which has the offsets 10 to 99 of the only partition of the topic orders.
func OrdersPoint() archive.Point {
	p := archive.NoPoint()
	p.Header = state.Header{Number: 5, Began: Second(100), Ended: Second(101)}
	p.Cluster = state.Cluster{Chosen: true, IntervalMs: 5000, Undecided: &state.Undecided{}}
	p.Topics[OrdersID] = state.Topic{Name: "orders", Partitions: 1, Kind: state.Copied}
	p.Partitions[OrdersAtPoint] = state.Partition{Start: 10, End: 100, Wanted: 100}
	return p
}

// BatchOf builds one batch.
func BatchOf(t *testing.T, options record.BatchOptions, records ...record.Record) []byte {
	t.Helper()
	builder := record.NewBuilder(options)
	for _, r := range records {
		builder.Append(r)
	}
	batch, err := builder.Build()
	check(t, err)
	return batch
}

// Backup writes a journal as a continuous backup would. Its State becomes the next point.
type Backup struct {
	*state.State
	T      *testing.T
	Store  *memstore.Store
	Writer *journal.Writer
	Last   int64
	// IdleUntil goes into the header of the next point.
	IdleUntil time.Time
}

// NewBackup returns a backup in memory that has no point yet.
func NewBackup(t *testing.T) *Backup {
	b := &Backup{State: state.New(), T: t, Store: memstore.New()}
	b.Cluster = state.Cluster{ID: "source", Chosen: true, IntervalMs: 5000, Undecided: &state.Undecided{}}
	var err error
	b.Writer, err = journal.OpenWriter(t.Context(), journal.Location{Store: b.Store}, journal.WriterOptions{MaxPause: time.Second})
	check(t, err)
	t.Cleanup(b.Writer.Close)
	return b
}

// Create adds a copied topic with one partition.
func (b *Backup) Create(name string) state.ID {
	return b.CreateWithID(name, state.ID{0: 1, 1: byte(b.Cluster.LastCopy)})
}

// CreateWithID is Create with a given id.
func (b *Backup) CreateWithID(name string, id state.ID) state.ID {
	b.Cluster.LastCopy++
	b.Topics[id] = state.Topic{Name: name, Partitions: 1, Kind: state.Copied}
	b.Partitions[state.PartitionID{Topic: id}] = state.Partition{Extents: []state.Extent{{Copy: b.Cluster.LastCopy}}}
	return id
}

// ChangeTopic changes a topic of the next point.
func (b *Backup) ChangeTopic(id state.ID, change func(*state.Topic)) {
	topic := b.Topics[id]
	change(&topic)
	b.Topics[id] = topic
}

// ChangePartition changes partition 0 of a topic.
func ChangePartition(s *state.State, id state.ID, change func(*state.Partition)) {
	p := s.Partitions[state.PartitionID{Topic: id}]
	change(&p)
	s.Partitions[state.PartitionID{Topic: id}] = p
}

// Write appends one record for each of some seconds.
func (b *Backup) Write(id state.ID, seconds ...int) {
	for _, n := range seconds {
		b.Append(id, record.BatchOptions{}, record.Record{Timestamp: Second(n).UnixMilli()})
	}
}

// Append adds a batch with one record to partition 0 of a topic.
func (b *Backup) Append(id state.ID, options record.BatchOptions, r record.Record) {
	ChangePartition(b.State, id, func(p *state.Partition) {
		options.BaseOffset = p.End
		run := journal.Run{Partition: state.PartitionID{Topic: id}, Copy: p.Extents[len(p.Extents)-1].Copy, From: p.End, To: p.End + 1, Batches: BatchOf(b.T, options, r)}
		check(b.T, b.Writer.Add(b.T.Context(), run))
		p.End++
		p.Wanted = p.End
	})
}

// Delete removes a topic that the last point has.
func (b *Backup) Delete(id state.ID, noticed int) {
	b.Deleted[id] = state.Deleted{Name: b.Topics[id].Name, LastPoint: b.Last, Noticed: Second(noticed)}
	delete(b.Topics, id)
	delete(b.Partitions, state.PartitionID{Topic: id})
}

// Commit takes a point whose round begins in a second, and lasts until the next.
func (b *Backup) Commit(began int, lacks ...string) {
	b.T.Helper()
	header, _, err := b.Writer.Commit(b.T.Context(), state.Header{Began: Second(began), Ended: Second(began + 1), IdleUntil: b.IdleUntil, Lacks: lacks}, b.State)
	check(b.T, err)
	b.Last = header.Number
	b.IdleUntil = time.Time{}
}

// Keys returns the names of the journal's objects of a kind, oldest first.
func (b *Backup) Keys(kind string) []string {
	return slices.DeleteFunc(slices.Sorted(slices.Values(b.Store.Keys())), func(key string) bool { return !strings.HasPrefix(key, journal.Dir+kind+"/") })
}

// LosePack removes the records that were written for a point.
func (b *Backup) LosePack(number int) { b.Store.Remove(b.Keys("packs")[number-1]) }

// RestoredID returns an id that a topic gets if it is imported from another one.
func RestoredID(t *testing.T, number int64, source state.ID) state.ID {
	id, err := archive.Origin{Point: number, Topic: archive.Fingerprint(source)}.NewID()
	check(t, err)
	return state.ID(id)
}

// DeleteAll deletes some topics, and takes a point.
func (b *Backup) DeleteAll(noticed int, ids ...state.ID) {
	for _, id := range ids {
		b.Delete(id, noticed)
	}
	b.Commit(noticed)
}

// ThreePoints returns a backup with points in the seconds 100, 110 and 120. Each adds a record to orders and users.
func ThreePoints(t *testing.T) (b *Backup, orders, users state.ID) {
	b = NewBackup(t)
	orders = b.Create("orders")
	users = b.Create("users")
	b.Topics[state.ID{9}] = state.Topic{Name: kafka.ConsumerOffsetsTopic, Kind: state.Followed}
	for _, n := range []int{100, 110, 120} {
		b.Write(orders, n-1)
		b.Write(users, n-1)
		b.Commit(n)
	}
	return b, orders, users
}

// ErrStore is the error of FailReads.
var ErrStore = errors.New("the store has failed")

// FailReads makes the store fail to read the objects whose names have a suffix.
func FailReads(store *memstore.Store, suffix string) {
	store.Inject(func(_ context.Context, r memstore.Request) memstore.Fault {
		if r.Op != memstore.List && strings.HasSuffix(r.Key, suffix) {
			return memstore.Fault{Err: ErrStore}
		}
		return memstore.Fault{}
	})
}

// Bucket returns the store of the backup.
func (b *Backup) Bucket() *bucket.Bucket { return bucket.New(b.Store, bucket.Layout{}) }

// GenerationKey returns the name of the index of a generation.
func GenerationKey(number int64) string {
	return fmt.Sprintf("%s%010d/index.json.gz", generation.Dir, number)
}

// AddGeneration stores a point in the format of 0.3, which has one topic.
func (b *Backup) AddGeneration(number int64, at int, topic string, lacks ...string) {
	index := generation.Index{Version: 1, Number: number, Time: Second(at), Lacks: lacks,
		Topics: []generation.Topic{{Name: topic, ID: state.ID{3}, Kind: state.Copied, Partitions: []generation.Partition{{}}}}}
	var data bytes.Buffer
	w := gzip.NewWriter(&data)
	check(b.T, errors.Join(json.NewEncoder(w).Encode(index), w.Close()))
	b.Store.Set(GenerationKey(number), data.Bytes())
}

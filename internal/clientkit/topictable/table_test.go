package topictable_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/topictable"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is a node with the compacted topic "t", and the state that a table builds.
type fixture struct {
	t        *testing.T
	ctx      context.Context
	node     *kafkatest.Node
	admin    *client.Admin
	producer *client.Producer

	mu    sync.Mutex
	state map[string]string
	seen  int
}

var errPoison = errors.New("poison")

func newFixture(t *testing.T, options ...kafkatest.Option) *fixture {
	t.Parallel()
	if len(options) == 0 {
		options = append(options, kafkatest.Topic("t", 1, "cleanup.policy=compact"))
	}
	ctx := testwait.Context(t)
	f := &fixture{t: t, ctx: ctx, node: testnode.Start(t, options...), state: map[string]string{}}
	var err error
	f.admin, err = client.NewAdmin(client.Properties{"bootstrap.servers": f.node.Addr()})
	f.check(err)
	t.Cleanup(func() { _ = f.admin.Close() })
	f.producer = f.newProducer("")
	return f
}

func (f *fixture) check(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}

// newProducer returns a producer, inside a transaction if it has an id.
func (f *fixture) newProducer(transactionalID string) *client.Producer {
	properties := client.Properties{"bootstrap.servers": f.node.Addr()}
	if transactionalID != "" {
		properties["transactional.id"] = transactionalID
	}
	p, err := client.NewProducer(properties)
	f.check(err)
	f.t.Cleanup(func() { _ = p.Close() })
	if transactionalID != "" {
		f.check(p.InitTransactions(f.ctx), p.BeginTransaction())
	}
	return p
}

// put writes "key=value", or a tombstone for "key".
func (f *fixture) put(p *client.Producer, partition int32, entry string) {
	f.t.Helper()
	key, value, ok := strings.Cut(entry, "=")
	record := client.ProducerRecord{Topic: "t", Partition: &partition, Key: []byte(key)}
	if ok {
		record.Value = []byte(value)
	}
	_, err := p.SendSync(f.ctx, record)
	f.check(err)
}

func (f *fixture) apply(r *client.Record) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.seen++
	switch {
	case string(r.Key) == "poison":
		return errPoison
	case r.Value == nil:
		delete(f.state, string(r.Key))
	default:
		f.state[string(r.Key)] = string(r.Value)
	}
	return nil
}

func (f *fixture) tryOpen(ctx context.Context) (*topictable.Table, error) {
	return topictable.Open(ctx, topictable.Config{Topic: "t", Apply: f.apply, Options: []client.Option{client.Logger(slog.New(slog.DiscardHandler))},
		Properties: client.Properties{"bootstrap.servers": f.node.Addr(), "isolation.level": "read_committed", "max.poll.records": "2"}})
}

func (f *fixture) open() *topictable.Table {
	f.t.Helper()
	table, err := f.tryOpen(f.ctx)
	f.check(err)
	f.t.Cleanup(func() { _ = table.Close() })
	return table
}

func (f *fixture) expect(want string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if got := strings.TrimPrefix(fmt.Sprint(f.state), "map"); got != want {
		f.t.Fatalf("the state is %s, want %s", got, want)
	}
}

func TestReadsItsOwnWrites(t *testing.T) {
	f := newFixture(t)
	for _, entry := range []string{"a=1", "b=1", "a=2", "b", "c=1"} {
		f.put(f.producer, 0, entry)
	}
	table := f.open()
	f.expect("[a:2 c:1]")
	for i := range 20 {
		f.put(f.producer, 0, fmt.Sprint("a=", i))
		f.check(table.ReadToEnd(f.ctx))
		f.expect(fmt.Sprintf("[a:%d c:1]", i))
	}
	f.check(f.admin.CreatePartitions(f.ctx, client.NewPartitions{Topic: "t", Total: 2}))
	f.put(f.producer, 1, "d=1")
	f.check(table.ReadToEnd(f.ctx))
	f.expect("[a:19 c:1 d:1]")
	f.check(f.node.Restart())
	f.put(f.producer, 0, "a")
	f.check(table.ReadToEnd(f.ctx), table.Close(), table.Close())
	f.expect("[c:1 d:1]")
	if err := table.ReadToEnd(f.ctx); !errors.Is(err, client.ErrClosed) || f.seen != 27 {
		t.Errorf("%v after Close; %d records were applied, want 27", err, f.seen)
	}
}

func TestTheTailIsAMarkerOrAborted(t *testing.T) {
	f := newFixture(t)
	p := f.newProducer("x")
	f.put(p, 0, "a=1")
	f.check(p.CommitTransaction(f.ctx))
	table := f.open()
	f.expect("[a:1]")
	f.check(p.BeginTransaction())
	f.put(p, 0, "a=2")
	f.check(p.AbortTransaction(f.ctx), table.ReadToEnd(f.ctx))
	f.expect("[a:1]")
}

func TestAnOpenTransactionIsWaitedFor(t *testing.T) {
	f := newFixture(t)
	table := f.open()
	p := f.newProducer("x")
	f.put(p, 0, "a=1")
	f.put(f.producer, 0, "b=1") // acknowledged, but after the last stable offset
	short, cancel := context.WithTimeout(f.ctx, 200*time.Millisecond)
	defer cancel()
	if err := table.ReadToEnd(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("ReadToEnd returned %v during a transaction", err)
	}
	f.check(p.CommitTransaction(f.ctx), table.ReadToEnd(f.ctx))
	f.expect("[a:1 b:1]")
}

func TestTheTailIsCompactedAway(t *testing.T) {
	f := newFixture(t, kafkatest.Config("log.cleaner.backoff.ms", "10"), kafkatest.Config("log.retention.check.interval.ms", "10"),
		kafkatest.Topic("t", 1, "cleanup.policy=compact", "delete.retention.ms=0", "segment.ms=1", "max.compaction.lag.ms=1", "min.cleanable.dirty.ratio=0"))
	for _, entry := range []string{"a=1", "b=1", "b"} {
		f.put(f.producer, 0, entry)
	}
	p := f.newProducer("x")
	for f.seen != 1 { // until the cleaner has removed the tombstone
		f.put(p, 0, "c=aborted") // rolls the segment, so that it can be cleaned
		f.check(p.AbortTransaction(f.ctx), p.BeginTransaction())
		f.seen = 0
		f.check(f.open().Close())
		f.expect("[a:1]")
	}
}

func TestAllRecordsAreDeleted(t *testing.T) {
	f := newFixture(t, kafkatest.Topic("t", 1, "cleanup.policy=compact,delete"))
	f.put(f.producer, 0, "a=1")
	_, err := f.admin.DeleteRecords(f.ctx, map[client.TopicPartition]int64{{Topic: "t"}: 1})
	f.check(err)
	f.open()
	f.expect("[]")
}

func TestOpenWaitsForTheTopicAndDoesNotCreateIt(t *testing.T) {
	f := newFixture(t, kafkatest.Topic("other", 1), testnode.AutoCreateTopics())
	short, cancel := context.WithTimeout(f.ctx, 300*time.Millisecond)
	defer cancel()
	if _, err := f.tryOpen(short); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("Open of a missing topic returned %v", err)
	}
	f.check(f.admin.CreateTopics(f.ctx, client.NewTopic{Name: "t"}))
	f.open()
}

func TestAnErrorOfApplyStopsTheTable(t *testing.T) {
	f := newFixture(t)
	table := f.open()
	f.put(f.producer, 0, "poison=1")
	if err := table.ReadToEnd(f.ctx); !errors.Is(err, errPoison) {
		t.Fatal(err)
	}
	<-table.Done()
	if _, err := f.tryOpen(f.ctx); !errors.Is(err, errPoison) {
		t.Fatal(err)
	}
}

func TestARecreatedTopicStopsTheTable(t *testing.T) {
	f := newFixture(t)
	f.put(f.producer, 0, "a=1")
	table := f.open()
	f.check(f.admin.DeleteTopics(f.ctx, "t"), f.admin.CreateTopics(f.ctx, client.NewTopic{Name: "t"}))
	err := table.ReadToEnd(f.ctx)
	for err == nil { // the broker may still serve the old topic
		err = table.ReadToEnd(f.ctx)
	}
	if !errors.Is(err, client.ErrOffsetOutOfRange) {
		t.Fatal(err)
	}
}

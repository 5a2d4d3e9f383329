package mixed

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	recordsTopic      = "records"
	transactionsTopic = "transactions"
	partitions        = 3
	// offsetsGroup has no members. Only transactions commit its offset.
	offsetsGroup = "transactional-offsets"
)

// load is an idempotent producer, a consumer group of each protocol, and transactions.
//
// The producer writes 0, 1, 2, … to each partition, so a record's value equals its offset
// unless a record was lost, repeated or reordered.
type load struct {
	t       *testing.T
	c       *kit.Cluster
	client  *kgo.Client
	admin   *kadm.Client
	offsets *offsetReader // of offsetsGroup
	// before4 says that the cluster has the features of Apache Kafka 3.x: classic groups only, and
	// transactions whose clients add the partitions.
	before4 bool

	stopProducer func()
	acknowledged atomic.Int64 // records in each partition
	groups       []*group

	transactions int
	committed    []string // values that committed transactions wrote to each partition
	offset       int64    // that they committed for offsetsGroup
}

// group is a consumer group of one member, which must never have to join again.
type group struct {
	name    string
	client  *kgo.Client
	offsets *offsetReader
	member  string
	read    [partitions]int64        // ends of what it has read; owned by consume
	next    [partitions]atomic.Int64 // offsets that it has committed
}

func startLoad(t *testing.T, c *kit.Cluster) *load { return startLoadFor(t, c, false) }

func startLoadFor(t *testing.T, c *kit.Cluster, before4 bool) *load {
	l := &load{t: t, c: c, offset: -1, before4: before4}
	check(t, c.CreateTopic(recordsTopic, partitions, 3))
	check(t, c.CreateTopic(transactionsTopic, partitions, 3))
	l.client = l.newClient()
	l.admin = kadm.NewClient(l.client)
	l.offsets = l.newOffsetReader(offsetsGroup)
	l.stopProducer = l.background(l.produce)
	protocols := map[string][]kgo.Opt{"classic": nil}
	if !before4 {
		protocols["consumer"] = []kgo.Opt{kgo.ServerSideBalancer()}
	}
	for name, protocol := range protocols {
		g := &group{name: name, offsets: l.newOffsetReader(name)}
		g.client = l.newClient(append(protocol, kgo.ConsumerGroup(name), kgo.ConsumeTopics(recordsTopic), kgo.DisableAutoCommit(),
			kgo.SessionTimeout(testwait.Limit), kgo.FetchMaxWait(200*time.Millisecond))...)
		l.groups = append(l.groups, g)
		l.background(g.consume)
	}
	l.awaitProgress()
	for _, g := range l.groups {
		g.member, _ = g.client.GroupMetadata()
	}
	return l
}

func (l *load) newClient(more ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(more, kgo.SeedBrokers(l.c.Addresses()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryTimeout(testwait.Limit), kgo.RequestRetries(10_000), kgo.UnknownTopicRetries(-1),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))...)
	check(l.t, err)
	l.t.Cleanup(cl.Close)
	return cl
}

// offsetReader reads a group's committed offsets. It replaces its client after a failure,
// because franz-go keeps sending OffsetFetch to a coordinator that is down.
type offsetReader struct {
	group  string
	seeds  []string
	client *kgo.Client // nil after a failure
}

func (l *load) newOffsetReader(group string) *offsetReader {
	r := &offsetReader{group: group, seeds: l.c.Addresses()}
	l.t.Cleanup(r.close)
	return r
}

func (r *offsetReader) fetch(ctx context.Context) (stored kadm.OffsetResponses, err error) {
	if r.client == nil {
		r.client, err = kgo.NewClient(kgo.SeedBrokers(r.seeds...))
		if err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	stored, err = kadm.NewClient(r.client).FetchOffsets(ctx, r.group)
	if err != nil {
		r.close()
	}
	return stored, err
}

func (r *offsetReader) close() {
	if r.client != nil {
		r.client.Close()
		r.client = nil
	}
}

// background repeats step until stop is called or the test ends. An error fails the test.
func (l *load) background(step func(context.Context) error) (stop func()) {
	var stopping atomic.Bool
	var running sync.WaitGroup
	ctx := l.t.Context()
	running.Go(func() {
		for !stopping.Load() && ctx.Err() == nil {
			if err := step(ctx); err != nil && ctx.Err() == nil {
				l.t.Error(err)
				return
			}
		}
	})
	stop = func() {
		stopping.Store(true)
		running.Wait()
	}
	l.t.Cleanup(stop)
	return stop
}

// produce writes ten more records to each partition. The pause limits the rate.
func (l *load) produce(ctx context.Context) error {
	first := l.acknowledged.Load()
	var records []*kgo.Record
	for i := range int64(10 * partitions) {
		records = append(records, &kgo.Record{Topic: recordsTopic, Partition: int32(i % partitions), Value: strconv.AppendInt(nil, first+i/partitions, 10)})
	}
	if err := l.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("produce: %w", err)
	}
	l.acknowledged.Add(10)
	time.Sleep(20 * time.Millisecond)
	return nil
}

// consume reads and commits one poll. Requests may fail while a node stops, and the member may
// then read again from its last commit. It must never see a gap or lose a committed offset.
func (g *group) consume(ctx context.Context) error {
	poll, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	fetches := g.client.PollFetches(poll)
	for _, e := range fetches.Errors() {
		var lost *kgo.ErrDataLoss
		if errors.As(e.Err, &lost) || errors.Is(e.Err, kerr.UnknownMemberID) || errors.Is(e.Err, kerr.OffsetOutOfRange) {
			return fmt.Errorf("group %s: %w", g.name, e.Err)
		}
	}
	for r := range fetches.RecordsAll() {
		p := r.Partition
		if r.Offset > g.read[p] || r.Offset < g.next[p].Load() || string(r.Value) != strconv.FormatInt(r.Offset, 10) {
			return fmt.Errorf("group %s read %q at offset %d of partition %d, having read %d and committed %d", g.name, r.Value, r.Offset, p, g.read[p], g.next[p].Load())
		}
		g.read[p] = max(g.read[p], r.Offset+1)
	}
	if err := g.awaitStoredOffsets(ctx); err != nil {
		return err
	}
	if err := g.client.CommitUncommittedOffsets(ctx); errors.Is(err, kerr.UnknownMemberID) {
		return fmt.Errorf("commit of group %s: %w", g.name, err)
	}
	for p, committed := range g.client.CommittedOffsets()[recordsTopic] {
		g.next[p].Store(max(g.next[p].Load(), committed.Offset))
	}
	return nil
}

// awaitStoredOffsets waits until the coordinator has the offsets that the member committed. A
// new Apache Kafka coordinator serves older ones until its high watermark has caught up. The
// member commits nothing meanwhile, so an offset that is lost stays lost.
func (g *group) awaitStoredOffsets(ctx context.Context) error {
	return testwait.Poll(ctx, func() error {
		stored, err := g.offsets.fetch(ctx)
		for p := range g.next {
			if got, _ := stored.Lookup(recordsTopic, int32(p)); err == nil && max(got.At, 0) < g.next[p].Load() {
				err = fmt.Errorf("group %s committed offset %d of partition %d, and now has %d", g.name, g.next[p].Load(), p, got.At)
			}
		}
		return err
	})
}

// awaitProgress waits until both groups have committed records that are written from now on.
func (l *load) awaitProgress() { l.awaitRead(l.acknowledged.Load() + 20) }

func (l *load) awaitRead(end int64) {
	check(l.t, l.c.Await("the consumer groups", func() error {
		if l.t.Failed() {
			l.t.FailNow()
		}
		for _, g := range l.groups {
			for p := range g.next {
				if at := g.next[p].Load(); at < end {
					return fmt.Errorf("group %s is at %d of %d in partition %d; %d are acknowledged", g.name, at, end, p, l.acknowledged.Load())
				}
			}
		}
		return nil
	}))
}

// openTransaction writes records and an offset in a transaction. end writes more and commits;
// every third transaction it aborts.
func (l *load) openTransaction() (end func()) {
	l.transactions++
	number := l.transactions
	ctx := l.t.Context()
	id := fmt.Sprint("transaction-", number) // each lands on another coordinator partition
	options := []kgo.Opt{kgo.TransactionalID(id), kgo.TransactionTimeout(15 * time.Minute)}
	if l.before4 {
		versions := kversion.Stable()
		versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 4) // later ones need transaction.version 2
		options = append(options, kgo.MaxVersions(versions))
	}
	cl := l.newClient(options...)
	if l.offset >= 0 {
		l.awaitTransactionalOffset("the offset before " + id)
	}
	write := func(value string) string {
		for p := range int32(partitions) {
			check(l.t, cl.ProduceSync(ctx, &kgo.Record{Topic: transactionsTopic, Partition: p, Value: []byte(value)}).FirstErr())
		}
		return value
	}
	check(l.t, cl.BeginTransaction())
	before := write(id + " before")
	check(l.t, l.c.Await("the transaction's offset", func() error { return l.commitOffset(ctx, cl, id, int64(number)) }))
	return func() {
		after := write(id + " after")
		commit := number%3 != 0
		check(l.t, cl.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
		cl.Close()
		if commit {
			l.committed = append(l.committed, before, after)
			l.offset = int64(number)
		}
		l.awaitTransactionalOffset("the offset of " + id)
	}
}

// awaitTransactionalOffset waits until offsetsGroup has the offset of the last committed transaction.
func (l *load) awaitTransactionalOffset(what string) {
	check(l.t, l.c.Await(what, func() error {
		stored, err := l.offsets.fetch(kadm.RequireStable(l.t.Context()))
		if got, _ := stored.Lookup(recordsTopic, 0); err != nil || got.Err != nil || got.At != l.offset {
			return errors.Join(err, fmt.Errorf("got %+v, want offset %d", got, l.offset))
		}
		return nil
	}))
}

func (l *load) commitOffset(ctx context.Context, cl *kgo.Client, id string, offset int64) error {
	topics, err := kadm.NewClient(cl).ListTopics(ctx, recordsTopic)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID = id
	req.Group = offsetsGroup
	req.ProducerID, req.ProducerEpoch, err = cl.ProducerID(ctx)
	if err != nil {
		return err
	}
	if l.before4 {
		add := &kmsg.AddOffsetsToTxnRequest{TransactionalID: id, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch, Group: offsetsGroup}
		added, err := add.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(added.ErrorCode); err != nil {
			return err
		}
	}
	req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{
		Topic: recordsTopic, TopicID: topics[recordsTopic].ID,
		Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}},
	}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// finish stops the producer and checks that no record, member or transaction was lost.
func (l *load) finish() {
	l.openTransaction()()
	if l.transactions%3 == 0 {
		l.openTransaction()() // a committed one comes last, so that reading has an end
	}
	l.stopProducer()
	l.awaitRead(l.acknowledged.Load())
	l.readAllRecords()
	for _, g := range l.groups {
		if member, _ := g.client.GroupMetadata(); member != g.member {
			l.t.Errorf("the member of group %s had to join again: it was %s and is %s", g.name, g.member, member)
		}
	}
	reader := l.newClient(kgo.ConsumeTopics(transactionsTopic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	ctx := testwait.Context(l.t)
	read := map[int32][]string{}
	for count := 0; count < partitions*len(l.committed) && ctx.Err() == nil; {
		for r := range reader.PollFetches(ctx).RecordsAll() {
			read[r.Partition] = append(read[r.Partition], string(r.Value))
			count = count + 1
		}
	}
	if len(read) != partitions || slices.ContainsFunc(slices.Collect(maps.Values(read)), func(got []string) bool { return !slices.Equal(got, l.committed) }) {
		l.t.Errorf("read_committed saw %q, want in each partition %q", read, l.committed)
	}
	l.t.Logf("%d records acknowledged and read by each group; %d transactions", partitions*l.acknowledged.Load(), l.transactions)
}

// readAllRecords checks that the acknowledged records are still there, from the first one on.
func (l *load) readAllRecords() {
	reader := l.newClient(kgo.ConsumeTopics(recordsTopic))
	ctx := testwait.Context(l.t)
	var next [partitions]int64
	for slices.Min(next[:]) < l.acknowledged.Load() {
		for r := range reader.PollFetches(ctx).RecordsAll() {
			if want := next[r.Partition]; r.Offset != want || string(r.Value) != strconv.FormatInt(want, 10) {
				l.t.Fatalf("partition %d has %q at offset %d, want record %d", r.Partition, r.Value, r.Offset, want)
			}
			next[r.Partition]++
		}
		if ctx.Err() != nil {
			l.t.Fatalf("the partitions end at %v, and %d records of each were acknowledged", next, l.acknowledged.Load())
		}
	}
}

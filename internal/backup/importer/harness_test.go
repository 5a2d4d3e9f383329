package importer

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func partitionsOf(topic string, n int) (all []kafka.TopicPartition) {
	for i := range int32(n) {
		all = append(all, kafka.TopicPartition{Topic: topic, Partition: i})
	}
	return all
}

// timestampOf is the timestamp of the test record at an offset.
func timestampOf(offset kafka.Offset) kafka.TimestampMs { return 1_000_000 + int64(offset) }

// batchOf builds a transactional batch with a record of some size at each offset.
func batchOf(size int, offsets ...kafka.Offset) []byte {
	b := record.NewBuilder(record.BatchOptions{BaseOffset: offsets[0], Producer: &record.Producer{ID: 7}, Transactional: true})
	for _, o := range offsets {
		b.AppendAt(record.Record{Offset: o, Timestamp: timestampOf(o), Key: fmt.Append(nil, o), Value: make([]byte, size)})
	}
	return must(b.Build())
}

// offsetsIn returns the offsets of the records of some batches, whose keys must name them.
func offsetsIn(t testing.TB, batches []record.Batch) (offsets []kafka.Offset) {
	t.Helper()
	var it record.Iterator
	defer it.Close()
	for _, b := range batches {
		for it.Reset(b); it.Next(); {
			r := it.Record()
			if string(r.Key) != fmt.Sprint(r.Offset) {
				t.Fatalf("offset %d has the record %s", r.Offset, r.Key)
			}
			offsets = append(offsets, r.Offset)
		}
		check(t, it.Err())
	}
	return offsets
}

// fakeCluster is the topic "a" on three brokers, which follow the protocol of the import.
type fakeCluster struct {
	mu        sync.Mutex
	id        kafka.UUID // zero: the topic does not exist
	restoring bool
	logs      []fakeLog
	random    *rand.Rand // nil: nothing fails
	// stall holds back requests while it is open, if it is not nil.
	stall    chan struct{}
	requests int
	// stale is the next response to Metadata, if it is not nil.
	stale *kmsg.MetadataResponse
}

type fakeLog struct {
	leader, epoch int32
	batches       []record.Batch
}

func (l *fakeLog) end() kafka.Offset {
	if len(l.batches) == 0 {
		return 0
	}
	return l.batches[len(l.batches)-1].NextOffset()
}

func (l *fakeLog) elect() {
	l.leader = (l.leader + 1) % 3
	l.epoch++
}

func newFakeCluster(partitions int) *fakeCluster {
	c := &fakeCluster{id: kafka.UUID{0: 1}, restoring: true, logs: make([]fakeLog, partitions)}
	for i := range c.logs {
		c.logs[i].leader = int32(i % 3)
	}
	return c
}

func (c *fakeCluster) open(t *testing.T) *Importer {
	t.Helper()
	i, err := open(t.Context(), c, partitionsOf("a", len(c.logs)), minRetryTimeout)
	check(t, err)
	t.Cleanup(i.Close)
	return i
}

func (c *fakeCluster) change(do func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	do()
}

// fails draws whether a fault happens. The caller holds mu.
func (c *fakeCluster) fails() bool { return c.random != nil && c.random.IntN(8) == 0 }

func (c *fakeCluster) Close() {}

func (c *fakeCluster) Metadata(context.Context, []string) (*kmsg.MetadataResponse, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if stale := c.stale; stale != nil {
		c.stale = nil
		return stale, nil
	}
	t := kmsg.MetadataResponseTopic{Topic: new("a"), TopicID: c.id}
	for n, l := range c.logs {
		t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{Partition: int32(n), Leader: l.leader, LeaderEpoch: l.epoch})
	}
	if c.id.IsZero() || c.fails() {
		t = kmsg.MetadataResponseTopic{Topic: t.Topic, ErrorCode: int16(kafka.ErrUnknownTopicOrPartition)}
	}
	return &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{t}}, nil
}

func (c *fakeCluster) Produce(ctx context.Context, broker int32, request *kmsg.ProduceRequest) (*kmsg.ProduceResponse, error) {
	var stall chan struct{}
	c.change(func() { stall = c.stall })
	if stall != nil {
		select {
		case <-stall:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	time.Sleep(time.Millisecond)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests++
	if c.fails() {
		return nil, io.EOF // the request is lost
	}
	in := request.Topics[0]
	out := kmsg.ProduceResponseTopic{TopicID: in.TopicID}
	for _, p := range in.Partitions {
		code, offset := c.append(broker, in.TopicID, p)
		out.Partitions = append(out.Partitions, kmsg.ProduceResponseTopicPartition{Partition: p.Partition, ErrorCode: int16(code), BaseOffset: int64(offset)})
	}
	if c.fails() {
		return nil, io.EOF // the response is lost
	}
	return &kmsg.ProduceResponse{Topics: []kmsg.ProduceResponseTopic{out}}, nil
}

func (c *fakeCluster) append(broker int32, id kafka.UUID, p kmsg.ProduceRequestTopicPartition) (kafka.ErrorCode, kafka.Offset) {
	l := &c.logs[p.Partition]
	end := l.end()
	batches, refusal := record.ValidateImport(slices.Clone(p.Records))
	switch {
	case id != c.id:
		return kafka.ErrUnknownTopicID, -1
	case broker != l.leader:
		return kafka.ErrNotLeaderOrFollower, -1
	case !c.restoring:
		return kafka.ErrPolicyViolation, -1
	case refusal != nil:
		return kafka.ErrInvalidRequest, -1
	case len(batches) > 0 && batches[0].BaseOffset() != end:
		return kafka.ErrOffsetOutOfRange, end
	case c.fails():
		l.batches = append(l.batches, batches[:c.random.IntN(len(batches)+1)]...) // what the next leader has copied
		l.elect()
		return kafka.ErrNotLeaderOrFollower, -1
	}
	l.batches = append(l.batches, batches...)
	return kafka.ErrNone, end
}

package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/history"
)

const (
	// QueueLock needs group.share.min.record.lock.duration.ms to be at most as long.
	QueueLock = 2 * time.Second
	// queueDeliveryLimit is high, so that fetches without a response rarely explain an archived record.
	queueDeliveryLimit = 10
	// queueBatch is how many records the producer sends at once.
	queueBatch = 4
)

// Queue is what the clients of one share group have in common. Its methods Feed, Work and Observe
// are the clients.
type Queue struct {
	Address      string // bootstrap.servers
	Topic, Group string
	// Late is the longest time for which a fault can delay a request.
	Late time.Duration

	Sent     atomic.Int64 // records that the producer had acknowledged
	Accepted atomic.Int64 // confirmed accepts

	began  time.Time
	mu     sync.Mutex
	events []history.ShareEvent // guarded by mu
}

// NewQueue returns a queue whose names start with prefix. It creates no topic.
func NewQueue(address, prefix string, late time.Duration) *Queue {
	return &Queue{Address: address, Topic: prefix + "jobs", Group: prefix + "workers", Late: late, began: time.Now()}
}

func (q *Queue) now() time.Duration { return time.Since(q.began) }

func (q *Queue) add(e history.ShareEvent) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.events = append(q.events, e)
}

// HasShareGroups reports whether the cluster has enabled share groups.
func HasShareGroups(ctx context.Context, cl *kgo.Client) (bool, error) {
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName = "faultrun"
	request.ClientSoftwareVersion = "1"
	response, err := request.RequestWith(ctx, cl)
	if err != nil {
		return false, err
	}
	return slices.ContainsFunc(response.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "share.version" && f.MaxVersionLevel > 0
	}), kerr.ErrorForCode(response.ErrorCode)
}

// Configure sets the group's configuration. Call it before the topic is created, so that every broker
// that knows the topic also knows where the group starts.
func (q *Queue) Configure(ctx context.Context, cl *kgo.Client) error {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: q.Group,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{
			{Name: "share.auto.offset.reset", Value: new("earliest")},
			{Name: "share.record.lock.duration.ms", Value: new(fmt.Sprint(QueueLock.Milliseconds()))},
			{Name: "share.delivery.count.limit", Value: new(strconv.Itoa(queueDeliveryLimit))},
		},
	}}
	response, err := request.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.Resources[0].ErrorCode)
}

// Feed sends small batches to the partitions in turn, with a pause after each, until the context ends.
func (q *Queue) Feed(ctx context.Context, pause time.Duration) error {
	cl, err := NewClient(q.Address, kgo.DefaultProduceTopic(q.Topic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	for n := 0; ctx.Err() == nil; n++ {
		e := history.ShareEvent{Kind: history.Send, Begun: q.now(), Outcome: history.OK}
		id := strconv.Itoa(n)
		record := &kgo.Record{Partition: int32(n / queueBatch % Partitions), Value: []byte(id)}
		cl.TryProduce(context.Background(), record, func(r *kgo.Record, err error) {
			e.Ended = q.now()
			e.Records = []history.ShareRecord{{Partition: r.Partition, Offset: r.Offset, ID: id}}
			if err == nil {
				q.Sent.Add(1)
			} else {
				e.Outcome = history.Unknown
			}
			q.add(e)
		})
		if (n+1)%queueBatch == 0 {
			Sleep(ctx, pause)
		}
	}
	if errors.Is(context.Cause(ctx), ErrAbandoned) {
		return nil
	}
	flushing, done := context.WithTimeout(context.Background(), time.Minute)
	defer done()
	return cl.Flush(flushing)
}

// Observe records the group's start offsets until the context ends.
func (q *Queue) Observe(ctx context.Context, pause time.Duration) error {
	cl, err := NewClient(q.Address)
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		q.describe(ctx, cl)
		Sleep(ctx, pause)
	}
	return nil
}

// describe records the start offsets and lags, and reports whether all lags are 0.
func (q *Queue) describe(ctx context.Context, cl *kgo.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	topic := kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: q.Topic}
	for partition := range int32(Partitions) {
		topic.Partitions = append(topic.Partitions, partition)
	}
	request := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	request.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: q.Group, Topics: []kmsg.DescribeShareGroupOffsetsRequestGroupTopic{topic}}}
	e := history.ShareEvent{Kind: history.Describe, Begun: q.now(), Outcome: history.OK}
	response, err := request.RequestWith(ctx, cl)
	if err != nil || len(response.Groups) != 1 || len(response.Groups[0].Topics) != 1 {
		return false // the coordinator may be down
	}
	e.Ended = q.now()
	drained := 0
	for _, p := range response.Groups[0].Topics[0].Partitions {
		if p.ErrorCode != 0 {
			continue
		}
		e.Records = append(e.Records, history.ShareRecord{Partition: p.Partition, Offset: p.StartOffset, Lag: p.Lag})
		if p.Lag == 0 {
			drained++
		}
	}
	q.add(e)
	return drained == Partitions
}

// Audit runs a member that accepts every record until the lag is 0 or the context ends, and then checks
// the history. The other clients must have stopped.
func (q *Queue) Audit(ctx context.Context) (history.ShareResult, error) {
	cl, err := NewClient(q.Address)
	if err != nil {
		return history.ShareResult{}, err
	}
	defer cl.Close()
	draining, stop := context.WithCancel(ctx)
	drained := make(chan error, 1)
	go func() { drained <- q.work(draining, "audit", nil) }()
	for ctx.Err() == nil && !q.describe(ctx, cl) {
		Sleep(ctx, 200*time.Millisecond)
	}
	stop()
	err = <-drained
	q.mu.Lock()
	defer q.mu.Unlock()
	rules := history.ShareRules{Topic: q.Topic, Partitions: Partitions, Lock: QueueLock, DeliveryLimit: queueDeliveryLimit, Late: q.Late}
	return history.CheckShare(q.events, rules), err
}

// WriteJSON writes the history, one event a line.
func (q *Queue) WriteJSON(w io.Writer) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	encoder := json.NewEncoder(w)
	for _, e := range q.events {
		if err := encoder.Encode(e); err != nil {
			return err
		}
	}
	return nil
}

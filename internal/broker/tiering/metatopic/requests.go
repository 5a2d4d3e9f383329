package metatopic

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Timeout bounds a call of Append or Sync, with its retries.
	Timeout = 30 * time.Second
	// requestTimeout bounds one attempt.
	requestTimeout = 10 * time.Second
	// endsTimeout bounds Ends, which does not wait for a leader that is down.
	endsTimeout = 2 * time.Second
	// maxBatchBytes keeps a batch far below the default of max.message.bytes.
	maxBatchBytes = 256 << 10
)

// The timestamps of ListOffsets.
const (
	latest   = -1
	earliest = -2
)

// Append writes records with acks=all, and returns the offset after them once the partition's
// sink has them. A retry may write a record twice. After an error they may yet be committed.
func (t *Topic) Append(ctx context.Context, partition int32, values [][]byte) (end kafka.Offset, err error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	began := t.layout()
	for len(values) > 0 && err == nil {
		var batch record.Batch
		batch, values, err = buildBatch(values)
		if err != nil {
			break
		}
		end, err = t.repeat(ctx, partition, func(ctx context.Context, c *peer.Client, to leader) (kafka.Offset, error) {
			if t.layout() != began {
				return kafka.NoOffset, fmt.Errorf("%w with the id and the partitions that it had", ErrNoTopic)
			}
			return produce(ctx, c, partition, to, batch)
		})
	}
	if err == nil {
		err = t.await(ctx, partition, end)
	}
	if err != nil {
		return kafka.NoOffset, fmt.Errorf("writing to %s-%d: %w", remotelog.MetadataTopic, partition, err)
	}
	return end, nil
}

// Sync returns once the partition's sink has all records that were committed before the call.
func (t *Topic) Sync(ctx context.Context, partition int32) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	end, err := t.repeat(ctx, partition, endOf(partition))
	if err == nil {
		err = t.await(ctx, partition, end)
	}
	if err != nil {
		return fmt.Errorf("reading %s-%d: %w", remotelog.MetadataTopic, partition, err)
	}
	return nil
}

// Ends returns the high watermarks of partitions. It omits those whose leader does not respond.
func (t *Topic) Ends(ctx context.Context, partitions []int32) map[int32]kafka.Offset {
	byLeader := map[string][]int32{}
	for _, partition := range partitions {
		if to, err := t.leader(partition); err == nil {
			byLeader[to.address] = append(byLeader[to.address], partition)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, endsTimeout)
	defer cancel()
	var mu sync.Mutex
	ends := map[int32]kafka.Offset{} // guarded by mu
	var all sync.WaitGroup
	for _, led := range byLeader {
		all.Go(func() {
			for _, partition := range led {
				if end, err := t.attempt(ctx, partition, endOf(partition)); err == nil {
					mu.Lock()
					ends[partition] = end
					mu.Unlock()
				}
			}
		})
	}
	all.Wait()
	return ends
}

func (t *Topic) await(ctx context.Context, partition int32, end kafka.Offset) error {
	t.mu.Lock()
	c := t.cursors[partition]
	t.mu.Unlock()
	if c == nil {
		return errNotFollowed
	}
	return c.await(ctx, end)
}

// request is sent to a leader and yields an offset.
type request func(context.Context, *peer.Client, leader) (kafka.Offset, error)

// repeat sends a request until it succeeds or is refused for good. It gives up after a few attempts,
// so that a partition without a leader does not occupy its callers.
func (t *Topic) repeat(ctx context.Context, partition int32, r request) (kafka.Offset, error) {
	var last error
	for pause := minPause; ; pause *= 2 {
		offset, err := t.attempt(ctx, partition, r)
		var code kafka.ErrorCode
		if err == nil || errors.Is(err, ErrNoTopic) || (errors.As(err, &code) && !code.Retriable()) {
			return offset, err
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if pause > maxPause || !retry.Sleep(ctx, pause) {
			return kafka.NoOffset, last
		}
	}
}

func (t *Topic) attempt(ctx context.Context, partition int32, r request) (kafka.Offset, error) {
	to, err := t.leader(partition)
	if err != nil {
		return kafka.NoOffset, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c := t.pool.take(to.address)
	defer t.pool.put(c)
	return r(ctx, c, to)
}

// buildBatch makes a batch of the first values, and returns the others.
func buildBatch(values [][]byte) (batch record.Batch, rest [][]byte, err error) {
	b := record.NewBuilder(record.BatchOptions{LeaderEpoch: kafka.NoLeaderEpoch})
	now := time.Now().UnixMilli()
	for len(values) > 0 && b.Size() < maxBatchBytes {
		b.Append(record.Record{Timestamp: now, Value: values[0]})
		values = values[1:]
	}
	batch, err = b.Build()
	return batch, values, err
}

// produce returns the offset after the batch.
func produce(ctx context.Context, c *peer.Client, partition int32, to leader, batch record.Batch) (kafka.Offset, error) {
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.TimeoutMillis = int32((requestTimeout - time.Second).Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{{
		Topic: remotelog.MetadataTopic, TopicID: to.topicID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}},
	}}
	resp, err := c.Do(ctx, req)
	if err != nil {
		return kafka.NoOffset, err
	}
	topics := resp.(*kmsg.ProduceResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return kafka.NoOffset, peer.ErrBadResponse
	}
	p := &topics[0].Partitions[0]
	return kafka.Offset(p.BaseOffset) + kafka.Offset(batch.Count()), codeError(p.ErrorCode)
}

func endOf(partition int32) request {
	return func(ctx context.Context, c *peer.Client, to leader) (kafka.Offset, error) {
		return listOffset(ctx, c, partition, to, latest)
	}
}

func listOffset(ctx context.Context, c *peer.Client, partition int32, to leader, timestamp int64) (kafka.Offset, error) {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{
		Topic:      remotelog.MetadataTopic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: partition, CurrentLeaderEpoch: int32(to.epoch), Timestamp: timestamp}},
	}}
	resp, err := c.Do(ctx, req)
	if err != nil {
		return kafka.NoOffset, err
	}
	topics := resp.(*kmsg.ListOffsetsResponse).Topics
	if len(topics) != 1 || len(topics[0].Partitions) != 1 {
		return kafka.NoOffset, peer.ErrBadResponse
	}
	p := &topics[0].Partitions[0]
	if p.ErrorCode == 0 && p.Offset < 0 {
		return kafka.NoOffset, peer.ErrBadResponse
	}
	return kafka.Offset(p.Offset), codeError(p.ErrorCode)
}

func codeError(raw int16) error {
	switch code := kafka.ErrorCode(raw); code {
	case kafka.ErrNone:
		return nil
	case kafka.ErrTopicAuthorizationFailed:
		return fmt.Errorf("%w: the brokers' principal needs Read and Write on this topic", code)
	default:
		return code
	}
}

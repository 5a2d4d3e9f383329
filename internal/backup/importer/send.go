package importer

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const (
	// requestBytes and requestPartitions limit a request. A larger batch goes alone.
	requestBytes      = 4 << 20
	requestPartitions = 2000
	// maxInFlight is the number of requests to one broker at a time.
	maxInFlight = 4
	// replicationTimeout is how long a leader waits for its followers.
	replicationTimeout = 30 * time.Second
)

// broker has the partitions that wait for a request to one leader. It is guarded by Importer.mu.
type broker struct {
	id       int32
	ready    []*queue
	inFlight int
}

// requestEntry is the part of a request for one partition. Without batches it asks for the log end.
type requestEntry struct {
	queue   *queue
	topicID kafka.UUID
	parts   [][]byte
	from    kafka.Offset
	to      kafka.Offset
}

// activateLocked starts work on an idle queue.
func (i *Importer) activateLocked(q *queue) {
	q.active = true
	i.active++
	if q.leader < 0 {
		i.rerouteLocked(q)
		return
	}
	i.dispatchLocked(i.markReadyLocked(q))
}

// markReadyLocked lets a queue wait for a request to its leader.
func (i *Importer) markReadyLocked(q *queue) *broker {
	b := i.brokers[q.leader]
	if b == nil {
		b = &broker{id: q.leader}
		i.brokers[q.leader] = b
	}
	b.ready = append(b.ready, q)
	return b
}

// dispatchLocked starts requests for a broker's ready queues, up to maxInFlight. Queues that become ready while that
// many are in flight share the next request.
func (i *Importer) dispatchLocked(b *broker) {
	for len(b.ready) > 0 && b.inFlight < maxInFlight && i.running.Err() == nil {
		entries := b.takeEntries()
		b.inFlight++
		i.workers.Go(func() { i.send(b, entries) })
	}
}

func (b *broker) takeEntries() []requestEntry {
	var entries []requestEntry
	space := requestBytes
	for _, q := range b.ready[:min(len(b.ready), requestPartitions)] {
		parts, size, end := q.peek(space)
		if size > space && len(entries) > 0 {
			break
		}
		entries = append(entries, requestEntry{queue: q, topicID: q.topicID, parts: parts, from: q.committed, to: end})
		space -= size
	}
	b.ready = b.ready[len(entries):]
	return entries
}

// send runs one request and takes in its result.
func (i *Importer) send(b *broker, entries []requestEntry) {
	response, err := i.cluster.Produce(i.running, b.id, requestOf(entries))
	results := resultsOf(response)
	i.mu.Lock()
	defer i.mu.Unlock()
	for n := range entries {
		e := &entries[n]
		i.buffered -= e.queue.memory
		failure := err
		if failure == nil {
			failure = e.applyResult(results[partitionID{topic: e.topicID, partition: e.queue.id.Partition}])
		}
		i.buffered += e.queue.memory
		if failure != nil {
			i.retryLocked(e.queue, fmt.Errorf("broker %d: %w", b.id, failure))
			continue
		}
		i.continueLocked(e.queue)
	}
	b.inFlight--
	i.dispatchLocked(b)
	close(i.progress)
	i.progress = make(chan struct{})
}

// continueLocked makes a queue ready for its next request after a success, or idle if it has no more batches.
func (i *Importer) continueLocked(q *queue) {
	q.failingSince = time.Time{}
	if q.hasWork() {
		i.markReadyLocked(q)
		return
	}
	q.active = false
	i.active--
}

// requestOf names topics by their ids, so that no batch reaches a later topic of the same name.
func requestOf(entries []requestEntry) *kmsg.ProduceRequest {
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.TimeoutMillis = int32(replicationTimeout.Milliseconds())
	positions := map[kafka.UUID]int{}
	for _, e := range entries {
		at, ok := positions[e.topicID]
		if !ok {
			at = len(request.Topics)
			positions[e.topicID] = at
			request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{Topic: e.queue.id.Topic, TopicID: e.topicID})
		}
		partition := kmsg.ProduceRequestTopicPartition{Partition: e.queue.id.Partition, Records: []byte{}}
		if len(e.parts) == 1 {
			partition.Records = e.parts[0]
		} else if len(e.parts) > 1 {
			partition.Records = slices.Concat(e.parts...)
		}
		request.Topics[at].Partitions = append(request.Topics[at].Partitions, partition)
	}
	return request
}

// partitionID names a partition as a response does.
type partitionID struct {
	topic     kafka.UUID
	partition int32
}

func resultsOf(response *kmsg.ProduceResponse) map[partitionID]*kmsg.ProduceResponseTopicPartition {
	if response == nil {
		return nil
	}
	results := map[partitionID]*kmsg.ProduceResponseTopicPartition{}
	for _, t := range response.Topics {
		for n := range t.Partitions {
			results[partitionID{topic: t.TopicID, partition: t.Partitions[n].Partition}] = &t.Partitions[n]
		}
	}
	return results
}

var errNoImport = errors.New("the broker does not serve imports, as Apache Kafka does not; move the partition's leadership to another broker")

// applyResult updates the queue from the leader's response. The caller holds Importer.mu.
//
// If the request had no batches, or its batches did not begin at the log end (OFFSET_OUT_OF_RANGE), the response has
// the committed end in the place of the base offset. So a request that is repeated after a lost response appends
// nothing twice, and tells the importer where to continue.
func (e *requestEntry) applyResult(result *kmsg.ProduceResponseTopicPartition) error {
	if result == nil {
		return errNoImport // its version of Produce has no topic ids
	}
	offset := kafka.Offset(result.BaseOffset)
	switch code := kafka.ErrorCode(result.ErrorCode); {
	case code == kafka.ErrOffsetOutOfRange, code == kafka.ErrNone && len(e.parts) == 0:
		return e.queue.commit(offset)
	case code == kafka.ErrNone && offset == e.from:
		return e.queue.commit(e.to)
	case code == kafka.ErrNone, code == kafka.ErrInvalidRecord && result.ErrorMessage == nil:
		return errNoImport // it took the request for an ordinary one
	case code == kafka.ErrPolicyViolation:
		return ErrNotRestoring
	}
	return adminconn.ResponseError(result.ErrorCode, result.ErrorMessage)
}

// isTransient reports whether another attempt can succeed. A repeated request appends nothing twice.
func isTransient(err error) bool { return adminconn.IsUnreachable(err) || kerr.IsRetriable(err) }

package source

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const (
	fetchTimeout = 20 * time.Second
	// fetchWait ends a request to a leader that has nothing to send, such as one that waits for its store.
	fetchWait = 500 * time.Millisecond
	// A response has responseBytes at most, unless one batch is larger. A partition has an equal share
	// of them, and at least partitionBytes.
	responseBytes  = 8 << 20
	partitionBytes = 1 << 20
	// rangesPerRequest keeps a large backlog from listing all partitions for each response.
	rangesPerRequest = 500
)

// Range is the offsets from From to Until of the log that the leader of an epoch has.
type Range struct {
	Partition   state.PartitionID
	LeaderEpoch kafka.LeaderEpoch
	From, Until kafka.Offset
	// Bytes is the size of the range if that is known, or zero.
	Bytes int32
	// Compacted is set if the range may have no batch at its end.
	Compacted bool
}

// Take gets the next piece of the range with an index, and may keep it. If more is false, the range
// ends there. An error ends the Fetch.
type Take func(index int, piece Piece) (more bool, err error)

// fetch is the state of one Fetch. A task's elements belong to whoever has the task.
type fetch struct {
	ranges  []Range
	pieces  []Piece
	take    Take
	replica int32
}

// Fetch reads ranges that are not empty with read_uncommitted, for about the timeout. It returns
// for each range why it was not read to its end, or nil.
func (s *Source) Fetch(ctx context.Context, ranges []Range, timeout time.Duration, take Take) ([]error, error) {
	f := &fetch{ranges: slices.Clone(ranges), pieces: make([]Piece, len(ranges)), take: take, replica: s.replica}
	tasks := make([]*task, len(ranges))
	for i, r := range ranges {
		tasks[i] = &task{index: i, id: r.Partition, epoch: r.LeaderEpoch, pinned: true}
	}
	err := s.run(ctx, call{key: kmsg.Fetch, timeout: timeout, requestTimeout: fetchTimeout, size: rangesPerRequest, send: f.send, apply: f.apply}, tasks)
	failures := make([]error, len(tasks))
	for i, t := range tasks {
		if !t.done {
			failures[i] = cmp.Or(t.err, ErrBacklog)
		}
	}
	return failures, err
}

func (f *fetch) request(tasks []*task) *kmsg.FetchRequest {
	request := kmsg.NewPtrFetchRequest()
	request.ReplicaID = f.replica
	request.ReplicaState.ID = f.replica
	request.MaxWaitMillis = int32(fetchWait.Milliseconds())
	request.MinBytes = 1
	request.MaxBytes = responseBytes
	share := int32(max(partitionBytes, responseBytes/len(tasks)))
	for _, group := range byTopic(tasks) {
		topic := kmsg.FetchRequestTopic{Topic: group[0].name, TopicID: group[0].id.Topic, Partitions: make([]kmsg.FetchRequestTopicPartition, len(group))}
		for i, t := range group {
			p := &topic.Partitions[i]
			p.Default()
			p.Partition = t.id.Partition
			p.CurrentLeaderEpoch = int32(t.epoch)
			p.FetchOffset = int64(f.ranges[t.index].From)
			p.PartitionMaxBytes = cmp.Or(f.ranges[t.index].Bytes, share)
		}
		request.Topics = append(request.Topics, topic)
	}
	return request
}

func (f *fetch) send(ctx context.Context, broker kmsg.Requestor, tasks []*task) error {
	response, err := f.request(tasks).RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	if err := adminconn.ResponseError(response.ErrorCode, nil); err != nil {
		return err
	}
	names := map[state.ID]string{}
	for _, t := range tasks {
		t.err = nil // A broker that throttles omits the partitions.
		names[t.id.Topic] = t.name
	}
	index := byName(tasks)
	exhausted := isExhausted(response)
	for _, topic := range response.Topics {
		name := cmp.Or(topic.Topic, names[topic.TopicID])
		for i := range topic.Partitions {
			p := &topic.Partitions[i]
			t := index[kafka.TopicPartition{Topic: name, Partition: p.Partition}]
			if t == nil {
				continue
			}
			r := f.ranges[t.index]
			f.pieces[t.index], t.err = pieceOf(p, r)
			// The cleaner of Kafka 3 can remove the last batches of a log. Nothing is sent for their offsets.
			if t.err == nil && exhausted && r.Compacted && kafka.Offset(p.HighWatermark) >= r.Until {
				f.pieces[t.index] = Piece{From: r.From, To: r.Until, Sparse: true}
			}
		}
	}
	return nil
}

// isExhausted reports whether a broker had nothing to send. It sends at least one batch if it has any.
func isExhausted(response *kmsg.FetchResponse) bool {
	for _, topic := range response.Topics {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; len(p.RecordBatches) > 0 || p.ErrorCode != 0 {
				return false
			}
		}
	}
	return response.ThrottleMillis == 0
}

func pieceOf(p *kmsg.FetchResponseTopicPartition, r Range) (Piece, error) {
	if kafka.ErrorCode(p.ErrorCode) == kafka.ErrOffsetOutOfRange {
		return Piece{}, fmt.Errorf("%w: offset %d is no longer in its log", ErrChanged, r.From)
	}
	if err := adminconn.ResponseError(p.ErrorCode, nil); err != nil {
		return Piece{}, err
	}
	return Scan(p.RecordBatches, r.From, r.Until)
}

// apply passes on the pieces, and moves their tasks to the end, so that the others are served next.
func (f *fetch) apply(tasks []*task) error {
	var served []*task
	waiting := tasks[:0]
	for _, t := range tasks {
		piece := f.pieces[t.index]
		f.pieces[t.index] = Piece{}
		if t.err != nil || piece.To == piece.From {
			waiting = append(waiting, t)
			continue
		}
		served = append(served, t)
		more, err := f.take(t.index, piece)
		if err != nil {
			return err
		}
		f.ranges[t.index].From = piece.To
		t.done = !more || piece.To >= f.ranges[t.index].Until
	}
	copy(tasks[len(waiting):], served)
	return nil
}

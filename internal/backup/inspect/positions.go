package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const (
	// attemptTimeout is the time for one broker, after which its partitions' leaders are looked up again.
	attemptTimeout = 10 * time.Second
	// electionTimeout is the longest wait for a partition's leader.
	electionTimeout = 20 * time.Second
	// maxEpochs limits the leader epochs of a history. Each takes one request.
	maxEpochs = 10_000
)

// Position is the state of a partition at its leader. LogEnd of its history is the high watermark.
type Position struct {
	remotelog.History
	LeaderEpoch kafka.LeaderEpoch
	// Err says why the other fields are unknown. It wraps client.ErrUnknownTopic if the topic was deleted.
	Err error
}

// Positions asks the leaders of tiered partitions. All values of one partition are of one leader epoch.
func (c *Cluster) Positions(ctx context.Context, partitions []kafka.TopicIDPartition) (map[kafka.TopicIDPartition]Position, error) {
	result := make(map[kafka.TopicIDPartition]Position, len(partitions))
	deadline := time.Now().Add(min(c.Conn.Timeout, electionTimeout))
	for len(partitions) > 0 {
		leaders, err := c.groupByLeader(ctx, partitions, result)
		if err != nil {
			return nil, err
		}
		workers.Each(len(leaders), len(leaders), func(i int) { leaders[i].readPositions(ctx) })
		for _, leader := range leaders {
			for _, p := range leader.positions {
				result[p.Partition] = *p
			}
		}
		partitions = slices.DeleteFunc(slices.Clone(partitions), func(p kafka.TopicIDPartition) bool {
			err := result[p].Err
			return err == nil || errors.Is(err, errDeleted) || errors.Is(err, client.ErrTopicAuthorization)
		})
		if len(partitions) == 0 || time.Now().After(deadline) || !retry.Sleep(ctx, adminconn.RetryPause) {
			break
		}
	}
	return result, ctx.Err()
}

// errDeleted is the error of a partition whose topic the metadata no longer has.
var errDeleted = fmt.Errorf("the topic was deleted: %w", client.ErrUnknownTopic)

// Deleted reports whether the partition no longer exists.
func (p Position) Deleted() bool { return errors.Is(p.Err, errDeleted) }

// leader reads the positions of the partitions that one broker leads.
type leader struct {
	route     adminconn.Route
	positions map[kafka.TopicPartition]*Position
}

// groupByLeader returns the leaders of the partitions. It also puts an error into result for each partition. The
// caller replaces the errors of those that have a leader, so the others keep theirs: deleted, or without a leader.
func (c *Cluster) groupByLeader(ctx context.Context, partitions []kafka.TopicIDPartition, result map[kafka.TopicIDPartition]Position) ([]*leader, error) {
	names := map[string]bool{}
	for _, p := range partitions {
		names[p.Topic] = true
		result[p] = Position{Err: errDeleted}
	}
	metadata, err := c.Conn.Metadata(ctx, slices.Collect(maps.Keys(names)))
	if err != nil {
		return nil, err
	}
	leaders := map[int32]*leader{}
	for _, t := range metadata.Topics {
		for _, p := range t.Partitions {
			id := kafka.TopicIDPartition{ID: t.TopicID, Topic: *t.Topic, Partition: p.Partition}
			if !result[id].Deleted() {
				continue
			}
			result[id] = Position{Err: errors.New("the partition has no leader")}
			if p.Leader < 0 {
				continue
			}
			if leaders[p.Leader] == nil {
				leaders[p.Leader] = &leader{route: c.Conn.ToNode(p.Leader), positions: map[kafka.TopicPartition]*Position{}}
			}
			leaders[p.Leader].positions[id.TopicPartition()] = &Position{Partition: id, LeaderEpoch: kafka.LeaderEpoch(p.LeaderEpoch)}
		}
	}
	return slices.Collect(maps.Values(leaders)), nil
}

func (l *leader) readPositions(ctx context.Context) {
	err := l.listOffsets(ctx, kafka.TimestampEarliest, func(p *Position) *kafka.Offset { return &p.LogStart })
	if err == nil {
		err = l.listOffsets(ctx, kafka.TimestampEarliestLocal, func(p *Position) *kafka.Offset { return &p.LocalStart })
	}
	if err == nil {
		err = l.listOffsets(ctx, kafka.TimestampLatest, func(p *Position) *kafka.Offset { return &p.LogEnd })
	}
	if err == nil {
		err = l.readEpochs(ctx)
	}
	for _, p := range l.positions {
		if p.Err == nil {
			p.Err = err
		}
	}
}

func (l *leader) listOffsets(ctx context.Context, timestamp kafka.TimestampMs, field func(*Position) *kafka.Offset) error {
	byTopic := map[string][]kmsg.ListOffsetsRequestTopicPartition{}
	for id, position := range l.positions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition = id.Partition
		p.CurrentLeaderEpoch = int32(position.LeaderEpoch)
		p.Timestamp = timestamp
		byTopic[id.Topic] = append(byTopic[id.Topic], p)
	}
	request := kmsg.NewPtrListOffsetsRequest()
	for name, partitions := range byTopic {
		request.Topics = append(request.Topics, kmsg.ListOffsetsRequestTopic{Topic: name, Partitions: partitions})
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	response, err := request.RequestWith(ctx, l.route)
	if err != nil {
		return err
	}
	count := 0
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			position := l.positions[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}]
			if position == nil {
				continue
			}
			count++
			*field(position) = kafka.Offset(p.Offset)
			if position.Err == nil {
				position.Err = adminconn.ResponseError(p.ErrorCode, nil)
			}
		}
	}
	if count != len(l.positions) {
		return errors.New("the response to ListOffsets lacks a partition")
	}
	return nil
}

// readEpochs follows each history backward: OffsetForLeaderEpoch returns the highest epoch up to the
// requested one with its end, and that end is the start of the epoch that was found before.
func (l *leader) readEpochs(ctx context.Context) error {
	wanted := map[kafka.TopicPartition]kafka.LeaderEpoch{}
	for id, p := range l.positions {
		if p.Err == nil {
			wanted[id] = p.LeaderEpoch
		}
	}
	for round := 0; len(wanted) > 0; round++ {
		if round == maxEpochs {
			return fmt.Errorf("a partition has more than %d leader epochs", maxEpochs)
		}
		response, err := l.endsOf(ctx, wanted)
		if err != nil {
			return err
		}
		for _, t := range response.Topics {
			for _, p := range t.Partitions {
				id := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				if _, ok := wanted[id]; !ok {
					continue
				}
				position := l.positions[id]
				position.Err = adminconn.ResponseError(p.ErrorCode, nil)
				wanted[id] = kafka.LeaderEpoch(p.LeaderEpoch) - 1
				if position.Err != nil || !position.prependEpoch(kafka.LeaderEpoch(p.LeaderEpoch), kafka.Offset(p.EndOffset)) {
					delete(wanted, id)
				}
			}
		}
	}
	return nil
}

// prependEpoch adds an epoch that ends at an offset, and reports whether there can be an earlier one.
func (p *Position) prependEpoch(epoch kafka.LeaderEpoch, end kafka.Offset) bool {
	undefined := epoch < 0 || end < 0
	beforeLogStart := len(p.Epochs) > 0 && end <= p.LogStart
	switch {
	case undefined || beforeLogStart:
		return false
	case len(p.Epochs) > 1 && end == p.Epochs[1].Start:
		// Below its first epoch, a leader repeats the requested epoch with the start of the first.
		p.Epochs = p.Epochs[1:]
		return false
	case len(p.Epochs) > 0:
		p.Epochs[0].Start = end
	}
	p.Epochs = slices.Insert(p.Epochs, 0, kafka.EpochStart{Epoch: epoch, Start: p.LogStart})
	return epoch > 0
}

func (l *leader) endsOf(ctx context.Context, epochs map[kafka.TopicPartition]kafka.LeaderEpoch) (*kmsg.OffsetForLeaderEpochResponse, error) {
	byTopic := map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	for id, epoch := range epochs {
		byTopic[id.Topic] = append(byTopic[id.Topic], kmsg.OffsetForLeaderEpochRequestTopicPartition{
			Partition: id.Partition, CurrentLeaderEpoch: int32(l.positions[id].LeaderEpoch), LeaderEpoch: int32(epoch)})
	}
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	// Any broker's id gets the log's own epochs. For a consumer, a restored log also has those of its source.
	request.ReplicaID = 0
	for name, partitions := range byTopic {
		request.Topics = append(request.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name, Partitions: partitions})
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	return request.RequestWith(ctx, l.route)
}

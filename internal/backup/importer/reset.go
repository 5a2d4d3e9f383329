package importer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// resetPartitions is the number of partitions in one request, which the controller writes as one batch.
const resetPartitions = 1000

// ErrNotFollowed is wrapped by the error of Reset for a topic that is not both restoring and followed.
var ErrNotFollowed = errors.New("the topic is not that of a standby: it lacks " + TopicKey + " or " + kafka.RestoreFollowsKey)

// Reset empties partitions of followed topics, so that their logs start and end at offset 0. When it has
// returned, no replica serves or leads with an earlier record, and Open with the same cluster finds the ends 0.
// Importers of these partitions must be closed before. After an error some partitions may be empty, and the call
// can be repeated.
func Reset(ctx context.Context, cluster *inspect.Cluster, partitions []kafka.TopicPartition) error {
	conn, err := connect(cluster)
	if err != nil {
		return err
	}
	defer conn.Close()
	byTopic := map[string][]int32{}
	for _, p := range partitions {
		byTopic[p.Topic] = append(byTopic[p.Topic], p.Partition)
	}
	for _, name := range sorting.Keys(byTopic) {
		for numbers := range slices.Chunk(slices.Compact(sorting.Sorted(slices.Values(byTopic[name]))), resetPartitions) {
			r := &reset{conn: conn, topic: name, partitions: numbers}
			if err := r.run(ctx); err != nil {
				return fmt.Errorf("reset partitions of topic %s: %w", name, err)
			}
		}
	}
	// A replica outside the ISR may have missed the reset, and could be elected if it were an eligible leader replica
	// (KIP-966). A leader responds to Open only while it has enough replicas in sync, and a partition then has no
	// eligible leader replicas.
	i, err := Open(ctx, cluster, partitions)
	if err != nil {
		return err
	}
	defer i.Close()
	for p, end := range i.Ends() {
		if end != 0 {
			return fmt.Errorf("partition %s ends at offset %d after its reset: another program imports into it, or its leader does not support a standby", p, end)
		}
	}
	return nil
}

// reset is the work on some partitions of one topic.
type reset struct {
	conn       *connection
	topic      string
	partitions []int32
}

func (r *reset) run(ctx context.Context) error {
	if err := r.repeat(ctx, r.beginEpochs); err != nil {
		return err
	}
	return r.repeat(ctx, r.confirm)
}

// repeat calls step with the topic's metadata, until it succeeds or fails for good.
func (r *reset) repeat(ctx context.Context, step func(context.Context, topic) error) error {
	deadline := time.Now().Add(max(r.conn.Timeout, minRetryTimeout))
	for {
		t, err := r.describe(ctx)
		if err == nil {
			err = step(ctx, t)
		}
		if err == nil || !isTransient(err) || time.Now().After(deadline) {
			return err
		}
		if !retry.Sleep(ctx, adminconn.RetryPause) {
			return ctx.Err()
		}
	}
}

// describe returns the topic's metadata if it has a leader for each of the partitions.
func (r *reset) describe(ctx context.Context) (topic, error) {
	metadata, err := r.conn.Metadata(ctx, []string{r.topic})
	if err != nil {
		return topic{}, err
	}
	t := topicsOf(metadata)[r.topic]
	if t.err != nil {
		return topic{}, t.err
	}
	for _, number := range r.partitions {
		switch p := t.partitions[number]; {
		case p == nil:
			return topic{}, fmt.Errorf("partition %d: %w", number, kerr.UnknownTopicOrPartition)
		case p.Leader < 0:
			return topic{}, fmt.Errorf("partition %d: %w", number, kerr.LeaderNotAvailable)
		}
	}
	return t, nil
}

// beginEpochs has the controller begin the next leader epoch of each partition as its first valid one, which makes
// the replicas remove their older logs. The controller refuses if the leader epochs in t are outdated.
func (r *reset) beginEpochs(ctx context.Context, t topic) error {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: r.topic}
	for _, number := range r.partitions {
		resource.Configs = append(resource.Configs, kmsg.IncrementalAlterConfigsRequestResourceConfig{
			Name:  kafka.RestoreFirstEpochKey(number),
			Op:    kmsg.IncrementalAlterConfigOpSet,
			Value: new(strconv.Itoa(int(t.partitions[number].LeaderEpoch) + 1)),
		})
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = append(request.Resources, resource)
	response, err := request.RequestWith(ctx, adminconn.Route(r.conn.Any))
	if err != nil {
		return err
	}
	if len(response.Resources) != 1 {
		return errors.New("the response to IncrementalAlterConfigs lacks the topic")
	}
	result := &response.Resources[0]
	if kafka.ErrorCode(result.ErrorCode) == kafka.ErrPolicyViolation {
		return ErrNotFollowed
	}
	if err := adminconn.ResponseError(result.ErrorCode, result.ErrorMessage); err != nil {
		return err
	}
	r.setMinLeaderEpochs(t, 1)
	return nil
}

// setMinLeaderEpochs records the leader epoch of each partition in t, plus an increment, as the lowest that the
// cluster's importers accept. A broker with outdated metadata could otherwise direct them to a leader from before the
// reset, which may still have the old log. See connection.Metadata.
func (r *reset) setMinLeaderEpochs(t topic, increment kafka.LeaderEpoch) {
	for _, number := range r.partitions {
		id := kafka.TopicIDPartition{ID: t.id, Topic: r.topic, Partition: number}
		r.conn.epochs.Set(id, kafka.LeaderEpoch(t.partitions[number].LeaderEpoch)+increment)
	}
}

// confirm checks that each replica in the ISR has emptied its log. Any other replica joins the ISR only by
// following a later leader, and so only after it has done the same.
func (r *reset) confirm(ctx context.Context, t topic) error {
	byBroker := map[int32][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	for _, number := range r.partitions {
		p := t.partitions[number]
		for _, id := range p.ISR {
			byBroker[id] = append(byBroker[id], kmsg.OffsetForLeaderEpochRequestTopicPartition{
				Partition: number, CurrentLeaderEpoch: p.LeaderEpoch, LeaderEpoch: p.LeaderEpoch,
			})
		}
	}
	for id, partitions := range byBroker {
		if err := r.confirmAt(ctx, id, partitions); err != nil {
			return fmt.Errorf("broker %d: %w", id, err)
		}
	}
	r.setMinLeaderEpochs(t, 0)
	return nil
}

// confirmAt checks that a broker's replicas are in the given leader epochs. One that is not empty yet
// responds with UNKNOWN_LEADER_EPOCH.
func (r *reset) confirmAt(ctx context.Context, broker int32, partitions []kmsg.OffsetForLeaderEpochRequestTopicPartition) error {
	request := kmsg.NewPtrOffsetForLeaderEpochRequest()
	request.ReplicaID = -1
	request.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: r.topic, Partitions: partitions}}
	attempt, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	response, err := request.RequestWith(attempt, r.conn.Engine.Broker(int(broker)))
	if err != nil {
		return fmt.Errorf("%w: %w", kerr.BrokerNotAvailable, err) // it leaves the ISR if it stays so
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != len(partitions) {
		return errors.New("the response to OffsetForLeaderEpoch lacks partitions")
	}
	for _, p := range response.Topics[0].Partitions {
		if code := kafka.ErrorCode(p.ErrorCode); code != kafka.ErrNone && code != kafka.ErrNotLeaderOrFollower {
			return fmt.Errorf("partition %d: %w", p.Partition, adminconn.ResponseError(p.ErrorCode, nil))
		}
	}
	return nil
}

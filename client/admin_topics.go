package client

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// NewTopic is a topic to create.
type NewTopic struct {
	Name              string
	Partitions        int32 // 0 is the broker's num.partitions
	ReplicationFactor int16 // 0 is the broker's default.replication.factor
	Configs           map[string]string
	// Assignments lists the brokers of partition 0, 1 and so on, preferred leader first.
	// With it, Partitions and ReplicationFactor must be 0.
	Assignments [][]int32
}

// CreateTopics creates topics (createTopics). It returns when the controller has committed
// them; brokers learn of them a moment later. Errors: ErrTopicExists, ErrInvalidTopic,
// INVALID_CONFIG, ErrPolicyViolation.
func (a *Admin) CreateTopics(ctx context.Context, topics ...NewTopic) error {
	return a.createTopics(ctx, applyChange, topics)
}

// CreateTopics validates Admin.CreateTopics.
func (v Validator) CreateTopics(ctx context.Context, topics ...NewTopic) error {
	return v.admin.createTopics(ctx, validateChange, topics)
}

func (a *Admin) createTopics(ctx context.Context, mode changeMode, topics []NewTopic) error {
	return a.call(ctx, "createTopics", func(ctx context.Context) error {
		request := kmsg.NewPtrCreateTopicsRequest()
		request.TimeoutMillis, request.ValidateOnly = a.timeoutMs(), mode == validateChange
		for _, t := range topics {
			request.Topics = append(request.Topics, t.request())
		}
		r, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		var all refusals
		for _, t := range r.Topics {
			all.addCode("topic "+t.Topic, t.ErrorCode, t.ErrorMessage)
		}
		return all.join()
	})
}

func (t NewTopic) request() kmsg.CreateTopicsRequestTopic {
	r := kmsg.NewCreateTopicsRequestTopic()
	r.Topic, r.NumPartitions, r.ReplicationFactor = t.Name, t.Partitions, t.ReplicationFactor
	if t.Partitions == 0 {
		r.NumPartitions = -1
	}
	if t.ReplicationFactor == 0 {
		r.ReplicationFactor = -1
	}
	for i, replicas := range t.Assignments {
		r.ReplicaAssignment = append(r.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(i), Replicas: replicas})
	}
	for _, name := range sorting.Keys(t.Configs) {
		r.Configs = append(r.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(t.Configs[name])})
	}
	return r
}

// DeleteTopics deletes topics with all their records (deleteTopics). A topic that does not
// exist is ErrUnknownTopic.
func (a *Admin) DeleteTopics(ctx context.Context, topics ...string) error {
	if len(topics) == 0 {
		return nil
	}
	return a.call(ctx, "deleteTopics", func(ctx context.Context) error {
		request := kmsg.NewPtrDeleteTopicsRequest()
		request.TimeoutMillis, request.TopicNames = a.timeoutMs(), sortedNames(topics)
		for _, name := range request.TopicNames {
			request.Topics = append(request.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
		r, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		var all refusals
		for _, t := range r.Topics {
			all.addCode("topic "+ptr.Value(t.Topic), t.ErrorCode, t.ErrorMessage)
		}
		return all.join()
	})
}

func sortedNames(names []string) []string {
	return slices.Compact(sorting.Sorted(slices.Values(names)))
}

// NewPartitions raises the partition count of a topic (NewPartitions).
type NewPartitions struct {
	Topic string
	Total int32 // the count afterwards
	// Assignments lists the brokers of each added partition; nil lets the controller choose.
	Assignments [][]int32
}

// CreatePartitions adds partitions to topics (createPartitions). Keys map to other
// partitions from then on.
func (a *Admin) CreatePartitions(ctx context.Context, topics ...NewPartitions) error {
	return a.createPartitions(ctx, applyChange, topics)
}

// CreatePartitions validates Admin.CreatePartitions.
func (v Validator) CreatePartitions(ctx context.Context, topics ...NewPartitions) error {
	return v.admin.createPartitions(ctx, validateChange, topics)
}

func (a *Admin) createPartitions(ctx context.Context, mode changeMode, topics []NewPartitions) error {
	if len(topics) == 0 {
		return nil
	}
	return a.call(ctx, "createPartitions", func(ctx context.Context) error {
		request := kmsg.NewPtrCreatePartitionsRequest()
		request.TimeoutMillis, request.ValidateOnly = a.timeoutMs(), mode == validateChange
		for _, t := range topics {
			one := kmsg.CreatePartitionsRequestTopic{Topic: t.Topic, Count: t.Total}
			if t.Assignments != nil {
				one.Assignment = make([]kmsg.CreatePartitionsRequestTopicAssignment, len(t.Assignments))
			}
			for i, replicas := range t.Assignments {
				one.Assignment[i].Replicas = replicas
			}
			request.Topics = append(request.Topics, one)
		}
		r, err := request.RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		var all refusals
		for _, t := range r.Topics {
			all.addCode("topic "+t.Topic, t.ErrorCode, t.ErrorMessage)
		}
		return all.join()
	})
}

// ListTopics returns the sorted names of all topics except internal ones (listTopics).
func (a *Admin) ListTopics(ctx context.Context) (names []string, err error) {
	err = a.call(ctx, "listTopics", func(ctx context.Context) error {
		m, err := a.conn.Metadata(ctx, nil)
		if err != nil {
			return err
		}
		for _, t := range m.Topics {
			if !t.IsInternal {
				names = append(names, *t.Topic)
			}
		}
		return nil
	})
	return names, err
}

// TopicDescription is the metadata of a topic.
type TopicDescription struct {
	Name       string
	ID         [16]byte
	Internal   bool
	Partitions []PartitionInfo // sorted by partition
	// Eligible holds the eligible leader replicas by partition. It is nil if the brokers
	// do not report them.
	Eligible map[int32]EligibleLeaders
}

// EligibleLeaders are the replicas outside the ISR that hold all committed records (KIP-966).
type EligibleLeaders struct{ Replicas, LastKnown []int32 }

// DescribeTopics returns the current metadata of topics (describeTopics). A partition
// without a leader is no error. A topic that does not exist is ErrUnknownTopic.
func (a *Admin) DescribeTopics(ctx context.Context, topics ...string) (described map[string]TopicDescription, err error) {
	if len(topics) == 0 {
		return nil, nil // on the wire that means all topics
	}
	topics = sortedNames(topics)
	err = a.call(ctx, "describeTopics", func(ctx context.Context) error {
		results, err := a.describeTopicPages(ctx, topics)
		if errors.Is(err, kerr.UnsupportedVersion) {
			results, err = a.describeTopicsByMetadata(ctx, topics)
		}
		if err != nil {
			return err
		}
		described = make(map[string]TopicDescription)
		var all refusals
		for _, name := range topics {
			d, err := getOutcome(results, name, nil)
			if all.add("topic "+name, err, ""); err == nil {
				sorting.SortFunc(d.Partitions, func(a, b PartitionInfo) int { return compareTopicPartitions(a.TopicPartition, b.TopicPartition) })
				described[name] = d
			}
		}
		return all.join()
	})
	return described, err
}

// describeTopicPages pages through DescribeTopicPartitions. It starts over if a topic is
// recreated between two pages.
func (a *Admin) describeTopicPages(ctx context.Context, topics []string) (outcomes[string, TopicDescription], error) {
	request := kmsg.NewPtrDescribeTopicPartitionsRequest()
	if n := a.conn.PartitionsPerResponse; n != 0 {
		request.ResponsePartitionLimit = n
	}
	for _, name := range topics {
		request.Topics = append(request.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	results := outcomes[string, TopicDescription]{}
	for {
		page, err := request.RequestWith(ctx, a.anyNode())
		switch {
		case err != nil:
			return nil, err
		case !addTopicPage(results, page):
			clear(results)
			request.Cursor = nil
		case page.NextCursor == nil:
			return results, nil
		default:
			request.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: page.NextCursor.Topic, Partition: page.NextCursor.Partition}
		}
	}
}

// addTopicPage returns false if the page continues a topic with another id.
func addTopicPage(results outcomes[string, TopicDescription], page *kmsg.DescribeTopicPartitionsResponse) bool {
	for _, t := range page.Topics {
		name := ptr.Value(t.Topic)
		d, err := getOutcome(results, name, nil)
		if err != nil {
			d = TopicDescription{Name: name, ID: t.TopicID, Internal: t.IsInternal, Eligible: map[int32]EligibleLeaders{}}
		} else if t.ErrorCode == 0 && d.ID != t.TopicID {
			return false
		}
		for _, p := range t.Partitions {
			d.Partitions = append(d.Partitions, PartitionInfo{TopicPartition: TopicPartition{name, p.Partition},
				Leader: p.LeaderID, Replicas: p.Replicas, InSync: p.ISR, Offline: p.OfflineReplicas})
			d.Eligible[p.Partition] = EligibleLeaders{p.EligibleLeaderReplicas, p.LastKnownELR}
		}
		setOutcome(results, name, d, kerr.ErrorForCode(t.ErrorCode))
	}
	return true
}

func (a *Admin) describeTopicsByMetadata(ctx context.Context, topics []string) (outcomes[string, TopicDescription], error) {
	m, err := a.conn.Metadata(ctx, topics)
	if err != nil {
		return nil, err
	}
	results := outcomes[string, TopicDescription]{}
	for _, t := range m.Topics {
		d := TopicDescription{Name: *t.Topic, ID: t.TopicID, Internal: t.IsInternal, Partitions: partitionInfos(*t.Topic, t.Partitions)}
		setOutcome(results, d.Name, d, adminconn.ResponseError(t.ErrorCode, nil))
	}
	return results, nil
}

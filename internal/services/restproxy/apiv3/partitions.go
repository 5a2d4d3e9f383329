package apiv3

import (
	"slices"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
)

// partitionKey is embedded in what belongs to a partition.
type partitionKey struct {
	Topic     string `json:"topic_name"`
	Partition int32  `json:"partition_id"`
}

type partitionData struct {
	resource
	partitionKey
	Leader       *link `json:"leader,omitempty"`
	Replicas     link  `json:"replicas"`
	Reassignment link  `json:"reassignment"`
}

type offsetsData struct {
	resource
	partitionKey
	Earliest int64 `json:"earliest_offset"`
	Latest   int64 `json:"latest_offset"`
}

type replicaData struct {
	resource
	partitionKey
	BrokerID int32 `json:"broker_id"`
	Leader   bool  `json:"is_leader"`
	InSync   bool  `json:"is_in_sync"`
	Broker   link  `json:"broker"`
}

type reassignmentData struct {
	resource
	partitionKey
	Adding   []int32 `json:"adding_replicas"`
	Removing []int32 `json:"removing_replicas"`
	Replicas link    `json:"replicas"`
}

// pathPartitions returns the partitions of the path's topic, or the one that the path names.
func (c call) pathPartitions() ([]client.PartitionInfo, error) {
	t, err := c.pathTopic()
	partitions := slices.DeleteFunc(t.Partitions, func(p client.PartitionInfo) bool { return !c.selects("partition_id", p.Partition) })
	if err == nil && len(partitions) == 0 {
		err = notFound("Partition", c.PathValue("partition_id"))
	}
	return partitions, err
}

func (c call) partitions() (found []partitionData, err error) {
	partitions, err := c.pathPartitions()
	for _, info := range partitions {
		p := c.partitionPlace(info.Topic, info.Partition)
		data := partitionData{
			resource:     c.resource("KafkaPartition", p),
			partitionKey: partitionKey(info.TopicPartition),
			Replicas:     p.part("replicas").link(),
			Reassignment: p.part("reassignment").link(),
		}
		if info.Leader >= 0 {
			data.Leader = new(p.child("replicas", "replica", info.Leader).link())
		}
		found = append(found, data)
	}
	return found, err
}

func (c call) getOffsets() (any, error) {
	partitions, err := c.pathPartitions()
	if err != nil {
		return nil, err
	}
	p := partitions[0].TopicPartition
	parent := c.partitionPlace(p.Topic, p.Partition)
	at := place{url: parent.url + "/offset", name: parent.name + "/offset_type=earliest_and_latest"}
	first, next, err := c.Bounds(c.Context(), p)
	return offsetsData{
		resource:     c.resource("KafkaPartitionWithOffsets", at),
		partitionKey: partitionKey(p),
		Earliest:     first,
		Latest:       next,
	}, err
}

func (c call) appendReplicas(found []replicaData, partitions []client.PartitionInfo) []replicaData {
	for _, info := range partitions {
		for _, id := range info.Replicas {
			if p := c.partitionPlace(info.Topic, info.Partition).child("replicas", "replica", id); c.selects("broker_id", id) {
				found = append(found, replicaData{
					resource:     c.resource("KafkaReplica", p),
					partitionKey: partitionKey(info.TopicPartition),
					BrokerID:     id,
					Leader:       id == info.Leader,
					InSync:       slices.Contains(info.InSync, id),
					Broker:       c.brokerPlace(id).link(),
				})
			}
		}
	}
	return found
}

func (c call) replicasOfPartition() ([]replicaData, error) {
	partitions, err := c.pathPartitions()
	return c.appendReplicas(nil, partitions), err
}

func (c call) replicasOfBroker() (found []replicaData, err error) {
	if _, err := c.brokers(); err != nil {
		return nil, err
	}
	// Admin.ListTopics would leave out the internal topics.
	metadata, err := c.Conn.Metadata(c.Context(), nil)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, t := range metadata.Topics {
		names = append(names, *t.Topic)
	}
	topics, err := c.describeTopics(names)
	for _, t := range topics {
		found = c.appendReplicas(found, t.Partitions)
	}
	return found, err
}

// selected returns, in order, the partitions among the keys of m that the path selects.
func selected[V any](c call, m map[client.TopicPartition]V) []client.TopicPartition {
	partitions := adminops.SortedPartitions(m)
	return slices.DeleteFunc(partitions, func(p client.TopicPartition) bool { return !c.selectsPartition(p) })
}

func (c call) selectsPartition(p client.TopicPartition) bool {
	return c.selects("topic_name", p.Topic) && c.selects("partition_id", p.Partition)
}

func (c call) reassignments() (found []reassignmentData, err error) {
	running, err := c.Admin.ListPartitionReassignments(c.Context())
	for _, id := range selected(c, running) {
		p := c.partitionPlace(id.Topic, id.Partition)
		found = append(found, reassignmentData{
			resource:     c.resource("KafkaReassignment", p.part("reassignment")),
			partitionKey: partitionKey(id),
			Adding:       append([]int32{}, running[id].Adding...),
			Removing:     append([]int32{}, running[id].Removing...),
			Replicas:     p.part("replicas").link(),
		})
	}
	return found, err
}

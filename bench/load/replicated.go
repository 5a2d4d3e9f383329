package load

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// CreateReplicatedTopic creates a topic with a replica on every broker and
// min.insync.replicas=2, and waits until its leaders serve. addresses are those of brokers
// 1, 2, …, which lead the partitions in turn.
func CreateReplicatedTopic(addresses []string, name string, partitions int32) (Topic, error) {
	return createReplicatedTopic(addresses, name, partitions, 0, nil)
}

// CreateConfiguredTopic is CreateReplicatedTopic with further settings.
func CreateConfiguredTopic(addresses []string, name string, partitions int32, configs map[string]string) (Topic, error) {
	return createReplicatedTopic(addresses, name, partitions, 0, configs)
}

// CreateTopicLedBy is CreateReplicatedTopic for one partition, which the broker with an id leads.
func CreateTopicLedBy(addresses []string, name string, leader int32) (Topic, error) {
	return createReplicatedTopic(addresses, name, 1, leader-1, nil)
}

// createReplicatedTopic gives partition 0 the leader addresses[first].
func createReplicatedTopic(addresses []string, name string, partitions, first int32, configs map[string]string) (Topic, error) {
	brokers := int32(len(addresses))
	a := Assignment{Replicas: make([][]int32, partitions), MinISR: 2, Configs: configs, Address: func(id int32) string { return addresses[id-1] }}
	for p := range partitions {
		for i := range brokers {
			a.Replicas[p] = append(a.Replicas[p], (first+p+i)%brokers+1)
		}
	}
	return CreateAssignedTopic(name, a)
}

// Assignment places the partitions of a topic.
type Assignment struct {
	// Replicas has the broker ids of each partition, with its leader first.
	Replicas [][]int32
	// MinISR is the topic's min.insync.replicas.
	MinISR int
	// Configs are its other settings.
	Configs map[string]string
	// Address returns the address of the broker with an id.
	Address func(id int32) string
}

// CreateAssignedTopic creates a topic, and waits until its leaders serve.
func CreateAssignedTopic(name string, a Assignment) (Topic, error) {
	minISR := strconv.Itoa(a.MinISR)
	wanted := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		Configs: []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: &minISR}}}
	for key, value := range a.Configs {
		wanted.Configs = append(wanted.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	topic := Topic{Partitions: int32(len(a.Replicas))}
	for p, replicas := range a.Replicas {
		wanted.ReplicaAssignment = append(wanted.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: replicas})
		topic.Leaders = append(topic.Leaders, a.Address(replicas[0]))
	}
	resp, err := askOnce(topic.Leaders[0], &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: int32(patience.Milliseconds()), Topics: []kmsg.CreateTopicsRequestTopic{wanted}})
	if err != nil {
		return Topic{}, err
	}
	created := resp.(*kmsg.CreateTopicsResponse).Topics
	if len(created) != 1 || created[0].ErrorCode != 0 {
		return Topic{}, fmt.Errorf("create topic %s: %+v", name, created)
	}
	topic.ID = created[0].TopicID
	for p, leader := range topic.Leaders {
		err = errors.Join(err, waitWritable(leader, name, int32(p)))
	}
	return topic, err
}

// waitWritable waits until the leader of a new partition accepts records.
func waitWritable(leader, topic string, partition int32) error {
	c, err := Dial(leader)
	if err != nil {
		return err
	}
	err = poll(func() (bool, error) {
		waiting, err := c.notServing(topic, []int32{partition}, 0)
		return len(waiting) == 0, err
	})
	if err == nil {
		err = c.waitListed(topic)
	}
	return errors.Join(err, c.Close())
}

func askOnce(address string, req kmsg.Request) (kmsg.Response, error) {
	c, err := Dial(address)
	if err != nil {
		return nil, err
	}
	resp, err := c.ask(req)
	return resp, errors.Join(err, c.Close())
}

// Holds returns an error unless a replicated topic has exactly so many records.
func (t Topic) Holds(name string, records int64) error {
	var sum int64
	for p, leader := range t.Leaders {
		req := endOffsets(name, t.Partitions)
		req.Topics[0].Partitions = req.Topics[0].Partitions[p : p+1]
		resp, err := askOnce(leader, req)
		if err != nil {
			return err
		}
		end := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		if end.ErrorCode != 0 {
			return fmt.Errorf("end of %s-%d: error code %d", name, p, end.ErrorCode)
		}
		sum += end.Offset
	}
	if sum != records {
		return fmt.Errorf("%s has %d records instead of %d", name, sum, records)
	}
	return nil
}

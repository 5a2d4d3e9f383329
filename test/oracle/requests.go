package oracle

import (
	"fmt"
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topic is a topic that a sequence has made.
type topic struct {
	name string
	id   [16]byte
}

// topic creates a topic of the session, waits until its partitions have leaders and the
// coordinators of the session's groups know it, and gives its name and id. Configs are
// keys and values in turn.
func (c *Conn) topic(suffix string, partitions int32, configs ...string) topic {
	return c.awaitTopic(c.createTopic(suffix, partitions, configs...), partitions)
}

func (c *Conn) createTopic(suffix string, partitions int32, configs ...string) topic {
	r := createTopics(7, newTopic(c.s.Topic(suffix), partitions, 1, configs...))
	resp := c.Ask(r).(*kmsg.CreateTopicsResponse)
	if len(resp.Topics) != 1 || resp.Topics[0].ErrorCode != 0 {
		check(fmt.Errorf("create %s: %+v", suffix, resp.Topics))
	}
	return topic{resp.Topics[0].Topic, resp.Topics[0].TopicID}
}

func (c *Conn) awaitTopic(t topic, partitions int32) topic {
	c.awaitLeader(t.name, partitions)
	for _, g := range c.s.groups {
		c.awaitAssigned(sibling(g), t)
	}
	c.s.out.uuid(reflect.ValueOf(t.id)) // its number tells the order of creation
	return t
}

// awaitAssigned waits until the partitions of a topic are given to a member of a group that
// is there for this alone. Apache's coordinators hear of a topic after clients do, each
// partition of __consumer_offsets for itself.
func (c *Conn) awaitAssigned(group string, t topic) {
	r := At(1, kmsg.NewPtrConsumerGroupHeartbeatRequest())
	r.Group, r.MemberID = group, "looks"
	r.RebalanceTimeoutMillis, r.SubscribedTopicNames = 60_000, []string{t.name}
	r.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	c.untilDone("the assignment of "+t.name, func() bool {
		resp := c.Ask(r).(*kmsg.ConsumerGroupHeartbeatResponse)
		return resp.ErrorCode == 0 && resp.Assignment != nil && len(resp.Assignment.Topics) > 0
	})
	r.MemberEpoch = -1
	c.Ask(r)
	d := At(2, kmsg.NewPtrDeleteGroupsRequest())
	d.Groups = []string{group}
	c.Ask(d)
}

// sibling is another group in the same partition of __consumer_offsets: the hash of its
// name is the same.
func sibling(group string) string {
	b := []byte(group)
	one, two := &b[len(b)-2], &b[len(b)-1]
	if *two >= 'A' {
		*one, *two = *one+1, *two-31
	} else {
		*one, *two = *one-1, *two+31
	}
	return string(b)
}

func createTopics(version int16, topics ...kmsg.CreateTopicsRequestTopic) *kmsg.CreateTopicsRequest {
	r := At(version, kmsg.NewPtrCreateTopicsRequest())
	r.TimeoutMillis, r.Topics = 30_000, topics
	return r
}

func newTopic(name string, partitions int32, factor int16, configs ...string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, factor
	for i := 0; i < len(configs); i += 2 {
		rc := kmsg.NewCreateTopicsRequestTopicConfig()
		rc.Name, rc.Value = configs[i], &configs[i+1]
		t.Configs = append(t.Configs, rc)
	}
	return t
}

// produceTo is a Produce of one record set, by id where the version goes by ids.
func produceTo(version, acks int16, t topic, partition int32, records []byte) *kmsg.ProduceRequest {
	r := produceRequest(version, acks, t.name, partition, records)
	r.Topics[0].TopicID = t.id
	return r
}

// want is a partition that a Fetch asks for.
type want struct {
	topic topic
	kmsg.FetchRequestTopicPartition
}

// at wants a partition from an offset on.
func at(t topic, partition int32, offset int64) want {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, offset, 1<<20
	return want{t, p}
}

// limit is w with another limit of bytes.
func (w want) limit(bytes int32) want {
	w.PartitionMaxBytes = bytes
	return w
}

// epochs is w with the leader epoch that the client believes in, and that of the
// last record it has.
func (w want) epochs(current, last int32) want {
	w.CurrentLeaderEpoch, w.LastFetchedEpoch = current, last
	return w
}

// fetch is a Fetch without a session that does not wait.
func fetch(version int16, wants ...want) *kmsg.FetchRequest {
	r := At(version, kmsg.NewPtrFetchRequest())
	r.MinBytes, r.MaxBytes, r.SessionEpoch = 1, 50<<20, -1
	for _, w := range wants {
		if n := len(r.Topics); n == 0 || r.Topics[n-1].Topic != w.topic.name || r.Topics[n-1].TopicID != w.topic.id {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = w.topic.name, w.topic.id
			r.Topics = append(r.Topics, t)
		}
		t := &r.Topics[len(r.Topics)-1]
		t.Partitions = append(t.Partitions, w.FetchRequestTopicPartition)
	}
	return r
}

// inSession is a fetch in a session.
func inSession(r *kmsg.FetchRequest, id, epoch int32) *kmsg.FetchRequest {
	r.SessionID, r.SessionEpoch = id, epoch
	return r
}

// listOffsets asks for the offsets at timestamps of one partition, one request
// each.
func (c *Conn) listOffsets(version int16, t topic, partition int32, timestamps ...int64) {
	for _, timestamp := range timestamps {
		r := At(version, kmsg.NewPtrListOffsetsRequest())
		r.ReplicaID, r.TimeoutMillis = -1, 1000
		rp := kmsg.NewListOffsetsRequestTopicPartition()
		rp.Partition, rp.Timestamp = partition, timestamp
		r.Topics = append(r.Topics, kmsg.ListOffsetsRequestTopic{Topic: t.name, Partitions: []kmsg.ListOffsetsRequestTopicPartition{rp}})
		c.Say("at %s", timeOr(timestamp)).Send(r)
	}
}

// metadata asks for topics by name. Without names it asks for none.
func metadata(version int16, names ...string) *kmsg.MetadataRequest {
	r := At(version, kmsg.NewPtrMetadataRequest())
	r.Topics = []kmsg.MetadataRequestTopic{}
	for i := range names {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &names[i]
		r.Topics = append(r.Topics, t)
	}
	return r
}

// producerID is a new one. A broker that has just started may still wait for its
// first block of them.
func (c *Conn) producerID() int64 {
	r := At(4, kmsg.NewPtrInitProducerIDRequest())
	r.TransactionTimeoutMillis = 60_000
	var resp *kmsg.InitProducerIDResponse
	c.untilDone("a producer id", func() bool {
		resp = c.Ask(r).(*kmsg.InitProducerIDResponse)
		return resp.ErrorCode == 0
	})
	c.s.out.name("pid", fmt.Sprint(resp.ProducerID))
	return resp.ProducerID
}

func deleteTopics(version int16, names ...string) *kmsg.DeleteTopicsRequest {
	r := At(version, kmsg.NewPtrDeleteTopicsRequest())
	r.TimeoutMillis, r.TopicNames = 30_000, names
	for i := range names {
		t := kmsg.NewDeleteTopicsRequestTopic()
		t.Topic = &names[i]
		r.Topics = append(r.Topics, t)
	}
	return r
}

// awaitGone waits until a topic is not in the metadata any more.
func (c *Conn) awaitGone(name string) {
	c.untilDone("the deletion of "+name, func() bool {
		r := metadata(9, name)
		r.AllowAutoTopicCreation = false
		resp := c.Ask(r).(*kmsg.MetadataResponse)
		return len(resp.Topics) == 1 && resp.Topics[0].ErrorCode != 0
	})
}

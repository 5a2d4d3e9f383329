package workload

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// churnNames is how many topic names take turns. A name returns, so that a replica of a
// deleted topic can be mistaken for one of its successor.
const churnNames = 3

// Churn creates topics, writes a record to each, and later reads and deletes them.
type Churn struct {
	Address string
	// Configs is the configuration of each topic.
	Configs map[string]*string
	// Created counts topics. It may be read after Run has returned.
	Created int

	topics  [churnNames]churnTopic
	deleted []kadm.TopicID
}

// churnTopic is what is known of one name.
type churnTopic struct {
	id      kadm.TopicID // zero unless the topic must exist
	written bool         // it must hold one record, whose value is the id
}

func churnName(i int) string { return fmt.Sprint("churn-", i) }

// IsChurned reports whether a topic belongs to a Churn.
func IsChurned(topic string) bool { return strings.HasPrefix(topic, "churn-") }

// Run replaces one topic after each pause.
func (c *Churn) Run(ctx context.Context, pause time.Duration) error {
	for n := 0; ctx.Err() == nil; n++ {
		var broken *errBroken
		if err := c.replace(ctx, n%churnNames); errors.As(err, &broken) {
			return err
		}
		Sleep(ctx, pause)
	}
	return nil
}

// replace names topics by id, so that a delayed request cannot meet their successors.
func (c *Churn) replace(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	cl, err := NewClient(c.Address)
	if err != nil {
		return err
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	name := churnName(i)
	t := &c.topics[i]
	if t.written {
		if err := checkRecord(ctx, cl, name, t.id); err != nil {
			return err
		}
	}
	listed, err := adm.ListTopics(ctx)
	if err != nil {
		return err
	}
	if old, ok := listed[name]; ok && !slices.Contains(c.deleted, old.ID) {
		*t = churnTopic{}
		if err := c.delete(ctx, cl, old.ID); err != nil {
			return err
		}
	}
	created, err := adm.CreateTopic(ctx, 1, 3, c.Configs, name)
	if err != nil {
		return err
	}
	if t.id != (kadm.TopicID{}) {
		return &errBroken{fmt.Errorf("%s was created again, and nobody has deleted it with id %s", name, t.id)}
	}
	c.Created++
	*t = churnTopic{id: created.ID}
	for ctx.Err() == nil && !t.written {
		t.written = write(ctx, cl, name, t.id) == nil
		Sleep(ctx, 200*time.Millisecond)
	}
	return ctx.Err()
}

func (c *Churn) delete(ctx context.Context, cl *kgo.Client, id kadm.TopicID) error {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: id}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		return err
	}
	c.deleted = append(c.deleted, id)
	return nil
}

// leaderOf returns the leader of a topic, if the broker that is asked knows it by this id.
func leaderOf(ctx context.Context, cl *kgo.Client, id kadm.TopicID) (*kgo.Broker, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{TopicID: id}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	if t := resp.Topics[0]; len(t.Partitions) == 0 || t.Partitions[0].Leader < 0 {
		return nil, fmt.Errorf("topic %s has no leader: error code %d", id, t.ErrorCode)
	}
	return cl.Broker(int(resp.Topics[0].Partitions[0].Leader)), nil
}

// write appends a record whose value is the topic's id. It addresses the topic by that id.
func write(ctx context.Context, cl *kgo.Client, name string, id kadm.TopicID) error {
	leader, err := leaderOf(ctx, cl, id)
	if err != nil {
		return err
	}
	record := kmsg.Record{Value: id[:]}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: record.AppendTo(nil)}
	encoded := batch.AppendTo(nil)
	batch.Length = int32(len(encoded) - 12)
	batch.CRC = int32(crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.TimeoutMillis = 5000
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: name, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch.AppendTo(nil)}}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}

// checkRecord reads the topic by its id. The first record must have that id as its value.
func checkRecord(ctx context.Context, cl *kgo.Client, name string, id kadm.TopicID) error {
	leader, err := leaderOf(ctx, cl, id)
	if err != nil {
		return err
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.PartitionMaxBytes = 1 << 20
	req := kmsg.NewPtrFetchRequest()
	req.SessionEpoch = -1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: name, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil || len(resp.Topics) == 0 {
		return errors.Join(fmt.Errorf("fetching %s failed", name), err)
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	if len(fetched.Records) == 0 { // a new leader's high watermark may lag
		return errors.Join(fmt.Errorf("%s with id %s does not have its acknowledged record", name, id), fetched.Err)
	}
	if got := fetched.Records[0].Value; !slices.Equal(got, id[:]) {
		return &errBroken{fmt.Errorf("%s with id %x starts with a record of topic %x", name, id[:], got)}
	}
	return nil
}

// Audit checks that created topics exist with their records, and that deleted ones do not.
func (c *Churn) Audit(ctx context.Context, cl *kgo.Client) error {
	listed, err := kadm.NewClient(cl).ListTopics(ctx)
	if err != nil {
		return err
	}
	for i, t := range c.topics {
		name := churnName(i)
		switch id := listed[name].ID; {
		case slices.Contains(c.deleted, id):
			return fmt.Errorf("%s with id %s was deleted, and exists", name, id)
		case t.id != kadm.TopicID{} && id != t.id:
			return fmt.Errorf("%s was created with id %s, and has id %s", name, t.id, id)
		case t.written:
			if err := checkRecord(ctx, cl, name, id); err != nil {
				return err
			}
		}
	}
	return nil
}

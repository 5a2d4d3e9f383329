package shareoffsets

import (
	"time"

	"barnabas/internal/broker/coordinator/consumergroup"
	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/sharegroup"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// unknownLag is the lag of a partition that has no start offset yet.
const unknownLag = -1

// Describe serves one group of DescribeShareGroupOffsets. Nil topics stand for all initialized
// partitions, which only the group's coordinator knows; any broker can describe named ones.
func (c *Coordinator) Describe(req kmsg.DescribeShareGroupOffsetsRequestGroup, reply func(kmsg.DescribeShareGroupOffsetsResponseGroup)) {
	if !c.read(func() { reply(c.describe(req)) }) {
		reply(refusedDescribe(req.GroupID, errBusy()))
	}
}

func refusedDescribe(id string, err sharestate.Error) kmsg.DescribeShareGroupOffsetsResponseGroup {
	code, message := fields(err)
	return kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: id, ErrorCode: code, ErrorMessage: message}
}

func (c *Coordinator) describe(req kmsg.DescribeShareGroupOffsetsRequestGroup) kmsg.DescribeShareGroupOffsetsResponseGroup {
	id := req.GroupID
	topics := c.o.Topics()
	if req.Topics == nil {
		known := c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
			done(group.ShareStep{Initialized: core.SharePartitions(id)})
			return machine.Decision{}
		})
		if known.Error.Code != kafka.ErrNone {
			return refusedDescribe(id, known.Error)
		}
		for _, initialized := range known.Initialized {
			if t, exists := topics.ByID(initialized.ID); exists {
				req.Topics = append(req.Topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name, Partitions: initialized.Partitions})
			}
		}
	}
	summaries := c.each(id, existing(req.Topics, topics), c.o.Store.Summary)
	var started []kafka.TopicPartition
	for key, r := range summaries {
		if t, _ := topics.ByID(key.TopicID); r.hasLag() {
			started = append(started, kafka.TopicPartition{Topic: t.Name, Partition: key.Partition})
		}
	}
	// The ends are read last, so that they are not behind the start offsets.
	ends := c.o.HighWatermarks(c.ctx, started)
	resp := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: id}
	for _, rt := range req.Topics {
		t, _ := topics.ByName(rt.Topic)
		out := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: rt.Topic, TopicID: t.ID}
		for _, p := range rt.Partitions {
			r, exists := summaries[sharestate.Key{Group: id, TopicID: t.ID, Partition: p}]
			if !exists {
				r.state.Start = sharestate.NoStart
			}
			out.Partitions = append(out.Partitions, describePartition(kafka.TopicPartition{Topic: rt.Topic, Partition: p}, r, ends))
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// existing returns those of the named partitions that exist.
func existing(named []kmsg.DescribeShareGroupOffsetsRequestGroupTopic, topics consumergroup.Topics) sharegroup.Set {
	var list []sharegroup.Topic
	for _, rt := range named {
		t, _ := topics.ByName(rt.Topic)
		found := sharegroup.Topic{ID: t.ID}
		for _, p := range rt.Partitions {
			if p >= 0 && p < t.Partitions {
				found.Partitions = append(found.Partitions, p)
			}
		}
		list = append(list, found)
	}
	return sharegroup.NewSet(list...)
}

func (r result) hasLag() bool {
	return r.err.Code == kafka.ErrNone && r.state.Start != sharestate.NoStart && r.state.Complete != sharestate.UnknownComplete
}

// describePartition computes the lag (KIP-1226): the records from the start offset on that are
// neither acknowledged nor archived.
func describePartition(tp kafka.TopicPartition, r result, ends map[kafka.TopicPartition]kafka.Offset) kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition {
	out := kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: tp.Partition, StartOffset: int64(sharestate.NoStart), Lag: unknownLag}
	end, hasEnd := ends[tp]
	switch {
	case r.err.Code != kafka.ErrNone:
		out.ErrorCode, out.ErrorMessage = fields(r.err)
		return out
	case r.hasLag() && !hasEnd:
		out.ErrorCode, out.ErrorMessage = fields(sharestate.Error{Code: kafka.ErrLeaderNotAvailable, Message: "The partition's leader did not report its end offset."})
	case r.hasLag():
		out.Lag = int64(end-r.state.Start) - int64(r.state.Complete)
	}
	out.StartOffset = int64(r.state.Start)
	out.LeaderEpoch = int32(r.state.LeaderEpoch)
	return out
}

package shareoffsets

import (
	"maps"
	"slices"
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/sharegroup"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Alter serves AlterShareGroupOffsets: it resets partitions of a group without members to the
// given start offsets, which discards their delivery states. It creates a group that does not exist.
func (c *Coordinator) Alter(req *kmsg.AlterShareGroupOffsetsRequest, reply func(*kmsg.AlterShareGroupOffsetsResponse)) {
	if !c.change(req.GroupID, func() { reply(c.alter(req)) }) {
		reply(refusedAlter(errBusy()))
	}
}

func refusedAlter(err sharestate.Error) *kmsg.AlterShareGroupOffsetsResponse {
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	resp.ErrorCode, resp.ErrorMessage = fields(err)
	return resp
}

func (c *Coordinator) alter(req *kmsg.AlterShareGroupOffsetsRequest) *kmsg.AlterShareGroupOffsetsResponse {
	id := req.GroupID
	topics := c.o.Topics()
	starts := map[sharestate.Key]kafka.Offset{}
	var named []sharegroup.Topic
	for _, rt := range req.Topics {
		t, _ := topics.ByName(rt.Topic)
		for _, p := range rt.Partitions {
			if p.Partition >= 0 && p.Partition < t.Partitions {
				starts[sharestate.Key{Group: id, TopicID: t.ID, Partition: p.Partition}] = kafka.Offset(p.StartOffset)
				named = append(named, sharegroup.Topic{ID: t.ID, Name: t.Name, Partitions: []int32{p.Partition}})
			}
		}
	}
	results, err := c.reset(id, sharegroup.NewSet(named...), starts)
	if err.Code != kafka.ErrNone {
		return refusedAlter(err)
	}
	resp := kmsg.NewPtrAlterShareGroupOffsetsResponse()
	for _, rt := range req.Topics {
		t, _ := topics.ByName(rt.Topic)
		out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: rt.Topic, TopicID: t.ID}
		for _, p := range rt.Partitions {
			r, exists := results[sharestate.Key{Group: id, TopicID: t.ID, Partition: p.Partition}]
			if !exists {
				r.err = errNoPartition()
			}
			code, message := fields(r.err)
			out.Partitions = append(out.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: code, ErrorMessage: message})
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp
}

// reset runs the three steps. The error is one of the group's coordinator.
func (c *Coordinator) reset(id string, partitions sharegroup.Set, starts map[sharestate.Key]kafka.Offset) (map[sharestate.Key]result, sharestate.Error) {
	begun := c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
		return core.BeginShareReset(id, partitions, slices.Collect(maps.Values(starts)), done)
	})
	if begun.Error.Code != kafka.ErrNone {
		return nil, begun.Error
	}
	// The Store retries a summary until the share coordinator is reachable, but not an initialization.
	results := c.each(id, partitions, c.o.Store.Summary)
	var reachable []sharegroup.Topic
	for key, r := range results {
		if r.err.Code == kafka.ErrNone {
			reachable = append(reachable, sharegroup.Topic{ID: key.TopicID, Partitions: []int32{key.Partition}})
		}
	}
	maps.Copy(results, c.each(id, sharegroup.NewSet(reachable...), func(key sharestate.Key, done func(sharestate.State, sharestate.Error)) {
		c.o.Store.Initialize(key, begun.StateEpoch, starts[key], withoutState(done))
	}))
	stored, failed := splitTopics(id, partitions, results)
	if len(failed) > 0 {
		fenced := c.step(id, func(core *group.Core, _ time.Time, done func(group.ShareStep)) machine.Decision {
			return core.FenceShareReset(id, done)
		})
		if fenced.Error.Code != kafka.ErrNone {
			return nil, fenced.Error
		}
	}
	return results, c.endInitialization(id, stored)
}

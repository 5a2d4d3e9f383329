package api

import (
	"barnabas/internal/broker/coordinator/shareshard"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareStateRequest is a request to the share coordinator, in any of its five types.
type shareStateRequest struct {
	kind       shareshard.Kind
	group      string
	topic      kafka.UUID // of the partitions that are being added
	emptyTopic bool
	parts      []shareStatePart
}

// shareStatePart is a partition of the request. Its reply fills in the response.
type shareStatePart struct {
	op    shareshard.Operation
	reply shareshard.Reply
}

func (s *shareStateRequest) beginTopic(id kafka.UUID, partitions int) {
	s.topic = id
	s.emptyTopic = s.emptyTopic || partitions == 0
}

func (s *shareStateRequest) add(partition int32, state sharestate.State, reply shareshard.Reply) {
	key := sharestate.Key{Group: s.group, TopicID: s.topic, Partition: partition}
	s.parts = append(s.parts, shareStatePart{op: shareshard.Operation{Kind: s.kind, Key: key, State: state}, reply: reply})
}

// applyShareState runs the parts of a request and then sends resp. Only brokers may send these
// requests. One without a group, or with a topic without partitions, gets an empty response [4.4].
func (b *Broker) applyShareState(c *call, s *shareStateRequest, resp kmsg.Response) {
	if !c.mayCluster(kmsg.ACLOperationClusterAction) {
		for i := range s.parts {
			s.parts[i].reply(sharestate.State{}, sharestate.Error{Code: kafka.ErrClusterAuthorizationFailed, Message: "Cluster authorization failed."})
		}
		c.ReplyMessage(resp)
		return
	}
	if s.group == "" || s.emptyTopic {
		c.ReplyMessage(c.Msg.ResponseKind())
		return
	}
	all := newGathering(len(s.parts), func() { c.ReplyMessage(resp) })
	for i := range s.parts {
		part := &s.parts[i]
		b.ShareCoordinator.Apply(&part.op, func(state sharestate.State, err sharestate.Error) {
			part.reply(state, err)
			all.done()
		})
	}
}

func shareStateError(err sharestate.Error) (code int16, message *string) {
	if err.Code == kafka.ErrNone {
		return 0, nil
	}
	return int16(err.Code), new(err.Message)
}

// initializeShareGroupState serves InitializeShareGroupState v0 (KIP-932).
func (b *Broker) initializeShareGroupState(c *call) {
	req := c.Msg.(*kmsg.InitializeShareGroupStateRequest)
	resp := kmsg.NewPtrInitializeShareGroupStateResponse()
	s := shareStateRequest{kind: shareshard.Initialize, group: req.GroupID}
	for _, t := range req.Topics {
		out := kmsg.InitializeShareGroupStateResponseTopic{TopicID: t.TopicID}
		out.Partitions = make([]kmsg.InitializeShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, out)
		s.beginTopic(t.TopicID, len(t.Partitions))
		for i, p := range t.Partitions {
			result := &out.Partitions[i]
			result.Default()
			result.Partition = p.Partition
			s.add(p.Partition, sharestate.State{StateEpoch: p.StateEpoch, Start: kafka.Offset(p.StartOffset)}, func(_ sharestate.State, err sharestate.Error) {
				result.ErrorCode, result.ErrorMessage = shareStateError(err)
			})
		}
	}
	b.applyShareState(c, &s, resp)
}

// readShareGroupState serves ReadShareGroupState v0 (KIP-932).
func (b *Broker) readShareGroupState(c *call) {
	req := c.Msg.(*kmsg.ReadShareGroupStateRequest)
	resp := kmsg.NewPtrReadShareGroupStateResponse()
	s := shareStateRequest{kind: shareshard.Read, group: req.GroupID}
	for _, t := range req.Topics {
		out := kmsg.ReadShareGroupStateResponseTopic{TopicID: t.TopicID}
		out.Partitions = make([]kmsg.ReadShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, out)
		s.beginTopic(t.TopicID, len(t.Partitions))
		for i, p := range t.Partitions {
			result := &out.Partitions[i]
			result.Default()
			result.Partition = p.Partition
			s.add(p.Partition, sharestate.State{LeaderEpoch: kafka.LeaderEpoch(p.LeaderEpoch)}, func(state sharestate.State, err sharestate.Error) {
				result.ErrorCode, result.ErrorMessage = shareStateError(err)
				result.StateEpoch = state.StateEpoch
				result.StartOffset = int64(state.Start)
				for _, batch := range state.Batches {
					result.StateBatches = append(result.StateBatches, kmsg.ReadShareGroupStateResponseTopicPartitionStateBatch{
						FirstOffset: int64(batch.First), LastOffset: int64(batch.Last), DeliveryState: int8(batch.State), DeliveryCount: batch.Count,
					})
				}
			})
		}
	}
	b.applyShareState(c, &s, resp)
}

// writeShareGroupState serves WriteShareGroupState v0-v1: v1 DeliveryCompleteCount (KIP-1226).
func (b *Broker) writeShareGroupState(c *call) {
	req := c.Msg.(*kmsg.WriteShareGroupStateRequest)
	resp := kmsg.NewPtrWriteShareGroupStateResponse()
	s := shareStateRequest{kind: shareshard.Write, group: req.GroupID}
	for _, t := range req.Topics {
		out := kmsg.WriteShareGroupStateResponseTopic{TopicID: t.TopicID}
		out.Partitions = make([]kmsg.WriteShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, out)
		s.beginTopic(t.TopicID, len(t.Partitions))
		for i, p := range t.Partitions {
			result := &out.Partitions[i]
			result.Default()
			result.Partition = p.Partition
			s.add(p.Partition, writtenShareState(&p), func(_ sharestate.State, err sharestate.Error) {
				result.ErrorCode, result.ErrorMessage = shareStateError(err)
			})
		}
	}
	b.applyShareState(c, &s, resp)
}

func writtenShareState(p *kmsg.WriteShareGroupStateRequestTopicPartition) sharestate.State {
	state := sharestate.State{
		StateEpoch: p.StateEpoch, LeaderEpoch: kafka.LeaderEpoch(p.LeaderEpoch), Start: kafka.Offset(p.StartOffset),
		Complete: p.DeliveryCompleteCount, Batches: make([]sharestate.Batch, len(p.StateBatches)),
	}
	for i, b := range p.StateBatches {
		state.Batches[i] = sharestate.Batch{
			First: kafka.Offset(b.FirstOffset), Last: kafka.Offset(b.LastOffset), State: sharestate.Delivery(b.DeliveryState), Count: b.DeliveryCount,
		}
	}
	return state
}

// deleteShareGroupState serves DeleteShareGroupState v0 (KIP-932).
func (b *Broker) deleteShareGroupState(c *call) {
	req := c.Msg.(*kmsg.DeleteShareGroupStateRequest)
	resp := kmsg.NewPtrDeleteShareGroupStateResponse()
	s := shareStateRequest{kind: shareshard.Delete, group: req.GroupID}
	for _, t := range req.Topics {
		out := kmsg.DeleteShareGroupStateResponseTopic{TopicID: t.TopicID}
		out.Partitions = make([]kmsg.DeleteShareGroupStateResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, out)
		s.beginTopic(t.TopicID, len(t.Partitions))
		for i, p := range t.Partitions {
			result := &out.Partitions[i]
			result.Default()
			result.Partition = p.Partition
			s.add(p.Partition, sharestate.State{}, func(_ sharestate.State, err sharestate.Error) {
				result.ErrorCode, result.ErrorMessage = shareStateError(err)
			})
		}
	}
	b.applyShareState(c, &s, resp)
}

// readShareGroupStateSummary serves ReadShareGroupStateSummary v0-v1: v1 DeliveryCompleteCount
// (KIP-1226). The leader epoch of the request is not used.
func (b *Broker) readShareGroupStateSummary(c *call) {
	req := c.Msg.(*kmsg.ReadShareGroupStateSummaryRequest)
	resp := kmsg.NewPtrReadShareGroupStateSummaryResponse()
	s := shareStateRequest{kind: shareshard.Summary, group: req.GroupID}
	for _, t := range req.Topics {
		out := kmsg.ReadShareGroupStateSummaryResponseTopic{TopicID: t.TopicID}
		out.Partitions = make([]kmsg.ReadShareGroupStateSummaryResponseTopicPartition, len(t.Partitions))
		resp.Topics = append(resp.Topics, out)
		s.beginTopic(t.TopicID, len(t.Partitions))
		for i, p := range t.Partitions {
			result := &out.Partitions[i]
			result.Default()
			result.Partition = p.Partition
			s.add(p.Partition, sharestate.State{}, func(state sharestate.State, err sharestate.Error) {
				result.ErrorCode, result.ErrorMessage = shareStateError(err)
				if err.Code == kafka.ErrNone {
					result.StateEpoch = state.StateEpoch
					result.LeaderEpoch = int32(state.LeaderEpoch)
					result.StartOffset = int64(state.Start)
					result.DeliveryCompleteCount = state.Complete
				}
			})
		}
	}
	b.applyShareState(c, &s, resp)
}

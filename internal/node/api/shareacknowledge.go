package api

import (
	"barnabas/internal/broker/share"
	"barnabas/internal/broker/share/inflight"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareAcknowledgeCall is one ShareAcknowledge request.
type shareAcknowledgeCall struct{ shareCall }

// shareAcknowledge serves ShareAcknowledge v1-v2 (KIP-932): v2 adds the renewal of locks (KIP-1222).
func (b *Broker) shareAcknowledge(c *call) {
	req := c.Msg.(*kmsg.ShareAcknowledgeRequest)
	a := &shareAcknowledgeCall{shareCall{b: b, call: c}}
	if code := a.begin(req.GroupID, req.MemberID); code != kafka.ErrNone {
		a.Respond(share.Response{Code: code})
		return
	}
	r := &a.request
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			named := share.Named{Topic: t.TopicID, Partition: p.Partition, Acks: make([]inflight.Ack, len(p.AcknowledgementBatches))}
			for i, batch := range p.AcknowledgementBatches {
				named.Acks[i] = inflight.Ack{First: kafka.Offset(batch.FirstOffset), Last: kafka.Offset(batch.LastOffset), Types: batch.AcknowledgeTypes}
			}
			r.Partitions = append(r.Partitions, named)
		}
	}
	r.Epoch = req.ShareSessionEpoch
	r.Renew = req.IsRenewAck
	r.Caller = a
	b.Shares.Serve(r)
}

// Respond implements share.Caller.
func (a *shareAcknowledgeCall) Respond(r share.Response) {
	resp := &kmsg.ShareAcknowledgeResponse{ErrorCode: int16(r.Code), AcquisitionLockTimeoutMillis: int32(r.LockDuration.Milliseconds())}
	for i := range r.Results {
		result := &r.Results[i]
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].TopicID != result.Topic {
			resp.Topics = append(resp.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: result.Topic})
		}
		p := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: result.Partition, ErrorCode: int16(result.Ack.Code), ErrorMessage: shareErrorMessage(result.Ack)}
		p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = a.leaderHint(result)
		t := &resp.Topics[len(resp.Topics)-1]
		t.Partitions = append(t.Partitions, p)
	}
	for _, n := range a.endpoints {
		resp.NodeEndpoints = append(resp.NodeEndpoints, kmsg.ShareAcknowledgeResponseNodeEndpoint(n))
	}
	a.call.ReplyMessage(resp)
}

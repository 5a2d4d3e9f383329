package api

import (
	"slices"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareOffsetsRefusal returns the error, and its text, of a request about a share group's offsets
// that the feature level or the authorizer does not allow.
func (b *Broker) shareOffsetsRefusal(c *call, operation kmsg.ACLOperation, id string) (code int16, text *string) {
	switch {
	case !b.servesShareGroups():
		return int16(kafka.ErrUnsupportedVersion), new(textUnsupportedVersion)
	case !c.mayGroup(operation, id):
		return int16(kafka.ErrGroupAuthorizationFailed), new("Group authorization failed.")
	}
	return 0, nil
}

const textInvalidGroupID = "The group id is invalid."

// describeShareGroupOffsets serves DescribeShareGroupOffsets v0-v1 (KIP-932); v1 has the lag
// (KIP-1226). A topic that the client may not see is refused if it is named, and else left out.
func (b *Broker) describeShareGroupOffsets(c *call) {
	req := c.Msg.(*kmsg.DescribeShareGroupOffsetsRequest)
	named := newRepeats[string](len(req.Groups))
	groups := slices.DeleteFunc(req.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) bool { return named.tooOften(g.GroupID) })
	resp := kmsg.NewPtrDescribeShareGroupOffsetsResponse()
	resp.Groups = make([]kmsg.DescribeShareGroupOffsetsResponseGroup, len(groups))
	all := newGathering(len(groups), func() { c.ReplyMessage(resp) })
	for i, g := range groups {
		b.describeShareOffsetsOf(c, g, func(described kmsg.DescribeShareGroupOffsetsResponseGroup) {
			resp.Groups[i] = described
			all.done()
		})
	}
}

func (b *Broker) describeShareOffsetsOf(c *call, g kmsg.DescribeShareGroupOffsetsRequestGroup, reply func(kmsg.DescribeShareGroupOffsetsResponseGroup)) {
	if code, text := b.shareOffsetsRefusal(c, kmsg.ACLOperationDescribe, g.GroupID); code != 0 {
		if code == int16(kafka.ErrUnsupportedVersion) {
			text = nil // Apache Kafka sends the text only in AlterShareGroupOffsets and DeleteShareGroupOffsets.
		}
		reply(kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: g.GroupID, ErrorCode: code, ErrorMessage: text})
		return
	}
	var refused []kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.DescribeShareGroupOffsetsRequestGroupTopic) bool {
		if c.mayTopic(kmsg.ACLOperationDescribe, t.Topic) {
			return false
		}
		out := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{
				Partition: p, StartOffset: -1, Lag: -1, ErrorCode: int16(kafka.ErrTopicAuthorizationFailed), ErrorMessage: new(textTopicRefused),
			})
		}
		refused = append(refused, out)
		return true
	})
	b.ShareOffsets.Describe(g, func(described kmsg.DescribeShareGroupOffsetsResponseGroup) {
		if g.Topics == nil {
			described.Topics = slices.DeleteFunc(described.Topics, func(t kmsg.DescribeShareGroupOffsetsResponseGroupTopic) bool {
				return !c.allowsTopic(kmsg.ACLOperationDescribe, t.Topic)
			})
		}
		if described.ErrorCode == 0 {
			described.Topics = append(described.Topics, refused...)
		}
		reply(described)
	})
}

// alterShareGroupOffsets serves AlterShareGroupOffsets v0 (KIP-932).
func (b *Broker) alterShareGroupOffsets(c *call) {
	req := c.Msg.(*kmsg.AlterShareGroupOffsetsRequest)
	if code, text := b.shareOffsetsRefusal(c, kmsg.ACLOperationRead, req.GroupID); code != 0 {
		c.ReplyMessage(&kmsg.AlterShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: text})
		return
	}
	if req.GroupID == "" {
		c.ReplyMessage(&kmsg.AlterShareGroupOffsetsResponse{ErrorCode: int16(kafka.ErrInvalidGroupID), ErrorMessage: new(textInvalidGroupID)})
		return
	}
	change := offsetChangeOf(c, req.GroupID, req.Topics, func(t kmsg.AlterShareGroupOffsetsRequestTopic) string { return t.Topic })
	if text := change.refusal(b.Image()); text != "" {
		c.ReplyMessage(&kmsg.AlterShareGroupOffsetsResponse{ErrorCode: int16(kafka.ErrPolicyViolation), ErrorMessage: &text})
		return
	}
	var refused []kmsg.AlterShareGroupOffsetsResponseTopic
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.AlterShareGroupOffsetsRequestTopic) bool {
		if c.mayTopic(kmsg.ACLOperationRead, t.Topic) {
			return false
		}
		out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{
				Partition: p.Partition, ErrorCode: int16(kafka.ErrTopicAuthorizationFailed), ErrorMessage: new(textTopicRefused),
			})
		}
		refused = append(refused, out)
		return true
	})
	b.ShareOffsets.Alter(req, func(resp *kmsg.AlterShareGroupOffsetsResponse) {
		if resp.ErrorCode == 0 {
			resp.Topics = append(refused, resp.Topics...)
		}
		c.ReplyMessage(resp)
	})
}

// deleteShareGroupOffsets serves DeleteShareGroupOffsets v0 (KIP-932).
func (b *Broker) deleteShareGroupOffsets(c *call) {
	req := c.Msg.(*kmsg.DeleteShareGroupOffsetsRequest)
	if code, text := b.shareOffsetsRefusal(c, kmsg.ACLOperationDelete, req.GroupID); code != 0 {
		c.ReplyMessage(&kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: text})
		return
	}
	if req.GroupID == "" {
		c.ReplyMessage(&kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: int16(kafka.ErrInvalidGroupID), ErrorMessage: new(textInvalidGroupID)})
		return
	}
	change := offsetChangeOf(c, req.GroupID, req.Topics, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) string { return t.Topic })
	if text := change.refusal(b.Image()); text != "" {
		c.ReplyMessage(&kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: int16(kafka.ErrPolicyViolation), ErrorMessage: &text})
		return
	}
	var refused []kmsg.DeleteShareGroupOffsetsResponseTopic
	req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) bool {
		if c.mayTopic(kmsg.ACLOperationRead, t.Topic) {
			return false
		}
		refused = append(refused, kmsg.DeleteShareGroupOffsetsResponseTopic{
			Topic: t.Topic, ErrorCode: int16(kafka.ErrTopicAuthorizationFailed), ErrorMessage: new(textTopicRefused),
		})
		return true
	})
	b.ShareOffsets.DeleteOffsets(req, func(resp *kmsg.DeleteShareGroupOffsetsResponse) {
		if resp.ErrorCode == 0 {
			resp.Topics = append(refused, resp.Topics...)
		}
		c.ReplyMessage(resp)
	})
}

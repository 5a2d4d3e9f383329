package api

import (
	"slices"
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// servesShareGroups reports whether the cluster's share.version enables share groups.
func (b *Broker) servesShareGroups() bool { return b.Image().Features.Level(kafka.FeatureShare) >= 1 }

// shareGroupHeartbeat serves ShareGroupHeartbeat v1 (KIP-932).
func (b *Broker) shareGroupHeartbeat(c *call) {
	req := c.Msg.(*kmsg.ShareGroupHeartbeatRequest)
	reply := func(resp *kmsg.ShareGroupHeartbeatResponse) { c.ReplyMessage(resp) }
	refuse := func(code kafka.ErrorCode) { reply(&kmsg.ShareGroupHeartbeatResponse{ErrorCode: int16(code)}) }
	hidden := func(topic string) bool { return !c.mayTopic(kmsg.ACLOperationDescribe, topic) }
	switch {
	case !b.servesShareGroups():
		refuse(kafka.ErrUnsupportedVersion)
		return
	case !c.mayGroup(kmsg.ACLOperationRead, req.GroupID):
		refuse(kafka.ErrGroupAuthorizationFailed)
		return
	case slices.ContainsFunc(req.SubscribedTopicNames, hidden):
		refuse(kafka.ErrTopicAuthorizationFailed)
		return
	}
	if resp := group.CheckShareHeartbeat(req); resp != nil {
		reply(resp)
		return
	}
	from := group.Client{ID: c.Header.ClientID, Host: javaAddress(c.conn.RemoteAddr().Addr())}
	b.withMemberGroup(req.GroupID, req.MemberEpoch, func(core *group.Core, now time.Time) machine.Decision {
		return core.ShareHeartbeat(now, from, req, reply)
	}, func(code kafka.ErrorCode, text string) {
		reply(&kmsg.ShareGroupHeartbeatResponse{ErrorCode: int16(code), ErrorMessage: shareErrorMessage(sharestate.Error{Message: text})})
	})
}

// shareGroupDescribe serves ShareGroupDescribe v1 (KIP-932). Refused groups come first in the
// response. A group is refused as a whole if a member is assigned a topic that the client may not see.
func (b *Broker) shareGroupDescribe(c *call) {
	req := c.Msg.(*kmsg.ShareGroupDescribeRequest)
	resp := kmsg.NewPtrShareGroupDescribeResponse()
	refused := func(id string, code kafka.ErrorCode) kmsg.ShareGroupDescribeResponseGroup {
		return kmsg.ShareGroupDescribeResponseGroup{GroupID: id, ErrorCode: int16(code), AuthorizedOperations: noOperations}
	}
	var asked []string
	named := newRepeats[string](len(req.GroupIDs))
	for _, id := range req.GroupIDs {
		switch {
		case named.tooOften(id):
		case !b.servesShareGroups():
			resp.Groups = append(resp.Groups, refused(id, kafka.ErrUnsupportedVersion))
		case !c.mayGroup(kmsg.ACLOperationDescribe, id):
			resp.Groups = append(resp.Groups, refused(id, kafka.ErrGroupAuthorizationFailed))
		case id == "":
			resp.Groups = append(resp.Groups, refused(id, kafka.ErrInvalidGroupID))
		default:
			asked = append(asked, id)
		}
	}
	answers := make([]kmsg.ShareGroupDescribeResponseGroup, len(asked))
	all := newGathering(len(asked), func() {
		for i, g := range answers {
			switch {
			case g.ErrorCode != 0:
			case c.hidesSharedTopic(&g):
				answers[i] = refused(g.GroupID, kafka.ErrTopicAuthorizationFailed)
				answers[i].ErrorMessage = new(textHiddenTopics)
			case req.IncludeAuthorizedOperations:
				answers[i].AuthorizedOperations = c.groupOperations(g.GroupID)
			}
		}
		resp.Groups = append(resp.Groups, answers...)
		c.ReplyMessage(resp)
	})
	for i, id := range asked {
		b.withGroup(id, func(core *group.Core, _ time.Time) machine.Decision {
			answers[i] = core.DescribeShare(id)
			all.done()
			return machine.Decision{}
		}, func(code kafka.ErrorCode) {
			answers[i] = refused(id, code)
			all.done()
		})
	}
}

// hidesSharedTopic reports whether a member is assigned a topic that the client may not see.
func (c *call) hidesSharedTopic(g *kmsg.ShareGroupDescribeResponseGroup) bool {
	visible := map[string]bool{}
	for i := range g.Members {
		for _, t := range g.Members[i].Assignment.TopicPartitions {
			if !visible[t.Topic] && !c.mayTopic(kmsg.ACLOperationDescribe, t.Topic) {
				return true
			}
			visible[t.Topic] = true
		}
	}
	return false
}

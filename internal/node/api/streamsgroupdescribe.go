package api

import (
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topologyDescriptionNotStored is the status of a group without a topology description.
const topologyDescriptionNotStored = 1

// streamsGroupDescribe serves StreamsGroupDescribe v0-v1 (KIP-1071). v1 adds the topology
// description (KIP-1331) and the assignor's name (KIP-1357). Groups that the client may not
// describe come first in the response.
func (b *Broker) streamsGroupDescribe(c *call) {
	req := c.Msg.(*kmsg.StreamsGroupDescribeRequest)
	resp := kmsg.NewPtrStreamsGroupDescribeResponse()
	served := b.servesStreamsGroups()
	var asked []string
	named := newRepeats[string](len(req.Groups))
	for _, id := range req.Groups {
		switch {
		case named.tooOften(id):
		case !served:
			resp.Groups = append(resp.Groups, refusedStreamsGroup(id, kafka.ErrUnsupportedVersion))
		case !c.mayGroup(kmsg.ACLOperationDescribe, id):
			resp.Groups = append(resp.Groups, refusedStreamsGroup(id, kafka.ErrGroupAuthorizationFailed))
		case id == "":
			resp.Groups = append(resp.Groups, refusedStreamsGroup(id, kafka.ErrInvalidGroupID))
		default:
			asked = append(asked, id)
		}
	}
	answers := make([]kmsg.StreamsGroupDescribeResponseGroup, len(asked))
	all := newGathering(len(asked), func() {
		resp.Groups = append(resp.Groups, answers...)
		c.ReplyMessage(resp)
	})
	for i, id := range asked {
		b.withGroup(id, func(core *group.Core, _ time.Time) machine.Decision {
			answers[i] = c.finishStreamsGroup(req, core.DescribeStreams(id))
			all.done()
			return machine.Decision{}
		}, func(code kafka.ErrorCode) {
			answers[i] = refusedStreamsGroup(id, code)
			all.done()
		})
	}
}

// finishStreamsGroup adds what depends on the request. It hides a group whose topology has a
// topic that the client may not describe.
func (c *call) finishStreamsGroup(req *kmsg.StreamsGroupDescribeRequest, g kmsg.StreamsGroupDescribeResponseGroup) kmsg.StreamsGroupDescribeResponseGroup {
	if g.ErrorCode != 0 {
		return g
	}
	if !c.describesAll(topicsOfDescribed(g.Topology)) {
		g = refusedStreamsGroup(g.Group, kafka.ErrTopicAuthorizationFailed)
		g.ErrorMessage = new("The described group uses topics that the client is not authorized to describe.")
		return g
	}
	if req.IncludeAuthorizedOperations {
		g.AuthorizedOperations = c.groupOperations(g.Group)
	}
	if req.IncludeTopologyDescription {
		g.TopologyDescriptionStatus = topologyDescriptionNotStored
	}
	return g
}

func topicsOfDescribed(t *kmsg.StreamsGroupDescribeResponseGroupTopology) []string {
	if t == nil {
		return nil
	}
	var names topicNames
	for _, s := range t.Subtopologies {
		names.add(s.SourceTopics...)
		names.add(s.RepartitionSinkTopics...)
		names.addInternal(s.RepartitionSourceTopics)
		names.addInternal(s.StateChangelogTopics)
	}
	return names.list
}

func refusedStreamsGroup(id string, code kafka.ErrorCode) kmsg.StreamsGroupDescribeResponseGroup {
	g := kmsg.NewStreamsGroupDescribeResponseGroup()
	g.Group = id
	g.ErrorCode = int16(code)
	g.AuthorizedOperations = noOperations
	return g
}

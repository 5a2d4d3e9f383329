package api

import (
	"slices"

	"barnabas/internal/broker/share"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxShareMemberID is the longest member id that a share session accepts [4.4].
const maxShareMemberID = 36

// shareCall is what ShareFetch and ShareAcknowledge have in common.
type shareCall struct {
	b       *Broker
	call    *call
	request share.Request

	// The authorizer is asked once for neighbouring partitions of a topic.
	lastTopic   *image.Topic
	lastAllowed bool

	endpoints []kmsg.ShareFetchResponseNodeEndpoint // of the leaders that the response names
}

// begin checks the feature, the permission for the group and the names.
func (s *shareCall) begin(group, member *string) kafka.ErrorCode {
	switch {
	case s.b.Image().Features.Level(kafka.FeatureShare) == 0:
		return kafka.ErrUnsupportedVersion
	case group == nil:
		return kafka.ErrInvalidRequest
	case !s.call.mayGroup(kmsg.ACLOperationRead, *group):
		return kafka.ErrGroupAuthorizationFailed
	case member == nil || *member == "" || len(*member) > maxShareMemberID:
		return kafka.ErrInvalidRequest
	}
	s.request.Group = *group
	s.request.Member = *member
	s.request.Conn = s.call.conn
	return kafka.ErrNone
}

// Admit implements share.Caller.
func (s *shareCall) Admit(id share.ID) kafka.ErrorCode {
	topic := s.b.Image().Topics.ByID(id.Topic)
	if topic == nil {
		return kafka.ErrUnknownTopicID
	}
	if topic != s.lastTopic {
		s.lastTopic = topic
		s.lastAllowed = s.call.mayTopic(kmsg.ACLOperationRead, topic.Name)
	}
	switch {
	case !s.lastAllowed:
		return kafka.ErrTopicAuthorizationFailed
	case topic.Partition(id.Partition) == nil:
		return kafka.ErrUnknownTopicOrPartition
	}
	return kafka.ErrNone
}

// leaderHint returns the CurrentLeader of a result and notes its endpoint (KIP-951). Without an
// error about leadership both numbers are 0 [4.4].
func (s *shareCall) leaderHint(r *share.Result) (id, epoch int32) {
	if r.Code != kafka.ErrNotLeaderOrFollower && r.Ack.Code != kafka.ErrNotLeaderOrFollower {
		return 0, 0
	}
	img := s.b.Image()
	p := img.Topics.Partition(r.Topic, r.Partition)
	if p == nil {
		return int32(kafka.NoBroker), int32(kafka.NoLeaderEpoch)
	}
	id = int32(p.Leader)
	if !slices.ContainsFunc(s.endpoints, func(n kmsg.ShareFetchResponseNodeEndpoint) bool { return n.NodeID == id }) {
		if broker, at, ok := s.b.leaderEndpoint(img, p.Leader, s.call.conn); ok {
			s.endpoints = append(s.endpoints, kmsg.ShareFetchResponseNodeEndpoint{NodeID: id, Host: at.host, Port: at.port, Rack: broker.Rack})
		}
	}
	return id, int32(p.LeaderEpoch)
}

func shareErrorMessage(err sharestate.Error) *string {
	if err.Message == "" {
		return nil
	}
	return new(err.Message)
}

package api

import (
	"slices"
	"strings"
	"time"

	"barnabas/internal/broker/coordinator/group"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/broker/coordinator/streamsgroup/topology"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// streamsGroupHeartbeat serves StreamsGroupHeartbeat v0-v1 (KIP-1071). v1 widens the
// acceptable recovery lag and can ask for a topology description (KIP-1331), which this
// broker never does.
func (b *Broker) streamsGroupHeartbeat(c *call) {
	req := c.Msg.(*kmsg.StreamsGroupHeartbeatRequest)
	refuse := func(code kafka.ErrorCode, text string) {
		resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
		resp.ErrorCode = int16(code)
		resp.Status = []kmsg.StreamsGroupHeartbeatResponseStatus{}
		if text != "" {
			resp.ErrorMessage = &text
		}
		c.ReplyMessage(resp)
	}
	switch {
	case !b.servesStreamsGroups():
		refuse(kafka.ErrUnsupportedVersion, "")
		return
	case !c.mayGroup(kmsg.ACLOperationRead, req.Group):
		refuse(kafka.ErrGroupAuthorizationFailed, "")
		return
	}
	topics := topicsOfTopology(req.Topology)
	if text := checkTopologyNames(topics); text != "" {
		refuse(kafka.ErrStreamsInvalidTopology, text)
		return
	}
	if !c.describesAll(topics) {
		refuse(kafka.ErrTopicAuthorizationFailed, "")
		return
	}
	if resp := group.CheckStreamsHeartbeat(req); resp != nil {
		c.ReplyMessage(resp)
		return
	}
	from := group.Client{ID: c.Header.ClientID, Host: javaAddress(c.conn.RemoteAddr().Addr())}
	reply := func(resp *kmsg.StreamsGroupHeartbeatResponse, missing []topology.InternalTopic) {
		if len(missing) == 0 {
			c.ReplyMessage(resp)
			return
		}
		// This runs on the coordinator's executor, and a controller in this process would decide
		// on it too. The goroutine ends with the request.
		go func() {
			addToMissingStatus(resp, b.createStreamsTopics(c, missing, resp.HeartbeatIntervalMillis))
			c.ReplyMessage(resp)
		}()
	}
	b.withMemberGroup(req.Group, req.MemberEpoch, func(core *group.Core, now time.Time) machine.Decision {
		return core.StreamsHeartbeat(now, from, req, reply)
	}, refuse)
}

// servesStreamsGroups reports whether the configuration and the level of streams.version allow
// streams groups.
func (b *Broker) servesStreamsGroups() bool {
	return slices.Contains(b.Config.Groups.RebalanceProtocols, "streams") && b.Image().Features.Level(kafka.FeatureStreams) >= 1
}

// topicsOfTopology returns the distinct topics of a topology, in order of appearance.
func topicsOfTopology(t *kmsg.StreamsGroupHeartbeatRequestTopology) []string {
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

// topicNames collects distinct names in order of appearance.
type topicNames struct {
	list []string
	seen map[string]bool
}

func (n *topicNames) add(names ...string) {
	if n.seen == nil {
		n.seen = map[string]bool{}
	}
	for _, name := range names {
		if !n.seen[name] {
			n.seen[name] = true
			n.list = append(n.list, name)
		}
	}
}

func (n *topicNames) addInternal(topics []kmsg.TopicInfo) {
	for i := range topics {
		n.add(topics[i].Topic)
	}
}

// checkTopologyNames returns why a topology must not use these topics, or "".
func checkTopologyNames(topics []string) string {
	var internal, invalid []string
	for _, name := range topics {
		if kafka.IsInternalTopic(name) {
			internal = append(internal, name)
		} else if kafka.CheckTopicName(name) != nil {
			invalid = append(invalid, name)
		}
	}
	switch {
	case len(internal) > 0:
		return "Use of Kafka internal topics " + strings.Join(internal, ",") + " in a Kafka Streams topology is prohibited."
	case len(invalid) > 0:
		return "Topic names " + strings.Join(invalid, ",") + " are not valid topic names."
	}
	return ""
}

// describesAll reports whether the client may describe each of the topics.
func (c *call) describesAll(topics []string) bool {
	return !slices.ContainsFunc(topics, func(topic string) bool { return !c.mayTopic(kmsg.ACLOperationDescribe, topic) })
}

// addToMissingStatus appends a sentence, if there is one, to the status that names the missing
// internal topics.
func addToMissingStatus(resp *kmsg.StreamsGroupHeartbeatResponse, sentence string) {
	if sentence == "" {
		return
	}
	for i := range resp.Status {
		if status := &resp.Status[i]; status.StatusCode == int8(topology.MissingInternalTopics) {
			status.StatusDetail += "; " + sentence
			return
		}
	}
	resp.Status = append(resp.Status, kmsg.StreamsGroupHeartbeatResponseStatus{
		StatusCode:   int8(topology.MissingInternalTopics),
		StatusDetail: sentence,
	})
}

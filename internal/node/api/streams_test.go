package api_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// startStreams starts a node that coordinates the group "app" and has the topic "in".
func startStreams(t *testing.T, g *gate, partitions int32, overrides ...string) *conn {
	n := start(t, g, append([]string{
		autoCreate, // which must not create a missing source topic
		"offsets.topic.num.partitions=1",
		"group.streams.initial.rebalance.delay.ms=0",
		"group.streams.assignment.interval.ms=0",
	}, overrides...)...)
	c := n.conn("PLAINTEXT")
	c.create("in", partitions)
	c.coordinated("app")
	return c
}

// streamsJoin joins with a topology that reads one topic and has these changelog topics.
func streamsJoin(group, source string, changelogs ...kmsg.TopicInfo) *kmsg.StreamsGroupHeartbeatRequest {
	r := at(1, kmsg.NewPtrStreamsGroupHeartbeatRequest())
	r.Group = group
	r.MemberID = "m"
	r.ProcessID = new("p")
	r.RebalanceTimeoutMillis = 60_000
	r.ActiveTasks = []kmsg.TaskIDs{}
	r.StandbyTasks = []kmsg.TaskIDs{}
	r.WarmupTasks = []kmsg.TaskIDs{}
	r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{source}, StateChangelogTopics: changelogs},
	}}
	return r
}

// beatUntil joins, and sends heartbeats until the statuses are the wanted text.
func (c *conn) beatUntil(join *kmsg.StreamsGroupHeartbeatRequest, done func(status string) bool) {
	c.t.Helper()
	req := join
	testwait.Until(c.t, "the wanted status", func() bool {
		resp := ask[*kmsg.StreamsGroupHeartbeatResponse](c, req)
		if resp.ErrorCode != 0 || resp.TopologyDescriptionRequired {
			c.t.Fatalf("heartbeat: %+v", resp)
		}
		req = at(1, kmsg.NewPtrStreamsGroupHeartbeatRequest())
		req.Group = join.Group
		req.MemberID = join.MemberID
		req.MemberEpoch = resp.MemberEpoch
		var details []string
		for _, s := range resp.Status {
			details = append(details, s.StatusDetail)
		}
		return done(strings.Join(details, "\n"))
	})
}

func noStatus(status string) bool { return status == "" }

func (c *conn) partitionsOf(topic string) int {
	return len(ask[*kmsg.MetadataResponse](c, &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}).Topics[0].Partitions)
}

func TestStreamsTopicsAreCreatedWithTheTopologysConfigs(t *testing.T) {
	t.Parallel()
	c := startStreams(t, &gate{}, 3, "auto.create.topics.enable=false")
	store := kmsg.TopicInfo{Topic: "store", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}
	c.beatUntil(streamsJoin("app", "in", store), noStatus)
	// The coordinator sees a new topic a moment before Metadata responses have it.
	testwait.Until(t, "the changelog is listed", func() bool { return c.partitionsOf("store") > 0 })
	if n := c.partitionsOf("store"); n != 3 {
		t.Errorf("the changelog has %d partitions, want 3", n)
	}
	configs := ask[*kmsg.DescribeConfigsResponse](c, &kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
		{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "store", ConfigNames: []string{"cleanup.policy"}},
	}})
	if got := *configs.Resources[0].Configs[0].Value; got != "compact" {
		t.Errorf("cleanup.policy is %s", got)
	}
}

// The controller refuses a request of more than 10,000 records.
func TestStreamsTopicsAreCreatedInSeveralRequests(t *testing.T) {
	t.Parallel()
	c := startStreams(t, &gate{}, 1)
	configs := slices.Repeat([]kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}, 3000)
	first := kmsg.TopicInfo{Topic: "a", Configs: configs}
	second := kmsg.TopicInfo{Topic: "b", Configs: configs}
	join := streamsJoin("app", "in", first, second)
	ask[*kmsg.StreamsGroupHeartbeatResponse](c, join)
	testwait.Until(t, "the first topic", func() bool { return c.partitionsOf("a") == 1 })
	if c.partitionsOf("b") != 0 {
		t.Error("one heartbeat created both topics")
	}
	c.beatUntil(join, noStatus)
}

func TestStreamsStatusNamesFailedCreationsUntilTheyAreTriedAgain(t *testing.T) {
	t.Parallel()
	c := startStreams(t, &gate{}, 1, "group.streams.min.heartbeat.interval.ms=100", "group.streams.heartbeat.interval.ms=100")
	c.create("a.b", 1)
	join := streamsJoin("app", "in", kmsg.TopicInfo{Topic: "a_b"}, kmsg.TopicInfo{Topic: "wide", ReplicationFactor: 3})
	c.beatUntil(join, func(status string) bool {
		return strings.Contains(status, "; Creation failed: ") &&
			strings.Contains(status, "a_b (Topic 'a_b' collides") && strings.Contains(status, "wide (Unable to replicate")
	})
	ask[*kmsg.DeleteTopicsResponse](c, &kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"a.b"}, TimeoutMillis: limitMillis})
	c.beatUntil(join, func(status string) bool {
		return strings.HasPrefix(status, "Internal topics are missing: wide; Creation failed: wide (")
	})
}

func TestStreamsTopicsNeedTheClientsRightToCreateAll(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := startStreams(t, g, 1)
	g.allow(func(op kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool {
		return op != kmsg.ACLOperationCreate || name == "mine"
	})
	join := streamsJoin("app", "in", kmsg.TopicInfo{Topic: "mine"}, kmsg.TopicInfo{Topic: "other"})
	c.beatUntil(join, func(status string) bool {
		return strings.HasSuffix(status, "; Unauthorized to CREATE on topics other.")
	})
	g.allow(allBut(kmsg.ACLResourceTypeCluster, kmsg.ACLOperationCreate))
	c.create("later", 1) // the controller has now served every earlier request
	if c.partitionsOf("mine") != 0 {
		t.Error("a topic was created although another one was denied")
	}
	c.beatUntil(join, noStatus)
}

func TestStreamsGroupNeedsTheRightToDescribeEachKindOfTopic(t *testing.T) {
	t.Parallel()
	g := &gate{}
	c := startStreams(t, g, 1)
	join := streamsJoin("app", "in", kmsg.TopicInfo{Topic: "store"})
	join.Topology.Subtopologies[0].RepartitionSinkTopics = []string{"sink"}
	join.Topology.Subtopologies[0].RepartitionSourceTopics = []kmsg.TopicInfo{{Topic: "fixed", NumPartitions: 1}}
	c.beatUntil(join, noStatus)
	for _, hidden := range []string{"in", "store", "sink", "fixed"} {
		g.allow(func(_ kmsg.ACLOperation, _ kmsg.ACLResourceType, name string) bool { return name != hidden })
		joined := ask[*kmsg.StreamsGroupHeartbeatResponse](c, join)
		described := ask[*kmsg.StreamsGroupDescribeResponse](c, &kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: []string{"app"}}).Groups[0]
		want := int16(kafka.ErrTopicAuthorizationFailed)
		if joined.ErrorCode != want || described.ErrorCode != want || described.Topology != nil || len(described.Members) > 0 {
			t.Errorf("without a right to %s: %+v and %+v", hidden, joined, described)
		}
	}
}

func TestStreamsTopologyMustNotNameInternalOrInvalidTopics(t *testing.T) {
	c := startStreams(t, &gate{}, 1)
	refused := func(want string, topics ...string) {
		join := streamsJoin("app", topics[0], kmsg.TopicInfo{Topic: topics[1]}, kmsg.TopicInfo{Topic: topics[2]})
		resp := ask[*kmsg.StreamsGroupHeartbeatResponse](c, join)
		if resp.ErrorCode != int16(kafka.ErrStreamsInvalidTopology) || *resp.ErrorMessage != want {
			t.Errorf("got %+v, want %s", resp, want)
		}
	}
	refused("Use of Kafka internal topics __consumer_offsets,__share_group_state in a Kafka Streams topology is prohibited.",
		"__consumer_offsets", "a b", "__share_group_state")
	refused("Topic names ..,a b are not valid topic names.", "..", "a b", "..")
}

func TestStreamsGroupsCanBeSwitchedOff(t *testing.T) {
	t.Parallel()
	byFeature := startStreams(t, &gate{}, 1)
	ask[*kmsg.UpdateFeaturesResponse](byFeature, &kmsg.UpdateFeaturesRequest{Version: 2, TimeoutMillis: limitMillis,
		FeatureUpdates: []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: kafka.FeatureStreams, UpgradeType: 2}}})
	byConfig := startStreams(t, &gate{}, 1, "group.coordinator.rebalance.protocols=classic,consumer")
	for _, c := range []*conn{byFeature, byConfig} {
		joined := ask[*kmsg.StreamsGroupHeartbeatResponse](c, streamsJoin("app", "in"))
		described := ask[*kmsg.StreamsGroupDescribeResponse](c, &kmsg.StreamsGroupDescribeRequest{Groups: []string{"app"}})
		if got := fmt.Sprint(joined.ErrorCode, described.Groups[0].ErrorCode); got != "35 35" {
			t.Errorf("error codes %s, want UNSUPPORTED_VERSION", got)
		}
	}
}

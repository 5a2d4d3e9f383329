package oracle

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// topologySequences cover what a broker does with the topics of a streams group's topology.
var topologySequences = []sequence{
	{name: "topologies/names", run: topologyNames},
	{name: "topologies/creation", run: topologyCreation},
	{name: "topologies/failed-creation", run: topologyFailedCreation},
	{name: "topologies/description", run: topologyDescription},
}

type subtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology

func joinWithTopology(group string, subtopologies ...subtopology) *kmsg.StreamsGroupHeartbeatRequest {
	r := At(1, kmsg.NewPtrStreamsGroupHeartbeatRequest())
	r.Group = group
	r.MemberID = "m"
	r.ProcessID = new("p")
	r.RebalanceTimeoutMillis = 60_000
	r.ActiveTasks = []kmsg.TaskIDs{}
	r.StandbyTasks = []kmsg.TaskIDs{}
	r.WarmupTasks = []kmsg.TaskIDs{}
	r.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: subtopologies}
	return r
}

// noteTopologyStatus joins until done accepts the statuses that concern topics, and notes them.
func (c *Conn) noteTopologyStatus(join *kmsg.StreamsGroupHeartbeatRequest, done func(status string) bool) {
	c.beforeExpiry("the status", func() bool {
		resp := c.Ask(join).(*kmsg.StreamsGroupHeartbeatResponse)
		status := ""
		for _, s := range resp.Status {
			if s.StatusCode >= 1 && s.StatusCode <= 3 {
				status += fmt.Sprintf("%d %s", s.StatusCode, s.StatusDetail)
			}
		}
		if resp.ErrorCode != 0 || done(status) {
			c.s.Note("error %d, status %q, description required: %t", resp.ErrorCode, status, resp.TopologyDescriptionRequired)
			return true
		}
		return false
	})
}

func topologyNames(s *Session) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	for _, names := range [][4]string{
		{"__consumer_offsets", "b", "c", "d"},
		{"a b", "__transaction_state", "__share_group_state", "__consumer_offsets"},
		{"z z", "..", "", strings.Repeat("x", 250)},
		{"a", "b", "ü", "ü"},
	} {
		c.Send(joinWithTopology(g, subtopology{
			SubtopologyID:           "0",
			SourceTopics:            []string{names[0]},
			RepartitionSinkTopics:   []string{names[1]},
			RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: names[2]}},
			StateChangelogTopics:    []kmsg.TopicInfo{{Topic: names[3]}},
		}))
	}
	c.Say("the names are checked before the request").Send(joinWithTopology("", subtopology{SourceTopics: []string{"a b"}}))
	c.Say("the metadata log is no internal topic")
	c.Send(joinWithTopology("", subtopology{SourceTopics: []string{"__cluster_metadata"}}))
}

func topologyCreation(s *Session) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	in := c.topic("in", 3)
	words := s.Topic("words")
	counts := s.Topic("counts")
	join := joinWithTopology(g,
		subtopology{SubtopologyID: "0", SourceTopics: []string{in.name}, RepartitionSinkTopics: []string{words}},
		subtopology{
			SubtopologyID:           "1",
			RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: words, NumPartitions: 2, ReplicationFactor: -1}},
			StateChangelogTopics:    []kmsg.TopicInfo{{Topic: counts, Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}}},
		})
	c.noteTopologyStatus(join, func(string) bool { return true })
	c.noteTopologyStatus(join, func(status string) bool { return status == "" })
	for _, name := range []string{words, counts} {
		c.awaitLeader(name, 2)
		c.Send(metadata(12, name))
		c.Send(&kmsg.DescribeConfigsRequest{Version: 4, Resources: []kmsg.DescribeConfigsRequestResource{
			{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: []string{"cleanup.policy"}},
		}})
	}
}

func topologyFailedCreation(s *Session) {
	for i, changelog := range []kmsg.TopicInfo{
		{ReplicationFactor: 2},
		{ReplicationFactor: -2},
		{Configs: []kmsg.TopicInfoConfig{{Key: "no.such.key", Value: "1"}}},
	} {
		g := s.Topic(fmt.Sprint("g", i))
		c := s.coordinator(fmt.Sprint("c", i), g)
		in := c.topic(fmt.Sprint("in", i), 1)
		changelog.Topic = s.Topic(fmt.Sprint("store", i))
		join := joinWithTopology(g, subtopology{SubtopologyID: "0", SourceTopics: []string{in.name}, StateChangelogTopics: []kmsg.TopicInfo{changelog}})
		c.noteTopologyStatus(join, func(status string) bool { return strings.Contains(status, "Creation failed") })
	}
}

func topologyDescription(s *Session) {
	g := s.Topic("g")
	c := s.coordinator("a", g)
	in := c.topic("in", 1)
	c.noteTopologyStatus(joinWithTopology(g, subtopology{SubtopologyID: "0", SourceTopics: []string{in.name}}), func(status string) bool { return status == "" })
	for _, group := range []string{g, sibling(g) + "-absent", ""} {
		for _, member := range []string{"m", ""} {
			c.Send(&kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: group, MemberID: member})
		}
		describe := &kmsg.StreamsGroupDescribeRequest{Version: 1, Groups: []string{group}, IncludeTopologyDescription: true, IncludeAuthorizedOperations: true}
		d := c.Ask(describe).(*kmsg.StreamsGroupDescribeResponse).Groups[0]
		s.Note("error %d, description status %d, operations %#x", d.ErrorCode, d.TopologyDescriptionStatus, d.AuthorizedOperations)
	}
}

package topology

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/grouprec"
	"barnabas/internal/protocol/kafka"
)

type value = grouprec.StreamsGroupTopologyValue

// wordCount reads "lines", repartitions by word and keeps one store.
func wordCount() *value {
	return &value{Subtopologies: []grouprec.Subtopology{
		{SubtopologyID: "0", SourceTopics: []string{"lines"}, RepartitionSinkTopics: []string{"words"}},
		{
			SubtopologyID:           "1",
			RepartitionSourceTopics: []grouprec.TopologyTopic{{Name: "words"}},
			StateChangelogTopics: []grouprec.TopologyTopic{{
				Name:              "counts",
				ReplicationFactor: 3,
				TopicConfigs:      []grouprec.TopicConfig{{Key: "cleanup.policy", Value: "compact"}},
			}},
			CopartitionGroups: []grouprec.CopartitionGroup{{RepartitionSourceTopics: []int16{0}}},
		},
	}}
}

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		want   string
		code   kafka.ErrorCode
		change func(t *value, s *grouprec.Subtopology)
	}{
		{want: "Regular expressions", code: kafka.ErrInvalidRequest, change: func(_ *value, s *grouprec.Subtopology) {
			s.SourceTopicRegex = []string{"a.*"}
		}},
		{want: "Changelog topic counts must have an undefined partition count, but it is set to 2.", change: func(_ *value, s *grouprec.Subtopology) {
			s.StateChangelogTopics[0].Partitions = 2
		}},
		{want: "epoch must be non-negative", change: func(t *value, _ *grouprec.Subtopology) { t.Epoch = -1 }},
		{want: "Subtopology 0 is defined twice", change: func(_ *value, s *grouprec.Subtopology) { s.SubtopologyID = "0" }},
		{want: "defines topic counts twice", change: func(_ *value, s *grouprec.Subtopology) {
			s.StateChangelogTopics = slices.Repeat(s.StateChangelogTopics, 2)
		}},
		{want: "negative partition count", change: func(_ *value, s *grouprec.Subtopology) { s.RepartitionSourceTopics[0].Partitions = -1 }},
		{want: "does not read", change: func(_ *value, s *grouprec.Subtopology) { s.CopartitionGroups[0].SourceTopics = []int16{0} }},
		{want: "does not read", change: func(_ *value, s *grouprec.Subtopology) { s.CopartitionGroups[0].RepartitionSourceTopics[0] = -1 }},
		{want: "1001 subtopologies, but the limit is 1000", change: func(t *value, _ *grouprec.Subtopology) {
			t.Subtopologies = chain(MaxSubtopologies + 1).Subtopologies
		}},
		{want: "but the limit is 20000", change: func(_ *value, s *grouprec.Subtopology) { s.SourceTopics = make([]string, MaxTopics) }},
		{want: "but the limit is 20000", change: func(_ *value, s *grouprec.Subtopology) {
			s.CopartitionGroups = make([]grouprec.CopartitionGroup, MaxTopics)
		}},
		{want: "bytes, but the limit is 1048576", change: func(_ *value, s *grouprec.Subtopology) {
			s.StateChangelogTopics[0].TopicConfigs = slices.Repeat([]grouprec.TopicConfig{{Value: strings.Repeat("x", 1<<10)}}, 1<<10)
		}},
	} {
		topology := wordCount()
		if refusal := Check(topology); refusal != nil {
			t.Fatal(refusal.Message)
		}
		c.change(topology, &topology.Subtopologies[1])
		if c.code == 0 {
			c.code = kafka.ErrStreamsInvalidTopology
		}
		if got := Check(topology); got == nil || got.Code != c.code || !strings.Contains(got.Message, c.want) {
			t.Errorf("got %v, want %v with %q", got, c.code, c.want)
		}
		if Equal(topology, wordCount()) {
			t.Errorf("the topology that is refused with %q equals the original", c.want)
		}
	}
}

// chain returns n subtopologies, each of which feeds the one before it.
func chain(n int) *value {
	t := &value{}
	for i := range n {
		s := grouprec.Subtopology{SubtopologyID: fmt.Sprint(i), RepartitionSinkTopics: []string{fmt.Sprint("r", i)}}
		if i == n-1 {
			s.SourceTopics = []string{"lines"}
		} else {
			s.RepartitionSourceTopics = []grouprec.TopologyTopic{{Name: fmt.Sprint("r", i+1)}}
		}
		t.Subtopologies = append(t.Subtopologies, s)
	}
	return t
}

func TestTasksHaveALimit(t *testing.T) {
	longest := chain(MaxSubtopologies)
	if refusal := Check(longest); refusal != nil {
		t.Fatal(refusal.Message)
	}
	c, refusal := Configure(longest, lookup(map[string]int32{"lines": MaxTasks / MaxSubtopologies}))
	if refusal != nil || len(c.Create) != MaxSubtopologies-1 {
		t.Fatalf("a topology at the limits: %v", refusal)
	}
	_, refusal = Configure(longest, lookup(map[string]int32{"lines": 1<<31 - 1}))
	if refusal == nil || !strings.Contains(refusal.Message, "tasks, but the limit is 100000") {
		t.Fatalf("a topology beyond the limit: %v", refusal)
	}
}

func TestInternalTopicsKeepTheirReplicationFactorAndConfigs(t *testing.T) {
	c, refusal := Configure(wordCount(), lookup(map[string]int32{"lines": 4, "words": 4}))
	want := []InternalTopic{{
		Name:              "counts",
		Partitions:        4,
		ReplicationFactor: 3,
		Configs:           []grouprec.TopicConfig{{Key: "cleanup.policy", Value: "compact"}},
	}}
	if refusal != nil || !reflect.DeepEqual(c.Create, want) {
		t.Fatalf("got %v and %v, want %v", c, refusal, want)
	}
	if s, ok := c.Subtopology("1"); !ok || !s.Stateful() {
		t.Error("subtopology 1 is missing or stateless")
	}
	if _, ok := c.Subtopology("2"); ok {
		t.Error("found subtopology 2")
	}
}

func TestRequestBecomesRecord(t *testing.T) {
	got := FromRequest(&kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
		{SubtopologyID: "0", SourceTopics: []string{"lines"}, RepartitionSinkTopics: []string{"words"}},
		{
			SubtopologyID:           "1",
			RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "words"}},
			StateChangelogTopics: []kmsg.TopicInfo{{
				Topic:             "counts",
				ReplicationFactor: 3,
				Configs:           []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}},
			}},
			CopartitionGroups: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopologyCopartitionGroup{{RepartitionSourceTopics: []int16{0}}},
		},
	}})
	if !reflect.DeepEqual(got, wordCount()) {
		t.Fatalf("got %+v", got)
	}
	slices.Reverse(got.Subtopologies)
	if !Equal(got, wordCount()) {
		t.Error("the order of subtopologies matters")
	}
	if topics := RequiredTopics(got); !slices.Equal(topics, []string{"counts", "lines", "words"}) {
		t.Errorf("required topics are %v", topics)
	}
}

package groupscript

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

// Stage prepares a cluster of one node. It ends the test if a request fails.
type Stage struct {
	t       *testing.T
	address string
	dir     string
	client  *kgo.Client
	admin   *kadm.Client
	masks   []mask
}

// NewStage connects to a server until the test ends.
func NewStage(t *testing.T, address string) *Stage {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ClientID("stage"), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ManualFlushing(), kgo.DisableIdempotentWrite(), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &Stage{t: t, address: address, dir: t.TempDir(), client: client, admin: kadm.NewClient(client)}
}

// Act runs lines of actions, which have no "@".
func (s *Stage) Act(lines ...string) {
	for _, line := range lines {
		words := strings.Fields(line)
		s.act(words[0], words[1:])
	}
}

func (s *Stage) act(action string, args []string) {
	switch action {
	case "topic": // NAME RECORDS-OF-EACH-PARTITION...
		s.createTopic(args[0], args[1:])
	case "file": // NAME LINE...
		s.check(os.WriteFile(filepath.Join(s.dir, args[0]), []byte(strings.Join(args[1:], "\n")+"\n"), 0o600))
	case "commit": // GROUP TOPIC OFFSET-OF-EACH-PARTITION...
		s.commit(args[0], args[1], args[2:])
	case "earliest": // GROUP
		s.startAtEarliest(args[0])
	case "share-join": // GROUP MEMBER TOPIC
		s.joinShareGroup(args[0], args[1], args[2])
	case "share-leave": // GROUP MEMBER
		s.shareHeartbeat(&kmsg.ShareGroupHeartbeatRequest{GroupID: args[0], MemberID: args[1], MemberEpoch: -1})
	case "streams-join": // GROUP INPUT-TOPIC CHANGELOG-TOPIC...
		s.joinStreamsGroup(args[0], args[1], args[2:])
	case "streams-leave": // GROUP
		s.streamsHeartbeat(&kmsg.StreamsGroupHeartbeatRequest{Group: args[0], MemberEpoch: -1, RebalanceTimeoutMillis: -1})
	case "gone": // TOPIC
		testwait.Until(s.t, "the deletion of "+args[0], func() bool { return !s.HasTopic(args[0]) })
	default:
		s.t.Fatalf("no action is called %s", action)
	}
}

func (s *Stage) check(errs ...error) {
	s.t.Helper()
	if err := errors.Join(errs...); err != nil {
		s.t.Fatal(err)
	}
}

func (s *Stage) number(word string) int64 {
	n, err := strconv.ParseInt(word, 10, 64)
	s.check(err)
	return n
}

// HasTopic reports whether the broker lists a topic.
func (s *Stage) HasTopic(name string) bool {
	response, err := kmsg.NewPtrMetadataRequest().RequestWith(s.t.Context(), s.client)
	s.check(err)
	for _, topic := range response.Topics {
		if *topic.Topic == name {
			return true
		}
	}
	return false
}

// createTopic writes one batch to each partition. Offset n has the value "vn" and the time of
// n seconds after the start of 2024.
func (s *Stage) createTopic(name string, records []string) {
	_, err := s.admin.CreateTopic(s.t.Context(), int32(len(records)), 1, map[string]*string{"retention.ms": new("-1")}, name)
	s.check(err)
	testwait.Until(s.t, "topic "+name, func() bool { return s.HasTopic(name) })
	var produced kgo.FirstErrPromise
	for partition, count := range records {
		for n := range s.number(count) {
			record := &kgo.Record{Topic: name, Partition: int32(partition), Value: fmt.Append(nil, "v", n), Timestamp: time.Date(2024, 1, 1, 0, 0, int(n), 0, time.UTC)}
			s.client.Produce(s.t.Context(), record, produced.Promise())
		}
	}
	s.check(s.client.Flush(s.t.Context()), produced.Err())
}

func (s *Stage) commit(group, topic string, words []string) {
	var offsets kadm.Offsets
	for partition, word := range words {
		offsets.AddOffset(topic, int32(partition), s.number(word), 0)
	}
	testwait.Until(s.t, "the coordinator of "+group, func() bool {
		responses, err := s.admin.CommitOffsets(s.t.Context(), group, offsets)
		return s.succeeded(errors.Join(err, responses.Error()))
	})
}

// succeeded returns false for an error that may pass, and ends the test for any other.
func (s *Stage) succeeded(err error) bool {
	s.t.Helper()
	if !kerr.IsRetriable(err) {
		s.check(err)
	}
	return err == nil
}

func (s *Stage) startAtEarliest(group string) {
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	request.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig,
		ResourceName: group,
		Configs:      []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}},
	}}
	response, err := request.RequestWith(s.t.Context(), s.client)
	s.check(err)
	s.check(kerr.ErrorForCode(response.Resources[0].ErrorCode))
}

func (s *Stage) shareHeartbeat(request *kmsg.ShareGroupHeartbeatRequest) (response *kmsg.ShareGroupHeartbeatResponse) {
	testwait.Until(s.t, "the coordinator of "+request.GroupID, func() bool {
		var err error
		response, err = request.RequestWith(s.t.Context(), s.client.Broker(1))
		s.check(err)
		return s.succeeded(kerr.ErrorForCode(response.ErrorCode))
	})
	return response
}

// awaitCoordinator also makes the broker create the topic of the group coordinator.
func (s *Stage) awaitCoordinator(group string) {
	testwait.Until(s.t, "the coordinator of "+group, func() bool {
		return s.succeeded(s.admin.FindGroupCoordinators(s.t.Context(), group).Error())
	})
}

// joinShareGroup returns when the member has partitions. It sends no heartbeats after that.
func (s *Stage) joinShareGroup(group, member, topic string) {
	s.awaitCoordinator(group)
	request := &kmsg.ShareGroupHeartbeatRequest{GroupID: group, MemberID: member, SubscribedTopicNames: []string{topic}}
	testwait.Until(s.t, "an assignment in "+group, func() bool {
		response := s.shareHeartbeat(request)
		request.MemberEpoch = response.MemberEpoch
		request.SubscribedTopicNames = nil
		return response.Assignment != nil && len(response.Assignment.TopicPartitions) > 0
	})
}

func (s *Stage) streamsHeartbeat(request *kmsg.StreamsGroupHeartbeatRequest) (response *kmsg.StreamsGroupHeartbeatResponse) {
	request.MemberID = "instance"
	testwait.Until(s.t, "the coordinator of "+request.Group, func() bool {
		var err error
		response, err = request.RequestWith(s.t.Context(), s.client.Broker(1))
		s.check(err)
		return s.succeeded(kerr.ErrorForCode(response.ErrorCode))
	})
	return response
}

// joinStreamsGroup adds the only member of an application that repartitions its input and keeps
// stores, and returns when it has its tasks. It sends no heartbeats after that.
func (s *Stage) joinStreamsGroup(group, input string, changelogs []string) {
	s.awaitCoordinator(group)
	repartition := group + "-counts-repartition"
	stateful := kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: repartition}}}
	for _, topic := range changelogs {
		stateful.StateChangelogTopics = append(stateful.StateChangelogTopics, kmsg.TopicInfo{Topic: topic})
	}
	request := &kmsg.StreamsGroupHeartbeatRequest{
		Group:                  group,
		RebalanceTimeoutMillis: 3_600_000,
		ProcessID:              new("process"),
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{input}, RepartitionSinkTopics: []string{repartition}}, stateful}},
		ActiveTasks:  []kmsg.TaskIDs{},
		StandbyTasks: []kmsg.TaskIDs{},
		WarmupTasks:  []kmsg.TaskIDs{},
	}
	response := s.streamsHeartbeat(request)
	// A heartbeat between the creation of two topics could add an epoch.
	for _, topic := range append(changelogs, repartition) {
		testwait.Until(s.t, "topic "+topic, func() bool { return s.HasTopic(topic) })
	}
	testwait.Until(s.t, "tasks in "+group, func() bool {
		if len(response.ActiveTasks) > 0 {
			return true
		}
		response = s.streamsHeartbeat(&kmsg.StreamsGroupHeartbeatRequest{Group: group, MemberEpoch: response.MemberEpoch, RebalanceTimeoutMillis: -1})
		return false
	})
}

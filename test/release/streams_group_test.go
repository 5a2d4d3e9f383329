package release

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

const (
	streamsGroup = "counter"
	// The topology has two sub-topologies with two partitions each. The second has state.
	activeTasks, standbyTasks = 4, 2
)

// streamsMember is the next heartbeat of a member. It reports the tasks that the member was last given.
type streamsMember struct {
	*kmsg.StreamsGroupHeartbeatRequest
}

func newStreamsMember(id string) streamsMember {
	m := streamsMember{kmsg.NewPtrStreamsGroupHeartbeatRequest()}
	m.Group = streamsGroup
	m.MemberID = id
	m.ActiveTasks = []kmsg.TaskIDs{}
	m.StandbyTasks = []kmsg.TaskIDs{}
	m.WarmupTasks = []kmsg.TaskIDs{}
	return m
}

// beginStreamsGroup leaves two members with active and standby tasks, and an offset.
func beginStreamsGroup(t *testing.T, cl *kgo.Client) {
	const repartition = streamsGroup + "-words-repartition"
	members := []streamsMember{newStreamsMember("first"), newStreamsMember("second")}
	for _, m := range members {
		m.ProcessID = new(m.MemberID + "-process")
		m.RebalanceTimeoutMillis = 1_800_000
		m.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: m.MemberID + ".invalid", Port: 7070}
		m.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: m.MemberID}}
		m.Topology = &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"input"}, RepartitionSinkTopics: []string{repartition}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: repartition}}, StateChangelogTopics: []kmsg.TopicInfo{
				{Topic: streamsGroup + "-counts-changelog", Configs: []kmsg.TopicInfoConfig{{Key: "cleanup.policy", Value: "compact"}}},
			}},
		}}
	}
	awaitTasks(t, cl, members, standbyTasks)
	members[0].commit(t, cl, 4)
}

// continueStreamsGroup requires that the members keep their epochs and tasks, until one leaves.
func continueStreamsGroup(t *testing.T, cl *kgo.Client) {
	g, err := describeStreamsGroup(t.Context(), cl, streamsGroup)
	check(t, err)
	var members []streamsMember
	for _, described := range g.Members {
		m := newStreamsMember(described.MemberID)
		m.MemberEpoch = described.MemberEpoch
		m.ActiveTasks = append(m.ActiveTasks, described.Assignment.ActiveTasks...)
		m.StandbyTasks = append(m.StandbyTasks, described.Assignment.StandbyTasks...)
		before := m.String()
		check(t, m.heartbeat(t, cl))
		if m.String() != before {
			t.Fatalf("%s has become %s", before, m)
		}
		members = append(members, m)
	}
	members[0].commit(t, cl, 5)
	members[1].MemberEpoch = -1
	check(t, members[1].heartbeat(t, cl))
	awaitTasks(t, cl, members[:1], 0)
}

func (m streamsMember) String() string {
	return fmt.Sprintf("%s in epoch %d with %v and the standbys %v", m.MemberID, m.MemberEpoch, taskNames(m.ActiveTasks), taskNames(m.StandbyTasks))
}

func (m streamsMember) heartbeat(t *testing.T, cl *kgo.Client) error {
	resp, err := m.RequestWith(t.Context(), cl.SeedBrokers()[0])
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return err
	}
	m.MemberEpoch = resp.MemberEpoch
	m.Topology = nil
	if resp.ActiveTasks != nil {
		m.ActiveTasks = resp.ActiveTasks
		m.StandbyTasks = resp.StandbyTasks
	}
	return nil
}

func (m streamsMember) commit(t *testing.T, cl *kgo.Client, offset int64) {
	topics, err := kadm.NewClient(cl).ListTopics(t.Context(), "input")
	check(t, err)
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = streamsGroup
	req.MemberID = m.MemberID
	req.Generation = m.MemberEpoch
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "input", TopicID: topics["input"].ID,
		Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset, LeaderEpoch: -1}}}}
	resp, err := req.RequestWith(t.Context(), cl)
	check(t, err)
	check(t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

// awaitTasks sends heartbeats until the group is stable, and the members have all tasks and so many standbys.
func awaitTasks(t *testing.T, cl *kgo.Client, members []streamsMember, standbys int) {
	testwait.NoError(t, "the members' tasks", func() error {
		var active, standby []string
		for _, m := range members {
			if err := m.heartbeat(t, cl); err != nil {
				return err
			}
			active = append(active, taskNames(m.ActiveTasks)...)
			standby = append(standby, taskNames(m.StandbyTasks)...)
		}
		g, err := describeStreamsGroup(t.Context(), cl, streamsGroup)
		if err == nil && (g.State != "Stable" || len(active) != activeTasks || len(standby) != standbys) {
			err = fmt.Errorf("the group is %s: %v", g.State, members)
		}
		return err
	})
}

func taskNames(tasks []kmsg.TaskIDs) (names []string) {
	for _, ids := range tasks {
		for _, partition := range ids.Partitions {
			names = append(names, fmt.Sprint(ids.SubtopologyID, "_", partition))
		}
	}
	slices.Sort(names)
	return names
}

func describeStreamsGroup(ctx context.Context, cl *kgo.Client, group string) (g kmsg.StreamsGroupDescribeResponseGroup, err error) {
	req := kmsg.NewPtrStreamsGroupDescribeRequest()
	req.Groups = []string{group}
	resp, err := req.RequestWith(ctx, cl.SeedBrokers()[0])
	if err != nil {
		return g, err
	}
	return resp.Groups[0], kerr.ErrorForCode(resp.Groups[0].ErrorCode)
}

// streamsMembers describes the topology and the members of a streams group.
func (r *reader) streamsMembers(group string) error {
	g, err := describeStreamsGroup(r.ctx, r.cl, group)
	if err != nil {
		return err
	}
	r.add("group %s epoch %d/%d topology epoch %d", group, g.Epoch, g.AssignmentEpoch, g.Topology.Epoch)
	for _, s := range g.Topology.Subtopologies {
		r.add("group %s sub-topology %s reads %v writes %v", group, s.SubtopologyID, s.SourceTopics, s.RepartitionSinkTopics)
		for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.StateChangelogTopics) {
			r.add("group %s sub-topology %s topic %s partitions %d", group, s.SubtopologyID, topic.Topic, topic.NumPartitions)
			for _, config := range topic.Configs {
				r.add("group %s topic %s %s=%s", group, topic.Topic, config.Key, config.Value)
			}
		}
	}
	for _, m := range g.Members {
		r.add("group %s member %s epoch %d client %s process %s endpoint %s:%d tag %s=%s", group, m.MemberID, m.MemberEpoch, m.ClientID, m.ProcessID,
			m.UserEndpoint.Host, m.UserEndpoint.Port, m.ClientTags[0].Key, m.ClientTags[0].Value)
		r.add("group %s member %s active %v standby %v target %v %v", group, m.MemberID, taskNames(m.Assignment.ActiveTasks), taskNames(m.Assignment.StandbyTasks),
			taskNames(m.TargetAssignment.ActiveTasks), taskNames(m.TargetAssignment.StandbyTasks))
	}
	return nil
}

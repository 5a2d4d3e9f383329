package authmatrix

import (
	"strings"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const streamsGroup = "g-streams"

func streamsJoin(group string, changelogs ...kmsg.TopicInfo) *kmsg.StreamsGroupHeartbeatRequest {
	return &kmsg.StreamsGroupHeartbeatRequest{
		Group:                  group,
		MemberID:               "member",
		ProcessID:              new("process"),
		RebalanceTimeoutMillis: 900_000,
		ActiveTasks:            []kmsg.TaskIDs{},
		StandbyTasks:           []kmsg.TaskIDs{},
		WarmupTasks:            []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{dataTopic}, StateChangelogTopics: changelogs},
		}},
	}
}

// streamsRows are in order: the first one creates the group that the third describes.
func streamsRows() []row {
	// The replication factor keeps the topic from being created.
	creation := made("internal topic", func(c *cluster) *kmsg.StreamsGroupHeartbeatRequest {
		return streamsJoin(c.fresh("g-"), kmsg.TopicInfo{Topic: c.fresh("t-"), ReplicationFactor: 2})
	}).versions(1, 0)
	creation.send = reportDeniedCreation
	return []row{
		fixed("", streamsJoin(streamsGroup)),
		creation,
		fixed("", &kmsg.StreamsGroupDescribeRequest{Groups: []string{streamsGroup}, IncludeAuthorizedOperations: true}),
		fixed("", &kmsg.StreamsGroupTopologyDescriptionUpdateRequest{Group: streamsGroup, MemberID: "member"}),
	}
}

// reportDeniedCreation joins as the super user, and sends the next heartbeat as the user. A
// denial shows only in a status, so it is turned into an error code.
func reportDeniedCreation(c *cluster, user string, req kmsg.Request) kmsg.Response {
	join := req.(*kmsg.StreamsGroupHeartbeatRequest)
	resp := c.send(broker, user, &kmsg.StreamsGroupHeartbeatRequest{
		Version:                join.Version,
		Group:                  join.Group,
		MemberID:               join.MemberID,
		MemberEpoch:            admin[*kmsg.StreamsGroupHeartbeatResponse](c, join).MemberEpoch,
		RebalanceTimeoutMillis: -1,
	}).(*kmsg.StreamsGroupHeartbeatResponse)
	for _, status := range resp.Status {
		if strings.Contains(status.StatusDetail, "Unauthorized to CREATE") {
			resp.ErrorCode = int16(kafka.ErrClusterAuthorizationFailed)
		}
	}
	return resp
}

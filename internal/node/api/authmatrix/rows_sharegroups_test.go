package authmatrix

import (
	"barnabas/internal/base/testwait"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The share groups that the requests name.
const (
	activeShareGroup = "g-share-active" // has a member that reads dataTopic
	emptyShareGroup  = "g-share-empty"  // has offsets of dataTopic
	otherShareGroup  = "g-share-other"  // has offsets of openTopic only
)

func alterShareOffsets(group, topic string) *kmsg.AlterShareGroupOffsetsRequest {
	return &kmsg.AlterShareGroupOffsetsRequest{GroupID: group,
		Topics: []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{}}}}}
}

func (c *cluster) populateShareGroups() {
	admin[*kmsg.AlterShareGroupOffsetsResponse](c, alterShareOffsets(emptyShareGroup, dataTopic))
	admin[*kmsg.AlterShareGroupOffsetsResponse](c, alterShareOffsets(otherShareGroup, openTopic))
	testwait.Until(c.t, "a share assignment", func() bool {
		join := &kmsg.ShareGroupHeartbeatRequest{GroupID: activeShareGroup, MemberID: "member", SubscribedTopicNames: []string{dataTopic}}
		return len(admin[*kmsg.ShareGroupHeartbeatResponse](c, join).Assignment.TopicPartitions) > 0
	})
}

func shareGroupRows() []row {
	describeOffsets := func(topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) kmsg.Request {
		return &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: emptyShareGroup, Topics: topics}}}
	}
	return []row{
		fixed("", &kmsg.ShareGroupHeartbeatRequest{GroupID: activeShareGroup, MemberID: "m", MemberEpoch: 1, SubscribedTopicNames: []string{dataTopic}}),
		fixed("", &kmsg.ShareGroupDescribeRequest{GroupIDs: []string{activeShareGroup}, IncludeAuthorizedOperations: true}),
		fixed("by topic", describeOffsets([]kmsg.DescribeShareGroupOffsetsRequestGroupTopic{{Topic: dataTopic, Partitions: []int32{0}}})),
		fixed("all topics", describeOffsets(nil)),
		fixed("", alterShareOffsets(emptyShareGroup, dataTopic)),
		fixed("", &kmsg.DeleteShareGroupOffsetsRequest{GroupID: otherShareGroup, Topics: []kmsg.DeleteShareGroupOffsetsRequestTopic{{Topic: dataTopic}}}),
	}
}

package authmatrix

import "github.com/twmb/franz-go/pkg/kmsg"

// shareFetchRows acknowledge a record of a partition that does not exist, in a session of their own.
func shareFetchRows() []row {
	const absent = 9
	fetch := made("", func(c *cluster) *kmsg.ShareFetchRequest {
		acks := []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{1}}}
		return &kmsg.ShareFetchRequest{GroupID: new(simpleGroup), MemberID: new("m"), ShareSessionEpoch: 1, MaxBytes: 1, MaxRecords: 1, BatchSize: 1,
			Topics: []kmsg.ShareFetchRequestTopic{{TopicID: c.topicID, Partitions: []kmsg.ShareFetchRequestTopicPartition{{Partition: absent, AcknowledgementBatches: acks}}}}}
	})
	acknowledge := made("", func(c *cluster) *kmsg.ShareAcknowledgeRequest {
		acks := []kmsg.ShareAcknowledgeRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{1}}}
		return &kmsg.ShareAcknowledgeRequest{GroupID: new(simpleGroup), MemberID: new("m"), ShareSessionEpoch: 1,
			Topics: []kmsg.ShareAcknowledgeRequestTopic{{TopicID: c.topicID, Partitions: []kmsg.ShareAcknowledgeRequestTopicPartition{{Partition: absent, AcknowledgementBatches: acks}}}}}
	})
	fetch.send = inShareSession
	acknowledge.send = inShareSession
	return []row{fetch, acknowledge}
}

func inShareSession(c *cluster, user string, req kmsg.Request) kmsg.Response {
	c.send(broker, user, &kmsg.ShareFetchRequest{Version: 1, GroupID: new(simpleGroup), MemberID: new("m"), MaxBytes: 1, MaxRecords: 1, BatchSize: 1})
	return c.send(broker, user, req)
}

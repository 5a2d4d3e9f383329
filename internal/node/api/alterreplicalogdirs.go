package api

import (
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterReplicaLogDirs serves AlterReplicaLogDirs v1-v2 (KIP-113): v2 is flexible. The
// response says whether each move has started; DescribeLogDirs shows its progress. If a
// partition is named twice, the last directory counts.
func (b *Broker) alterReplicaLogDirs(c *call) {
	req := c.Msg.(*kmsg.AlterReplicaLogDirsRequest)
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	paths := map[kafka.TopicPartition]string{}
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			for _, partition := range t.Partitions {
				paths[kafka.TopicPartition{Topic: t.Topic, Partition: partition}] = d.Dir
			}
		}
	}
	authorized := c.mayCluster(kmsg.ACLOperationAlter)
	for _, tp := range sorting.KeysFunc(paths, kafka.TopicPartition.Compare) {
		code := kafka.ErrClusterAuthorizationFailed
		if authorized {
			code = b.Replicas.AlterReplicaLogDir(tp, paths[tp])
		}
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != tp.Topic {
			resp.Topics = append(resp.Topics, kmsg.AlterReplicaLogDirsResponseTopic{Topic: tp.Topic})
		}
		t := &resp.Topics[len(resp.Topics)-1]
		t.Partitions = append(t.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: tp.Partition, ErrorCode: int16(code)})
	}
	c.ReplyMessage(resp)
}

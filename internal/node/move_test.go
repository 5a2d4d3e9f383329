package node

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
)

// A replica moves with the real controller, which learns its new directory.
func TestAlterReplicaLogDirsMovesAReplica(t *testing.T) {
	f, _ := twoDirectories(t)
	partition := f.partitionIn("/one", "t", nil)
	if code := f.produceOnce("t", partition); code != kafka.ErrNone {
		t.Fatal(code)
	}
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Dirs = []kmsg.AlterReplicaLogDirsRequestDir{{Dir: "/two", Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: "t", Partitions: []int32{99, partition}}}}}
	answer, err := f.byName().Broker(int(f.config.Node.ID)).Request(testwait.Context(t), req)
	if err != nil {
		t.Fatal(err)
	}
	results := answer.(*kmsg.AlterReplicaLogDirsResponse).Topics[0].Partitions
	if len(results) != 2 || results[0].ErrorCode != 0 || kafka.ErrorCode(results[1].ErrorCode) != kafka.ErrUnknownTopicOrPartition {
		t.Fatalf("results: %+v", results)
	}
	testwait.Until(t, "the replica has moved", func() bool {
		assigned, _ := f.Image().Topics.ByName("t").Partition(partition).Directory(f.config.Node.ID)
		return f.broker.replicas.DirOf(kafka.TopicPartition{Topic: "t", Partition: partition}) == 1 && assigned == f.broker.replicas.Dirs()[1].ID()
	})
	if produced, fetched := f.produceOnce("t", partition), f.fetchOnce("t", partition); produced != kafka.ErrNone || fetched != kafka.ErrNone {
		t.Errorf("afterwards: produce %v, fetch %v", produced, fetched)
	}
}

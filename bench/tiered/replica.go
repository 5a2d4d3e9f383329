package main

import (
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/bench/table"
	"barnabas/test/kit"
)

// replica adds a second replica to a partition whose leader still has all segments on its disk.
func (t *trial) replica() error {
	settings := append(tiering(t.minio.URL, "replica/"), "follower.fetch.last.tiered.offset.enable=true")
	b, err := t.startCluster(t.server, kit.ClusterOptions{Combined: 1, Brokers: 1, Properties: settings})
	if err != nil {
		return err
	}
	l, err := b.write("replica", scaled(20), 100e6)
	if err == nil {
		err = b.tier(l)
	}
	if err == nil {
		err = b.cluster.Start()
	}
	if err != nil {
		return err
	}
	follower := b.cluster.Nodes[1]
	activeFile := l.files[len(l.files)-1]
	active, statErr := os.Stat(activeFile)
	indexes, listErr := t.store.list("replica/", ".indexes")
	before, err := received(follower)
	if err := errors.Join(statErr, listErr, err); err != nil {
		return err
	}
	if err := b.assignToBoth(l); err != nil {
		return err
	}
	copied, err := b.awaitReplica(l, filepath.Join(follower.DataDir(), l.name+"-0", filepath.Base(activeFile)), active.Size())
	joined := time.Now()
	after, receivedErr := received(follower)
	if err := errors.Join(err, receivedErr); err != nil {
		return err
	}
	t.add(figure{what: "received, to the active segment plus indexes", unit: "MB", goal: atMost(1.05),
		bound: megabytes(active.Size() + indexes[len(indexes)-1].Size), ours: megabytes(after - before)})
	t.add(figure{what: "from the last byte to the ISR", unit: "s", goal: table.Goal{OursAtMost: 2}, bound: 2, ours: joined.Sub(copied).Seconds()})
	return nil
}

func (b *broker) assignToBoth(l *topic) error {
	request := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	request.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: l.name,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{1, 2}}}}}
	response, err := b.send(request)
	if err != nil {
		return err
	}
	result := response.(*kmsg.AlterPartitionAssignmentsResponse)
	if result.ErrorCode != 0 {
		return kerr.ErrorForCode(result.ErrorCode)
	}
	return kerr.ErrorForCode(result.Topics[0].Partitions[0].ErrorCode)
}

// awaitReplica waits for an ISR of two, and returns when the replica's last segment reached its size.
func (b *broker) awaitReplica(l *topic, file string, size int64) (copied time.Time, err error) {
	err = b.cluster.Await("the new replica", func() error {
		if copied.IsZero() {
			if info, err := os.Stat(file); err != nil || info.Size() < size {
				return errors.Join(err, errors.New("it lacks bytes"))
			}
			copied = time.Now()
		}
		topic, err := b.metadata(l.name)
		if err == nil && len(topic.Partitions[0].ISR) < 2 {
			err = errors.New("it is not in the ISR")
		}
		return err
	})
	return copied, err
}

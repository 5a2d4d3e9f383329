package kafkatest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// The last leader starts once without the directory that has the only complete replica.
func TestDirectoryLeftOutOfOneStartLosesNothing(t *testing.T) {
	t.Parallel()
	disks := []string{filepath.Join(t.TempDir(), "a"), filepath.Join(t.TempDir(), "b")}
	l := startLastLeader(t, []int32{1, 2}, NodeConfig(1, "log.dirs", strings.Join(disks, ",")))
	l.produce(100)
	l.stop(2)
	l.produce(900)
	l.stop(1)
	other := disks[0]
	if _, err := os.Stat(filepath.Join(other, "t-0")); err == nil {
		other = disks[1]
	}
	first := l.Node(1)
	first.options.overrides = append(first.options.overrides, "log.dirs="+other)
	l.start(1)
	testwait.Until(t, "the metadata names the successor", func() bool {
		img := nodeOf(l.newest()).Image()
		directory, _ := img.Topics.ByName("t").Partition(0).Directory(1)
		return img.Cluster.Broker(1).Active() && img.Cluster.Broker(1).HasDirectory(directory)
	})
	l.start(2)
	l.awaitInSync(2)
	l.stop(2, 1)

	first.options.overrides = append(first.options.overrides, "log.dirs="+strings.Join(disks, ","))
	l.start(2)
	err := first.Restart()
	kept := regexp.MustCompile(`set-aside .*\n.*end offset 1000.* Keep (.*)/t-0, which`).FindStringSubmatch(fmt.Sprint(err))
	if kept == nil {
		t.Fatalf("the start returns %v", err)
	}
	givenUp := disks[1-slices.Index(disks, kept[1])]
	stray := logdir.Mark(kafka.TopicPartition{Topic: "t"}, logdir.Stray, kafka.UUID{1})
	must(t, logdir.SetAside(vfs.NewOS(vfs.NewGate(1)), givenUp, "t-0", stray))
	l.start(1)
	l.expectWhole(2)
}

const offsetsTopic = "__consumer_offsets"

// createOffsetsTopic puts it on brokers 1 and 2, with a segment for every few commits.
func (l *lastLeader) createOffsetsTopic() {
	topic := kmsg.CreateTopicsRequestTopic{Topic: offsetsTopic, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}}
	for key, value := range map[string]string{"cleanup.policy": "compact", "internal.segment.bytes": "500", "min.cleanable.dirty.ratio": "0"} {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{topic}
	resp, err := req.RequestWith(testwait.Context(l.t), l.client)
	if err != nil || resp.Topics[0].ErrorCode != 0 {
		l.t.Fatalf("creating the topic: %+v, %v", resp, err)
	}
}

func (l *lastLeader) commit(group string, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, offset, -1)
	testwait.Until(l.t, "the offset is committed", func() bool {
		return kadm.NewClient(l.client).CommitAllOffsets(testwait.Context(l.t), group, offsets) == nil
	})
}

// committed returns 0 for a group without an offset.
func (l *lastLeader) committed(group string) int64 {
	var offsets kadm.OffsetResponses
	testwait.Until(l.t, "the coordinator responds", func() bool {
		var err error
		offsets, err = kadm.NewClient(l.client).FetchOffsets(testwait.Context(l.t), group)
		return err == nil
	})
	return offsets["t"][0].At
}

// The steps are those of docs/operate/disks.md. Broker 1 is the last leader.
func TestStrayIsPutBackWithItsOffsets(t *testing.T) {
	t.Parallel()
	for _, holder := range []int{1, 2} {
		t.Run(fmt.Sprint("on broker ", holder), func(t *testing.T) {
			dirs := map[int]string{1: t.TempDir(), 2: t.TempDir()}
			l := startLastLeader(t, []int32{1, 2}, NodeConfig(1, "log.dirs", dirs[1]), NodeConfig(2, "log.dirs", dirs[2]),
				Config("log.cleaner.backoff.ms", "20"), Config("barnabas.admin.listener", "127.0.0.1:0"))
			partitions := []string{"t-0", offsetsTopic + "-0"}
			retire := func(suffix string) {
				l.stop(2, 1)
				for _, dir := range dirs {
					for _, name := range partitions {
						must(t, os.Rename(filepath.Join(dir, name), filepath.Join(dir, name+suffix)))
					}
				}
			}
			l.createOffsetsTopic()
			l.produce(1000)
			for offset := range int64(60) {
				l.commit(fmt.Sprint("once-", offset/10), offset)
			}
			testwait.Until(t, "compaction has left gaps", func() bool {
				text, _ := os.ReadFile(filepath.Join(dirs[holder], "cleaner-offset-checkpoint")) // it is replaced at times
				return regexp.MustCompile(offsetsTopic + ` 0 [3-9]\d`).Match(text)
			})
			retire(".lost-stray")
			l.start(1, 2)
			l.awaitInSync(2)
			must(t, l.client.ProduceSync(testwait.Context(t), kgo.StringRecord("since")).FirstErr())
			l.commit("since", 7)
			if got := l.committed("once-5"); got != 0 {
				t.Fatalf("the empty partition has the offset %d", got)
			}

			retire(".replaced-stray")
			for _, name := range partitions {
				must(t, os.CopyFS(filepath.Join(dirs[holder], name), os.DirFS(filepath.Join(dirs[holder], name+".lost-stray"))))
			}
			must(t, os.Remove(filepath.Join(dirs[holder], "recovery-point-offset-checkpoint")))
			must(t, os.Remove(filepath.Join(dirs[holder], "cleaner-offset-checkpoint")))
			l.start(holder, 3-holder)

			l.expectWhole(2)
			for i := range int64(6) {
				if got := l.committed(fmt.Sprint("once-", i)); got != 10*i+9 {
					t.Errorf("group %d has the offset %d", i, got)
				}
			}
			l.commit("since", 7)
			awaitPartition(t, l.client, offsetsTopic, "a full ISR", func(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) == 2 })
			if damaged := metric(t, "barnabas_log_damaged_partitions", l.Node(1), l.Node(2)); damaged != 0 {
				t.Errorf("%v replicas count as damaged", damaged)
			}
		})
	}
}

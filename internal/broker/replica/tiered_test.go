package replica

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// withDirectories raises metadata.version to one that names the directory of each replica.
func (n *node) withDirectories() *node {
	level := metarec.NewFeatureLevelRecord()
	level.Name = kafka.FeatureMetadataVersion
	level.FeatureLevel = int16(kafka.LatestMetadataVersion)
	n.replay(level)
	return n
}

const tieredLogLine = "lacks remote.log.storage.system.enable=true"

func (n *node) setTopicConfig(topic, key, value string) {
	r := metarec.NewConfigRecord()
	r.ResourceType = int8(image.TopicResource)
	r.ResourceName = topic
	r.Name = key
	r.Value = &value
	n.replay(r)
}

// filesOf returns the content of each file in a directory.
func filesOf(t *testing.T, disk vfs.FS, dir string) map[string]string {
	t.Helper()
	entries, err := disk.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, e := range entries {
		content, err := vfs.ReadFile(disk, dir+"/"+e.Name)
		if err != nil {
			t.Fatal(err)
		}
		files[e.Name] = string(content)
	}
	return files
}

// expectRefused checks that a-0 is offline, here and for the controller, and that b-0 serves.
func (n *node) expectRefused(t *testing.T) {
	t.Helper()
	expect(t, "produce", n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)}).code(0), kafka.ErrKafkaStorageError)
	if got := n.listOffset("a", kafka.TimestampEarliest); !strings.HasPrefix(got, "KAFKA_STORAGE_ERROR") {
		t.Errorf("the log start is served: %s", got)
	}
	expect(t, "produce to another topic", n.produce(AcksAll, put{topic: "b", partition: 0, records: batch(1, nil)}).code(0), kafka.ErrNone)
	synctest.Wait()
	if !slices.Contains(n.assigned, "a-0 2") { // the last byte of kafka.DirectoryLost
		t.Errorf("the controller was not notified: %v", n.assigned)
	}
	expect(t, "ERROR lines", strings.Count(n.settledLog(), tieredLogLine), 1)
	expect(t, "the line names the topic", strings.Contains(n.settledLog(), " topic=a"), true)
}

func cleanlyShutDown(t *testing.T, disk vfs.FS) bool {
	t.Helper()
	marked, err := vfs.Exists(disk, "/data/"+logdir.CleanShutdownFile)
	if err != nil {
		t.Fatal(err)
	}
	return marked
}

// twoTopics returns a running node whose topic a has records that retention removes after a minute.
func twoTopics(t *testing.T, disk vfs.FS) *node {
	n := newNode(t, map[string]vfs.FS{"/data": disk}, quickRetention, quickFirstCheck).withDirectories()
	n.create("a", 1, "retention.ms=60000")
	n.create("b", 1)
	n.start()
	n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(10, nil)}).must(t, 0)
	expect(t, "the deletion", beginDeletion(n.m, 3, time.Second)(), "NONE 3")
	return n
}

func TestTieredReplicaOnDiskIsLeftUntouched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := twoTopics(t, disk)
		n.close()
		before := filesOf(t, disk, "/data/a-0")

		n = n.again(quickRetention, quickFirstCheck)
		n.setTopicConfig("a", "remote.storage.enable", "true")
		n.start()
		n.expectRefused(t)
		time.Sleep(10 * time.Minute)
		n.close()
		expect(t, "the files are unchanged", maps.Equal(filesOf(t, disk, "/data/a-0"), before), true)
		expect(t, "a mark vouches for a log that was not opened", cleanlyShutDown(t, disk), false)

		n = n.again()
		n.setTopicConfig("a", "remote.storage.enable", "false")
		n.start()
		defer n.close()
		n.same("the log start without tiering", n.listOffset("a", kafka.TimestampEarliest), "NONE 3 epoch 0")
	})
}

func TestTopicThatBecomesTieredGoesOffline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := twoTopics(t, disk)
		n.setTopicConfig("a", "remote.storage.enable", "true")
		n.setTopicConfig("a", "local.retention.ms", "1000")
		n.expectRefused(t)
		before := filesOf(t, disk, "/data/a-0")
		time.Sleep(10 * time.Minute)
		n.close()
		expect(t, "the files are unchanged", maps.Equal(filesOf(t, disk, "/data/a-0"), before), true)
		expect(t, "a mark vouches for a log that was not closed", cleanlyShutDown(t, disk), false)
	})
}

func TestNewTieredReplicaIsNotCreated(t *testing.T) {
	for _, running := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, oneDisk()).withDirectories()
			n.create("b", 1)
			if running {
				n.start()
			}
			n.create("a", 2, "remote.storage.enable=true")
			if !running {
				n.start()
			}
			defer n.close()
			n.expectRefused(t)
			expect(t, "directories", n.folders("/data"), "b-0")
		})
	}
}

func TestRemovedTieredReplicaIsDeleted(t *testing.T) {
	for _, restart := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem(nil)
			n := twoTopics(t, disk)
			n.setTopicConfig("a", "remote.storage.enable", "true")
			if restart {
				n.close()
				n = n.again().start()
			}
			n.remove("a")
			time.Sleep(2 * time.Minute)
			expect(t, "directories", n.folders("/data"), "b-0")
			n.close()
			expect(t, "a clean shutdown", cleanlyShutDown(t, disk), true)
		})
	}
}

// A controller of another release may have accepted the value. The default would delete records
// that the topic is meant to keep.
func TestInvalidRetentionSettingDeletesNothing(t *testing.T) {
	for _, setting := range []string{"cleanup.policy=compact,archive", "retention.ms=forever", "retention.bytes=all"} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, oneDisk(), quickRetention, quickFirstCheck, "log.retention.ms=60000")
			n.create("a", 1, setting)
			n.start()
			defer n.close()
			n.produce(AcksAll, put{topic: "a", partition: 0, records: batch(10, nil)}).must(t, 0)
			time.Sleep(5 * time.Minute)
			n.same(fmt.Sprint("the log start with ", setting), n.listOffset("a", kafka.TimestampEarliest), "NONE 0 epoch 0")
		})
	}
}

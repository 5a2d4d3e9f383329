package replica

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// beginDeletion deletes the records of a-0 below an offset. The function that it returns
// gives the response, or "waiting".
func beginDeletion(m *Manager, below kafka.Offset, timeout time.Duration) func() string {
	list := []RecordDeletion{{Topic: "a", Offset: below, Timeout: timeout}}
	done := make(chan struct{})
	m.DeleteRecords(list, func() { close(done) })
	return func() string {
		synctest.Wait()
		if !isDone(done) {
			return "waiting"
		}
		return fmt.Sprint(list[0].Code, list[0].LogStart)
	}
}

// The broker is elected at the moment at which it joins the ISR, and has had no response since.
func TestDeletionHoldsOnAFollowerThatWasAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 10)
		n.puller(2).pull(a0(10))
		n.puller(3).pull(a0(10))
		n.changeISR(0, self)
		n.registerFollower(2, 102, true)
		n.registerFollower(3, 103, true)
		expect(t, "the deletion", beginDeletion(n.m, 5, time.Second)(), "NONE 5")

		n.registerFollower(3, 103, false)
		three := n.puller(3)
		three.pull(a0(10))
		expect(t, "proposals for a follower with the old log start", len(n.asked()), 0)
		three.logStart = 5
		three.pull(a0(10))
		expect(t, "proposals for a follower with the new log start", len(n.asked()), 1)
	})
}

// The leader learns of the fencing first. Until the ISR changes, the follower can be elected.
func TestDeletionWaitsForAFencedMemberOfTheISR(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := leading(t, 1)
		n.appendAll(0, 10)
		n.puller(2).pull(a0(10))
		n.puller(3).pull(a0(10))
		n.registerFollower(2, 102, true)
		n.registerFollower(3, 103, true)
		response := beginDeletion(n.m, 5, time.Second)
		expect(t, "while they are in the ISR", response(), "waiting")
		n.changeISR(0, self)
		expect(t, "afterwards", response(), "NONE 5")
	})
}

func TestDeletionWaitsForEligibleLeaderReplicas(t *testing.T) {
	inRunningCluster(t, 2, []string{"min.insync.replicas=2"}, func(c *cluster) {
		c.produce(1, AcksAll, batch(10, nil))
		c.stop(2)
		during := beginDeletion(c.member(1).m, 4, 10*time.Second)
		r := metarec.NewPartitionChangeRecord()
		r.TopicID = topicID("a")
		r.PartitionID = 0
		r.Isr = []kafka.BrokerID{1}
		r.EligibleLeaderReplicas = []kafka.BrokerID{2}
		c.commit(r)
		c.fence(2)
		c.publish()
		after := beginDeletion(c.member(1).m, 5, time.Minute)
		c.run(11 * time.Second)
		expect(t, "a deletion during which the follower became eligible", during(), "REQUEST_TIMED_OUT 0")
		expect(t, "a later deletion", after(), "waiting")
		c.start(2)
		c.publish()
		c.run(2 * time.Second)
		expect(t, "with the follower back", after(), "NONE 5")
	})
}

// blockedCheckpoint keeps the checkpoint of log starts from being replaced until release is closed.
type blockedCheckpoint struct {
	vfs.FS
	release chan struct{}
}

func (d blockedCheckpoint) Rename(from, to string) error {
	if strings.HasSuffix(to, string(logdir.LogStartOffsets)) {
		<-d.release
	}
	return d.FS.Rename(from, to)
}

func TestDeletionWaitsUntilFollowersHaveItOnDisk(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		release := make(chan struct{})
		c.member(2).wrap = func(disk vfs.FS) vfs.FS { return blockedCheckpoint{FS: disk, release: release} }
		c.start(1)
		c.start(2)
		c.create("a", 1, "flush.messages=1")
		c.produce(1, AcksAll, batch(10, nil))
		response := beginDeletion(c.member(1).m, 5, time.Minute)
		time.Sleep(300 * time.Millisecond)
		meanwhile := c.send(1, AcksAll, put{topic: "a", partition: 0, records: batch(1, nil)})
		replicated := c.snapshot(1).HighWatermark()
		early := response()
		close(release)
		expect(t, "before the follower's checkpoint", early, "waiting")
		expect(t, "the high watermark meanwhile", replicated, 11)
		meanwhile.must(t, 10)
		time.Sleep(50 * time.Millisecond)
		expect(t, "after it", response(), "NONE 5")
		c.crash(2, c.member(2).disk.Crash())
		c.stop(1)
		c.start(2)
		expect(t, "the log start after a power cut", c.snapshot(2).LogStart(), 5)
	})
}

// segmentFiles counts the segments of a-0 on a disk, with those that wait for their removal.
func segmentFiles(t *testing.T, disk vfs.FS) (n int) {
	t.Helper()
	files, err := disk.ReadDir("/data/a-0")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if strings.Contains(f.Name, ".log") {
			n++
		}
	}
	return n
}

// markLost commits what a controller does when a broker assigns its replica of a-0 to LOST.
func (c *cluster) markLost(id kafka.BrokerID, isr ...kafka.BrokerID) {
	r := metarec.NewPartitionChangeRecord()
	r.TopicID = topicID("a")
	r.PartitionID = 0
	r.Isr = isr
	for _, b := range c.members {
		directory := kafka.DirectoryUnassigned
		if b.id == id {
			directory = kafka.DirectoryLost
		}
		r.Directories = append(r.Directories, directory)
	}
	c.commit(r)
	c.publish()
}

func TestDeletionFreesAFullFollower(t *testing.T) {
	for name, test := range map[string]struct {
		inSync bool
		below  kafka.Offset
		start  kafka.Offset
	}{
		"within its log":          {inSync: true, below: 30, start: 30},
		"beyond its log":          {inSync: true, below: 48, start: 40},
		"it was not in sync":      {inSync: false, below: 30, start: 30},
		"not in sync, and outrun": {inSync: false, below: 48, start: 40},
	} {
		t.Run(name, func(t *testing.T) {
			inRunningCluster(t, 2, []string{"internal.segment.bytes=300", "file.delete.delay.ms=1000"}, func(c *cluster) {
				for range 20 {
					c.produce(1, AcksAll, batch(2, nil))
				}
				c.run(time.Second)
				if !test.inSync {
					c.change(keepLeader, 1)
					c.publish()
				}
				disk := c.member(2).disk
				before := segmentFiles(t, disk)
				disk.SetCapacity(disk.Used())
				for range 5 {
					c.produce(1, AcksLeader, batch(2, nil))
				}
				synctest.Wait()
				expect(t, "the follower has withdrawn", c.member(2).m.withdrawals.has(c.partition(2)), true)
				c.markLost(2, 1)
				c.run(time.Minute) // the follower stops holding the high watermark

				response := beginDeletion(c.member(1).m, test.below, time.Minute)
				c.run(5 * time.Second)
				expect(t, "the deletion", response(), fmt.Sprint("NONE ", test.below))
				expect(t, "the follower's log start", c.snapshot(2).LogStart(), test.start)
				expect(t, "the ISR", fmt.Sprint(c.registration().ISR), "[1]")
				if after := segmentFiles(t, disk); after > before/2 {
					t.Errorf("%d of the follower's %d segments are left", after, before)
				}

				disk.SetCapacity(1 << 30)
				c.run(withdrawAtLeast + 2*time.Second)
				c.expectReplicas(c.show(1))
				expect(t, "the ISR with space", fmt.Sprint(c.registration().ISR), "[1 2]")
			})
		})
	}
}

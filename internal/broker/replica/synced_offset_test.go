package replica

import (
	"testing"
	"testing/synctest"
)

// A killed process leaves records in the page cache, where the next one finds them.
func TestFlushSyncsRecordsThatAKilledProcessLeftUnsynced(t *testing.T) {
	inManualFollower(t, func(c *cluster, _ *following) {
		c.appendAsFollower(2, 2)
		c.kill(2)
		c.start(2)
		c.partition(2).stored().Flush(2)
		synctest.Wait()
		c.crash(2, c.member(2).disk.Crash())
		c.start(2)
		expect(c.t, "log end after a power cut", c.snapshot(2).LogEnd(), 2)
	})
}

// The directory bounds the recovery point of a log that it cannot close by this offset.
func TestStoppedReplicaReportsOnlySyncedRecords(t *testing.T) {
	inManualFollower(t, func(c *cluster, _ *following) {
		stored := c.partition(2).stored()
		c.appendAsFollower(2, 2)
		stored.Flush(2)
		synctest.Wait()
		c.appendAsFollower(2, 2)
		log, synced := stored.Stop()
		log.Abandon()
		expect(c.t, "synced offset", synced, 2)
	})
}

// Recovery does not rebuild the index below the recovery point.
func TestCheckpointWritesTheIndexOfNewRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneDisk(), everySecond...).start()
		defer n.close()
		n.create("t", 1, "flush.messages=1", "index.interval.bytes=1")
		previous := ""
		for round := range 3 {
			n.appended("t", batch(1, nil))
			n.appended("t", batch(1, nil))
			n.runJobs()
			index := n.text("/data/t-0/00000000000000000000.index")
			if index == previous {
				t.Errorf("round %d has not changed the index file", round)
			}
			previous = index
		}
	})
}

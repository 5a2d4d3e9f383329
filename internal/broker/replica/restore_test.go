package replica

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
)

// loseAll uploads the offsets 0 to 3, appends one more, and leaves all brokers stopped and wiped.
func (c rebuildCluster) loseAll() {
	c.produce(1, AcksAll, batch(4, &record.Producer{ID: 7}))
	c.offload(1)
	c.produce(1, AcksAll, batch(1, nil))
	for _, b := range c.members {
		c.wipe(b.id)
	}
	c.change(kafka.NoBroker, 1)
}

func (c rebuildCluster) expectUnavailable(id kafka.BrokerID, because string) {
	c.t.Helper()
	expect(c.t, "produce", c.send(id, AcksLeader, put{topic: "a", records: batch(1, nil)}).code(0), kafka.ErrNotLeaderOrFollower)
	expect(c.t, "fetch", c.consume(id, fetchOptions{}, 4), "a-0 NOT_LEADER_OR_FOLLOWER")
	if got := fmt.Sprint(c.member(id).m.Why("a")[0].Reasons); !strings.Contains(got, because) {
		c.t.Fatalf("the reasons are %s, want %q", got, because)
	}
}

func TestLeaderOfANewTieredTopicServesAtOnce(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.create("b", 1, remoteStorageOn)
		time.Sleep(10 * time.Millisecond)
		p := c.send(1, AcksAll, put{topic: "b", records: batch(1, nil)})
		takes(t, 50*time.Millisecond, func() { p.wait(t) })
		p.must(t, 0)
		expect(c.t, "restores", len(c.member(1).m.env.restores.of), 0)
		c.expectLogged(1, 0, "level=")
	})
}

// KAFKA-19599: the catalog is not ready when the leader needs it.
func TestEmptyLeaderContinuesAfterTheRemoteSegments(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.loseAll()
		c.store.change(func() { c.store.logStart = 1 })
		c.store.fail(remotelog.ErrNotReady)
		c.start(1)
		c.start(2)
		c.elect(1)
		c.expectUnavailable(1, "still loading")
		c.store.fail(errors.New("access denied"))
		c.run(20 * time.Second)
		c.expectUnavailable(1, "access denied")
		c.expectLogged(1, 1, "access denied")
		c.store.fail(nil)
		c.run(4 * time.Second)
		c.expectISR(1, 2)
		c.send(1, AcksAll, put{topic: "a", records: batch(1, &record.Producer{ID: 7, BaseSequence: 4})}).must(t, 4)
		c.expectLog(1, "1/4/5 [{0 1} {2 4}]")
		c.expectLog(2, "1/4/5 [{0 1} {2 4}]")
	})
}

// The follower has been restarted at the leader's log start, but has no checkpoint yet.
func TestElectedFollowerThatWasNotRebuiltOverwritesNoOffset(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.leaveBehind()
		c.deleteRecordsLocally(1, 2)
		c.store.fail(remotelog.ErrNotReady)
		c.start(2)
		c.run(time.Second)
		c.expectLog(2, "2/2/2 []")
		c.stop(1)
		c.store.fail(nil)
		c.elect(2)
		c.expectLog(2, "2/4/4 [{1 2} {3 4}]")
	})
}

func TestEmptyLeaderWaitsForAnEpochAboveTheRemoteOnes(t *testing.T) {
	inRebuildCluster(t, 1, func(c rebuildCluster) {
		c.produce(1, AcksAll, batch(4, nil))
		c.offload(1)
		c.wipe(1)
		c.start(1)
		c.run(time.Second)
		c.expectUnavailable(1, "epoch 0 is not above it")
		c.elect(1)
		c.expectLog(1, "0/4/4 [{0 0} {1 4}]")
	})
}

func TestRestoreEndsWithItsLeadership(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.loseAll()
		c.start(1)
		c.change(1, 1)
		c.publish()
		time.Sleep(1500 * time.Microsecond) // the download is under way
		c.elect(2)
		c.run(time.Second)
		c.expectLog(1, "0/0/0 []")
		expect(c.t, "restores", len(c.member(1).m.env.restores.of), 0)
	})
}

func TestPowerCutAtEveryStepOfARestore(t *testing.T) {
	inRebuildCluster(t, 1, func(c rebuildCluster) {
		c.loseAll()
		c.store.change(func() { c.store.logStart = 1 })
		for _, left := range c.cutsDuring(1, func() { c.elect(1) }) {
			c.crash(1, left)
			c.change(kafka.NoBroker, 1)
			c.start(1)
			c.elect(1)
			c.expectLog(1, fmt.Sprintf("1/4/4 [{0 1} {%d 4}]", c.registration().LeaderEpoch))
			expect(c.t, "producers", len(c.member(1).m.DescribeProducers("a", 0).ActiveProducers), 1)
		}
	})
}

// Until it has registered, a broker can see leaderships of the process that had the lost disk.
func TestEmptyLeaderInstallsNothingBeforeItHasRegistered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &checkpointStore{checkpoints: []remotelog.Checkpoint{{Next: 4, Epochs: []kafka.EpochStart{{}}}}}
		n := newNode(t, oneDisk())
		n.remote = store.remote()
		n.unregistered.Store(true)
		n.create("a", 1, remoteStorageOn)
		n.lead("a", 0, self)
		defer n.start().close()
		time.Sleep(time.Second)
		expect(t, "the reason", n.m.Why("a")[0].Facts.Restoring, errUnregistered.Error())
		n.unregistered.Store(false)
		n.lead("a", 0, self)
		time.Sleep(time.Second)
		expect(t, "the log", showTiered(n.snapshot()), "0/4/4 [{0 0} {2 4}]")
	})
}

func TestFollowersDoNotBackOffWhileTheirLeaderRestores(t *testing.T) {
	inRebuildCluster(t, 2, func(c rebuildCluster) {
		c.store.fail(remotelog.ErrNotReady)
		c.change(2, 1, 2)
		c.publish()
		c.run(300 * time.Millisecond)
		c.store.fail(nil)
		c.run(50 * time.Millisecond)
		takes(t, 0, func() { c.produce(2, AcksAll, batch(1, nil)) })
	})
}

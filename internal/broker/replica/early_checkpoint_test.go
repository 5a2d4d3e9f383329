package replica

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// rewindCheckpoint gives a killed broker the high watermark that a crash before its early checkpoint leaves.
func (c *cluster) rewindCheckpoint(id kafka.BrokerID, to kafka.Offset) {
	c.must(vfs.WriteFile(c.member(id).disk, "/data/replication-offset-checkpoint", fmt.Appendf(nil, "0\n1\na 0 %d\n", to)))
	c.must(c.member(id).disk.Remove("/data/committed-batch-checkpoint"))
}

// The backup is of a killed broker, so nothing in its files shows that they are old.
func TestRestoredLastLeaderYieldsToARecentCommit(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.diverge(-1, 2)
		restore := c.backUp(1)
		c.start(1)
		c.publish()
		time.Sleep(100 * time.Millisecond)
		c.kill(2)
		c.change(1, 1)
		c.publish()
		c.kill(1)
		c.depose(true)

		disk := c.member(1).disk
		c.must(errors.Join(vfs.RemoveAll(disk, "/data"), disk.MkdirAll("/data/a-0")))
		restore()
		c.start(1)
		c.start(2)
		c.electRecovering(1)
		c.expectProposal(time.Second, 2, kafka.Recovering)

		// Broker 2 did not serve last. So only its stored high watermark lets it serve without an operator.
		c.electRecovering(2)
		c.proposalAfter(time.Second) // broker 1 has repeated its proposal
		c.expectProposal(time.Second, 2, kafka.Recovered)
	})
}

func TestOnlyANewEpochIsCheckpointedEarly(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		var writes atomic.Int32
		c.member(1).disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpRename && strings.Contains(op.Path, "replication-offset-checkpoint") {
				writes.Add(1)
			}
			return vfs.Fault{}
		})
		expectWrites := func(when string, after time.Duration, want int32) {
			time.Sleep(after)
			synctest.Wait()
			expect(c.t, "writes "+when, writes.Load(), want)
		}
		c.produce(1, -1, batch(1, nil))
		expectWrites("in the first epoch", 2*earlyCheckpointPause, 0)

		for range 3 {
			c.change(1, 1)
			c.publish()
			c.produce(1, -1, batch(1, nil))
			expectWrites("within the pause", 0, 1)
		}
		expectWrites("after the pause", 3*earlyCheckpointPause, 2)

		c.produce(1, 1, batch(1, nil))
		expectWrites("in an unchanged epoch", 2*earlyCheckpointPause, 2)
	})
}

func TestFollowerCheckpointsANewEpochEarly(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.change(2, 1, 2)
		c.publish()
		c.produce(2, -1, batch(3, nil))
		time.Sleep(time.Second) // the next fetch response has the high watermark
		stored, err := vfs.ReadFile(c.member(1).disk, "/data/replication-offset-checkpoint")
		c.must(err)
		expect(c.t, "the checkpoint", string(stored), "0\n1\na 0 3\n")
	})
}

const slowCheckpointTime = 50 * time.Millisecond

// slowCheckpointDisk counts the checkpoints of the high watermarks, and delays the first.
type slowCheckpointDisk struct {
	vfs.FS
	writes *atomic.Int32
}

func (d slowCheckpointDisk) Rename(from, to string) error {
	if to == "/data/replication-offset-checkpoint" && d.writes.Add(1) == 1 {
		time.Sleep(slowCheckpointTime)
	}
	return d.FS.Rename(from, to)
}

func TestSlowDiskLengthensThePauseBetweenEarlyCheckpoints(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		var writes atomic.Int32
		c.kill(1)
		c.member(1).wrap = func(disk vfs.FS) vfs.FS { return slowCheckpointDisk{FS: disk, writes: &writes} }
		c.start(1)
		for range 2 {
			c.change(1, 1)
			c.publish()
			c.produce(1, -1, batch(1, nil))
			time.Sleep(2 * slowCheckpointTime)
		}
		time.Sleep(16 * slowCheckpointTime)
		expect(c.t, "writes just before the end of the pause", writes.Load(), 1)
		time.Sleep(2 * slowCheckpointTime)
		expect(c.t, "writes just after it", writes.Load(), 2)
	})
}

package replica

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/logdir"
)

// keyedBatch builds a batch of one record of about the given size.
func keyedBatch(key string, size int, o record.BatchOptions) []byte {
	b := record.NewBuilder(o)
	b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key), Value: bytes.Repeat([]byte{'v'}, size)})
	out, err := b.Build()
	if err != nil {
		panic(err)
	}
	return out
}

// takes checks how much of the bubble's time something takes.
func takes(t *testing.T, most time.Duration, do func()) {
	t.Helper()
	begun := time.Now()
	do()
	if took := time.Since(begun); took > most {
		t.Fatalf("it took %v, want at most %v", took, most)
	}
}

func TestFollowersCopyTheLeadersBytes(t *testing.T) {
	inRunningCluster(t, 3, nil, func(c *cluster) {
		takes(t, 0, func() {
			c.produce(1, -1, batch(3, nil))
			c.produce(1, -1, keyedBatch("k", 5000, record.BatchOptions{Compression: record.Compression{Codec: record.Zstd}}))
		})
		c.run(time.Second)
		c.expectReplicas("start=0 0:0..2 0:3..3 hw=4")
		if s := c.member(2).m.FetcherStats(); s.Partitions != 1 || s.Failed != 0 || s.MaxLag != 0 {
			t.Errorf("stats %+v", s)
		}
		c.expectLogged(2, 0, "level=")
	})
}

func TestFormerLeaderDropsWhatOnlyItHas(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, -1, batch(2, nil))
		c.stop(2)
		c.produce(1, 1, batch(5, nil))
		c.stop(1)
		c.change(2, 2)
		c.start(2)
		c.produce(2, -1, batch(3, nil))
		c.start(1)
		c.publish()
		c.run(time.Second)
		c.expectReplicas("start=0 0:0..1 1:2..4 hw=5")
		c.expectLogged(1, 1, "truncated a log to match the leader")
		c.expectLogged(1, 0, "acks=1")
		if isr := c.registration().ISR; len(isr) != 2 {
			t.Errorf("the ISR is %v", isr)
		}
	})
}

// The followers see the election before the new leader does, or after it.
func TestLeaderThatWasKilledWarnsOfWhatItDrops(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, -1, batch(2, nil))
		c.stop(2)
		c.produce(1, 1, batch(5, nil))
		c.kill(1)
		c.change(2, 2)
		c.start(2)
		c.start(1)
		c.publish()
		c.run(time.Second)
		c.expectLogged(1, 1, "it may have acknowledged them to producers with acks=1")
		c.expectLogged(1, 1, "first_offset=2 last_offset=6")
	})
}

func TestFailoverDoesNotWaitForBackoffOrLongPoll(t *testing.T) {
	for _, order := range [][]kafka.BrokerID{{2, 3}, {3, 2}} {
		inRunningCluster(t, 3, nil, func(c *cluster) {
			c.produce(1, -1, batch(1, nil))
			c.stop(1)
			c.change(2, 2, 3)
			c.publish(order[0])
			time.Sleep(30 * time.Millisecond)
			c.publish(order[1])
			takes(t, 40*time.Millisecond, func() { c.produce(2, -1, batch(1, nil)) })
		})
	}
}

func TestNewPartitionDoesNotWaitOutALongPoll(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.run(2 * time.Second)
		// The leader hurries its followers for a second only.
		c.commit(c.topic("b", 1)...)
		c.publish(1)
		time.Sleep(2 * time.Second)
		c.publish(2)
		takes(t, 50*time.Millisecond, func() { c.send(1, -1, put{topic: "b", partition: 0, records: batch(1, nil)}).wait(t) })
	})
}

func TestFollowerKeepsProducersAndTransactions(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		idempotent := batch(2, &record.Producer{ID: 7})
		c.produce(1, -1, bytes.Clone(idempotent))
		for _, id := range []kafka.ProducerID{8, 9} {
			c.produce(1, -1, keyedBatch("k", 1, record.BatchOptions{Producer: &record.Producer{ID: id}, Transactional: true}))
		}
		abort := []MarkerWrite{{Topic: "a", Marker: kafka.Marker{ProducerID: 8}}}
		c.member(1).m.WriteMarkers([]MarkerRequest{{List: abort, Done: func() {}}}, time.Minute)
		c.run(time.Second)
		leader := c.partition(1).role.Load().log
		follower := c.partition(2).role.Load().log
		if want, got := leader.Producers(nil), follower.Producers(nil); len(want) != 3 || !reflect.DeepEqual(got, want) {
			t.Errorf("the follower has the producers %+v, want %+v", got, want)
		}
		c.change(2, 1, 2)
		c.publish()
		c.send(2, -1, put{topic: "a", partition: 0, records: idempotent}).must(t, 0) // a duplicate
		f := newFetch(fetchOptions{committed: true}, from{topic: "a", partition: 0, offset: 0})
		c.member(2).m.Fetch(&f.Fetch)
		if got, want := f.show(), "a-0 hw=5 lso=3 aborted=8@2 [0..1 2..2]"; got != want {
			t.Errorf("read committed: %s, want %s", got, want)
		}
	})
}

func (c *cluster) deleteRecords(id kafka.BrokerID, below kafka.Offset) {
	c.t.Helper()
	list := []RecordDeletion{{Topic: "a", Offset: below, Timeout: time.Minute}}
	done := make(chan struct{})
	c.member(id).m.DeleteRecords(list, func() { close(done) })
	<-done
	if list[0].Code != kafka.ErrNone {
		c.t.Fatal(list[0].Code)
	}
}

func TestFollowerAdoptsTheLogStartDurably(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, -1, batch(5, nil))
		takes(t, 50*time.Millisecond, func() { c.deleteRecords(1, 3) })
		synctest.Wait()
		c.must(c.member(2).disk.SyncDir("/data/a-0"))
		c.crash(2, c.member(2).disk.Crash())
		c.stop(1)
		c.start(2)
		if start := c.snapshot(2).LogStart(); start != 3 {
			t.Errorf("the log starts at %d", start)
		}
	})
}

func TestFollowerBehindTheLogStartRestartsInsideABatch(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.produce(1, -1, batch(2, nil))
		c.stop(2)
		c.change(keepLeader, 1)
		c.fence(2)
		c.publish()
		c.produce(1, -1, batch(4, nil))
		c.produce(1, -1, batch(4, nil))
		c.deleteRecords(1, 8)
		c.start(2)
		c.publish()
		c.run(time.Second)
		c.expectReplicas("start=8 0:6..9 hw=10")
	})
}

func TestDamagedBatchStallsOnlyItsPartition(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		c.create("b", 1)
		c.setTamper(func(r *kmsg.FetchResponse) {
			for _, topic := range r.Topics {
				if raw := topic.Partitions[0].RecordBatches; topic.TopicID == topicID("a") && len(raw) > 0 {
					raw[len(raw)-1] ^= 1
				}
			}
		})
		c.produce(1, 1, batch(2, nil))
		c.run(5 * time.Second)
		takes(t, 0, func() { c.send(1, -1, put{topic: "b", partition: 0, records: batch(1, nil)}).wait(t) })
		if s := c.member(2).m.FetcherStats(); s.Failed != 1 || c.snapshot(2).LogEnd() != 0 {
			t.Errorf("stats %+v, log end %d", s, c.snapshot(2).LogEnd())
		}
		c.expectLogged(2, 1, "level=")
		c.setTamper(nil)
		c.run(2 * time.Second)
		c.expectReplicas("start=0 0:0..1 hw=2")
	})
}

func TestFollowerWithAFullDiskGoesOnLater(t *testing.T) {
	inRunningCluster(t, 2, nil, func(c *cluster) {
		disk := c.member(2).disk
		disk.Inject(func(op vfs.Op) vfs.Fault {
			if op.Kind == vfs.OpWrite {
				return vfs.Fault{Err: syscall.ENOSPC, Written: 10}
			}
			return vfs.Fault{}
		})
		waiting := c.send(1, -1, put{topic: "a", partition: 0, records: batch(2, nil)})
		c.run(time.Second)
		if isDone(waiting.done) {
			t.Fatal("acknowledged without the follower")
		}
		disk.Inject(nil)
		c.run(withdrawAtLeast + 2*time.Second)
		c.expectReplicas("start=0 0:0..1 hw=2")
	})
}

// slowSyncs is a disk whose syncs of log files wait for permission.
type slowSyncs struct {
	vfs.FS
	proceed chan struct{}
	within  string // a part of the paths whose syncs wait; "" for all segments
}

type slowSyncFile struct {
	vfs.File
	proceed chan struct{}
}

func (s slowSyncs) Open(path string, mode vfs.Mode) (vfs.File, error) {
	f, err := s.FS.Open(path, mode)
	if err != nil || !strings.HasSuffix(path, ".log") || !strings.Contains(path, s.within) {
		return f, err
	}
	return slowSyncFile{File: f, proceed: s.proceed}, nil
}

// SyncData covers what was written before the call, and then waits.
func (f slowSyncFile) SyncData() error {
	err := f.File.SyncData()
	<-f.proceed
	return err
}

func TestFollowerAcknowledgesOnlyWhatItHasSynced(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		proceed := make(chan struct{})
		c.member(2).wrap = func(disk vfs.FS) vfs.FS { return slowSyncs{FS: disk, proceed: proceed} }
		c.start(1)
		c.start(2)
		c.create("a", 1, "flush.messages=1")
		c.create("b", 1)
		waiting := c.send(1, -1, put{topic: "a", partition: 0, records: batch(2, nil)})
		c.run(time.Second)
		takes(t, 0, func() { c.send(1, -1, put{topic: "b", partition: 0, records: batch(1, nil)}).wait(t) })
		early := isDone(waiting.done)
		close(proceed)
		takes(t, 25*time.Millisecond, func() { waiting.wait(t) })
		waiting.must(t, 0)
		if early {
			t.Error("acknowledged before the follower had synced")
		}
		takes(t, 0, func() { c.produce(1, -1, batch(1, nil)) })
	})
}

// A sync that began before a truncation ends after other records have the same offsets.
func TestSyncAcrossATruncationVouchesForNothing(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		proceed := make(chan struct{})
		c.manual = true
		c.member(2).wrap = func(disk vfs.FS) vfs.FS { return slowSyncs{FS: disk, proceed: proceed} }
		c.start(2)
		c.create("a", 1, "flush.messages=1")
		p := c.partition(2)
		c.appendAsFollower(2, 10)
		truncated := make(chan error)
		go func() { truncated <- p.following.TruncateTo(0) }()
		synctest.Wait()
		// Both syncs wait now. The flush then waits for the append lock.
		close(proceed)
		c.must(<-truncated)
		synctest.Wait()
		if flushed := p.flushedOffset(); flushed != 0 {
			t.Errorf("an empty log counts as synced up to %d", flushed)
		}
	})
}

func TestTruncationLowersTheCheckpointsBeforeTheNextAppend(t *testing.T) {
	inCluster(t, 2, nil, func(c *cluster) {
		c.manual = true
		c.start(2)
		c.create("a", 1, "flush.messages=1")
		c.appendAsFollower(2, 10)
		c.appendAsFollower(2, 90)
		c.run(61 * time.Second)
		for _, want := range []kafka.Offset{100, 10} {
			for _, file := range []logdir.Checkpoint{logdir.RecoveryPoints, logdir.HighWatermarks} {
				offsets, err := logdir.ReadCheckpoint(c.member(2).disk.Crash(), "/data", file)
				c.must(err)
				if offsets[kafka.TopicPartition{Topic: "a"}] != want {
					t.Errorf("%s has %v, want %d", file, offsets, want)
				}
			}
			c.must(c.partition(2).following.TruncateTo(10))
		}
		if flushed := c.partition(2).flushedOffset(); flushed != 10 {
			t.Errorf("synced up to %d", flushed)
		}
	})
}

// A power cut can take the end of a segment and spare the segment after it.
func TestFollowerFetchesWhatAPowerCutTookFromTheMiddle(t *testing.T) {
	for _, policy := range []string{"delete", "compact"} {
		inRunningCluster(t, 2, []string{"segment.ms=1000", "cleanup.policy=" + policy}, func(c *cluster) {
			produce := func(key string) { c.produce(1, -1, keyedBatch(key, 10, record.BatchOptions{})) }
			produce("a")
			c.run(2 * time.Second)
			produce("b")
			kept := c.snapshot(2).Size() / 2
			produce("c")
			c.run(2 * time.Second)
			produce("d")
			c.kill(2)
			f, err := c.member(2).disk.Open("/data/a-0/00000000000000000001.log", vfs.ReadWrite)
			c.must(err)
			c.must(errors.Join(f.Truncate(kept), f.Close()))
			c.start(2)
			c.publish()
			c.run(time.Second)
			c.expectReplicas("start=0 0:0..0 0:1..1 0:2..2 0:3..3 hw=4")
		})
	}
}

// Recovery must not take the gaps of compaction for a loss, whether the replica has made
// them or copied them.
func TestGapsOfCompactionSurviveAKill(t *testing.T) {
	inRunningCluster(t, 2, []string{"cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01", "segment.bytes=1048576", "flush.messages=1"}, func(c *cluster) {
		c.produce(1, -1, keyedBatch("first", 1, record.BatchOptions{}))
		c.run(61 * time.Second) // until both have checkpointed a recovery point
		c.stop(2)
		c.change(keepLeader, 1)
		c.fence(2)
		c.publish()
		for _, key := range []string{"a", "b", "c", "a", "e", "c", "d"} {
			c.produce(1, -1, keyedBatch(key, 700_000, record.BatchOptions{}))
		}
		c.run(5 * time.Second)
		c.start(2)
		c.publish()
		c.run(200 * time.Millisecond)
		want := "start=0 0:0..0 0:2..2 0:4..4 0:5..5 0:6..6 0:7..7 hw=8"
		c.expectReplicas(want)
		for _, b := range c.members {
			c.kill(b.id)
		}
		// As if the kill had come before the cleaner's own checkpoint.
		c.must(c.member(1).disk.Remove("/data/" + string(logdir.CleanerOffsets)))
		for _, b := range c.members {
			c.start(b.id)
			c.expectLogged(b.id, 0, "recovery truncated")
		}
		c.publish()
		c.run(time.Second)
		c.expectReplicas(want)
	})
}

func TestRetentionAndCompactionRunOnFollowers(t *testing.T) {
	const mebibyte = 1 << 20
	for policy, settings := range map[string][]string{
		"compact": {"cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01"},
		"delete":  {"retention.bytes=1"},
	} {
		t.Run(policy, func(t *testing.T) {
			inRunningCluster(t, 2, append(settings, fmt.Sprint("segment.bytes=", mebibyte)), func(c *cluster) {
				for range 4 {
					c.produce(1, -1, keyedBatch("k", mebibyte*2/3, record.BatchOptions{}))
				}
				c.run(100 * time.Millisecond)
				c.stop(1) // the follower does it by itself
				c.run(5 * time.Second)
				c.expectReplicas(map[string]string{"compact": "start=0 0:2..2 0:3..3 hw=4", "delete": "start=3 0:3..3 hw=4"}[policy])
			})
		})
	}
}

func TestFollowerThrottleAndFetcherCountChangeWhileRunning(t *testing.T) {
	inRunningCluster(t, 2, []string{"follower.replication.throttled.replicas=0:2"}, func(c *cluster) {
		reconfigure := func(values map[string]string) {
			next, problems := c.config.With(config.Dynamic{Default: values})
			if len(problems) > 0 {
				t.Fatal(problems)
			}
			c.member(2).m.SetConfig(next)
		}
		c.stop(2)
		c.change(keepLeader, 1)
		c.fence(2)
		c.publish()
		for range 20 {
			c.produce(1, -1, keyedBatch("k", 1_000_000, record.BatchOptions{}))
		}
		c.commit(c.topic("b", 8)...)
		c.stop(1)
		c.start(2)
		reconfigure(map[string]string{"follower.replication.throttled.rate": "1000000"})
		c.start(1)
		c.publish()
		c.run(10 * time.Second)
		if end := c.snapshot(2).LogEnd(); end < 8 || end > 13 {
			t.Errorf("%d MB copied in 10 s at 1 MB/s", end)
		}
		reconfigure(map[string]string{"num.replica.fetchers": "2"})
		c.run(100 * time.Millisecond)
		if end, s := c.snapshot(2).LogEnd(), c.member(2).m.FetcherStats(); end != 20 || s.Fetchers != 2 {
			t.Errorf("log end %d, stats %+v", end, s)
		}
	})
}

package replica

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/isr"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// everySecond makes each periodic job of a log directory run once a second.
var everySecond = append([]string{
	"log.flush.offset.checkpoint.interval.ms=1000", "log.flush.start.offset.checkpoint.interval.ms=1000",
	"replica.high.watermark.checkpoint.interval.ms=1000", "producer.id.expiration.check.interval.ms=1000",
	"log.cleaner.backoff.ms=1000",
}, soon...)

// runJobs lets each job run ten times, and returns the visits by job and the renames of files.
func (n *node) runJobs() (visits []int64, renames int) {
	d := n.m.dirs[0]
	disk := n.disks["/data"].(*vfs.Mem)
	before := d.Visits()
	renamed := disk.Count(vfs.OpRename)
	for range 10 {
		time.Sleep(time.Second)
		synctest.Wait()
		n.m.OpenTransactions()
	}
	visits = d.Visits()
	for job := range visits {
		visits[job] -= before[job]
	}
	return visits, disk.Count(vfs.OpRename) - renamed
}

// A few more bytes in one of these types would cost every partition the next size class.
func TestTypesOfEveryPartitionKeepTheirSizeClass(t *testing.T) {
	for typ, limit := range map[reflect.Type]uintptr{reflect.TypeFor[Partition](): 288, reflect.TypeFor[role](): 48, reflect.TypeFor[isr.Leader](): 144} {
		if typ.Size() > limit {
			t.Errorf("%v has %d bytes, more than %d", typ, typ.Size(), limit)
		}
	}
}

func TestPeriodicJobsSkipIdlePartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const partitions = 70 // more than one word of bits
		n := newNode(t, oneDisk(), everySecond...).start()
		defer n.close()
		n.create("t", partitions, "cleanup.policy=compact,delete", "flush.ms=3600000")
		for p := range int32(partitions) {
			n.produce(-1, put{topic: "t", partition: p, records: keyValues("v", "k")}).must(t, 0)
		}
		if visits, _ := n.runJobs(); slices.Min(visits) < partitions {
			t.Errorf("visits by job after a write to each partition: %v", visits)
		}
		if visits, renames := n.runJobs(); slices.Max(visits) > 0 || renames > 0 {
			t.Errorf("idle: visits by job %v, %d files written", visits, renames)
		}
		n.produce(-1, put{topic: "t", partition: 66, records: keyValues("v", "k")}).must(t, 1)
		// The checkpoint of recovery points writes the log's indexes, which is a second change. The files are
		// the high watermarks and their batches.
		if visits, renames := n.runJobs(); slices.Min(visits) < 1 || slices.Max(visits) > 2 || renames != 2 {
			t.Errorf("after one write: visits by job %v, %d files written", visits, renames)
		}
		text := n.text("/data/replication-offset-checkpoint")
		if !strings.HasPrefix(text, fmt.Sprintf("0\n%d\nt 0 1\n", partitions)) || !strings.Contains(text, "\nt 65 1\nt 66 2\nt 67 1\n") {
			t.Errorf("high watermarks:\n%s", text)
		}
	})
}

func TestIdlePartitionsAreVisitedWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneDisk(), append([]string{"producer.id.expiration.ms=45000"}, everySecond...)...).start()
		defer n.close()
		n.create("t", 1, "flush.ms=25000", "retention.ms=65000")
		n.appended("t", batch(1, &record.Producer{ID: 7}))
		for i, want := range []string{"0 1 0", "0 1 0", "1 1 0", "1 1 0", "1 0 0", "1 0 0", "1 0 1"} {
			n.runJobs()
			p := n.m.Partition("t", 0)
			got := fmt.Sprint(p.flushedOffset(), len(n.m.DescribeProducers("t", 0).ActiveProducers), p.View().Log.LogStart())
			n.same(fmt.Sprintf("synced offset, producers and log start after %d0 s", i+1), got, want)
		}
	})
}

func TestIdleLogIsCompactedWhenItsLagHasPassed(t *testing.T) {
	for _, settings := range [][]string{{"min.compaction.lag.ms=25000"}, {"max.compaction.lag.ms=25000", "min.cleanable.dirty.ratio=1"}} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, oneDisk(), append([]string{"log.cleaner.dedupe.buffer.size=4194304"}, everySecond...)...).start()
			defer n.close()
			n.compacted("c", settings...)
			n.puts("c", "v", 7)
			for i, want := range []bool{false, false, true} {
				n.runJobs()
				if n.cleaned("c") != want {
					t.Errorf("%v: cleaned after %d0 s: %v", settings, i+1, !want)
				}
			}
		})
	}
}

func TestIdleLogKeepsItsDirtyRatioAndFollowsItsConfiguration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneDisk(), append([]string{"log.cleaner.dedupe.buffer.size=4194304"}, everySecond...)...).start()
		defer n.close()
		n.compacted("c", "min.cleanable.dirty.ratio=1")
		n.puts("c", "v", 7)
		n.runJobs()
		if visits, _ := n.runJobs(); slices.Max(visits) > 0 || n.settledStats().Cleaner.MaxDirtyRatio != 1 {
			t.Errorf("visits by job %v, %+v", visits, n.settledStats().Cleaner)
		}
		n.configureTopic("c", "min.cleanable.dirty.ratio", "0.5")
		n.runJobs()
		if !n.cleaned("c") || n.settledStats().Cleaner.MaxDirtyRatio != 0 {
			t.Errorf("with a lower ratio: %+v", n.settledStats().Cleaner)
		}
	})
}

func TestIdleOpenTransactionStaysListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneDisk(), everySecond...).start()
		defer n.close()
		n.create("t", 2)
		n.transact("t", 7, 0)
		for _, leader := range []kafka.BrokerID{self, kafka.NoBroker, self} {
			n.lead("t", 0, leader)
			n.runJobs()
			if open := n.m.OpenTransactions(); (len(open) == 1) != (leader == self) {
				t.Errorf("leader %d: %+v", leader, open)
			}
		}
	})
}

func TestCheckpointsOfIdlePartitionsStayComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/data/replication-offset-checkpoint"
		n := newNode(t, oneDisk(), everySecond...).start()
		defer n.close()
		n.create("a", 1)
		n.create("b", 1)
		n.runJobs()
		disk := n.disks["/data"].(*vfs.Mem)
		n.appended("b", batch(1, nil))
		disk.SetCapacity(disk.Used())
		n.runJobs()
		n.same("on a full disk", n.text(path), "0\n2\na 0 0\nb 0 0\n")
		disk.SetCapacity(1 << 30)
		n.runJobs()
		n.same("with space again", n.text(path), "0\n2\na 0 0\nb 0 1\n")
		n.remove("a")
		n.runJobs()
		n.same("after a deletion", n.text(path), "0\n1\nb 0 1\n")
		if err := disk.Remove(path); err != nil {
			t.Fatal(err)
		}
		n.runJobs()
		n.same("after the file was removed", n.text(path), "0\n1\nb 0 1\n")
	})
}

package replica

import (
	"errors"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// TestNewReplicasWaitForSpace: topics that are made on a full disk are served as soon
// as there is space. One that is deleted before leaves nothing, and another of its
// name is not mistaken for it.
func TestNewReplicasWaitForSpace(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpMkdir, vfs.OpCreate, vfs.OpWrite, vfs.OpRename} {
		synctest.Test(t, func(t *testing.T) {
			disk := vfs.NewMem(nil)
			n := newNode(t, map[string]vfs.FS{"/data": disk})
			n.start()
			disk.Inject(func(op vfs.Op) vfs.Fault {
				if op.Kind == kind {
					return vfs.Fault{Err: syscall.ENOSPC, Written: op.Bytes / 2}
				}
				return vfs.Fault{}
			})
			n.create("a", 2)
			n.create("gone", 1)
			time.Sleep(5 * time.Second)
			if code := n.produce(AcksAll, put{"a", 1, batch(1, nil)}).code(0); code != kafka.ErrNotLeaderOrFollower {
				t.Errorf("%s: a producer to a replica without a log is told %v", kind, code)
			}
			n.remove("gone")
			if got := n.folders("/data"); strings.Contains(strings.ReplaceAll(got, "-delete", ""), "gone-0 ") {
				t.Errorf("%s: folders %s", kind, got)
			}
			other := topicRecords("gone", 1)
			other[0].(*metarec.TopicRecord).TopicID[14] = 9
			other[1].(*metarec.PartitionRecord).TopicID[14] = 9
			n.replay(other...)
			time.Sleep(5 * time.Second)
			disk.Inject(nil)
			time.Sleep(5 * time.Second)
			synctest.Wait()
			for _, topic := range []string{"a", "gone"} {
				n.produce(AcksAll, put{topic, 0, batch(3, nil)}).must(t, 0)
			}
			if !n.m.Dirs()[0].Online() {
				t.Errorf("%s: offline\n%s", kind, n.logs)
			}
			n.close()
			again := n.again()
			again.start()
			defer again.close()
			for _, topic := range []string{"a", "gone"} {
				again.same("end", again.listOffset(topic, kafka.TimestampLatest), "NONE 3 epoch 0")
			}
		})
	}
}

// TestRecoveryWaitsForSpace: a node that was killed is started on a full disk. Logs
// that can be opened without space are served, the others once there is some.
func TestRecoveryWaitsForSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := newNode(t, map[string]vfs.FS{"/data": disk})
		n.create("a", 1, "index.interval.bytes=1", "flush.messages=1")
		n.create("empty", 1)
		n.start()
		for i := range 10 {
			n.produce(AcksAll, put{"a", 0, batch(1, nil)}).must(t, int64(i))
		}
		time.Sleep(2 * time.Minute) // for the checkpoint of the recovery point
		after := disk.CrashTorn(1)
		n.close()
		// Synced bytes that recovery cuts off must be kept, which takes space.
		segment, err := after.Open("/data/a-0/00000000000000000000.log", vfs.ReadWrite)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(segment.Truncate(int64(10*len(batch(1, nil))-1)), segment.Close()); err != nil {
			t.Fatal(err)
		}
		n.disks["/data"] = after
		again := n.again()
		after.Inject(func(op vfs.Op) vfs.Fault {
			if strings.Contains(op.Path, "/a-0/") && (op.Kind == vfs.OpWrite || op.Kind == vfs.OpCreate) {
				return vfs.Fault{Err: syscall.ENOSPC}
			}
			return vfs.Fault{}
		})
		again.start()
		again.produce(AcksAll, put{"empty", 0, batch(1, nil)}).must(t, 0)
		time.Sleep(time.Minute)
		if p := again.m.Progress(); p.LogsOpen != 1 || !again.m.Dirs()[0].Online() {
			t.Errorf("%d logs are open\n%s", p.LogsOpen, again.logs)
		}
		after.Inject(nil)
		time.Sleep(5 * time.Second)
		if p := again.m.Progress(); p.LogsOpen != 2 {
			t.Errorf("%d logs are open\n%s", p.LogsOpen, again.logs)
		}
		if got := again.listOffset("a", kafka.TimestampLatest); !strings.HasPrefix(got, "NONE") {
			t.Error(got)
		}
		again.close()
	})
}

// TestLeadingOnAFullDisk: a new leader epoch begins without space, and is remembered
// all the same, be the stop clean or not.
func TestLeadingOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := newNode(t, map[string]vfs.FS{"/data": disk})
		n.create("a", 1)
		n.start()
		n.produce(AcksAll, put{"a", 0, batch(2, nil)}).must(t, 0)
		disk.SetCapacity(disk.Used())
		n.lead("a", 0, self)
		n.same("end", n.listOffset("a", kafka.TimestampLatest), "NONE 2 epoch 1")
		if code := n.produce(AcksAll, put{"a", 0, batch(1, nil)}).code(0); code != kafka.ErrKafkaStorageError {
			t.Errorf("a producer is told %v", code)
		}
		disk.SetCapacity(0)
		n.produce(AcksAll, put{"a", 0, batch(1, nil)}).must(t, 2)
		n.close()
		again := n.again()
		again.start()
		defer again.close()
		again.same("end", again.listOffset("a", kafka.TimestampLatest), "NONE 3 epoch 1")
	})
}

// TestStoppingOnAFullDisk: a stop that finds no space is no failure of the disk. It
// leaves no mark, and the next start recovers everything.
func TestStoppingOnAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := newNode(t, map[string]vfs.FS{"/data": disk})
		n.create("a", 2, "index.interval.bytes=1")
		n.start()
		for i := range 20 {
			n.produce(AcksAll, put{"a", 0, batch(1, nil)}).must(t, int64(i))
		}
		disk.SetCapacity(disk.Used() + 10)
		n.close()
		if logs := n.logs.String(); strings.Contains(logs, "level=ERROR") || strings.Count(logs, "level=WARN") != 1 || !strings.Contains(logs, "a log directory is full and cannot be marked as cleanly shut down") {
			t.Errorf("logged:\n%s", logs)
		}
		if n.fatal != nil {
			t.Error(n.fatal)
		}
		disk.SetCapacity(0)
		again := n.again()
		again.start()
		defer again.close()
		again.expectWhole(0, "a", 0, 20)
	})
}

// A restart on a disk that has filled up must not count as a crash, or the broker leaves the ELR. The
// space that one stop has released must be there for the next one too.
func TestStopsAreCleanOnADiskThatHasFilledUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const capacity = 16 << 20
		disk := vfs.NewMem(nil)
		disk.SetCapacity(capacity)
		n := newNode(t, map[string]vfs.FS{"/data": disk})
		n.create("a", 2, "index.interval.bytes=1")
		n.start()
		time.Sleep(time.Minute)
		if used := disk.Used(); used >= capacity/100 {
			t.Errorf("a node on an empty disk takes %d bytes", used)
		}
		other, err := disk.Open("/other", vfs.Create)
		expect(t, "error of open", err, nil)
		taken := int64(0)
		take := func(bytes int64) {
			taken += bytes
			expect(t, "error of the allocation", other.Preallocate(0, taken), nil)
		}
		for range 19 {
			take(capacity / 20)
			time.Sleep(time.Second)
		}
		for round := range int64(3) {
			n.produce(AcksAll, put{topic: "a", records: batch(1, nil)}).must(t, round)
			take(capacity - disk.Used())
			n.close()
			n = n.again().start()
			expect(t, "previous epoch", n.m.PreviousEpoch(), 5)
		}
		n.expectWhole(0, "a", 0, 3)
		n.close()
		expect(t, "error of close", other.Close(), nil)
	})
}

package replica

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// tieredMoveNode is a running jbodNode with a tiered a-0 in /data. Its six segments have two
// offsets, a leader epoch and a producer each. The log starts at 1, and the local log at 4.
func tieredMoveNode(t *testing.T, disk vfs.FS, store *checkpointStore) *node {
	n := jbodNode(t, disk)
	n.remote = store.remote()
	n.create("a", 1, remoteStorageOn, "flush.messages=1")
	n.start()
	n.confirmDirectories()
	time.Sleep(10 * time.Millisecond)
	for i := range 6 {
		n.produce(AcksAll, put{topic: "a", records: batch(2, &record.Producer{ID: kafka.ProducerID(i)})}).must(t, int64(2*i))
		store.upload(t, n.m.Partition("a", 0))
		n.lead("a", 0, self)
	}
	deleteLocally(t, n.m.Partition("a", 0), 4)
	n.deleteRecords("a", 0, 1)
	return n
}

// expectMovedLog checks the log of tieredMoveNode, apart from epochs without records.
func (n *node) expectMovedLog(localStart kafka.Offset) {
	n.t.Helper()
	want := fmt.Sprintf("1/%d/12 [{0 1} {1 2} {2 4} {3 6} {4 8} {5 10}", localStart)
	if got := showTiered(n.snapshot()); !strings.HasPrefix(got, want) || strings.Contains(n.settledLog(), "level=ERROR") {
		n.t.Fatalf("%s is %s, want %s\n%s", n.layout(), got, want, n.logs)
	}
	n.equal("producers", fmt.Sprint(len(n.m.DescribeProducers("a", 0).ActiveProducers)), "6")
}

// KAFKA-16711: uploads stop after a move.
func TestMoveKeepsWhatALogKnowsOfItsRemoteRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &checkpointStore{}
		n := tieredMoveNode(t, vfs.NewMem(nil), store)
		defer n.close()
		n.throttleMoves("10")
		n.moveTo("/data2")
		if end := n.m.moves.All()[0].Copied().LogEnd(); end < 4 || end >= 10 {
			t.Fatalf("the copy ends at %d", end)
		}
		deleteLocally(t, n.m.Partition("a", 0), 10)
		p := n.m.Partition("a", 0)
		announced := ""
		store.change(func() { store.hosted = func() { announced = p.role.Load().dir.Path() } })
		n.throttleMoves("1000000")
		n.finishMove()
		n.equal("layout", n.layout(), "/data2/a-0")
		n.expectMovedLog(10)
		store.change(func() { expect(t, "the directory of the log that was announced last", announced, "/data2") })
	})
}

func TestPowerCutAtEveryStepOfATieredMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &checkpointStore{}
		disk := &crashFS{Mem: vfs.NewMem(nil)}
		n := tieredMoveNode(t, disk, store)
		var cuts []*node
		picture := func() {
			left := disk.CrashTorn(uint64(len(cuts)))
			cuts = append(cuts, &node{disks: map[string]vfs.FS{"/data": left, "/data2": left}, img: n.m.image.Load()})
		}
		disk.each(picture)
		n.moveTo("/data2")
		n.finishMove()
		disk.each(nil)
		picture()
		n.close()
		for _, cut := range cuts {
			r := newNode(t, cut.disks)
			r.remote = store.remote()
			r.img = cut.img
			r.start()
			r.finishMove()
			r.expectMovedLog(4)
			r.close()
		}
	})
}

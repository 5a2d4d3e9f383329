package replica

import (
	"bytes"
	"testing"
	"testing/synctest"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// batchesSource serves the batches of another replica, and calls fetching first.
type batchesSource struct {
	batches  []byte
	fetching func()
}

func (batchesSource) InSync() bool { return true }

func (s batchesSource) Fetch(from kafka.Offset) ([]byte, error) {
	s.fetching()
	for rest := s.batches; ; {
		h, err := record.ParseHeader(rest)
		if err != nil || h.LastOffset() >= from {
			return rest, err
		}
		rest = rest[h.Size:]
	}
}

// The source has dropped a key and its tombstone. A move that begins during the copy counts as
// a truncation, and has the key already.
func TestReplacedCompactedLogIsDirtyAndMovesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := jbodNode(t, vfs.NewMem(nil), "log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=4194304")
		n.compacted("a")
		n.start()
		defer n.close()
		n.confirmDirectories()
		first := keyValues("old", "deleted")
		n.produce(AcksAll, put{topic: "a", partition: 0, records: first}).must(t, 0)
		n.puts("a", "xxxxxxxxxxxxxxxxxxxxxxxx", 10)
		n.await("compacted", func() bool { return n.cleaned("a") })

		p := n.m.Partition("a", 0)
		role := p.role.Load()
		if err := n.m.repairs.ReplaceCompacted(repairPartition{m: n.m, p: p}, batchesSource{batches: n.content()[len(first):], fetching: func() { n.moveTo("/data2") }}); err != nil {
			t.Fatal(err)
		}
		if cleaned, _ := role.dir.CleanedOffset(partitionA); cleaned != 0 {
			t.Errorf("the copy counts as cleaned up to offset %d", cleaned)
		}
		n.finishMove()
		n.equal("afterwards", n.layout(), "/data2/a-0")
		if bytes.Contains(n.content(), []byte("deleted")) {
			t.Error("the move has brought the key back")
		}
	})
}

// With the damaged epoch in its history, the leader would tell followers to truncate that batch.
func TestLeaderDropsAnEpochThatOnlyADamagedLastBatchHas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := vfs.NewMem(nil)
		n := newNode(t, map[string]vfs.FS{"/data": disk}).start()
		n.create("a", 1, "flush.messages=1")
		one := batch(1, nil)
		n.produce(AcksAll, put{"a", 0, batch(1, nil)}).must(t, 0)
		n.produce(AcksAll, put{topic: "a", partition: 0, records: one}).must(t, 1)
		after := disk.Crash()
		n.close()
		f, err := after.Open("/data/a-0/00000000000000000000.log", vfs.ReadWrite)
		if err == nil {
			_, err = f.WriteAt([]byte{1}, int64(len(one))+14)
		}
		if err != nil || f.Close() != nil {
			t.Fatal(err)
		}
		next := newNode(t, map[string]vfs.FS{"/data": after})
		next.img = n.img
		next.unregistered.Store(true)
		defer next.start().close()
		log := next.m.Partition("a", 0).role.Load().log
		if got := log.Snapshot().LatestEpoch(); got != 256 {
			t.Errorf("metadata that may be old has changed the latest epoch to %d", got)
		}
		next.unregistered.Store(false)
		next.lead("a", 0, self)
		if epoch, end := log.Snapshot().EndOffsetForEpoch(0); epoch != 0 || end != 2 {
			t.Errorf("epoch %d ends at %d", epoch, end)
		}
	})
}

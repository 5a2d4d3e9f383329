package replica

import (
	"bytes"
	"testing"
	"testing/synctest"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kafka"
	"barnabas/internal/record"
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
		n.produce(AcksAll, put{"a", 0, first}).must(t, 0)
		n.puts("a", "xxxxxxxxxxxxxxxxxxxxxxxx", 10)
		n.eventually("compacted", func() bool { return n.cleaned("a") })

		p := n.m.Partition("a", 0)
		role := p.role.Load()
		r := &repair{repairJob: &repairJob{p: p}, m: n.m, replica: storedReplica{p, role.dir}, log: role.log}
		if err := r.replaceCompacted(batchesSource{n.content()[len(first):], func() { n.moveTo("/data2") }}); err != nil {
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

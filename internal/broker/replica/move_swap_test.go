package replica

import (
	"sync"
	"testing"
	"testing/synctest"

	"barnabas/internal/base/vfs"
	"barnabas/internal/broker/replica/move"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
)

// busyPartition does something when its move has caught up, just before the move takes the append lock.
type busyPartition struct {
	movePartition
	beforeSwap func()
}

func (b *busyPartition) Swap(target *logmanager.Dir, promote func(move.Role) (*commitlog.Log, error), commit func(move.Role)) (bool, error) {
	b.beforeSwap()
	return b.movePartition.Swap(target, promote, commit)
}

// The larger burst is more than a move copies under the lock.
func TestMoveKeepsABurstThatArrivesJustBeforeTheSwap(t *testing.T) {
	for _, batches := range []int{2, 10} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t, map[string]vfs.FS{"/data": vfs.NewMem(nil), "/data2": vfs.NewMem(nil)})
			n.create("a", 1)
			defer n.start().close()
			burst := sync.OnceFunc(func() {
				for range batches {
					n.produce(AcksAll, put{topic: "a", records: keyedBatch("k", 700_000, record.BatchOptions{})})
				}
			})
			n.m.moves.Resume(&busyPartition{m: n.m, p: n.m.Partition("a", 0), beforeSwap: burst}, n.m.Dirs()[1].Dir)
			n.finishMove()
			expect(t, "layout", n.layout(), "/data2/a-0")
			expect(t, "log end", int(n.snapshot().LogEnd()), batches)
		})
	}
}

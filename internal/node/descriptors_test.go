package node

import (
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"barnabas/internal/base/vfs"
)

// The first attempt of every call that needs a descriptor fails: formatting, the metadata log and
// its snapshots, quorum-state, segments, indexes, rolls, checkpoints and directory syncs.
func TestLackOfDescriptorsIsNoDiskFailure(t *testing.T) {
	t.Parallel()
	disk := vfs.NewMem(nil)
	refused := map[vfs.Op]bool{}
	disk.Inject(func(op vfs.Op) vfs.Fault {
		switch op.Kind {
		case vfs.OpOpen, vfs.OpCreate, vfs.OpReadDir, vfs.OpSyncDir:
			refused[op] = !refused[op]
			if refused[op] {
				return vfs.Fault{Err: []error{syscall.EMFILE, syscall.ENFILE}[len(op.Path)%2]}
			}
		}
		return vfs.Fault{}
	})
	for run := range 2 {
		o, log := options(t, "/one,/two", "log.roll.ms=1", "log.flush.interval.messages=1", "metadata.log.max.record.bytes.between.snapshots=1")
		o.NewFS = func() vfs.FS { return disk }
		f := launch(t, o, log)
		f.awaitServing()
		if run == 0 {
			f.create("t", 4, nil)
		}
		f.produce("t", run*20, 20)
		f.consume("t", (run+1)*20)
		f.stop()
		if strings.Contains(log.String(), "level=ERROR") {
			t.Fatal("the node logged an error")
		}
	}
}

// countingFS notes whether more than limit files were ever open at once.
type countingFS struct {
	vfs.FS
	limit int64
	open  atomic.Int64
	over  atomic.Bool
}

type countedFile struct {
	vfs.File
	closed func()
}

func (c *countingFS) Open(path string, mode vfs.Mode) (vfs.File, error) {
	f, err := c.FS.Open(path, mode)
	if err != nil {
		return nil, err
	}
	if c.open.Add(1) > c.limit {
		c.over.Store(true)
	}
	return countedFile{File: f, closed: sync.OnceFunc(func() { c.open.Add(-1) })}, nil
}

func (f countedFile) Close() error {
	f.closed()
	return f.File.Close()
}

func TestFetchOfManyPartitionsStaysWithinTheDescriptors(t *testing.T) {
	t.Parallel()
	const limit, partitions = 512, 600
	b := divideDescriptors(limit)
	disk := &countingFS{FS: vfs.NewMem(nil), limit: int64(limit - b.connections)}
	o, log := options(t, "/one")
	o.NewFS = func() vfs.FS { return disk }
	o.Descriptors = limit
	f := launch(t, o, log)
	f.awaitServing()
	f.create("t", partitions, nil)
	f.produce("t", 0, partitions)
	f.consume("t", partitions)
	if disk.over.Load() {
		t.Errorf("more than %d files were open", disk.limit)
	}
}

func TestDescriptorBudgetFitsTheLimit(t *testing.T) {
	for _, limit := range []int{64, 256, 1024, 4096, 65536, 1 << 20} {
		b := divideDescriptors(limit)
		if sum := b.cached + b.lent + b.admin + b.connections; sum > limit-min(limit/8, 96) || b.connections < limit/3 {
			t.Errorf("limit %d: %+v", limit, b)
		}
	}
}

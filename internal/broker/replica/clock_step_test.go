package replica

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/clock/clocktest"
	"barnabas/internal/base/testwait"
)

// steppable returns by how much the node's wall clock is ahead, for the test to set.
func (n *node) steppable() *atomic.Int64 {
	var step atomic.Int64
	n.now = func() time.Time { return clocktest.Now(time.Duration(step.Load())) }
	return &step
}

func TestTimedFlushIgnoresStepsOfTheWallClock(t *testing.T) {
	n := newNode(t, oneDisk(), "log.flush.scheduler.interval.ms=5")
	step := n.steppable()
	defer n.start().close()
	step.Store(int64(-10 * time.Minute))
	n.create("t", 1, "flush.ms=100")
	n.appended("t", batch(1, nil))
	testwait.Until(t, "the flush", func() bool { return n.m.Partition("t", 0).flushedOffset() == 1 })
}

func TestCompactionIgnoresStepsOfTheWallClock(t *testing.T) {
	n := newNode(t, oneDisk(), cleanerSettings...)
	step := n.steppable()
	n.compacted("c")
	n.compacted("young", "min.compaction.lag.ms=86400000")
	defer n.start().close()
	n.puts("young", "xxxxxxxxxxxxxxxxxxxxxxxx", 6)
	n.appended("c", keyValues("", "deleted"))
	for range 2 {
		n.puts("c", "xxxxxxxxxxxxxxxxxxxxxxxx", 6)
		n.await("compacted", func() bool { return n.cleaned("c") })
		step.Store(int64(240 * time.Hour))
	}
	if got := n.fetch(fetchOptions{}, from{topic: "c"}).show(); !strings.Contains(got, "[0..0") {
		t.Errorf("the tombstone is gone: %s", got)
	}
	if got := n.fetch(fetchOptions{}, from{topic: "young"}).show(); !strings.Contains(got, "[0..1") {
		t.Errorf("young records are compacted: %s", got)
	}
}

package logmanager

import (
	"sync"

	"barnabas/internal/base/vfs"
	"barnabas/internal/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// keep does something of a stop for a directory that works, and takes it out of
// service if that fails. Where there is no space for it the directory gets no mark.
func (d *Dir) keep(doing string, do func() error) {
	if !d.Online() {
		return
	}
	err := do()
	if vfs.IsFull(err) {
		if !d.unkept.Swap(true) {
			d.log.Warn("a log directory is full and cannot be marked as cleanly shut down; the next start recovers it", "dir", d.path, "while", doing, "error", err)
		}
	} else if err != nil {
		d.Fail(doing, kafka.TopicPartition{}, err)
	}
}

// PutBackMark leaves a directory that was never used as it was found.
func (d *Dir) PutBackMark() {
	if d.clean.Clean {
		d.keep("mark a clean shutdown", func() error { return logdir.WriteCleanShutdown(d.fs, d.path, d.clean.BrokerEpoch) })
	}
}

// closesAtOnce is how many logs of a directory are closed at once, at least.
const closesAtOnce = 32

// Close closes the directory's logs, a few at once, and writes the checkpoints and the
// mark of a clean shutdown. Background has returned.
func (d *Dir) Close(epoch kafka.BrokerEpoch) {
	d.highMoved.Store(true)
	d.keep("checkpoint high watermarks", d.checkpointHighWatermarks)
	d.keep("checkpoint cleaner offsets", d.checkpointCleaned)
	d.checkpointMu.Lock()
	d.files.beginCollecting()
	d.logsClosed = true
	d.checkpointMu.Unlock()
	partitions := d.List()
	queue := make(chan Replica, len(partitions))
	for _, p := range partitions {
		queue <- p
	}
	close(queue)
	points := newOffsets()
	closeQueued := func() {
		for p := range queue {
			d.closeLog(p, points)
		}
	}
	var workers sync.WaitGroup
	for range max(closesAtOnce, d.config().Logs.RecoveryThreadsPerDataDir) {
		if d.opts.Sequential {
			closeQueued()
		} else {
			workers.Go(closeQueued)
		}
	}
	workers.Wait()
	d.keep("checkpoint recovery points", func() error { return d.writeCheckpoint(logdir.RecoveryPoints, points.recovery) })
	d.keep("checkpoint log starts", func() error { return d.writeCheckpoint(logdir.LogStartOffsets, points.logStart) })
	if d.allOpened() && !d.unkept.Load() {
		d.keep("mark a clean shutdown", func() error { return logdir.WriteCleanShutdown(d.fs, d.path, epoch) })
	}
}

// offsets are what closed logs leave for the checkpoints.
type offsets struct {
	mu                 sync.Mutex
	recovery, logStart map[kafka.TopicPartition]kafka.Offset // guarded by mu
}

func newOffsets() *offsets {
	return &offsets{recovery: map[kafka.TopicPartition]kafka.Offset{}, logStart: map[kafka.TopicPartition]kafka.Offset{}}
}

func (d *Dir) closeLog(p Replica, points *offsets) {
	log, flushed := p.Stop()
	if log == nil {
		return
	}
	tp := p.TopicPartition()
	snap := log.Snapshot()
	d.keep("close "+tp.String(), log.Close)
	if !d.Online() {
		return
	}
	recovery := snap.LogEnd()
	if log.Err() != commitlog.ErrClosed {
		recovery = flushed // there was no space to close it
	}
	points.mu.Lock()
	defer points.mu.Unlock()
	points.recovery[tp] = recovery
	if start, ok := CheckpointedStart(snap); ok {
		points.logStart[tp] = start
	}
}

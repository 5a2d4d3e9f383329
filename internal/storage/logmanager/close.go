package logmanager

import (
	"errors"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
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
	} else if errors.Is(err, commitlog.ErrRemoved) {
		d.unkept.Store(true)
		d.log.Error("a file of a log was removed; the next start recovers the directory", "dir", d.path, "while", doing, "error", err)
	} else if err != nil {
		d.Fail(doing, kafka.TopicPartition{}, err)
	}
}

// PutBackMark leaves a directory that was never used as it was found.
func (d *Dir) PutBackMark() {
	if d.clean.Clean {
		d.keep("release the stop reserve", d.releaseStopReserve)
		d.keep("mark a clean shutdown", func() error { return logdir.WriteCleanShutdown(d.fs, d.path, d.clean.BrokerEpoch) })
	}
}

// closesAtOnce is how many logs of a directory are closed at once, at least.
const closesAtOnce = 32

// Close closes the directory's logs, a few at once, and writes the checkpoints and the
// mark of a clean shutdown. Background has returned.
func (d *Dir) Close(epoch kafka.BrokerEpoch) {
	d.keep("release the stop reserve", d.releaseStopReserve)
	d.keep("checkpoint high watermarks", d.checkpointHighWatermarks)
	d.keep("checkpoint cleaner offsets", d.checkpointCleaned)
	d.checkpointMu.Lock()
	d.files.beginCollecting()
	d.logsClosed = true
	d.checkpointMu.Unlock()
	logs := d.closeLogs()
	recovery, logStart := d.closedOffsets(logs)
	scope := replaceAll
	if !d.allOpened() {
		scope = keepOthers // the next start needs the entries of the logs that were never opened
	}
	d.keep("checkpoint last batches", func() error { return d.writeClosed(epoch) })
	d.keep("checkpoint recovery points", func() error { return d.files.writeCollected(logdir.RecoveryPoints, recovery, scope) })
	d.keep("checkpoint log starts", func() error { return d.files.writeCollected(logdir.LogStartOffsets, logStart, scope) })
	if d.allOpened() && !d.unkept.Load() {
		d.keep("checkpoint summaries", func() error { return d.writeSummaries(logs) })
		d.keep("mark a clean shutdown", func() error { return logdir.WriteCleanShutdown(d.fs, d.path, epoch) })
	}
}

// stoppedLog is the log of a replica that no longer serves.
type stoppedLog struct {
	id      kafka.TopicIDPartition
	log     *commitlog.Log
	flushed kafka.Offset // below it the log was synced before it was closed
}

// closeLogs closes all logs and returns them.
func (d *Dir) closeLogs() (logs []stoppedLog) {
	changed := 0
	for _, p := range d.List() {
		if log, flushed := p.Stop(); log != nil {
			d.noteClosed(p.ID(), log.Snapshot())
			logs = append(logs, stoppedLog{id: p.ID(), log: log, flushed: flushed})
			if log.NeedsClose() {
				changed++
			}
		}
	}
	forEach := func(do func(*commitlog.Log) error) {
		d.each(len(logs), max(closesAtOnce, d.config().Logs.RecoveryThreadsPerDataDir), func(i int) {
			d.keep("close "+logs[i].id.TopicPartition().String(), func() error { return do(logs[i].log) })
		})
	}
	var writeBackErr error
	err := d.inSteps(changed, func(volume vfs.Volume, step int) bool {
		early := writeBack{volume: volume, inline: d.opts.Sequential}
		forEach(func(l *commitlog.Log) error {
			if step < commitlog.SyncSteps-1 && l.NeedsClose() {
				defer early.countLog()
			}
			return l.StepClose(volume, step)
		})
		writeBackErr = early.wait()
		return writeBackErr == nil && d.Online()
	})
	if errors.Is(err, vfs.ErrUnsupported) {
		forEach((*commitlog.Log).Close)
	} else {
		d.keep("sync the volume", func() error { return errors.Join(writeBackErr, err) })
	}
	return logs
}

// closedOffsets returns what logs leave for the checkpoints. It abandons those that could not be closed.
func (d *Dir) closedOffsets(logs []stoppedLog) (recovery, logStart logdir.Entries) {
	recovery = make(logdir.Entries, 0, len(logs))
	for _, l := range logs {
		tp := l.id.TopicPartition()
		snap := l.log.Snapshot()
		synced := snap.LogEnd()
		if l.log.Err() != commitlog.ErrClosed {
			// There was no space to close it, so its epoch file may be as the last checkpoint left it.
			synced = min(l.flushed, d.files.offset(logdir.RecoveryPoints, tp))
			l.log.Abandon()
		}
		recovery = append(recovery, logdir.Entry{Partition: tp, Offset: synced})
		if start, ok := CheckpointedStart(snap); ok {
			logStart = append(logStart, logdir.Entry{Partition: tp, Offset: start})
		}
	}
	return recovery, logStart
}

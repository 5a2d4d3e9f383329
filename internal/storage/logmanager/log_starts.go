package logmanager

import (
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// KeepLogStarts calls done when the log starts of all logs, as they are now, are
// on disk, or with the error that took the directory out of service. One write is
// under way; all who come meanwhile share the next one.
func (d *Dir) KeepLogStarts(done func(error)) {
	d.mu.Lock()
	d.startWaits = append(d.startWaits, done)
	begin := !d.keepingStarts
	d.keepingStarts = true
	d.mu.Unlock()
	if begin {
		d.opts.Go(d.writeLogStarts)
	}
}

// StoredLogStart returns the log start that the checkpoint has for a partition, or 0. After
// KeepLogStarts it is behind only if the disk is full.
func (d *Dir) StoredLogStart(tp kafka.TopicPartition) kafka.Offset {
	return d.files.offset(logdir.LogStartOffsets, tp)
}

// writeLogStarts writes a directory's log starts as long as somebody waits for it.
func (d *Dir) writeLogStarts() {
	for {
		d.mu.Lock()
		waits := d.startWaits
		d.startWaits = nil
		d.keepingStarts = len(waits) > 0
		d.mu.Unlock()
		if len(waits) == 0 {
			return
		}
		err := d.checkpointLogStarts()
		switch {
		case vfs.IsFull(err):
			d.log.Warn("the disk is full: log starts that were raised are not written yet, and a crash would undo them", "dir", d.path)
			err = nil
		case err != nil:
			d.Fail("checkpoint log starts", kafka.TopicPartition{}, err)
		}
		for _, done := range waits {
			done(err)
		}
	}
}

package logmanager

import (
	"time"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// flushCheck is how often flush.ms is looked at unless
// log.flush.scheduler.interval.ms says otherwise.
const flushCheck = time.Second

// deleteCheck is how often folders and files are looked for whose delay is over.
const deleteCheck = time.Second

// chore is a piece of background work in a log directory. An error is one of the
// disk.
type chore struct {
	name  string
	every time.Duration
	do    func(now time.Time) error
	// first is when it is done for the first time, of retention alone; 0 means after
	// every.
	first time.Duration
	next  time.Time
}

// newChores are the directory's background work.
func (d *Dir) newChores(c *config.Broker) []chore {
	flush := c.Logs.FlushSchedulerInterval
	if flush == config.Forever {
		flush = flushCheck
	}
	return []chore{
		{name: "checkpoint recovery points", every: c.Logs.RecoveryPointInterval, do: func(time.Time) error { return d.checkpointRecovery() }},
		{name: "checkpoint log starts", every: c.Logs.StartOffsetCheckpointInterval, do: func(time.Time) error { return d.checkpointLogStarts() }},
		{name: "checkpoint high watermarks", every: c.Replication.HighWatermarkCheckpointInterval, do: func(time.Time) error { return d.checkpointHighWatermarks() }},
		{name: "flush by time", every: flush, do: func(now time.Time) error { d.flushDue(now); return nil }},
		{name: "delete old segments", every: c.Logs.RetentionCheckInterval, first: max(c.Logs.InitialTaskDelay, time.Millisecond), do: d.retain},
		{name: "remove deleted files", every: deleteCheck, do: d.removeDue},
		{name: "checkpoint cleaner offsets", every: deleteCheck, do: func(time.Time) error { return d.checkpointCleaned() }},
		{name: "open logs that had no space", every: deleteCheck, do: func(time.Time) error { return d.openWaiting() }},
		{name: "look for free space", every: time.Second, do: d.opts.EverySecond},
		{name: "expire producers", every: c.Producers.IDExpirationCheckInterval, do: func(now time.Time) error { d.expireProducers(now); return nil }},
	}
}

// Background does the chores until the node stops or the directory fails.
func (d *Dir) Background() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for d.Online() {
		timer.Reset(d.RunChores(d.now()).Sub(d.now()))
		select {
		case <-d.opts.Stop:
			return
		case <-timer.C:
		}
	}
}

// RunChores does the chores that are due and returns when the next one is. It is one step
// of Background, for an owner that drives the clock itself; calls must not overlap.
func (d *Dir) RunChores(now time.Time) (wake time.Time) {
	if d.chores == nil {
		d.chores = d.newChores(d.config())
		for i := range d.chores {
			c := &d.chores[i]
			if c.next = now.Add(c.every); c.first > 0 {
				c.next = now.Add(c.first)
				d.nextCheck.Store(c.next.UnixMilli())
			}
		}
	}
	wake = now.Add(time.Hour)
	for i := 0; i < len(d.chores) && d.Online(); i++ {
		c := &d.chores[i]
		if !c.next.After(now) {
			if err := c.do(now); vfs.IsFull(err) {
				d.Full(c.name, kafka.TopicPartition{}, err)
			} else if err != nil {
				d.Fail(c.name, kafka.TopicPartition{}, err)
			}
			c.next = now.Add(max(c.every, time.Millisecond))
		}
		if c.next.Before(wake) {
			wake = c.next
		}
	}
	return wake
}

// checkpointRecovery writes what the logs keep in memory beside their bytes, and
// then how far each is synced.
func (d *Dir) checkpointRecovery() error {
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	d.files.beginCollecting()
	offsets := make(offsetMap, d.Count())
	for _, p := range d.List() {
		synced, ok, err := p.CheckpointLog()
		if err != nil {
			return err
		}
		if ok {
			offsets[p.TopicPartition()] = synced
		}
	}
	return d.writeCheckpoint(logdir.RecoveryPoints, offsets)
}

// CheckpointSynced makes sure that the recovery point checkpoint of a replica covers the
// synced offsets below upTo. Compaction calls it first, because recovery takes a gap
// between segments above the checkpoint for a loss (LogOptions.Replicated).
func (d *Dir) CheckpointSynced(p Replica, upTo kafka.Offset) error {
	if d.files.offset(logdir.RecoveryPoints, p.TopicPartition()) >= upTo {
		return nil
	}
	return d.checkpointRecovery()
}

// checkpointLogStarts writes the log starts that are above the first segment's
// base offset; the others are found in the folders. Starts of removals that may
// be undone by a power cut are written too.
func (d *Dir) checkpointLogStarts() error {
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	d.files.beginCollecting()
	if d.logsClosed {
		return nil
	}
	offsets := map[kafka.TopicPartition]kafka.Offset{}
	for _, p := range d.List() {
		if log, _ := p.Log(); log != nil {
			start, ok := CheckpointedStart(log.Snapshot())
			if due := d.state(p).startDue; due > 0 && due >= start {
				start, ok = due, true
			}
			if ok {
				offsets[p.TopicPartition()] = start
			}
		}
	}
	return d.writeCheckpoint(logdir.LogStartOffsets, offsets)
}

// CheckpointedStart gives the log start if the folder does not tell it.
func CheckpointedStart(snap *commitlog.Snapshot) (kafka.Offset, bool) {
	start := snap.LogStart()
	return start, start > 0 && snap.SegmentBase(start-1) != kafka.NoOffset
}

// HighWatermarkMoved makes the next checkpoint of high watermarks write its file.
func (d *Dir) HighWatermarkMoved() {
	if !d.highMoved.Load() {
		d.highMoved.Store(true)
	}
}

// checkpointHighWatermarks writes the high watermarks if one has moved.
func (d *Dir) checkpointHighWatermarks() error {
	if !d.highMoved.Swap(false) {
		return nil
	}
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	d.files.beginCollecting()
	offsets := make(offsetMap, d.Count())
	for _, p := range d.List() {
		if log, _ := p.Log(); log != nil {
			offsets[p.TopicPartition()] = log.Snapshot().HighWatermark()
		}
	}
	err := d.writeCheckpoint(logdir.HighWatermarks, offsets)
	if err != nil {
		d.highMoved.Store(true)
	}
	return err
}

// writeCheckpoint keeps the entries of logs that are not open yet: a crash before
// they are must find them again.
func (d *Dir) writeCheckpoint(c logdir.Checkpoint, offsets map[kafka.TopicPartition]kafka.Offset) error {
	if !d.allOpened() {
		d.files.addMissing(c, offsets)
	}
	return d.files.writeCollected(c, offsets)
}

// flushDue starts the syncs that flush.ms asks for.
func (d *Dir) flushDue(now time.Time) {
	if !d.opts.TimedFlush() {
		return
	}
	for _, p := range d.List() {
		p.FlushDue(now)
	}
}

// expireProducers forgets producers that were silent for too long.
func (d *Dir) expireProducers(now time.Time) {
	for _, p := range d.List() {
		if log, _ := p.Log(); log != nil {
			p.Locked(log, func() { log.ExpireProducers(now.UnixMilli()) })
		}
	}
}

package logmanager

import (
	"errors"
	"maps"
	"path/filepath"
	"sync"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// committedBatches is the content of logdir.CommittedBatches. Its lock is never held across I/O;
// Dir.checkpointMu orders the writes.
type committedBatches struct {
	mu      sync.Mutex // guards all below
	entries map[kafka.TopicPartition]committed
	order   []kafka.TopicPartition // the sorted keys, or nil
	// closedIn is the broker epoch of the clean stop that the Closed batches belong to.
	closedIn kafka.BrokerEpoch
	dirty    bool // the file is outdated
	migrated bool // the files of 0.3 are still to be removed
}

// committed is the entry of one log.
type committed struct {
	logdir.Committed
	// missing says that the log lacked the batch at the start. The entry then stays as it is, across
	// restarts too, until the owner knows whether any replica has the batch.
	missing bool
}

// readCommitted reads the file, or the checkpoint of 0.3 that it replaces. It returns the file's summaries.
func (d *Dir) readCommitted() ([]logdir.Summary, error) {
	file, err := logdir.ReadCommitted(d.fs, d.path)
	invalid := errors.As(err, new(*logdir.CheckpointError))
	if invalid {
		d.log.Warn("a checkpoint file is invalid and is treated as empty", "dir", d.path, "file", string(logdir.CommittedBatches), "error", err)
	} else if err != nil {
		return nil, err
	}
	c := &d.committed
	c.entries = make(map[kafka.TopicPartition]committed, len(file.Entries))
	c.closedIn = file.BrokerEpoch
	c.dirty = invalid
	for _, e := range file.Entries {
		c.entries[e.Partition.TopicPartition()] = committed{Committed: e}
	}
	for _, old := range []logdir.Checkpoint{logdir.CommittedEpochs, logdir.OldCopies} {
		exists, err := vfs.Exists(d.fs, filepath.Join(d.path, string(old)))
		if err != nil {
			return nil, err
		}
		c.migrated = c.migrated || exists
	}
	// These epochs are newer than any entry, because the first checkpoint removes their file.
	epochs, err := d.readCheckpoint(logdir.CommittedEpochs)
	for tp, epoch := range epochs {
		partition := kafka.TopicIDPartition{Topic: tp.Topic, Partition: tp.Partition}
		c.entries[tp] = committed{Partition: partition, Epoch: kafka.LeaderEpoch(epoch)}
	}
	return file.Summaries, err
}

// get returns the entry of a partition. One that was migrated has no topic id.
func (c *committedBatches) get(p kafka.TopicIDPartition) (e committed, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.getLocked(p)
}

func (c *committedBatches) getLocked(p kafka.TopicIDPartition) (e committed, ok bool) {
	e, ok = c.entries[p.TopicPartition()]
	if !ok || (e.Partition.ID != p.ID && !e.Partition.ID.IsZero()) {
		return committed{Partition: p, Epoch: kafka.NoLeaderEpoch}, false
	}
	return e, true
}

// update changes the entry of a partition. One that says nothing is removed.
func (c *committedBatches) update(p kafka.TopicIDPartition, change func(*committed)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	tp := p.TopicPartition()
	e, _ := c.getLocked(p)
	change(&e)
	e.Partition = p
	before, listed := c.entries[tp]
	empty := e.Committed == logdir.Committed{Partition: p, Epoch: kafka.NoLeaderEpoch}
	switch {
	case empty && !listed:
		return
	case empty:
		delete(c.entries, tp)
	default:
		c.entries[tp] = e
	}
	if empty || !listed {
		c.order = nil
	}
	c.dirty = c.dirty || empty || e.Committed != before.Committed
}

// keepOnly removes the entries of replicas that have left.
func (c *committedBatches) keepOnly(replicas []Replica) {
	here := make(map[kafka.TopicPartition]bool, len(replicas))
	for _, p := range replicas {
		here[p.TopicPartition()] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	before := len(c.entries)
	maps.DeleteFunc(c.entries, func(tp kafka.TopicPartition, _ committed) bool { return !here[tp] })
	if len(c.entries) < before {
		c.order = nil
		c.dirty = true
	}
}

func (c *committedBatches) fileLocked() logdir.CommittedFile {
	if c.order == nil {
		c.order = sorting.KeysFunc(c.entries, kafka.TopicPartition.Compare)
	}
	file := logdir.CommittedFile{BrokerEpoch: c.closedIn, Entries: make([]logdir.Committed, len(c.order))}
	for i, tp := range c.order {
		file.Entries[i] = c.entries[tp].Committed
	}
	return file
}

// writeCommitted brings the file up to date. The caller holds checkpointMu.
func (d *Dir) writeCommitted() error {
	c := &d.committed
	c.mu.Lock()
	if !c.dirty && !c.migrated {
		c.mu.Unlock()
		return nil
	}
	file := c.fileLocked()
	migrated := c.migrated
	c.dirty = false
	c.mu.Unlock()

	err := logdir.WriteCommitted(d.fs, d.path, file)
	if err == nil && migrated {
		err = logdir.RemoveOldCheckpoints(d.fs, d.path)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dirty = c.dirty || err != nil
	c.migrated = migrated && err != nil
	return err
}

// scrubCommitted writes the file again if it does not match its checksum, and reports whether it did.
func (d *Dir) scrubCommitted() (bool, error) {
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	_, err := logdir.ReadCommitted(d.fs, d.path)
	if !errors.As(err, new(*logdir.CheckpointError)) {
		return false, err
	}
	d.committed.mu.Lock()
	d.committed.dirty = true
	d.committed.mu.Unlock()
	return true, d.writeCommitted()
}

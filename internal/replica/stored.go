package replica

import (
	"time"

	"barnabas/internal/config"
	"barnabas/internal/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logmanager"
)

// storedReplica is a partition as its log directory and compaction see it.
type storedReplica Partition

func (p *Partition) stored() logmanager.Replica { return (*storedReplica)(p) }

// truncatedLocked follows every truncation of r.log, after p.flushed has been lowered and
// before the append lock is released. It lowers the checkpoints durably, cancels the
// compaction and retention that were planned on the longer log, and schedules the removal
// of g. On an error the caller fails the directory and appends nothing.
func (p *Partition) truncatedLocked(r *role, g commitlog.Garbage) error {
	r.dir.DeleteFiles(g, r.settings.topic.FileDeleteDelay)
	return r.dir.Truncated(p.stored(), r.log.Snapshot())
}

// TopicPartition implements logmanager.Replica.
func (s *storedReplica) TopicPartition() kafka.TopicPartition { return s.id.TopicPartition() }

// Log implements logmanager.Replica.
func (s *storedReplica) Log() (*commitlog.Log, *config.Topic) {
	r := s.role.Load()
	if r.phase != online {
		return nil, &r.settings.topic
	}
	return r.log, &r.settings.topic
}

// Locked implements logmanager.Replica.
func (s *storedReplica) Locked(log *commitlog.Log, do func()) bool {
	s.mu.Lock()
	if r := s.role.Load(); r.phase != online || r.log != log {
		s.mu.Unlock()
		return false
	}
	start := log.LogStart()
	do()
	moved := log.LogStart() != start
	s.appended = s.appended || moved // the epochs that ended are to leave their file
	s.mu.Unlock()
	if moved {
		(*Partition)(s).logStartMoved()
	}
	return true
}

// CheckpointLog implements logmanager.Replica.
func (s *storedReplica) CheckpointLog() (synced kafka.Offset, ok bool, err error) {
	return (*Partition)(s).checkpointLog()
}

// checkpointLog writes what the log keeps in memory of the batches below the recovery
// point that it returns; ok is false if there is no log.
func (p *Partition) checkpointLog() (synced kafka.Offset, ok bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.role.Load()
	if r.phase != online {
		return 0, false, nil
	}
	synced = p.flushedOffset()
	if p.appended || r.log.OwesEpochs(synced) {
		err = r.log.Checkpoint(synced)
		p.appended = err != nil
	}
	return synced, true, err
}

// Flush implements logmanager.Replica.
func (s *storedReplica) Flush(upTo kafka.Offset) kafka.Offset {
	p := (*Partition)(s)
	if p.flushedOffset() < upTo {
		var e effects
		p.mu.Lock()
		if r := p.role.Load(); r.phase == online {
			p.wantFlushLocked(min(upTo, r.log.LogEnd()), &e)
		}
		p.mu.Unlock()
		p.settleNow(e)
	}
	return p.flushedOffset()
}

// FlushDue implements logmanager.Replica.
func (s *storedReplica) FlushDue(now time.Time) {
	p := (*Partition)(s)
	every, ok := p.role.Load().settings.flushInterval()
	if !ok {
		return
	}
	var e effects
	p.mu.Lock()
	if r := p.role.Load(); r.phase == online && now.Sub(p.lastFlush) >= every && r.log.LogEnd() > p.flushedOffset() {
		p.wantFlushLocked(r.log.LogEnd(), &e)
	}
	p.mu.Unlock()
	p.settleNow(e)
}

// Abandon implements logmanager.Replica.
func (s *storedReplica) Abandon() {
	p := (*Partition)(s)
	if log := p.leave(offline); log != nil {
		p.mu.Lock()
		log.Abandon()
		p.mu.Unlock()
	}
}

// Stop implements logmanager.Replica.
func (s *storedReplica) Stop() (*commitlog.Log, kafka.Offset) {
	p := (*Partition)(s)
	log := p.leave(stopped)
	p.awaitFlush()
	return log, p.flushedOffset()
}

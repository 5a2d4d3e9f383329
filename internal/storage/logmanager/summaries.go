package logmanager

import (
	"sync"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/logdir"
)

// summaries are those of the last clean stop, until their logs are open. After a crash they have only
// the topic ids that the start has read.
type summaries struct {
	used bool // by this start; set by Read

	mu    sync.Mutex
	byLog map[kafka.TopicPartition]commitlog.Summary // guarded by mu
}

func (s *summaries) get(tp kafka.TopicPartition) commitlog.Summary {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byLog[tp]
}

// set does nothing once all logs are open.
func (s *summaries) set(tp kafka.TopicPartition, summary commitlog.Summary) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byLog != nil {
		s.byLog[tp] = summary
	}
}

func (s *summaries) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byLog = nil
}

// summarizes reports whether a directory with so many logs uses summaries. A few logs are read in
// no time, which also finds damage that no inode shows. The file systems that have a Volume are
// the local ones whose stamps are known to be reliable.
func (d *Dir) summarizes(logs int) bool {
	if logs < batchFrom {
		return false
	}
	volume, err := vfs.OpenVolume(d.fs, d.path)
	return err == nil && volume.Close() == nil
}

// adoptSummaries keeps the stored summaries for this start, if it follows a clean stop.
func (d *Dir) adoptSummaries(stored []logdir.Summary) {
	s := &d.summaries
	s.used = d.summarizes(len(d.found))
	if !s.used {
		return
	}
	s.byLog = make(map[kafka.TopicPartition]commitlog.Summary, len(d.found))
	if !d.clean.Clean {
		return
	}
	for _, e := range stored {
		s.byLog[e.Partition.TopicPartition()] = commitlog.Summary(e.Data)
	}
}

// ReadTopicID returns the topic id in the partition.metadata of a replica's directory. found is false
// if there is no such file.
func (d *Dir) ReadTopicID(tp kafka.TopicPartition) (id kafka.UUID, found bool, err error) {
	if !d.summaries.used {
		return commitlog.ReadPartitionMetadata(d.fs, d.Folder(tp))
	}
	summary := d.summaries.get(tp)
	id, found, err = summary.ReadTopicID(d.fs, d.Folder(tp))
	d.summaries.set(tp, summary)
	return id, found, err
}

// writeSummaries adds the summaries of the closed logs to the record of their batches. A lack of space
// is no error, because the next start can read the logs instead.
func (d *Dir) writeSummaries(logs []stoppedLog) error {
	if !d.summarizes(len(logs)) {
		return nil
	}
	all := make([]logdir.Summary, len(logs))
	d.each(len(logs), closesAtOnce, func(i int) {
		all[i] = logdir.Summary{Partition: logs[i].id, Data: string(logs[i].log.Summarize())}
	})
	d.checkpointMu.Lock()
	defer d.checkpointMu.Unlock()
	d.committed.mu.Lock()
	file := d.committed.fileLocked()
	d.committed.mu.Unlock()
	file.Summaries = all
	if err := logdir.WriteCommitted(d.fs, d.path, file); !vfs.IsFull(err) {
		return err
	}
	return nil
}

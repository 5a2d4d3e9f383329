package tiering

import (
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

var _ remotelog.Checkpoints = (*Service)(nil)

// After implements remotelog.Checkpoints.
func (s *Service) After(p kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset, done func(remotelog.Checkpoint, error)) {
	s.rebuilds.Add(1)
	s.runLater(func() {
		c, err := s.after(p, epoch, offset)
		if err != nil {
			s.rebuildErrors.Add(1)
		}
		done(c, err)
	})
}

func (s *Service) after(p kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset) (remotelog.Checkpoint, error) {
	segment, err := s.worker.Holding(p, epoch, offset)
	if err != nil {
		return remotelog.Checkpoint{}, err
	}
	return s.download(segment)
}

// Newest implements remotelog.Checkpoints.
func (s *Service) Newest(p kafka.TopicIDPartition, done func(remotelog.Checkpoint, kafka.Offset, error)) {
	s.runLater(func() { done(s.newest(p)) })
}

// runLater gives f a goroutine. A replica has one call under way, so the replicas bound their number.
func (s *Service) runLater(f func()) {
	if !s.jobs.run(f) {
		go f() // it fails at once, because the context has ended
	}
}

func (s *Service) newest(p kafka.TopicIDPartition) (c remotelog.Checkpoint, logStart kafka.Offset, err error) {
	if s.hasNoPast(p) {
		return c, kafka.NoOffset, remotelog.ErrNoSegment
	}
	var segment remotelog.Segment
	err = s.withToken(s.lookups, func() (err error) {
		segment, err = s.worker.Newest(s.ctx, p)
		return err
	})
	if err == nil {
		c, err = s.download(segment)
	}
	if err != nil {
		return c, kafka.NoOffset, err
	}
	logStart, err = s.worker.LogStart(p, c)
	return c, logStart, err
}

// hasNoPast reports whether the image shows that no earlier leader has uploaded for p: the cluster
// has no metadata topic yet, or p was created while this process ran and still has its first leader.
// So a new topic accepts records even if the metadata topic is not available.
func (s *Service) hasNoPast(p kafka.TopicIDPartition) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.firstImage == nil || s.ctx.Err() != nil {
		return false
	}
	if s.topicID.IsZero() {
		return !s.recreated
	}
	now := s.image.Load().Topics.Partition(p.ID, p.Partition)
	return now != nil && now.LeaderEpoch == 0 && s.firstImage.Topics.Partition(p.ID, p.Partition) == nil
}

func (s *Service) download(segment remotelog.Segment) (c remotelog.Checkpoint, err error) {
	err = s.withToken(s.downloads, func() (err error) {
		c, err = s.worker.Checkpoint(s.ctx, segment)
		return err
	})
	return c, err
}

func (s *Service) withToken(tokens chan struct{}, f func() error) error {
	select {
	case tokens <- struct{}{}:
		defer func() { <-tokens }()
	case <-s.ctx.Done():
	}
	if err := s.ctx.Err(); err != nil {
		return err
	}
	return f()
}

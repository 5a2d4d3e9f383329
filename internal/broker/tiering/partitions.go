package tiering

import (
	"time"

	"barnabas/internal/broker/tiering/task"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

var _ remotelog.Observer = (*Service)(nil)

// partition is a hosted replica of a tiered topic, with its jobs.
type partition struct {
	id                            kafka.TopicIDPartition
	task                          *task.Partition
	copy, expire, verify, measure *job
	shard                         *shard // guarded by Service.mu; nil while there is no metadata topic
}

func (p *partition) jobs() []*job { return []*job{p.copy, p.verify, p.expire, p.measure} }

// Hosted implements remotelog.Observer.
func (s *Service) Hosted(id kafka.TopicIDPartition, r remotelog.Replica) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	t := s.worker.Host(id, r)
	t.Reenabled(s.reenabled[id.ID])
	p := s.hosted[id]
	if p == nil {
		name := id.TopicPartition().String()
		p = &partition{
			id: id, task: t,
			copy:    &job{pool: &s.copies, activity: "an upload", subject: name, round: t.Copy},
			expire:  &job{pool: &s.expirations, activity: "retention", subject: name, round: t.Expire},
			verify:  &job{pool: &s.verifications, activity: "the check of an uploaded segment", subject: name, round: t.Verify},
			measure: &job{pool: &s.measurements, activity: "measuring the lag", subject: name, round: t.Measure},
		}
		s.hosted[id] = p
		s.attachLocked(p)
	}
	s.jobs.hurry(p.jobs()...)
}

// attachLocked has the partition's metadata followed.
func (s *Service) attachLocked(p *partition) {
	p.shard = nil
	number, ok := s.catalogs.Number(p.id)
	if !ok {
		s.jobs.wake(s.create)
		return
	}
	p.shard = s.shards[number]
	p.shard.users[p] = true
	s.reconcileLocked(p.shard)
}

// Changed implements remotelog.Observer.
func (s *Service) Changed(id kafka.TopicIDPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p := s.hosted[id]; p != nil {
		s.jobs.wake(p.copy, p.expire, p.measure)
	}
}

// Left implements remotelog.Observer.
func (s *Service) Left(id kafka.TopicIDPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.hosted[id]
	if p == nil {
		return
	}
	delete(s.hosted, id)
	s.worker.Leave(id)
	s.jobs.remove(p.jobs()...)
	counts := p.task.Status().Counts
	s.ended.Add(counts)
	if s.image.Load().Topics.ByID(id.ID) != nil {
		counts.Add(s.endedByTopic[id.Topic])
		s.endedByTopic[id.Topic] = counts
	}
	if p.shard != nil {
		delete(p.shard.users, p)
		s.reconcileLocked(p.shard)
	}
}

// UploadError says why the uploads, deletions or checks of a hosted replica do not proceed, and
// when they last failed. The reason is empty if they do.
func (s *Service) UploadError(id kafka.TopicIDPartition) (reason string, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.hosted[id]
	if p == nil {
		return "", time.Time{}
	}
	return s.failureLocked(p)
}

func (s *Service) failureLocked(p *partition) (reason string, at time.Time) {
	if p.shard == nil {
		return s.jobs.failureOf(s.create)
	}
	return s.jobs.failureOf(p.copy, p.verify, p.expire, p.shard.load)
}

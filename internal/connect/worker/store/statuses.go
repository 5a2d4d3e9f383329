package store

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/worker/assign"
)

// Statuses replays the status topic and queues this worker's writes to it. Its methods are safe
// for concurrent use, and only Write and Flush block. The queue holds one record per key.
type Statuses struct {
	log  *slog.Logger
	wake chan struct{}

	mu sync.Mutex
	// All other fields are guarded by mu.
	read   map[assign.Job]Status
	own    map[assign.Job]Status        // of the jobs that this worker runs
	topics map[string]map[string]string // the owner at the time of use, by connector and topic
	queue  map[string]Record
}

// NewStatuses returns the state of an empty topic.
func NewStatuses(log *slog.Logger) *Statuses {
	return &Statuses{log: log, wake: make(chan struct{}, 1), read: map[assign.Job]Status{}, own: map[assign.Job]Status{},
		topics: map[string]map[string]string{}, queue: map[string]Record{}}
}

// Apply applies the next record of a partition.
func (s *Statuses) Apply(offset int64, r Record) {
	s.mu.Lock()
	var err error
	if names, found := strings.CutPrefix(r.Key, topicStatusPrefix); found {
		err = s.applyTopicLocked(names, r)
	} else {
		err = s.applyStatusLocked(r)
	}
	s.mu.Unlock()
	if err != nil {
		s.log.Warn("skipped a record of the status topic", "offset", offset, "key", shorten(r.Key, maxLoggedKey), "err", err)
	}
}

func (s *Statuses) applyStatusLocked(r Record) error {
	job, err := parseStatusKey(r.Key)
	if err != nil {
		return err
	}
	status := Status{State: Unassigned}
	if r.Value == nil {
		delete(s.read, job)
	} else {
		status, err = decodeStatus(r.Value)
		if err != nil {
			return err
		} else {
			s.read[job] = status
		}
	}
	// Invariant 5. Of two workers that both run the job, only the later one writes again.
	if own, runs := s.own[job]; runs && own.State != Unassigned && (status.State == Unassigned || (status.WorkerID != own.WorkerID && status.Generation < own.Generation)) {
		s.enqueueLocked(own.record(job))
	}
	return nil
}

func (s *Statuses) applyTopicLocked(names string, r Record) error {
	topic, connector, found := strings.Cut(names, topicStatusSeparator)
	if !found || topic == "" {
		return errors.New("the key names no topic and connector")
	}
	if r.Value == nil {
		s.removeTopicLocked(connector, topic)
		return nil
	}
	value, err := decode[topicValue](r.Value)
	if err == nil {
		s.addTopicLocked(connector, topic, value.Topic.Owner)
	}
	return err
}

func (s *Statuses) addTopicLocked(connector, topic, owner string) {
	if s.topics[connector] == nil {
		s.topics[connector] = map[string]string{}
	}
	s.topics[connector][topic] = owner
}

func (s *Statuses) removeTopicLocked(connector, topic string) {
	delete(s.topics[connector], topic)
	if len(s.topics[connector]) == 0 {
		delete(s.topics, connector)
	}
}

func (s *Statuses) enqueueLocked(r Record) {
	s.queue[r.Key] = r
	chans.Wake(s.wake)
}

// Get returns the status of a job. Its state is Unassigned if no worker has reported one.
func (s *Statuses) Get(job assign.Job) Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	if status, runs := s.own[job]; runs {
		return status
	}
	if status, known := s.read[job]; known {
		return status
	}
	return Status{State: Unassigned}
}

// Own returns a copy of the statuses of the jobs that this worker runs.
func (s *Statuses) Own() map[assign.Job]Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.own)
}

// Put sets the status of a job that this worker runs.
func (s *Statuses) Put(job assign.Job, status Status) {
	status.Trace = shorten(status.Trace, maxTraceBytes)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own[job] != status {
		s.own[job] = status
		s.enqueueLocked(status.record(job))
	}
}

// Release marks a job as Unassigned when this worker has stopped it, unless another worker has
// reported it since.
func (s *Statuses) Release(job assign.Job, generation int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	own, runs := s.own[job]
	if !runs {
		return
	}
	delete(s.own, job)
	if last, known := s.read[job]; known && last.WorkerID != own.WorkerID && last.Generation >= generation && last.State != Unassigned {
		delete(s.queue, statusKey(job))
		return
	}
	s.enqueueLocked(Status{State: Unassigned, WorkerID: own.WorkerID, Generation: generation, Version: own.Version, Owner: own.Owner}.record(job))
}

// Abandon marks a job as Unassigned on behalf of a worker that has left the group.
func (s *Statuses) Abandon(job assign.Job, generation int32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last, known := s.read[job]; known && last.State != Unassigned && last.Generation < generation {
		s.enqueueLocked(Status{State: Unassigned, WorkerID: last.WorkerID, Generation: generation, Version: last.Version, Owner: last.Owner}.record(job))
	}
}

// Remove deletes the status of a job that no longer exists.
func (s *Statuses) Remove(job assign.Job) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.own, job)
	s.enqueueLocked(Record{Key: statusKey(job)})
}

// Prune deletes the statuses and active topics of everything that is not configured.
func (s *Statuses) Prune(configured *Snapshot) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for job := range s.read {
		if !configured.Has(job) {
			s.enqueueLocked(Record{Key: statusKey(job)})
		}
	}
	for connector, topics := range s.topics {
		if configured.Connectors[connector] != nil {
			continue
		}
		for topic := range topics {
			s.resetTopicLocked(connector, topic)
		}
	}
}

// Topics returns the topics that a connector has used under an owner, sorted.
func (s *Statuses) Topics(connector, owner string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	topics := slices.AppendSeq([]string{}, maps.Keys(s.topics[connector]))
	topics = slices.DeleteFunc(topics, func(topic string) bool { return s.topics[connector][topic] != owner })
	sorting.Sort(topics)
	return topics
}

// UseTopic adds an active topic to the connector of a task.
func (s *Statuses) UseTopic(task assign.Job, owner, topic string, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if last, isActive := s.topics[task.Connector][topic]; !isActive || last != owner {
		s.addTopicLocked(task.Connector, topic, owner)
		s.enqueueLocked(jsonRecord(topicKey(task.Connector, topic), topicValue{topicUse{
			Name:         topic,
			Connector:    task.Connector,
			Task:         task.Task,
			DiscoveredMs: now.UnixMilli(),
			Owner:        owner,
		}}))
	}
}

// ResetTopics removes the topics that a connector has used under an owner.
func (s *Statuses) ResetTopics(connector, owner string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for topic, last := range s.topics[connector] {
		if last == owner {
			s.resetTopicLocked(connector, topic)
		}
	}
}

func (s *Statuses) resetTopicLocked(connector, topic string) {
	s.enqueueLocked(Record{Key: topicKey(connector, topic)})
	s.removeTopicLocked(connector, topic)
}

// Write writes queued records until ctx ends. It retries after a failure.
func (s *Statuses) Write(ctx context.Context, to Log) {
	for failing := false; ; {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		err := s.Flush(ctx, to)
		if err != nil && ctx.Err() == nil {
			if !failing {
				s.log.Warn("cannot write statuses; retrying", "err", err)
			}
			retry.Sleep(ctx, time.Second)
		}
		failing = err != nil
	}
}

// Flush makes one attempt to write the queued records. It must not run at the same time as Write.
func (s *Statuses) Flush(ctx context.Context, to Log) error {
	s.mu.Lock()
	records := slices.Collect(maps.Values(s.queue))
	clear(s.queue)
	s.mu.Unlock()
	if len(records) == 0 {
		return nil
	}
	err := to.Claim(ctx)
	if err == nil {
		err = to.Append(ctx, records...)
	}
	if err != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, r := range records {
			if _, superseded := s.queue[r.Key]; !superseded {
				s.enqueueLocked(r)
			}
		}
	}
	return err
}

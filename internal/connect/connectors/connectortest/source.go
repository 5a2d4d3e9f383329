package connectortest

import (
	"context"
	"maps"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/testwait"
)

// Mark is a call of Batch.Mark.
type Mark struct {
	Partition, Offset connect.Position
	// Records is the number of records before it.
	Records int
}

// Source stands for the worker and for Kafka around a source task. It outlives the tasks that
// it opens, so a test can resume from its offsets.
type Source struct {
	Common
	Transactional bool
	// Records holds copies of what was added.
	Records []connect.Record
	Marks   []Mark

	committed map[string]string // guarded by mu
	waiting   []func()
	coverage  connect.Position
}

// LoadCoverage implements recreation.Ledger.
func (s *Source) LoadCoverage(context.Context) (connect.Position, error) { return s.coverage, nil }

// StoreCoverage implements recreation.Ledger.
func (s *Source) StoreCoverage(_ context.Context, facts connect.Position) error {
	s.coverage = facts
	return nil
}

type sourceTask struct {
	sealedTask
	*Source
}

// The sealed interfaces are embedded one level down, so that the fakes' methods win.
type (
	sealedTask  struct{ deepTask }
	deepTask    struct{ connect.Task }
	sealedBatch struct{ connect.Batch }
)

// Open opens a task of the connector.
func (s *Source) Open(ctx context.Context, connector connect.SourceConnector) (connect.Source, error) {
	return connector.OpenSource(ctx, sourceTask{Source: s})
}

// Task returns the task that Open passes to a connector.
func (s *Source) Task() connect.SourceTask { return sourceTask{Source: s} }

// Poll calls Poll once.
func (s *Source) Poll(ctx context.Context, source connect.Source) error {
	return source.Poll(ctx, batch{s: s})
}

// PollUntil polls until done holds, for [testwait.Limit] at most.
func (s *Source) PollUntil(ctx context.Context, source connect.Source, done func() bool) error {
	for deadline := time.Now().Add(testwait.Limit); !done(); {
		if time.Now().After(deadline) {
			return context.DeadlineExceeded
		}
		if err := s.Poll(ctx, source); err != nil {
			return err
		}
	}
	return nil
}

// Commit makes all marks durable and acknowledges all records.
func (s *Source) Commit() {
	for _, m := range s.Marks {
		s.SetOffset(m.Partition, m.Offset)
	}
	for _, done := range s.waiting {
		done()
	}
	s.waiting = nil
}

// Crash keeps the first marks and the records before them, as a crash does under exactly-once.
// It makes those marks durable.
func (s *Source) Crash(marks int) {
	for _, m := range s.Marks[marks:] {
		s.SetOffset(m.Partition, nil)
	}
	s.Marks = s.Marks[:marks]
	s.waiting = nil
	records := 0
	if marks > 0 {
		records = s.Marks[marks-1].Records
	}
	s.Records = s.Records[:records]
	s.Commit()
}

// SetOffset sets a durable offset.
func (s *Source) SetOffset(partition, offset connect.Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.committed == nil {
		s.committed = map[string]string{}
	}
	if offset == nil {
		delete(s.committed, encode(partition))
		return
	}
	s.committed[encode(partition)] = encode(offset)
}

// Committed implements connect.SourceTask.
func (s *Source) Committed(partition connect.Position) connect.Position {
	s.mu.Lock()
	defer s.mu.Unlock()
	if text, found := s.committed[encode(partition)]; found {
		return decode(text)
	}
	return nil
}

// CommittedPartitions implements connect.SourceTask.
func (s *Source) CommittedPartitions() (all []connect.Position) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range slices.Sorted(maps.Keys(s.committed)) {
		all = append(all, decode(text))
	}
	return all
}

// ExactlyOnce implements connect.SourceTask.
func (s *Source) ExactlyOnce() bool { return s.Transactional }

// FiltersOut implements connect.SourceTask. There are no transforms.
func (*Source) FiltersOut(*connect.Record) bool { return false }

// Abandoned implements connect.SourceTask. The channel is never closed.
func (*Source) Abandoned() <-chan struct{} { return nil }

type batch struct {
	sealedBatch
	s *Source
}

func (b batch) Add(record *connect.Record) error {
	b.s.Records = append(b.s.Records, *clone(record))
	return nil
}

func (b batch) AddThen(record *connect.Record, done func(client.RecordMetadata)) error {
	written := client.RecordMetadata{Offset: int64(len(b.s.Records)),
		Topic: record.Topic}
	if record.Partition != nil {
		written.Partition = *record.Partition
	}
	b.s.waiting = append(b.s.waiting, func() { done(written) })
	return b.Add(record)
}

func (b batch) AddOrSkip(record *connect.Record, _ string, done, _ func(client.RecordMetadata)) error {
	return b.AddThen(record, done)
}

func (b batch) Mark(partition, offset connect.Position) error {
	b.s.Marks = append(b.s.Marks, Mark{Partition: partition, Offset: offset, Records: len(b.s.Records)})
	return nil
}

func (b batch) Commit() error {
	b.s.Commit()
	return nil
}

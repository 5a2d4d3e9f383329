package task

import (
	"fmt"
	"sync"
	"sync/atomic"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/catalog"
)

// AcceptedLossesKey is the setting with which an operator accepts that records are lost.
const AcceptedLossesKey = "barnabas.remote.log.metadata.accepted.losses"

// LossError is the error of a shard whose partition has lost records.
type LossError struct {
	Partition int32
	// UpTo is the offset below which records are missing.
	UpTo   kafka.Offset
	Reason string
}

func (e *LossError) Error() string {
	return fmt.Sprintf("%s-%d has lost records (%s), so no segment of its partitions is deleted, locally or remotely; "+
		"check the topics with barnabas cluster verify-remote, then add %d:%d to %s and restart the brokers",
		remotelog.MetadataTopic, e.Partition, e.Reason, e.Partition, e.UpTo, AcceptedLossesKey)
}

// ShardOptions configure a Shard. The zero value works. The callbacks run under no lock of this package.
type ShardOptions struct {
	// AcceptedLoss is the offset up to which the operator has accepted lost records.
	AcceptedLoss kafka.Offset
	// Recreated says that the topic replaces one that was deleted with its records.
	Recreated bool
	// Replayed is called after each record, once the shard has caught up.
	Replayed func(kafka.TopicIDPartition)
	// Changed is called when the shard has caught up or has lost records.
	Changed func()
}

// Shard is the state of one partition of the metadata topic. One goroutine at a time feeds it.
type Shard struct {
	topicID kafka.UUID
	number  int32
	o       ShardOptions
	ready   atomic.Bool
	// partitions is the number by which records were assigned to it.
	partitions int

	mu       sync.RWMutex
	catalog  *catalog.Catalog // guarded by mu
	lostUpTo kafka.Offset     // guarded by mu
	reason   string           // guarded by mu; of the first loss, or empty
}

func newShard(topicID kafka.UUID, number int32, o ShardOptions) *Shard {
	if o.Replayed == nil {
		o.Replayed = func(kafka.TopicIDPartition) {}
	}
	if o.Changed == nil {
		o.Changed = func() {}
	}
	s := &Shard{topicID: topicID, number: number, o: o, catalog: catalog.New()}
	if o.Recreated {
		s.reason = "the topic was deleted and created again"
	}
	return s
}

// Apply replays the value of the record at an offset.
func (s *Shard) Apply(offset kafka.Offset, value []byte) {
	if offset < s.o.AcceptedLoss {
		if _, err := catalog.New().Replay(value); err != nil {
			return
		}
	}
	s.mu.Lock()
	p, err := s.catalog.Replay(value)
	s.mu.Unlock()
	if err != nil {
		s.Lost(offset+1, fmt.Sprintf("offset %d: %v", offset, err))
	} else if s.Ready() {
		s.o.Replayed(p)
	}
}

// CaughtUp says that all records that were committed when reading began have been applied.
func (s *Shard) CaughtUp() {
	s.ready.Store(true)
	s.o.Changed()
}

// Lost says that records below an offset are missing.
func (s *Shard) Lost(offset kafka.Offset, reason string) {
	if offset <= s.o.AcceptedLoss {
		return
	}
	s.mu.Lock()
	s.lostUpTo = max(s.lostUpTo, offset)
	if s.reason == "" {
		s.reason = reason
	}
	s.mu.Unlock()
	s.o.Changed()
}

// Loss returns a *LossError if the partition has lost records, or else nil.
func (s *Shard) Loss() error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.lossLocked()
}

func (s *Shard) lossLocked() error {
	if s.reason == "" {
		return nil
	}
	return &LossError{Partition: s.number, UpTo: s.lostUpTo, Reason: s.reason}
}

// Ready reports whether the shard has caught up. It may be called on nil, which is a partition that is not followed.
func (s *Shard) Ready() bool { return s != nil && s.ready.Load() }

// read calls f under the read lock.
func (s *Shard) read(f func(*catalog.Catalog)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	f(s.catalog)
}

// covered returns the catalog's Covered, and the segments from there on that have local offsets.
func (s *Shard) covered(h remotelog.History, from kafka.Offset) (kafka.Offset, []remotelog.Segment, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if err := s.lossLocked(); err != nil {
		return from, nil, err
	}
	end, err := s.catalog.Covered(h, from)
	if err != nil {
		return from, nil, err
	}
	segments, err := s.catalog.Segments(h, max(from, h.LocalStart))
	return end, segments, err
}

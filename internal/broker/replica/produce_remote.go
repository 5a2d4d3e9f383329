package replica

import (
	"sync"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

// A producer snapshot holds only the last batch of a producer, which can have five in flight. The log
// finds the earlier ones on its disk when their retries arrive. But suppose that a producer gets no
// response for longer than local.retention.ms, and then retries at a leader that has restarted or is a
// new replica. Its batches are only in remote storage by then. If the leader refused them with
// OUT_OF_ORDER_SEQUENCE_NUMBER, the producer would write them again in a new epoch. So the leader
// searches remote storage. No request waits for that: until the search has ended, the retry gets
// REQUEST_TIMED_OUT, which clients take as "perhaps stored" and retry.

const (
	// A search reads at most retrySearchBatches batches and about retrySearchBytes bytes.
	retrySearchBatches = 16_384
	retrySearchBytes   = 64 << 20
	// retrySearchTimeout ends a search while remote storage fails, so that a producer without a
	// delivery timeout does not wait forever. It is the default of delivery.timeout.ms.
	retrySearchTimeout = 2 * time.Minute
	// maxRetrySearches is how many searches a broker remembers. One more replaces the oldest.
	maxRetrySearches = 1024

	// firstRetryWindow is how many offsets a search covers first. Each later window is twice as long.
	firstRetryWindow = 64
	retryReadBytes   = 1 << 20
)

// retriedBatch identifies a batch that a producer has sent to one leader.
type retriedBatch struct {
	partition                   kafka.TopicIDPartition
	leaderEpoch                 kafka.LeaderEpoch
	producer                    kafka.ProducerID
	producerEpoch               kafka.ProducerEpoch
	firstSequence, lastSequence int32
}

// matches reports whether h is the header of the stored copy of the batch.
func (b *retriedBatch) matches(h *record.Header) bool {
	sameProducer := h.ProducerID == b.producer && h.ProducerEpoch == b.producerEpoch
	sameSequences := h.BaseSequence == b.firstSequence && h.LastSequence() == b.lastSequence
	return sameProducer && sameSequences && !h.Attributes.IsControl()
}

// retrySearches holds a broker's searches for retried batches, so that the next retry gets the result.
// The zero value is empty.
type retrySearches struct {
	mu      sync.Mutex
	byBatch map[retriedBatch]*retrySearch
	order   []retriedBatch // oldest first
}

// findInRemote returns the outcome of a batch that the log has refused, and that may repeat a batch
// in remote storage below an offset. It must not be called under the append lock.
func (p *Partition) findInRemote(epoch kafka.LeaderEpoch, b record.Batch, below kafka.Offset) commitlog.Appended {
	batch := retriedBatch{
		partition: p.id, leaderEpoch: epoch, producer: b.ProducerID(), producerEpoch: b.ProducerEpoch(),
		firstSequence: b.BaseSequence(), lastSequence: b.LastSequence(),
	}
	return p.env.retrySearches.of(p, batch, below).advance()
}

// of returns the search for a batch, which it creates if there is none.
func (all *retrySearches) of(p *Partition, batch retriedBatch, below kafka.Offset) *retrySearch {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.byBatch[batch]; s != nil {
		return s
	}
	if all.byBatch == nil {
		all.byBatch = map[retriedBatch]*retrySearch{}
	}
	if len(all.order) == maxRetrySearches {
		delete(all.byBatch, all.order[0])
		all.order = all.order[1:]
	}
	s := &retrySearch{
		batch: batch, deadline: p.env.now().Add(retrySearchTimeout),
		from: below, next: below, to: below, window: firstRetryWindow,
	}
	s.reader = &Reader{p: p, epoch: batch.leaderEpoch, wake: func() { s.advance() }}
	all.byBatch[batch] = s
	all.order = append(all.order, batch)
	return s
}

// retrySearch looks for one batch. Remote storage is read forward, so the search goes backward in
// windows of offsets, and reads each from its start. It advances at each retry and after each download.
type retrySearch struct {
	batch    retriedBatch
	deadline time.Time

	mu     sync.Mutex
	reader *Reader // nil once the search has ended
	// The current window is [from, to), and has been read up to next.
	from, next, to kafka.Offset
	window         kafka.Offset // the length of the next window
	batchesRead    int
	bytesRead      int64
	outcome        commitlog.Appended // valid once the search has ended
}

func refusedWith(code kafka.ErrorCode) commitlog.Appended {
	return commitlog.Appended{Err: code, Base: kafka.NoOffset, Last: kafka.NoOffset}
}

// advance reads what has been downloaded, and returns the response for the batch.
func (s *retrySearch) advance() commitlog.Appended {
	// A read can wake this same search on the calling goroutine, so waiting for the lock could deadlock.
	if !s.mu.TryLock() {
		return refusedWith(kafka.ErrRequestTimedOut)
	}
	defer s.mu.Unlock()
	for s.reader != nil {
		err := s.step()
		if err == nil {
			continue
		}
		if s.reader.p.env.now().Before(s.deadline) {
			return refusedWith(kafka.ErrRequestTimedOut)
		}
		s.giveUp("remote storage has not served the records in time")
	}
	return s.outcome
}

// step reads once, begins the next window, or ends the search. After an error it can be repeated.
func (s *retrySearch) step() error {
	logStart, _, code := s.reader.Bounds(kafka.ReadUncommitted)
	switch {
	case code != kafka.ErrNone:
		s.end(refusedWith(kafka.ErrNotLeaderOrFollower))
	case s.batchesRead >= retrySearchBatches || s.bytesRead >= retrySearchBytes:
		s.giveUp("the search has reached its limit")
	case s.next < s.to:
		return s.read()
	case s.from <= logStart:
		s.end(refusedWith(kafka.ErrOutOfOrderSequenceNumber))
	default:
		s.to = s.from
		s.from = max(logStart, s.to-s.window)
		s.next = s.from
		s.window *= 2
	}
	return nil
}

// read examines the next batches of the window.
func (s *retrySearch) read() error {
	slice, _, err := s.reader.Read(remotelog.Read{From: s.next, UpTo: s.to, MaxBytes: retryReadBytes, UsualBytes: retryReadBytes, WholeFirst: true})
	if err != nil {
		return err
	}
	defer slice.Release()
	if slice.Length == 0 {
		if slice.FirstOffset > s.next {
			s.next = slice.FirstOffset // there are no records before it
		} else {
			s.next = s.to // the next batch reaches into the window that was read before
		}
		return nil
	}
	var buffer [record.HeaderSize]byte
	for at := int64(0); at < slice.Length; {
		raw := buffer[:min(record.HeaderSize, slice.Length-at)] // a message of format 0 or 1 can be shorter
		if _, err := slice.File.ReadAt(raw, slice.Position+at); err != nil {
			return err
		}
		h, err := record.ParseHeader(raw)
		if err != nil {
			return err
		}
		if s.batch.matches(&h) {
			s.end(commitlog.Appended{Base: h.BaseOffset, Last: h.LastOffset(), Duplicate: true, Timestamp: h.MaxTimestamp})
			return nil
		}
		at += int64(h.Size)
		s.next = h.NextOffset()
		s.batchesRead++
		s.bytesRead += int64(h.Size)
	}
	return nil
}

// giveUp ends a search that could not tell whether the batch is stored.
func (s *retrySearch) giveUp(reason string) {
	s.reader.p.env.log.Warn("cannot tell whether a producer's batch is in remote storage; it is refused with OUT_OF_ORDER_SEQUENCE_NUMBER, and the producer may write its records twice",
		"partition", s.batch.partition.TopicPartition().String(), "producer_id", s.batch.producer, "sequence", s.batch.firstSequence, "reason", reason)
	s.end(refusedWith(kafka.ErrOutOfOrderSequenceNumber))
}

func (s *retrySearch) end(outcome commitlog.Appended) {
	s.outcome = outcome
	s.reader = nil
}

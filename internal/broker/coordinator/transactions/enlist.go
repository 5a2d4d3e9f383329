package transactions

import (
	"slices"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/wheel"
	"barnabas/internal/broker/coordinator/txn"
	"barnabas/internal/protocol/kafka"
)

// Speaks is what a client that writes to a partition knows of KIP-890, by the version
// of its request (Apache's TransactionSupportedOperation).
type Speaks int8

const (
	// SpeaksV1 clients add partitions themselves and know no TRANSACTION_ABORTABLE:
	// Produce below v11, TxnOffsetCommit below v4.
	SpeaksV1 Speaks = iota
	// SpeaksAbortable clients know TRANSACTION_ABORTABLE.
	SpeaksAbortable
	// SpeaksV2 clients have their partitions added by who leads them: Produce from v12,
	// TxnOffsetCommit from v5.
	SpeaksV2
)

// SpeaksIn is what a client speaks that sends a request in a version; abortable is the
// version of the request that knows TRANSACTION_ABORTABLE, and the one after it is of v2.
func SpeaksIn(version, abortable int16) Speaks {
	switch {
	case version > abortable:
		return SpeaksV2
	case version == abortable:
		return SpeaksAbortable
	}
	return SpeaksV1
}

// Enlist makes sure, before a write, that partitions are part of the transaction of a
// producer: it adds them for clients that speak v2 and verifies them for others. The
// coordinator of the transactional id may be on any broker. answer gets one code for
// each partition.
//
// While the markers of the previous transaction are being written, clients that speak
// v2 wait for up to add.partitions.to.txn.retry.backoff.max.ms. After that time, and for
// other clients at once, the code is CONCURRENT_TRANSACTIONS. A coordinator without a
// leader is COORDINATOR_NOT_AVAILABLE, and an unreachable one NETWORK_EXCEPTION.
//
// Codes that clients do not expect from a partition leader are translated as in Apache
// Kafka: PRODUCER_FENCED to INVALID_PRODUCER_EPOCH and, for clients that speak v1,
// TRANSACTION_ABORTABLE to INVALID_TXN_STATE.
func (c *Coordinator) Enlist(r txn.Partitions, s Speaks, answer func([]kafka.ErrorCode)) {
	if s == SpeaksV2 {
		r.Client = 2
	}
	e := &enlistment{c: c, r: r, speaks: s, answer: answer, until: c.o.Now().Add(c.o.EnlistFor)}
	c.mu.Lock()
	closed := c.closed
	if !closed {
		c.enlisting.Add(1)
	}
	c.mu.Unlock()
	if closed {
		answer(e.all(kafka.ErrNotCoordinator))
		return
	}
	e.run()
}

// enlistment is one call of Enlist. An addition may be retried, when the previous
// transaction has ended or after a pause. Whoever takes its timer out of the wheel, the
// wheel included, runs it.
type enlistment struct {
	c       *Coordinator
	r       txn.Partitions
	speaks  Speaks
	answer  func([]kafka.ErrorCode)
	until   time.Time
	timer   wheel.Timer
	missed  bool          // the end of the transaction may have come before it waited for it
	backoff retry.Backoff // of the retries at a remote coordinator
}

// run makes one attempt at the broker that is the coordinator now.
func (e *enlistment) run() {
	c := e.c
	leader, _ := c.o.Cluster.Leader(kafka.TopicPartition{Topic: kafka.TransactionStateTopic, Partition: c.o.PartitionOf(e.r.TransactionalID)})
	switch {
	case leader.ID == kafka.NoBroker:
		e.end(e.all(kafka.ErrCoordinatorNotAvailable))
	case leader.Remote:
		c.enlistments.Add(leader.ID, e)
	case e.speaks != SpeaksV2:
		c.Verify(e.r, e.end)
	default:
		c.AddPartitions(e.r, func(code kafka.ErrorCode) {
			if now := c.o.Now(); code == kafka.ErrConcurrentTransactions && now.Before(e.until) {
				e.wait(now)
				return
			}
			e.end(e.all(code))
		})
	}
}

// firstRemotePause is the pause before the first retry at a remote coordinator. It
// doubles up to Options.EnlistPause. Markers usually need a few milliseconds, and a
// producer that starts its next transaction at once would otherwise always pay the full
// pause.
const firstRemotePause = time.Millisecond

// remoteResult handles the response of a remote coordinator.
func (e *enlistment) remoteResult(codes []kafka.ErrorCode) {
	c, now := e.c, e.c.o.Now()
	if e.speaks != SpeaksV2 || !slices.Contains(codes, kafka.ErrConcurrentTransactions) || !now.Before(e.until) {
		e.end(codes)
		return
	}
	pause := e.backoff.Next(firstRemotePause, c.o.EnlistPause)
	c.o.Wheel.Schedule(&e.timer, now.Add(pause), func() { c.responses.Submit(e.run) })
}

// maxWaiting bounds the attempts that are kept for the end of one transaction, which a
// failed disk puts off for hours. Further ones go by their pause alone.
const maxWaiting = 16

// wait has run called again.
func (e *enlistment) wait(now time.Time) {
	c, id := e.c, e.r.TransactionalID
	home := c.home(c.o.PartitionOf(id))
	again := func() { home.workers.Submit(e.run) }
	c.mu.Lock()
	defer c.mu.Unlock()
	ending := c.ending[id]
	if ending == nil && !e.missed {
		e.missed = true
		again()
		return
	}
	c.o.Wheel.Schedule(&e.timer, now.Add(c.o.EnlistPause), again)
	if ending != nil && len(ending.waiting) < maxWaiting {
		ending.waiting = append(ending.waiting, e)
	}
}

// all returns the same code for every partition.
func (e *enlistment) all(code kafka.ErrorCode) []kafka.ErrorCode {
	return slices.Repeat([]kafka.ErrorCode{code}, len(e.r.List))
}

func (e *enlistment) end(codes []kafka.ErrorCode) {
	for i, code := range codes {
		switch {
		case code == kafka.ErrProducerFenced:
			codes[i] = kafka.ErrInvalidProducerEpoch
		case code == kafka.ErrTransactionAbortable && e.speaks == SpeaksV1:
			codes[i] = kafka.ErrInvalidTxnState
		}
	}
	e.answer(codes)
	e.c.enlisting.Done()
}

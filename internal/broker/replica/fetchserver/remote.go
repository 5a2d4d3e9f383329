package fetchserver

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/instant"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
	"barnabas/internal/storage/producerstate"
)

// remoteRecheck is how often a request looks again at a remote read that has failed.
const remoteRecheck = 100 * time.Millisecond

// readRemote reads an offset in [log start, local start) from what has been downloaded. It never
// blocks: the fetch parks as it does at the log end, and a download wakes it. Only the snapshot
// decides that an offset is out of range. The errors that it returns are those of the local log.
func (srv *Server) readRemote(f *Fetch, e *readEntry, snap *commitlog.Snapshot, from kafka.Offset, limit int) error {
	history, tiered := e.slot.Value.partition.History(snap)
	upTo := f.readEnd(snap)
	if f.readCommitted() {
		e.out.AbortedTransactions = []kmsg.FetchResponseTopicPartitionAbortedTransaction{}
	}
	switch {
	case f.fromFollower() || f.comparing():
		f.read.final = true
		e.out.ErrorCode = int16(kafka.ErrOffsetMovedToTieredStorage)
		return nil
	case from >= upTo:
		return nil // the last stable offset can be below the local start
	case !tiered:
		f.read.failRemote(e, remotelog.ErrNotReady) // tiering was just turned off, and the log start will rise
		return nil
	}
	srv.opts.RemoteQuota.SetRate(srv.opts.Config().Tiering.FetchBytesPerSecond)
	if delay := srv.opts.RemoteQuota.Delay(f.now); delay > 0 {
		f.read.awaitRemote(delay)
		return nil
	}
	partitionMax := int(e.slot.MaxBytes)
	records, err := srv.opts.ReadRemote(history, remotelog.Read{
		From: from, UpTo: upTo, MaxBytes: min(partitionMax, limit), UsualBytes: min(partitionMax, f.maxBytes),
		WholeFirst: f.read.bytes == 0, Committed: f.readCommitted(),
	}, remotelog.Waiter{Waker: downloadWaker{srv: srv, session: f.session}, Until: srv.longestRemoteWait(f)})
	switch {
	case err != nil:
		f.read.failRemote(e, err)
	case records.Length > 0:
		srv.opts.RemoteQuota.Record(f.now, records.Length)
		return e.takeRemote(f, snap, records)
	case records.FirstSize > 0:
		f.read.final = true // the response has other records
	case records.Next >= snap.LocalStart():
		return e.read(f, snap, min(records.Next, snap.LogEnd()), upTo, limit) // compaction has left no remote record
	}
	return nil
}

// takeRemote puts records into the entry, with the transactions that were aborted in the local log.
func (e *readEntry) takeRemote(f *Fetch, snap *commitlog.Snapshot, records remotelog.Records) error {
	aborted, err := RemoteAborts(snap, records)
	if err != nil {
		records.File.Release()
		return err
	}
	for _, t := range aborted {
		e.out.AbortedTransactions = append(e.out.AbortedTransactions, kmsg.FetchResponseTopicPartitionAbortedTransaction{
			ProducerID: int64(t.ProducerID), FirstOffset: int64(t.FirstOffset),
		})
	}
	e.records = commitlog.Slice{File: records.File, Length: records.Length}
	f.read.available += records.Length
	f.read.final = true // as for a sealed segment, more is not waited for
	return nil
}

// RemoteAborts returns the aborted transactions of remote records, including those whose markers are in the local log.
func RemoteAborts(snap *commitlog.Snapshot, records remotelog.Records) ([]producerstate.AbortedTxn, error) {
	if records.AbortsFrom != kafka.NoOffset {
		if snap.TxnsInDoubt() {
			return nil, commitlog.ErrTxnsInDoubt
		}
		return snap.AbortedBetween(records.AbortsFrom, records.Next, records.Aborted)
	}
	return records.Aborted, nil
}

// awaitRemote counts an entry that waits for remote storage, and has it looked at again after a delay.
func (r *fetchRead) awaitRemote(delay time.Duration) {
	r.remoteWaits++
	if r.delay == 0 || delay < r.delay {
		r.delay = delay
	}
}

// failRemote notes why an entry has no remote records. No error ends the wait, so that a client which
// repeats its request at once does not spin.
func (r *fetchRead) failRemote(e *readEntry, err error) {
	switch {
	case errors.Is(err, remotelog.ErrPending):
		r.remoteWaits++
		return
	case errors.Is(err, remotelog.ErrUnreadable):
		e.refuse(kafka.ErrCorruptMessage)
	default:
		e.outage = kafka.ErrKafkaStorageError
	}
	r.awaitRemote(remoteRecheck)
}

// allRemote reports whether every partition of the fetch waits for remote storage.
func (r *fetchRead) allRemote(f *Fetch) bool {
	return r.remoteWaits > 0 && int(r.remoteWaits) == f.session.Len()
}

// longestRemoteWait is the deadline of a fetch that has no local partition to delay.
func (srv *Server) longestRemoteWait(f *Fetch) time.Time {
	if remote := f.received.Add(srv.opts.Config().Tiering.RemoteFetchMaxWait); remote.After(f.deadline) {
		return remote
	}
	return f.deadline
}

// remoteDeadline is followerDeadline for a consumer's fetch that waits for remote storage.
func (srv *Server) remoteDeadline(f *Fetch) (deadline, recheck time.Time) {
	deadline = f.deadline
	if f.read.allRemote(f) {
		deadline = srv.longestRemoteWait(f)
	}
	if f.read.delay > 0 {
		return deadline, instant.Earlier(deadline, f.now.Add(f.read.delay))
	}
	return deadline, deadline
}

// downloadWaker wakes the fetch that waits on a session. It marks no particular partition, because
// one that waits for a download stays pending.
type downloadWaker struct {
	srv     *Server
	session *session
}

func (w downloadWaker) Wake() {
	if w.session.Value.watcher.Interrupt() {
		w.srv.opts.Submit(sessionWaker{w.session})
	}
}

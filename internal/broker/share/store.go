package share

import (
	"math"
	"time"

	"barnabas/internal/base/workers"
	"barnabas/internal/broker/share/inflight"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/sharestate"
)

// The first start offset is stored before anything is delivered. The next leader would otherwise resolve "latest"
// again, and skip records.

// retryDelay is the pause after a failure of the share coordinator or of remote storage.
const retryDelay = 100 * time.Millisecond

// storeState is a share partition's exchange with its share coordinator, one operation at a time.
//
// Nobody tells a leader that a group's offsets were reset or deleted. So a slot that is new, or was
// away, gets records only after a confirmation that began later: a load, or a summary that equals
// what this leader stored last. A write after a pause also waits for one, because the coordinator
// of a group that was deleted and created again would accept it.
type storeState struct {
	busy    bool
	retryAt time.Time // no operation begins earlier; zero if the last one succeeded
	failure sharestate.Error
	// stored is the state after the last load or write, without batches.
	stored sharestate.State
	// unsure says that a write has failed since, which may have been stored.
	unsure bool
	// trustedUntil is awayLimit after the last operation that succeeded.
	trustedUntil time.Time
	// unwritten is the write that waits for a confirmation. Its ticket is 0 if there is none.
	unwritten inflight.Write
	// Confirmations are numbered from 1.
	begun, confirmed, wanted uint64
	// confirmedLast makes writes and confirmations take turns.
	confirmedLast bool
}

// driveStore begins the next operation, if one is due.
func (p *partition) driveStore() {
	s := &p.store
	if s.busy || (!s.retryAt.IsZero() && p.m.opts.Now().Before(s.retryAt)) {
		return
	}
	s.retryAt = time.Time{}
	if p.core == nil {
		if p.log != nil && p.waiters.first != nil {
			p.load()
		}
		return
	}
	if s.unwritten.Ticket == 0 {
		s.unwritten, _ = p.core.NextWrite()
	}
	wanted := s.wanted > s.confirmed
	switch writes := s.unwritten.Ticket != 0; {
	case writes && (!wanted || s.confirmedLast) && p.m.opts.Now().Before(s.trustedUntil):
		p.write()
	case writes || wanted:
		p.confirm()
	}
}

// resume continues an operation on the executor, unless the share partition was unloaded since it
// began with log. The store's goroutine must not wait for a disk, so a worker serves the waiters.
func (p *partition) resume(log Log, then func()) {
	p.do(func() {
		p.store.busy = false
		if p.log == log {
			then()
		}
		_ = p.refresh() // a failure unloads the partition
		p.wakeWaiters()
		p.advance()
	})
}

func (p *partition) load() {
	log := p.log
	p.store.busy = true
	p.store.begun++
	p.m.opts.Store.Read(p.key, log.LeaderEpoch(), func(state sharestate.State, err sharestate.Error) {
		p.resume(log, func() {
			switch {
			case err.Code != kafka.ErrNone:
				p.loadFailed(err)
			case state.Start == sharestate.NoStart:
				p.position(state)
			default:
				p.install(state, state.Start)
			}
		})
	})
}

// position finds the start that share.auto.offset.reset asks for.
func (p *partition) position(state sharestate.State) {
	timestamp := kafka.TimestampMs(kafka.TimestampLatest)
	switch p.config.Reset {
	case config.ResetEarliest:
		p.install(state, 0) // refresh raises it to the log start
		return
	case config.ResetByDuration:
		timestamp = max(0, p.m.opts.Now().UnixMilli()-p.config.ResetAge.Milliseconds())
	}
	log := p.log
	p.store.busy = true
	p.m.later(workers.Func(func() {
		log.FindOffset(timestamp, func(offset kafka.Offset, code kafka.ErrorCode) {
			p.resume(log, func() {
				if code != kafka.ErrNone {
					p.pause(sharestate.Error{Code: code, Message: "The offset for share.auto.offset.reset is not available."})
					return
				}
				p.install(state, offset)
			})
		})
	}))
}

func (p *partition) install(state sharestate.State, initial kafka.Offset) {
	state.LeaderEpoch = p.log.LeaderEpoch()
	core, err := inflight.Load(state, initial, p.coreConfig())
	if err != nil {
		p.loadFailed(sharestate.Error{Code: kafka.ErrUnknownServerError, Message: err.Error()})
		return
	}
	p.core = core
	p.m.count.loads.Add(1)
	p.store.unsure = false
	p.store.unwritten = inflight.Write{}
	p.store.stored = sharestate.State{StateEpoch: state.StateEpoch, Start: state.Start, Complete: sharestate.UnknownComplete}
	p.sendLetters()
	p.confirmed()
}

// loadFailed fails the fetches that wait, unless the share coordinator is only unavailable.
func (p *partition) loadFailed(err sharestate.Error) {
	p.pause(err)
	code := clientError(err).Code
	if code == kafka.ErrCoordinatorNotAvailable {
		return
	}
	for s := p.waiters.first; s != nil; s = p.waiters.first {
		p.waiters.remove(s)
		s.read.fail(code)
	}
}

// pause delays the next operation after a failure, and logs the first of a kind. Fencing is not
// logged: it follows every reset, and any client causes it by naming a group that does not exist.
func (p *partition) pause(err sharestate.Error) {
	if p.store.failure.Code != err.Code && !fences(err.Code) && !p.m.closed.Load() {
		p.m.opts.Log.Warn("cannot read or write the state of a share partition",
			"group", p.key.Group, "topic_id", p.key.TopicID.String(), "partition", p.key.Partition, "error", err.Code.String(), "message", err.Message)
	}
	p.store.failure = err
	p.store.retryAt = p.m.opts.Now().Add(retryDelay)
}

func (p *partition) write() {
	log := p.log
	w := p.store.unwritten
	p.store.unwritten = inflight.Write{}
	p.store.busy = true
	p.store.confirmedLast = false
	p.m.opts.Store.Write(p.key, w.Change, func(err sharestate.Error) {
		p.resume(log, func() { p.written(w, err) })
	})
}

func (p *partition) written(w inflight.Write, err sharestate.Error) {
	if err.Code != kafka.ErrNone {
		p.m.count.failedWrites.Add(1)
		p.pause(err)
		if fences(err.Code) {
			p.unload(clientError(err))
			return
		}
		p.store.unsure = true
		p.core.Failed()
		p.endWaits(w.Ticket, clientError(err))
		return
	}
	positioned := p.store.stored.Start == sharestate.NoStart
	p.core.Committed()
	p.store.trustedUntil = p.m.opts.Now().Add(awayLimit)
	p.store.failure = sharestate.Error{}
	p.store.unsure = false
	p.store.stored.Start = w.Change.Start
	p.store.stored.Complete = w.Change.Complete
	p.endWaits(w.Ticket, sharestate.Error{})
	p.sendLetters()
	if positioned {
		p.wakeHeld()
	}
}

// confirm compares the share coordinator's summary with what this leader stored.
func (p *partition) confirm() {
	log := p.log
	p.store.busy = true
	p.store.confirmedLast = true
	p.store.begun++
	p.m.opts.Store.Summary(p.key, func(summary sharestate.State, err sharestate.Error) {
		p.resume(log, func() {
			switch {
			case err.Code != kafka.ErrNone && !fences(err.Code):
				p.pause(err)
				p.endWaits(math.MaxUint64, clientError(err))
			case err.Code != kafka.ErrNone || !p.store.agrees(summary):
				p.unload(sharestate.Error{Code: kafka.ErrNotLeaderOrFollower})
			default:
				p.confirmed()
			}
		})
	})
}

// agrees reports whether a summary is of the state that this leader knows. The state epoch alone
// does not tell, because it starts again when a group is deleted.
func (s *storeState) agrees(summary sharestate.State) bool {
	if summary.StateEpoch != s.stored.StateEpoch {
		return false
	}
	if s.unsure {
		return summary.Start >= s.stored.Start
	}
	counted := summary.Complete != sharestate.UnknownComplete && s.stored.Complete != sharestate.UnknownComplete
	return summary.Start == s.stored.Start && (!counted || summary.Complete >= s.stored.Complete) // the coordinator keeps the highest
}

func (p *partition) confirmed() {
	p.store.confirmed = p.store.begun
	p.store.trustedUntil = p.m.opts.Now().Add(awayLimit)
	if !p.store.unsure {
		p.store.failure = sharestate.Error{}
	}
	p.wakeHeld()
}

// fences reports whether an error of the store means that the state in memory is not the group's any more.
func fences(code kafka.ErrorCode) bool {
	switch code {
	case kafka.ErrFencedStateEpoch, kafka.ErrFencedLeaderEpoch, kafka.ErrUnknownTopicOrPartition, kafka.ErrGroupIDNotFound, kafka.ErrInvalidRequest:
		return true
	}
	return false
}

// clientError translates an error of the store into one that share consumers expect.
func clientError(err sharestate.Error) sharestate.Error {
	switch {
	case err.Code == kafka.ErrFencedStateEpoch || err.Code == kafka.ErrFencedLeaderEpoch:
		err.Code = kafka.ErrNotLeaderOrFollower
	case err.Code == kafka.ErrUnknownTopicOrPartition || err.Code == kafka.ErrGroupIDNotFound:
	case err.Code.Retriable():
		err.Code = kafka.ErrCoordinatorNotAvailable
	default:
		err.Code = kafka.ErrUnknownServerError
	}
	return err
}

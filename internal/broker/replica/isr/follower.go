package isr

import (
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

// Broker is the state of a replica's broker in the metadata.
type Broker struct {
	Epoch kafka.BrokerEpoch
	// Alive means registered and not fenced.
	Alive        bool
	ShuttingDown bool
}

// Fetch is what a follower's fetch says about its log.
type Fetch struct {
	Replica  kafka.BrokerID
	Epoch    kafka.BrokerEpoch // NoBrokerEpoch before Fetch v15
	Offset   kafka.Offset      // the follower's log end
	LogStart kafka.Offset
	Time     time.Time

	// LeaderLogStart is where the leader's log starts when it takes in the fetch.
	LeaderLogStart kafka.Offset
}

// FetchResult is what the leader made of a fetch.
type FetchResult int8

// The results. After NotReplica and StaleBroker nothing has changed.
const (
	Counted     FetchResult = iota
	Regressed               // counted, with a lower offset than the fetch before
	NotReplica              // the broker is not in the assignment
	StaleBroker             // an earlier incarnation of the broker sent it
)

// follower is what the leader knows about one other replica.
type follower struct {
	id               kafka.BrokerID
	catchingUp       bool         // its last fetch was below the high watermark
	logStart, logEnd kafka.Offset // NoOffset until it fetches from this leader
	// epoch is the broker epoch that the follower's last fetch named.
	epoch  kafka.BrokerEpoch
	broker Broker

	lastFetch            time.Time
	leaderEndAtLastFetch kafka.Offset
	lastCaughtUp         time.Time
	// blockingSince is the check since which it blocks the high watermark without a fetch, or zero.
	blockingSince time.Time
}

// forgetProgress makes the high watermark stop waiting for a follower outside the ISR until it catches up again.
func (f *follower) forgetProgress() {
	f.lastCaughtUp = time.Time{}
	f.lastFetch = time.Time{}
	f.blockingSince = time.Time{}
}

// eligible says whether the controller would take the follower into the ISR: it
// must be active, and be the same incarnation that fetched.
func (f *follower) eligible() bool {
	return f.broker.Alive && !f.broker.ShuttingDown && (f.epoch == kafka.NoBrokerEpoch || f.epoch == f.broker.Epoch)
}

// caughtUp says whether the follower has everything, or had it not long ago. It can be
// ahead of a leader that counts only what it has synced.
func (f *follower) caughtUp(leaderEnd kafka.Offset, now time.Time, maxLag time.Duration) bool {
	return f.logEnd >= leaderEnd || now.Sub(f.lastCaughtUp) <= maxLag
}

// fetched notes a fetch. A follower that reaches what the leader had at its fetch
// before was caught up at that time, even if the leader has gone on since.
func (f *follower) fetched(q Fetch, leaderEnd kafka.Offset) {
	switch {
	case q.Offset >= leaderEnd:
		f.lastCaughtUp = later(f.lastCaughtUp, q.Time)
	case q.Offset >= f.leaderEndAtLastFetch:
		f.lastCaughtUp = later(f.lastCaughtUp, f.lastFetch)
	}
	f.logStart, f.logEnd, f.epoch = q.LogStart, q.Offset, q.Epoch
	f.lastFetch, f.leaderEndAtLastFetch = q.Time, leaderEnd
	f.blockingSince = time.Time{}
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Fetched takes in the fetch of a follower whose log does not diverge from the
// leader's. It may move the high watermark and propose to expand the ISR.
func (l *Leader) Fetched(q Fetch) FetchResult {
	f := l.follower(q.Replica)
	switch {
	case f == nil:
		return NotReplica
	case q.Epoch != kafka.NoBrokerEpoch && q.Epoch < f.broker.Epoch:
		return StaleBroker
	}
	result := Counted
	if q.Offset < f.logEnd {
		result = Regressed
	}
	f.fetched(q, l.localEnd)
	f.catchingUp = q.Offset < l.highWatermark
	l.now = later(l.now, q.Time)
	l.advance()
	if l.pending == nil && !l.InSync(f.id) && f.eligible() && l.isComplete(q) && !l.probationBarsJoining(f) {
		// The set is sorted by assignment only at the controller; appending
		// keeps what it had.
		l.propose(append(slices.Clone(l.isr), f.id), Expand)
	}
	return result
}

// CatchingUpSince reports whether a follower's last fetch was after a time and below the high watermark.
func (l *Leader) CatchingUpSince(t time.Time) bool {
	return slices.ContainsFunc(l.followers, func(f follower) bool { return f.catchingUp && f.lastFetch.After(t) })
}

// isComplete reports whether a fetch shows all that a leader needs: the committed records, a
// log that cannot diverge, and the deletions (I6). A fetch without a log start has deleted nothing.
func (l *Leader) isComplete(q Fetch) bool {
	return q.Offset >= l.highWatermark && q.Offset >= l.epochStart && max(q.LogStart, 0) >= q.LeaderLogStart
}

// MarkCaughtUp notes that the members of the ISR that have the whole log are caught up
// now. The owner calls it before LocalEnd. The lag of an idle follower then counts from
// the next append, so its fetches need not be reported while nothing changes.
func (l *Leader) MarkCaughtUp(now time.Time) {
	l.now = later(l.now, now)
	for i := range l.followers {
		if f := &l.followers[i]; f.logEnd >= l.localEnd && l.InSync(f.id) {
			f.lastCaughtUp = l.now
		}
	}
}

// Tick proposes an ISR without the followers that have been behind for longer than the
// maximal lag, unless a proposal is pending. The owner calls it every half of that time.
func (l *Leader) Tick(now time.Time) {
	l.now = later(l.now, now)
	l.advance()
	lagging := func(id kafka.BrokerID) bool {
		f := l.follower(id)
		return f != nil && !f.caughtUp(l.localEnd, l.now, l.maxLag)
	}
	if l.pending == nil && slices.ContainsFunc(l.isr, lagging) {
		l.propose(slices.DeleteFunc(slices.Clone(l.isr), lagging), Shrink)
	}
}

// Idle reports whether time alone changes nothing, so that Tick need not be called before
// another method has been: the ISR has the whole log, and no proposal is pending.
func (l *Leader) Idle() bool {
	for i := range l.followers {
		if f := &l.followers[i]; f.logEnd < l.localEnd && l.InSync(f.id) {
			return false
		}
	}
	return l.pending == nil && (l.highWatermark >= l.localEnd || l.BelowMinISR())
}

// SetBroker sets the state of a replica's broker.
func (l *Leader) SetBroker(id kafka.BrokerID, b Broker) {
	if f := l.follower(id); f != nil {
		f.broker = b
	}
}

// InSync reports whether the replica is in the committed ISR.
func (l *Leader) InSync(id kafka.BrokerID) bool { return slices.Contains(l.isr, id) }

// Standing is what the metadata says, at a partition epoch, about the replicas outside the ISR.
type Standing struct {
	PartitionEpoch kafka.PartitionEpoch
	ELR            []kafka.BrokerID
	Offline        []kafka.BrokerID // their brokers have assigned them to the directory LOST
}

// LowWatermark is the lowest log start offset of the leader, whose own is given, and of
// the followers that run or can be elected (I6). It is NoOffset while one of them has not fetched.
func (l *Leader) LowWatermark(logStart kafka.Offset, s Standing) kafka.Offset {
	// The controller's response to a proposal does not say who has become eligible.
	outdated := s.PartitionEpoch < l.partitionEpoch
	for i := range l.followers {
		f := &l.followers[i]
		runs := f.broker.Alive && !slices.Contains(s.Offline, f.id)
		if runs || outdated || l.inMaximalISR(f.id) || slices.Contains(s.ELR, f.id) {
			logStart = min(logStart, f.logStart)
		}
	}
	return logStart
}

// ReadReplica picks the follower from which a consumer reads offset (KIP-392): of those
// that are near the consumer, in sync and have the offset, the most caught up. It returns
// NoBroker if there is none.
func (l *Leader) ReadReplica(offset kafka.Offset, near func(kafka.BrokerID) bool) kafka.BrokerID {
	var best *follower
	for i := range l.followers {
		f := &l.followers[i]
		if offset < f.logStart || offset > f.logEnd || !f.broker.Alive || !l.InSync(f.id) || !near(f.id) {
			continue
		}
		if best == nil || f.logEnd > best.logEnd || f.logEnd == best.logEnd && f.lastCaughtUp.After(best.lastCaughtUp) {
			best = f
		}
	}
	if best == nil {
		return kafka.NoBroker
	}
	return best.id
}

func (l *Leader) follower(id kafka.BrokerID) *follower {
	for i := range l.followers {
		if l.followers[i].id == id {
			return &l.followers[i]
		}
	}
	return nil
}

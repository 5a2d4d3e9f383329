package fetcher

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/kafka"
)

const (
	// syncGrace is how long the next request waits for replicas that are being synced.
	// Waiting keeps them in the session. A slower disk does not hold up the other partitions.
	syncGrace = 20 * time.Millisecond
	// shortPoll bounds the wait at the leader while a partition may become ready at any time.
	shortPoll = 20 * time.Millisecond
	// interruptGrace is how long a long poll goes on after a partition was added. A busy
	// leader responds within it, and then the connection and the session survive.
	interruptGrace = 25 * time.Millisecond
	// settleTime is how long polls are short after an interruption, so that a series of new
	// partitions costs one connection and not one each.
	settleTime = time.Second
	// registrationPoll is how often the broker epoch is looked for while there is none.
	registrationPoll = 10 * time.Millisecond
)

// ErrInterrupted is passed to Handle for a long poll that the driver has abandoned because
// a partition was added. The next request follows without a backoff.
var ErrInterrupted = errors.New("the fetch was interrupted for a new partition")

// Fetcher fetches one shard of the partitions of one leader. Its driver alternates between
// Next and, if that returned a request, Handle.
type Fetcher struct {
	pool   *Pool
	key    fetcherKey
	log    *slog.Logger
	stop   context.CancelFunc // ends the loop
	signal chan struct{}      // has an element when the inbox may have one

	assignments int // guarded by pool.mu

	// mu guards the three fields below. It is taken after pool.mu, which a request does not need.
	mu       sync.Mutex
	inbox    []event // drained before each request
	hasAdded bool    // the inbox has a new partition
	longPoll *loop   // the loop, while it waits for a request that may be interrupted

	// Owned by the driver.
	events     []event // the inbox before this one, kept for its memory
	partitions map[key]*partition
	counts     [states]int             // partitions by state
	unread     []*partition            // their position is to be read
	changed    []*partition            // they may differ from what the session has
	outOfRange []*partition            // in a state of listing offsets, or were so
	rebuilds   map[*partition]*rebuild // of those that have begun one and not appended since
	asked      []*partition            // the request in flight is about their rebuilds
	delayed    delayQueue
	session    session
	inFlight   kmsg.Request
	round      uint64    // counts Fetch requests
	backoff    backoff   // of whole requests
	retryAt    time.Time // no request before it
	syncUntil  time.Time // end of syncGrace
	shortUntil time.Time // end of settleTime
}

type eventKind int8

const (
	added eventKind = iota
	removed
	synced
	downloaded
)

type event struct {
	kind eventKind
	of   *assignment
}

// Leader is the broker that the fetcher's requests go to.
func (f *Fetcher) Leader() kafka.BrokerID { return f.key.leader }

func (f *Fetcher) post(e event) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.inbox = append(f.inbox, e)
	if e.kind == added {
		f.hasAdded = true
		f.interruptLocked()
	}
	chans.Wake(f.signal)
}

// Next returns the next request, which is valid until the next call. If there is none it
// returns when to call again, or the zero time if only a call of the Pool can change that.
// Calling it earlier does no harm.
func (f *Fetcher) Next(now time.Time) (kmsg.Request, time.Time) {
	if f.inFlight != nil {
		panic("BUG: fetcher: Next while a request is in flight")
	}
	f.drainInbox(now)
	if now.Before(f.retryAt) {
		return nil, f.retryAt
	}
	// Without a broker epoch the leader could not tell this process from the one before,
	// whose log may have had more (KIP-903).
	brokerEpoch := f.pool.o.Cluster.BrokerEpoch()
	if brokerEpoch == kafka.NoBrokerEpoch {
		return nil, now.Add(registrationPoll)
	}
	for len(f.delayed) > 0 && !f.delayed[0].retryAt.After(now) {
		f.markUnread(heap.Pop(&f.delayed).(*partition))
	}
	f.readPositions(now)
	switch {
	case f.counts[listingStart]+f.counts[listingEnd] > 0:
		f.inFlight = f.buildListOffsets()
	case f.counts[rebuilding] > 0:
		f.inFlight = f.buildRebuildRequest()
	case f.counts[fetching] == 0:
		return nil, f.delayed.earliest()
	case f.counts[syncing] > 0 && now.Before(f.syncUntil):
		return nil, f.syncUntil
	default:
		f.inFlight = f.buildFetch(brokerEpoch, f.maxWait(now))
	}
	return f.inFlight, time.Time{}
}

// Handle applies the response to the request that Next returned, or the error of sending
// it. It does not keep the response.
func (f *Fetcher) Handle(now time.Time, response kmsg.Response, err error) {
	request := f.inFlight
	f.inFlight = nil
	if request == nil {
		panic("BUG: fetcher: Handle without a request in flight")
	}
	if err == nil && response.Key() != request.Key() {
		err = fmt.Errorf("a response of API %d to a request of API %d", response.Key(), request.Key())
	}
	if f.asked != nil {
		f.handleRebuildResponse(now, response, err)
		return
	}
	if err == nil {
		switch r := response.(type) {
		case *kmsg.FetchResponse:
			err = f.handleFetch(now, r)
		case *kmsg.ListOffsetsResponse:
			f.handleListOffsets(now, r)
		}
	}
	if err != nil {
		f.requestFailed(now, err)
		return
	}
	if f.backoff.reset() {
		f.log.Info("fetching from the leader works again")
	}
}

// requestFailed starts a new session, because the leader may or may not have seen the request.
func (f *Fetcher) requestFailed(now time.Time, err error) {
	f.session.restart()
	if errors.Is(err, ErrInterrupted) {
		f.shortUntil = now.Add(settleTime)
		return
	}
	delay := f.backoff.next(f.pool.o.Config.MaxBackoff)
	f.retryAt = now.Add(delay)
	// A leader that stops is replaced within moments, and that needs no warning.
	if delay >= min(f.pool.o.Config.MaxBackoff, persistent) && f.backoff.firstReport() {
		f.log.Warn("cannot fetch from the leader; retrying", "error", err)
	}
}

// maxWait is how long the leader may park the next fetch (invariant 3).
func (f *Fetcher) maxWait(now time.Time) time.Duration {
	wait := f.pool.o.Config.MaxWait
	if f.counts[syncing] > 0 || now.Before(f.shortUntil) {
		wait = min(wait, shortPoll)
	}
	if len(f.delayed) > 0 {
		wait = min(wait, (f.delayed.earliest().Sub(now) + time.Millisecond - 1).Truncate(time.Millisecond))
	}
	return wait
}

func (f *Fetcher) drainInbox(now time.Time) {
	f.mu.Lock()
	f.inbox, f.events, f.hasAdded = f.events[:0], f.inbox, false
	f.mu.Unlock()
	for _, e := range f.events {
		k := keyOf(e.of.Partition)
		p := f.partitions[k]
		switch {
		case e.kind == added:
			if p == nil {
				p = &partition{key: k, heapIndex: -1}
				f.partitions[k] = p
				f.counts[p.state]++
			}
			p.assignment = e.of
			p.backoff = backoff{}
			p.started = false
			delete(f.rebuilds, p)
			f.setState(p, idle)
			f.markUnread(p)
			// A broker that was just elected is probably reachable.
			f.retryAt = time.Time{}
			f.backoff.delays = retry.Backoff{}
		case p == nil || p.assignment != e.of:
		case e.kind == removed:
			p.assignment = nil
			delete(f.rebuilds, p)
			f.setState(p, idle)
		case e.kind == downloaded:
			f.takeDownload(now, p)
		case p.state == syncing || p.state == fetching:
			f.markUnread(p)
		}
	}
	clear(f.events)
}

// readPositions decides, for each partition that something has happened to, whether and
// from where it is fetched.
func (f *Fetcher) readPositions(now time.Time) {
	for _, p := range f.unread {
		p.isUnread = false
		if p.assignment != nil {
			f.readPosition(now, p)
		}
	}
	clear(f.unread)
	f.unread = f.unread[:0]
}

func (f *Fetcher) readPosition(now time.Time, p *partition) {
	at, err := p.Replica.Position()
	if err == nil && at.Withdrawn {
		p.at = at
		f.listLogStart(p)
		return
	}
	if err == nil && !p.started && at.LastEpoch == kafka.NoLeaderEpoch && at.LogEnd > at.HighWatermark {
		// Without a leader epoch the leader cannot detect a divergence, so only committed
		// records can stay.
		err = p.Replica.TruncateTo(at.HighWatermark)
		if err == nil {
			at, err = p.Replica.Position()
		}
	}
	if errors.Is(err, ErrNotSynced) {
		if p.state == fetching {
			f.syncUntil = now.Add(syncGrace)
		}
		f.setState(p, syncing)
		return
	}
	if err != nil {
		f.partitionFailed(now, p, err)
		return
	}
	p.at = at
	if f.checksLogStart(now, p) {
		return
	}
	p.started = true
	if at.StartUnsynced {
		f.shortUntil = now.Add(settleTime) // DeleteRecords waits for the next report
	}
	if at.Throttled && !at.InISR && p.lag.Load() != 0 {
		if wait := f.pool.o.Throttle.Delay(now); wait > 0 {
			f.delay(p, now.Add(min(wait, throttleCheck)))
			return
		}
	}
	f.setState(p, fetching)
}

// throttleCheck bounds one pause of a throttled replica, so that a higher rate or the end
// of the throttle takes effect soon.
const throttleCheck = 250 * time.Millisecond

package client

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/progress"
)

// A cluster replaces a silent leader long before request.timeout.ms has passed. So while a request is
// overdue, the client asks other brokers whether its broker still has the duties that the request needs.
// If not, the broker counts as silent at once, and the usual retry finds its successor.
//
// The cluster decides and time only prompts the inquiry. A client that was itself paused therefore
// needs no progress.Judge: it sends a request too many, and leaves nobody who still leads.
const (
	// rebalanceWait is how long a coordinator commonly holds JoinGroup: the default of
	// group.initial.rebalance.delay.ms.
	rebalanceWait = 3 * time.Second
	// The pause between two inquiries is an eighth of the wait so far, within these limits. A
	// rebalance may take minutes.
	minInquiryPause = progress.Timeout / 2
	maxInquiryPause = 5 * progress.Timeout
	// blockingWriteBytes is the size from which a request may not fit an empty send buffer.
	blockingWriteBytes = 8 << 10
)

// responseWait is the wait for the responses to one type of request. Each type has its own, because
// a broker with a hung disk responds to heartbeats and holds Produce. A dial counts as ApiVersions.
// It is guarded by silenceWatch.mu.
type responseWait struct {
	pending  int
	due      time.Time // when it becomes overdue; each response postpones that
	inquired time.Time // the last inquiry
	// partitions are those that the broker led at an earlier inquiry of this wait. franz-go may learn of
	// a new leader by itself, and then still waits for the request to the old one.
	partitions leaderEpochs
}

func (w *silenceWatch) restartLocked(wait *responseWait, key kmsg.Key, now time.Time) {
	wait.due = now.Add(progress.Timeout)
	wait.partitions = nil
	switch key {
	case kmsg.Fetch, kmsg.ShareFetch:
		wait.due = wait.due.Add(w.fetchWait)
	case kmsg.JoinGroup, kmsg.SyncGroup:
		wait.due = wait.due.Add(rebalanceWait)
	}
}

// beginWaitLocked notes that a broker owes one more response.
func (w *silenceWatch) beginWaitLocked(b *watchedBroker, key kmsg.Key) {
	wait := b.waits[key]
	if wait == nil {
		wait = &responseWait{}
		b.waits[key] = wait
	}
	if wait.pending == 0 {
		w.restartLocked(wait, key, time.Now())
	}
	wait.pending++
	if !b.awaited {
		b.awaited = true
		go w.watchWaits(w.ctx, b)
	}
}

func (b *watchedBroker) endWaitLocked(key kmsg.Key) {
	if wait := b.waits[key]; wait != nil {
		wait.pending = max(wait.pending-1, 0)
	}
}

// isOverdueLocked reports whether a broker owes an overdue response of a type.
func (b *watchedBroker) isOverdueLocked(key kmsg.Key, now time.Time) bool {
	wait := b.waits[key]
	return wait != nil && wait.pending > 0 && !now.Before(wait.due)
}

// watchedConn reports the writes that can block. franz-go reports a request only once it is written,
// which a large one never is if the broker's host has failed.
type watchedConn struct {
	net.Conn
	watch  *silenceWatch
	broker *watchedBroker
}

func (c *watchedConn) Write(request []byte) (int, error) {
	if len(request) < blockingWriteBytes {
		return c.Conn.Write(request)
	}
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:])) // after the size
	c.watch.mu.Lock()
	c.watch.beginWaitLocked(c.broker, key)
	c.watch.mu.Unlock()
	n, err := c.Conn.Write(request)
	c.watch.mu.Lock()
	c.broker.endWaitLocked(key)
	c.watch.mu.Unlock()
	return n, err
}

// watchWaits starts the inquiries about a broker. It ends when the broker owes nothing, or with ctx.
// While the broker responds in time, it wakes once in progress.Timeout.
func (w *silenceWatch) watchWaits(ctx context.Context, b *watchedBroker) {
	timer := time.NewTimer(progress.Timeout)
	defer timer.Stop()
	for turn := rand.IntN(1 << 16); ; {
		select {
		case <-timer.C:
		case <-ctx.Done():
		}
		overdue, sleep := w.checkWaits(ctx, b, time.Now())
		if sleep == 0 {
			return
		}
		if len(overdue) > 0 {
			// The broker that is asked may be silent too, so the next turn does not wait for this one.
			go w.inquire(ctx, b, overdue, turn)
			turn++
		}
		timer.Reset(sleep)
	}
}

// overdueWaits has the due times of waits. A wait with another time has had a response since.
type overdueWaits map[kmsg.Key]time.Time

// checkWaits returns the overdue waits if an inquiry is due, and the time until the next check. If that
// is 0, the watch has ended.
func (w *silenceWatch) checkWaits(ctx context.Context, b *watchedBroker, now time.Time) (overdue overdueWaits, sleep time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	owes := false
	inquire := false
	for _, wait := range b.waits {
		owes = owes || wait.pending > 0
		inquire = inquire || (wait.pending > 0 && !now.Before(wait.nextInquiry()))
	}
	if !owes || ctx.Err() != nil {
		b.awaited = false
		w.forgetIfUnusedLocked(b)
		return nil, 0
	}
	overdue = overdueWaits{}
	sleep = progress.Timeout // no new wait is due sooner
	for key, wait := range b.waits {
		if inquire && b.isOverdueLocked(key, now) {
			overdue[key] = wait.due
			wait.inquired = now
		}
		if wait.pending > 0 {
			sleep = min(sleep, max(wait.nextInquiry().Sub(now), progress.Period))
		}
	}
	return overdue, sleep
}

func (wait *responseWait) nextInquiry() time.Time {
	if wait.inquired.Before(wait.due) {
		return wait.due
	}
	return wait.inquired.Add(min(max(wait.inquired.Sub(wait.due)/8, minInquiryPause), maxInquiryPause))
}

// unchangedLocked returns a wait of an inquiry, or nil if it has ended or has had a response.
func (b *watchedBroker) unchangedLocked(key kmsg.Key, overdue overdueWaits) *responseWait {
	if wait := b.waits[key]; wait.pending > 0 && wait.due.Equal(overdue[key]) {
		return wait
	}
	return nil
}

// leave treats a broker as silent, unless it has made progress with all the waits of an inquiry.
// Dials fail for a moment even if it responds to probes, as one with a hung disk does: franz-go looks up
// a coordinator again only after a failed dial, and would otherwise send the retry to the same broker.
func (w *silenceWatch) leave(b *watchedBroker, overdue overdueWaits) {
	w.mu.Lock()
	stalled := false
	for key := range overdue {
		stalled = stalled || b.unchangedLocked(key, overdue) != nil
	}
	if stalled {
		b.leftUntil = time.Now().Add(w.leaveFor)
	}
	w.mu.Unlock()
	if stalled {
		w.markSilent(b.address, time.Now())
	}
}

// otherBroker returns the broker whose turn it is to be asked about suspect, or nil if the client
// knows none that responds.
func (w *silenceWatch) otherBroker(suspect *watchedBroker, turn int) *kgo.Broker {
	now := time.Now()
	var engines []*kgo.Client
	var avoided []int32
	w.mu.Lock()
	for engine := range w.engines {
		engines = append(engines, engine)
	}
	for _, b := range w.brokers {
		if b == suspect || b.silent || b.isOverdueLocked(kmsg.ApiVersions, now) || b.isOverdueLocked(kmsg.Metadata, now) {
			avoided = append(avoided, b.node)
		}
	}
	w.mu.Unlock()
	for _, engine := range engines {
		others := slices.DeleteFunc(engine.DiscoveredBrokers(), func(other *kgo.Broker) bool {
			// A kgo.Broker does not reveal its id.
			return slices.ContainsFunc(avoided, func(node int32) bool { return *other == *engine.Broker(int(node)) })
		})
		if len(others) > 0 {
			return others[turn%len(others)]
		}
	}
	return nil
}

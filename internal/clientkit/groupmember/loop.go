package groupmember

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/retry"
)

// loop owns the membership. Requests run on goroutines of their own and hand their results
// back, so a slow one delays neither the others nor the session timer.
type loop struct {
	*Member
	state    membership
	assigned bool  // the owner holds an assignment
	failure  error // ends the loop

	replies   chan []Protocol // of the latest Rebalance; nil unless its Join is awaited
	reason    string          // of the latest Rebalance
	protocols []Protocol

	// A round lasts from Join to Assigned or a loss. Results of its requests are dropped
	// when it ends.
	round    context.Context
	endRound context.CancelFunc
	results  chan func()
	requests sync.WaitGroup

	expiry        *time.Timer
	stopHeartbeat context.CancelFunc
}

func (m *Member) run(ctx context.Context) {
	l := &loop{Member: m, state: m.membership(), results: make(chan func()), expiry: time.NewTimer(m.session),
		endRound: func() {}, stopHeartbeat: func() {}}
	l.expiry.Stop()
	l.announceRebalance("the member is new")
	for l.failure == nil && ctx.Err() == nil {
		l.step(ctx)
	}
	l.endRound()
	l.stopHeartbeat()
	l.expiry.Stop()
	l.state.generation = noGeneration
	l.publish()
	if l.failure != nil {
		if l.assigned {
			l.events <- Lost{l.failure}
		}
		l.events <- Failed{l.failure}
	}
	close(l.events)
	l.requests.Wait()
	close(l.done)
}

func (l *loop) step(ctx context.Context) {
	rejoins := l.rejoins
	if l.state.joining || l.replies != nil {
		rejoins = nil // It stays queued, because the metadata in flight may predate it.
	}
	select {
	case <-ctx.Done():
	case l.protocols = <-l.replies:
		l.replies = nil
		l.beginRound(ctx)
	case reason := <-rejoins:
		l.announceRebalance(reason)
	case apply := <-l.results:
		apply()
	case <-l.expiry.C:
		l.lose(ErrSessionExpired)
	}
	l.publish()
}

// publish makes the state visible to Commit. It precedes every event.
func (l *loop) publish() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current = l.state
}

func (l *loop) emit(e Event) {
	l.publish()
	l.events <- e
}

// spawn runs request on its own goroutine, then the function that it returns on the loop,
// unless ctx has ended.
func (l *loop) spawn(ctx context.Context, request func(context.Context) func()) {
	l.requests.Go(func() {
		apply := request(ctx)
		select {
		case <-ctx.Done():
		case l.results <- func() {
			if ctx.Err() == nil {
				apply()
			}
		}:
		}
	})
}

func (l *loop) announceRebalance(reason string) {
	select {
	case <-l.rejoins: // This rebalance serves the request too.
	default:
	}
	l.log.Debug("rebalance pending", "reason", reason)
	l.replies = make(chan []Protocol, 1)
	l.reason = reason
	l.emit(Rebalance{reply: l.replies})
}

func (l *loop) beginRound(ctx context.Context) {
	if len(l.protocols) == 0 {
		l.fail("Join", errors.New("no protocol was given"))
		return
	}
	l.round, l.endRound = context.WithCancel(ctx)
	l.state.joining = true
	l.join(0)
}

func (l *loop) join(delay time.Duration) {
	request := l.joinRequest(l.state.memberID, l.reason, l.protocols)
	l.spawn(l.round, func(ctx context.Context) func() {
		retry.Sleep(ctx, delay)
		response, err := l.sendJoin(ctx, request)
		return func() { l.joined(response, err) }
	})
}

func (l *loop) joined(response *kmsg.JoinGroupResponse, err error) {
	switch {
	case errors.Is(err, kerr.MemberIDRequired):
		l.state.memberID = response.MemberID
		l.join(0)
	case err != nil:
		l.joinFailed("JoinGroup", err)
	default:
		if l.state.generation == noGeneration {
			l.state.since = response.Generation
		}
		l.state.memberID = response.MemberID
		l.state.generation = response.Generation
		l.renew(l.session)
		l.restartHeartbeats()
		l.spawn(l.round, func(ctx context.Context) func() {
			assigned, err := l.sync(ctx, response)
			return func() { l.synced(assigned, err) }
		})
	}
}

func (l *loop) synced(assigned Assigned, err error) {
	if err != nil {
		l.joinFailed("SyncGroup", err)
		return
	}
	l.endRound()
	l.state.joining = false
	l.assigned = true
	l.log.Debug("joined the group", "member", l.state.memberID, "generation", l.state.generation)
	l.restartHeartbeats()
	l.emit(assigned)
}

func (l *loop) joinFailed(request string, err error) {
	switch {
	case errors.Is(err, errAssign):
		l.fail(request, err)
	case isEvicted(err):
		l.lose(err)
	case errors.Is(err, kerr.RebalanceInProgress):
		l.join(0)
	case isRetriable(err):
		l.join(l.backoff)
	default:
		l.fail(request, err)
	}
}

// restartHeartbeats drops the heartbeat in flight, whose response describes an earlier phase.
func (l *loop) restartHeartbeats() {
	l.stopHeartbeat()
	var ctx context.Context
	ctx, l.stopHeartbeat = context.WithCancel(context.Background())
	l.scheduleHeartbeat(ctx, l.heartbeat)
}

func (l *loop) scheduleHeartbeat(ctx context.Context, delay time.Duration) {
	state := l.state
	l.spawn(ctx, func(ctx context.Context) func() {
		retry.Sleep(ctx, delay)
		sent := time.Now()
		err := l.sendHeartbeat(ctx, state)
		return func() { l.heartbeatDone(ctx, sent, err) }
	})
}

func (l *loop) heartbeatDone(ctx context.Context, sent time.Time, err error) {
	switch {
	case err == nil, errors.Is(err, kerr.RebalanceInProgress):
		l.renew(l.session - time.Since(sent))
		if err != nil && !l.state.joining && l.replies == nil {
			l.announceRebalance("the group is rebalancing")
		}
		l.scheduleHeartbeat(ctx, l.heartbeat-time.Since(sent))
	case l.state.joining && errors.Is(err, kerr.IllegalGeneration):
		// The heartbeat overtook the JoinGroup response that carries the next generation.
		l.scheduleHeartbeat(ctx, l.heartbeat)
	case isEvicted(err):
		l.lose(err)
	case isRetriable(err):
		l.scheduleHeartbeat(ctx, min(l.backoff, l.heartbeat))
	default:
		l.fail("Heartbeat", err)
	}
}

// renew notes how long the coordinator keeps the member without another request.
func (l *loop) renew(duration time.Duration) {
	l.expiry.Reset(duration)
	l.leases.renew(duration)
}

// lose gives up the generation. The member id is kept unless the coordinator has forgotten
// it; under a new id the group would wait for the old one until its session expires.
func (l *loop) lose(cause error) {
	l.stopHeartbeat()
	l.endRound()
	l.expiry.Stop()
	l.leases.end()
	l.state.generation = noGeneration
	l.state.joining = false
	if errors.Is(cause, kerr.UnknownMemberID) {
		l.state.memberID = ""
	}
	if l.assigned {
		l.assigned = false
		l.emit(Lost{fmt.Errorf("group %s: %w", l.group, cause)})
	}
	l.announceRebalance(cause.Error())
}

func (l *loop) fail(request string, err error) {
	if errors.Is(err, kerr.FencedInstanceID) {
		l.state.memberID = "" // The instance id now belongs to another member.
	}
	l.failure = fmt.Errorf("group %s: %s: %w", l.group, request, err)
}

// isEvicted reports whether the group has moved on without this member.
func isEvicted(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.IllegalGeneration)
}

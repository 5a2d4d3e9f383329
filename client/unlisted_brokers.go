package client

import (
	"context"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/adminconn"
)

// A client keeps sending requests to a broker that the cluster has fenced: it is in the client's last
// metadata, or a bootstrap server. A caller with a short deadline gives up before a silenceWatch
// has judged such a broker, so each later call waits for it again. With clientopt.Settings.LeaveUnlisted,
// an address that is not that of a live broker is judged much sooner. A live broker keeps its full time.
const (
	// unlistedHeadStart is how long an address may owe a response before it is probed.
	unlistedHeadStart = 400 * time.Millisecond
	// unlistedProbeTimeout is how long it then has before the cluster is asked whether it lists it.
	unlistedProbeTimeout = 600 * time.Millisecond
	// The request for the live brokers may reach one that hangs, so it is repeated after each
	// listingPause, until one of maxListings has a response.
	listingPause = 250 * time.Millisecond
	maxListings  = 4
)

// watchUnlistedLocked is called when an address begins to owe a connection or a response.
func (w *silenceWatch) watchUnlistedLocked(address string) {
	if w.leaveUnlisted && !w.awaited[address] {
		w.awaited[address] = true
		go w.leaveIfUnlisted(w.ctx, address)
	}
}

// leaveIfUnlisted marks an address as silent if it hangs and no live broker has it. It returns when
// the address owes nothing, or with ctx.
func (w *silenceWatch) leaveIfUnlisted(ctx context.Context, address string) {
	for {
		start := time.Now()
		select {
		case <-time.After(unlistedHeadStart):
		case <-ctx.Done():
		}
		engine, stalled := w.checkAwaited(ctx, address, start)
		if engine == nil {
			return
		}
		if stalled && w.hangs(ctx, address) && isUnlisted(ctx, engine, address) {
			w.markSilent(address, start)
		}
	}
}

// checkAwaited reports whether an address has sent no response since a time. If it owes nothing,
// its watch has ended and engine is nil.
func (w *silenceWatch) checkAwaited(ctx context.Context, address string, since time.Time) (engine *kgo.Client, stalled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	b := w.brokers[address]
	dialing := slices.ContainsFunc(slices.Collect(maps.Keys(w.dials)), func(d *pendingDial) bool { return d.address == address })
	if ctx.Err() != nil || (!dialing && (b == nil || b.pending == 0)) {
		delete(w.awaited, address)
		return nil, false
	}
	engines := slices.Collect(maps.Keys(w.engines)) // not empty before ctx ends
	return engines[0], b == nil || b.heard.Before(since)
}

func (w *silenceWatch) hangs(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, unlistedProbeTimeout)
	defer cancel()
	return isNetworkTimeout(w.probe(ctx, address))
}

// isUnlisted reports whether the cluster names its live brokers, and none has the address. The engine
// learns from the response too. Slower requests are not cancelled, since that closes a shared connection.
func isUnlisted(ctx context.Context, engine *kgo.Client, address string) bool {
	listings := make(chan []kmsg.MetadataResponseBroker, maxListings)
	for started, finished := 0, 0; finished < maxListings; {
		var next <-chan time.Time
		if started < maxListings {
			started++
			next = time.After(listingPause)
			go func() { listings <- liveBrokers(ctx, engine) }()
		}
		select {
		case live := <-listings:
			if len(live) > 0 {
				return !slices.ContainsFunc(live, func(b kmsg.MetadataResponseBroker) bool {
					return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) == address
				})
			}
			finished++
		case <-next:
		}
	}
	return false
}

// liveBrokers returns nil if the request fails.
func liveBrokers(ctx context.Context, engine *kgo.Client) []kmsg.MetadataResponseBroker {
	response, err := adminconn.MetadataRequest([]string{}).RequestWith(ctx, engine)
	if err != nil {
		return nil
	}
	return response.Brokers
}

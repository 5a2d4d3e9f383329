package lease

import (
	"testing"
	"time"
)

const ms = time.Millisecond

// broker is a Lease with a clock.
type broker struct {
	Lease
	now time.Time
}

// newBroker has had two heartbeats on time, of which the second was granted just now.
func newBroker(expires bool) *broker {
	b := &broker{HeartbeatInterval: 2 * time.Second, Expires: expires, now: time.Unix(1000, 0)}
	b.heartbeat(0)
	b.run(2 * time.Second)
	b.heartbeat(0)
	return b
}

// run lets time pass in which the broker looks regularly.
func (b *broker) run(d time.Duration) {
	for ; d > 0; d -= Period {
		b.now = b.now.Add(min(d, Period))
		b.Look(b.now)
	}
}

func (b *broker) heartbeat(roundTrip time.Duration) {
	h := b.Send(b.now)
	b.run(roundTrip)
	b.Receive(h, true, b.now)
}

// remaining runs until the lease has ended, and returns how long that took. With behind, the followers get nothing from now on.
func (b *broker) remaining(behind bool) time.Duration {
	began := b.now
	for b.now.Sub(began) < time.Minute {
		since := b.now
		if behind {
			since = began
		}
		if !b.Valid(since, b.now) {
			break
		}
		b.run(ms)
	}
	return b.now.Sub(began)
}

func TestHowLongALeaseLasts(t *testing.T) {
	for _, c := range []struct {
		name   string
		events func(b *broker)
		behind bool
		want   time.Duration
	}{
		{name: "after a heartbeat on time", events: func(*broker) {}, want: 2900 * ms},
		{name: "with followers that get nothing", events: func(*broker) {}, behind: true, want: 900 * ms},
		{name: "from the sending, not from the response", want: 2600 * ms, events: func(b *broker) {
			b.run(time.Second)
			b.heartbeat(300 * ms)
		}},
		{name: "after a response at the end of the slack", want: 2900 * ms, events: func(b *broker) {
			b.run(2050 * ms)
			b.heartbeat(0)
		}},
		{name: "after one that may have been late, what the one before has granted", want: 849 * ms, events: func(b *broker) {
			b.run(2051 * ms)
			b.heartbeat(0)
		}},
		{name: "after a late one alone", want: 400 * ms, events: func(b *broker) {
			b.run(5 * time.Second)
			b.heartbeat(0)
		}},
		{name: "after a late and slow one", want: 200 * ms, events: func(b *broker) {
			b.run(5 * time.Second)
			b.heartbeat(700 * ms)
		}},
		{name: "after a refusal", events: func(b *broker) { b.Receive(b.Send(b.now), false, b.now) }},
		{name: "after the longest gap", want: 2450 * ms, events: func(b *broker) {
			b.now = b.now.Add(longestGap)
			b.Look(b.now)
		}},
		{name: "after a pause, before the next look", events: func(b *broker) { b.now = b.now.Add(longestGap + ms) }},
		{name: "after a pause and a look", events: func(b *broker) {
			b.now = b.now.Add(longestGap + ms)
			b.Look(b.now)
		}},
		{name: "after a response that waited in the socket during a pause", events: func(b *broker) {
			h := b.Send(b.now)
			b.now = b.now.Add(500 * ms)
			b.Receive(h, true, b.now)
		}},
		{name: "after a heartbeat that follows a pause", want: 2900 * ms, events: func(b *broker) {
			b.now = b.now.Add(500 * ms)
			b.heartbeat(0)
		}},
		{name: "after a response that a handover has overtaken", events: func(b *broker) {
			h := b.Send(b.now)
			b.BeginHandover(b.now)
			b.Receive(h, true, b.now)
		}},
		{name: "after a heartbeat that follows a handover", want: 2900 * ms, events: func(b *broker) {
			b.BeginHandover(b.now)
			b.heartbeat(0)
		}},
		{name: "after a heartbeat of a broker that stops", events: func(b *broker) {
			b.Stop()
			b.heartbeat(0)
		}},
	} {
		b := newBroker(true)
		c.events(b)
		got := b.remaining(c.behind)
		if got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestFollowersThatAreFarBehindNeedRecentResponses(t *testing.T) {
	b := newBroker(true)
	behindSince := b.now
	renewals := 0
	for range 10_000 {
		if !b.Valid(behindSince, b.now) {
			t.Fatalf("the lease has ended after %v, although the controller responds", b.now.Sub(behindSince))
		}
		if b.NeedsRenewal(behindSince, b.now) {
			b.Renew(b.now)
			b.heartbeat(0)
			renewals++
		}
		b.run(ms)
	}
	if renewals != 48 {
		t.Errorf("%d renewals in 10 s, want one each period from 0.4 s on", renewals)
	}
	b.heartbeat(0)
	b.run(confirmation - ms)
	if !b.Valid(behindSince, b.now) || b.Valid(behindSince, b.now.Add(ms)) {
		t.Errorf("the lease does not end %v after the last response", confirmation)
	}
}

func TestRenewalWaitsUntilTheBrokerHasRunForAPeriod(t *testing.T) {
	b := newBroker(true)
	b.now = b.now.Add(time.Second)
	if b.NeedsRenewal(b.now, b.now) {
		t.Error("a renewal before the first look after a pause")
	}
	b.Look(b.now)
	b.run(Period - ms)
	if b.NeedsRenewal(b.now, b.now) || !b.NeedsRenewal(b.now, b.now.Add(ms)) {
		t.Errorf("the renewal is not due %v after the pause", Period)
	}
}

func TestLeaseThatDoesNotExpireIsOnlySuspended(t *testing.T) {
	b := newBroker(false)
	b.Receive(b.Send(b.now), false, b.now)
	if b.remaining(true) != time.Minute || b.NeedsRenewal(time.Time{}, b.now) {
		t.Fatal("time or a refusal has ended the lease")
	}
	for name, suspend := range map[string]func(){
		"handover": func() { b.BeginHandover(b.now) },
		"pause": func() {
			b.now = b.now.Add(time.Minute)
			b.Look(b.now)
		},
	} {
		suspend()
		b.run(longestSuspension - ms)
		if b.Valid(b.now, b.now) || !b.NeedsRenewal(b.now, b.now) || !b.Valid(b.now, b.now.Add(ms)) {
			t.Errorf("without a controller, a %s does not suspend the lease for %v", name, longestSuspension)
		}
		suspend()
		b.heartbeat(0)
		if !b.Valid(b.now, b.now) {
			t.Errorf("a grant does not end the %s", name)
		}
	}
}

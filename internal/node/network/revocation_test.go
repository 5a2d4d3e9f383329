package network

import (
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security"
)

// changingCredential is a credential, and the exchange that accepts it at once.
type changingCredential struct {
	standing, asked atomic.Int64
}

func (c *changingCredential) Standing() security.Standing {
	c.asked.Add(1)
	return security.Standing(c.standing.Load())
}

func (c *changingCredential) Step([]byte) ([]byte, *security.Identity, error) {
	return nil, &security.Identity{Principal: "User:shop", Credential: c}, nil
}

// revocationRig is a server whose clock stands still. Its handler leaves the responses to the test.
type revocationRig struct {
	*testServer
	t       *testing.T
	elapsed atomic.Int64
	// credential is what the next login uses, and witness that of a connection which stays valid.
	credential atomic.Pointer[changingCredential]
	witness    *changingCredential
	held       chan *Request
	reported   atomic.Int64
}

func startRevocationRig(t *testing.T) *revocationRig {
	r := &revocationRig{t: t, held: make(chan *Request, 1)}
	epoch := time.Now()
	r.testServer = start(t, func(_ *Conn, run []*Request) { r.held <- run[0] }, func(o *Options) {
		withSASL(24 * time.Hour)(o)
		o.Listeners[0].Mechanisms[0].Start = func() security.Exchange { return r.credential.Load() }
		o.Now = func() time.Time { return epoch.Add(time.Duration(r.elapsed.Load())) }
		o.Revoked = func(*Conn, error) { r.reported.Add(1) }
		o.IdleTimeout = -1
		o.sleepAfter = time.Millisecond
	})
	r.witness = r.newCredential()
	r.logIn(r.dial(t))
	return r
}

func (r *revocationRig) newCredential() *changingCredential {
	r.credential.Store(&changingCredential{})
	return r.credential.Load()
}

func (r *revocationRig) logIn(c *client) *client {
	c.handshake(1, "A")
	c.authenticate("")
	return c
}

// advance moves the clock, and waits for a whole sweep after that.
func (r *revocationRig) advance(d time.Duration) {
	r.elapsed.Add(int64(d))
	before := r.witness.asked.Load()
	testwait.Until(r.t, "a sweep", func() bool { return r.witness.asked.Load() >= before+3 })
}

func (r *revocationRig) change(c *changingCredential, standing security.Standing) {
	c.standing.Store(int64(standing))
	r.advance(0)
}

// hold sends a request, and returns it unanswered.
func (r *revocationRig) hold(c *client) *Request {
	c.send(frame(1, metadata()))
	return testwait.Receive(r.t, "the request", r.held)
}

func TestARevokedConnectionGetsItsLastResponseAndEnds(t *testing.T) {
	r := startRevocationRig(t)
	credential := r.newCredential()
	idle := r.logIn(r.dial(t))
	deleting := r.logIn(r.dial(t))
	parked := r.logIn(r.dial(t))
	fetch := r.hold(parked)
	r.change(credential, security.Revoked)
	second := r.hold(deleting) // for the user's other mechanism

	r.advance(revokedDelay)
	idle.closed()
	echo(second)
	deleting.receive()
	deleting.closed()

	r.advance(revokedDrain)
	parked.closed()
	echo(fetch)
	r.log.Await(t, "the login of User:shop has ended: its credential has been deleted")
	if got := r.reported.Load(); got != 3 {
		t.Errorf("%d connections were reported", got)
	}
}

func TestConnectionsWithAReplacedPasswordEndSpreadOverAnHour(t *testing.T) {
	const connections = 40
	r := startRevocationRig(t)
	credential := r.newCredential()
	for range connections {
		r.logIn(r.dial(t))
	}
	r.change(credential, security.Replaced)
	for quarter := range 4 {
		before := r.reported.Load()
		r.advance(15 * time.Minute)
		if ended := r.reported.Load() - before; ended < 7 || ended > 13 {
			t.Errorf("%d connections ended in quarter %d", ended, quarter)
		}
	}
	testwait.Equal(t, "the open connections", 1, func() int { return len(r.connections()) })
}

func TestAReplacedPasswordLeavesTimeForAResponse(t *testing.T) {
	r := startRevocationRig(t)
	credential := r.newCredential()
	c := r.logIn(r.dial(t))
	request := r.hold(c)
	r.change(credential, security.Replaced)
	r.advance(replacedSpread)
	r.advance(replacedDrain - time.Second)
	echo(request)
	c.receive()
	c.closed()
}

func TestADeletionOvertakesAChangeOfPassword(t *testing.T) {
	r := startRevocationRig(t)
	credential := r.newCredential()
	c := r.logIn(r.dial(t))
	r.change(credential, security.Replaced)
	r.change(credential, security.Revoked)
	r.change(credential, security.Valid) // created again
	r.advance(revokedDelay)
	c.closed()
}

func TestAConnectionThatAuthenticatesWithTheNewPasswordStays(t *testing.T) {
	r := startRevocationRig(t)
	old := r.newCredential()
	c := r.logIn(r.dial(t))
	r.change(old, security.Replaced)
	r.newCredential()
	r.logIn(c)
	r.advance(time.Hour)
	echo(r.hold(c))
	c.receive()
}

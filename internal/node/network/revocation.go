package network

import (
	"errors"
	"fmt"
	"math"
	"time"

	"barnabas/internal/security"
)

// The janitor notices a change within a second, so a revoked connection is closed after about three.
const (
	// revokedDelay is how long a revoked connection is still read. A client that deletes its own user
	// needs a request for each mechanism.
	revokedDelay = time.Second
	// revokedDrain is how long it then has for the responses that it waits for.
	revokedDrain = time.Second
	// replacedSpread is the time over which the connections with a replaced password end, so that they
	// do not all log in, or fail, at once. With replacedDrain it is less than an hour.
	replacedSpread = 58 * time.Minute
	replacedDrain  = time.Minute
)

// revocation is the plan for the end of a connection whose credential is no longer valid.
// The janitor owns it.
type revocation struct {
	identity *security.Identity // to which the plan applies
	standing security.Standing  // the worst that has been seen
	stopAt   time.Time          // when reading stops, unless the standing is Valid
	stopped  time.Time          // when it did, or zero
}

// inspectCredential ends a connection whose credential has been replaced or revoked. Asking here,
// and not when the credential changes, also covers a login that was in progress at that moment.
func (c *Conn) inspectCredential(at time.Time) {
	id := c.identity.Load()
	if id == nil || id.Credential == nil {
		return
	}
	r := &c.revocation
	if r.identity != id && r.stopped.IsZero() { // a first login, or a re-authentication
		*r = revocation{identity: id}
	}
	if standing := id.Standing(); standing > r.standing {
		r.standing = standing
		r.stopAt = at.Add(c.delayOfStop(standing))
	}
	switch {
	case r.standing == security.Valid:
	case r.stopped.IsZero() && !at.Before(r.stopAt):
		r.stopped = at
		c.stopRevoked(r.reason())
	case !r.stopped.IsZero() && at.Sub(r.stopped) >= r.drainTime():
		c.close()
	}
}

func (c *Conn) delayOfStop(standing security.Standing) time.Duration {
	if standing == security.Revoked {
		return revokedDelay
	}
	// The fractions of multiples of the golden ratio are spread evenly, also for ids with a regular step.
	_, fraction := math.Modf(float64(c.id) * math.Phi)
	return time.Duration(fraction * float64(replacedSpread))
}

func (r *revocation) drainTime() time.Duration {
	if r.standing == security.Revoked {
		return revokedDrain
	}
	return replacedDrain
}

func (r *revocation) reason() error {
	switch {
	case r.identity.Token:
		return errors.New("its delegation token has been removed or has expired")
	case r.standing == security.Revoked:
		return errors.New("its credential has been deleted")
	}
	return errors.New("its password has been set again")
}

// stopRevoked reads no further request, and ends the connection after its last response.
func (c *Conn) stopRevoked(reason error) {
	if revoked := c.server.options.Revoked; revoked != nil {
		revoked(c, reason)
	}
	c.stop(fmt.Errorf("the login of %s has ended: %w", c.Principal(), reason))
}

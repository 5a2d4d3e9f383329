package kerberos

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"
	"weak"

	"github.com/jcmturner/gokrb5/v8/iana/flags"
)

// checksPerLifetime is the fraction of a renewable ticket's remaining life after which it is checked again.
const checksPerLifetime = 20

// currentTGT returns a valid ticket-granting ticket.
func (c *Client) currentTGT(ctx context.Context) (*credential, error) {
	tgt, err := c.get(ctx, c.tgt, c.fetchTGT)
	if err == nil && c.keytab == nil && tgt.renewable() {
		c.scheduleCheck(tgt)
	}
	return tgt, err
}

// scheduleCheck keeps a ticket from a cache alive while no connection needs it, because a KDC does
// not renew a ticket that has expired. A Client has no Close, so the timer must not keep it reachable.
func (c *Client) scheduleCheck(tgt *credential) {
	if !c.scheduled.CompareAndSwap(false, true) {
		return
	}
	client := weak.Make(c)
	c.opts.AfterFunc(max(tgt.end.Sub(c.opts.Now())/checksPerLifetime, time.Second/2), func() {
		c := client.Value()
		if c == nil {
			return
		}
		c.scheduled.Store(false)
		_, _ = c.currentTGT(context.Background()) // The next connection that needs a ticket reports the error.
	})
}

// fetchTGT takes a ticket-granting ticket from the ticket cache, or else logs in with the keytab.
func (c *Client) fetchTGT(ctx context.Context) (_ *credential, err error) {
	defer recoverMalformed(&err)
	if c.opts.TicketCache != "" {
		tgt, known, err := c.cachedTGT()
		switch {
		case err == nil && known && c.keytab == nil && tgt.renewable():
			return c.requestTicket(ctx, tgt, tgt.service.Components, flags.Renewable, flags.Renew)
		case err == nil:
			return tgt, nil
		case c.keytab == nil:
			return nil, fmt.Errorf("%w: ticket cache %s: %w", ErrRejected, c.opts.TicketCache, err)
		}
	}
	tgt, err := c.loginWithKeytab(ctx)
	if err != nil {
		return nil, fmt.Errorf("login as %s: %w", c.opts.Principal, err)
	}
	return tgt, nil
}

// cachedTGT returns the ticket of the cache. If that is known from the last call, it returns its
// newest renewal, which is kept in memory only.
func (c *Client) cachedTGT() (tgt *credential, known bool, err error) {
	cached, err := readTicketCache(c.opts.TicketCache)
	if err != nil {
		return nil, false, err
	}
	tgt = cached
	known = c.cached != nil && bytes.Equal(c.cached.key.KeyValue, cached.key.KeyValue) && c.cached.end.Equal(cached.end)
	if known && c.keytab == nil {
		tgt = c.tgt.current()
	}
	switch {
	case !c.opts.Principal.IsZero() && !tgt.client.equalFold(c.opts.Principal):
		return nil, false, fmt.Errorf("it belongs to %q, not to %s", tgt.client, c.opts.Principal)
	case !c.opts.Now().Before(tgt.end):
		return nil, false, errors.New("its ticket expired at " + tgt.end.UTC().Format(time.RFC3339) + "; run kinit")
	}
	if err := checkKey("its session key", tgt.key, c.opts.Config.Permitted); err != nil {
		return nil, false, err
	}
	c.cached = cached
	return tgt, known, nil
}

package kerberos

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"barnabas/internal/security/credentials/kerberos/krb5conf"
)

const (
	// loginTimeout bounds all exchanges with KDCs for one ticket.
	loginTimeout = 30 * time.Second
	// maxHosts bounds the hosts whose tickets are kept.
	maxHosts = 4096
)

// ClientOptions say who a Client is. At least one of Keytab and TicketCache must be set.
type ClientOptions struct {
	Config *krb5conf.Config
	// Principal may be zero without a keytab. It is then that of the ticket cache.
	Principal Principal
	// TicketCache is tried before Keytab. Both are read again whenever a new ticket is needed.
	Keytab, TicketCache string
	// Service is the first component of the principals of the services.
	Service string
	// RenewFactor is the part of a ticket's life after which it is replaced. If that fails, the
	// ticket stays in use while it is valid, and the next attempt follows after RenewBackoff.
	RenewFactor  float64
	RenewBackoff time.Duration
	Resolver     Resolver
	Now          func() time.Time
	// AfterFunc calls a function after a time, without blocking. It keeps a cached ticket renewed.
	AfterFunc func(time.Duration, func())
	// Log may be nil.
	Log *slog.Logger
}

// Client gets and keeps the tickets of one principal. It is safe for concurrent use.
type Client struct {
	opts   ClientOptions
	keytab *keytab // nil without one
	tgt    *slot
	// replacementWait is defaultReplacementWait, except in tests.
	replacementWait time.Duration
	// cached is the ticket that the cache had when it was last read. It belongs to the fetch of tgt.
	cached *credential
	// scheduled is whether a check of the ticket-granting ticket is pending.
	scheduled atomic.Bool

	mu    sync.Mutex
	hosts map[string]*slot // guarded by mu
}

// NewClient checks the keytab and the type of the ticket cache. It does not contact a KDC.
func NewClient(o ClientOptions) (*Client, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	c := &Client{opts: o, tgt: new(slot), replacementWait: defaultReplacementWait, hosts: map[string]*slot{}}
	var cacheErr, keytabErr error
	if o.TicketCache != "" {
		if _, err := cachePath(o.TicketCache); err != nil {
			cacheErr = fmt.Errorf("ticket cache %s: %w", o.TicketCache, err)
		}
	}
	if o.Keytab == "" {
		return c, cacheErr
	}
	c.keytab, keytabErr = openKeytab(o.Keytab, o.Principal, o.Config.Permitted, o.Log)
	return c, keytabErr
}

func (c *Client) slotOf(host string) *slot {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hosts[host] == nil {
		if len(c.hosts) == maxHosts {
			clear(c.hosts)
		}
		c.hosts[host] = new(slot)
	}
	return c.hosts[host]
}

// fetchServiceTicket gets a ticket for the first name of a host that the KDC knows.
func (c *Client) fetchServiceTicket(ctx context.Context, host string) (_ *credential, err error) {
	defer recoverMalformed(&err)
	tgt, err := c.currentTGT(ctx)
	if err != nil {
		return nil, err
	}
	var first error
	for _, name := range c.namesOf(ctx, host) {
		realm := cmp.Or(c.opts.Config.RealmOf(name), c.opts.Config.DefaultRealm, tgt.client.Realm)
		service := Principal{Components: []string{c.opts.Service, name}, Realm: realm}
		ticket, err := c.ticketFor(ctx, tgt, service)
		if err == nil {
			c.tgt.noteAccepted()
			return ticket, nil
		}
		err = fmt.Errorf("no ticket for %s: %w", service, err)
		if !hasCode(err, errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN) {
			c.tgt.notePresented(c.opts.Now())
			return nil, err
		}
		first = cmp.Or(first, err)
	}
	return nil, first
}

// namesOf returns the name that Kafka's Java client would use, then the host as it is given. That
// client looks up the name of an address, and takes a canonical name only if it extends the given one.
func (c *Client) namesOf(ctx context.Context, host string) []string {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	normal := func(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }
	host = normal(host)
	name := host
	if _, err := netip.ParseAddr(host); err == nil {
		if names, _ := c.opts.Resolver.LookupAddr(ctx, host); len(names) > 0 { // An address may have no name.
			name = normal(names[0])
		}
	} else if c.opts.Config.CanonicalizeHost {
		if full, err := c.opts.Resolver.LookupCNAME(ctx, host); err == nil && strings.HasPrefix(normal(full), host+".") {
			name = normal(full)
		}
	}
	return slices.Compact([]string{name, host})
}

package kerberos

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/kerberos/kerberostest"
)

// noDNS knows no name.
type noDNS struct{ Resolver }

func (noDNS) LookupAddr(context.Context, string) ([]string, error) { return nil, net.ErrClosed }

// fixture is a client, a KDC whose tickets last a minute, and a service, all on one clock.
type fixture struct {
	t        testing.TB
	elapsed  atomic.Int64
	kdc      *kerberostest.KDC
	client   *Client
	acceptor *Acceptor
	timer    func() // The client has at most one.
	timerAt  time.Time
}

func (f *fixture) now() time.Time { return epoch.Add(time.Duration(f.elapsed.Load())) }

// newFixture logs in with the ticket cache, or with a keytab if that is nil.
func newFixture(t testing.TB, principal string, cache []byte) *fixture {
	f := &fixture{t: t, acceptor: newAcceptor(t)}
	f.kdc = kerberostest.StartKDC(t, f.now, alice, kerberostest.Service)
	o := ClientOptions{Config: loadConfig(t, f.kdc.Realms("OTHER.TEST")), Service: "kafka", RenewFactor: 0.8, RenewBackoff: 5 * time.Second, Resolver: noDNS{}, Now: f.now}
	o.AfterFunc = func(d time.Duration, call func()) {
		f.timer = call
		f.timerAt = f.now().Add(d)
	}
	var err error
	o.Principal, err = ParsePrincipal(principal, "")
	check(t, err)
	if cache != nil {
		o.TicketCache = "FILE:" + kerberostest.File(t, cache)
	} else {
		o.Keytab = kerberostest.File(t, kerberostest.Keytab(kerberostest.KeyOf(principal)))
	}
	f.client, err = NewClient(o)
	check(t, err)
	f.client.replacementWait = testwait.Limit // The order of the requests must not depend on the machine's load.
	return f
}

func newFixtureOf(t testing.TB, d kerberostest.Dialect, principal string, cache []byte) *fixture {
	f := newFixture(t, principal, cache)
	f.kdc.SetDialect(d)
	return f
}

func (f *fixture) advance(d time.Duration) {
	end := f.now().Add(d)
	for f.timer != nil && f.timerAt.Before(end) {
		call := f.timer
		f.timer = nil
		f.elapsed.Store(int64(f.timerAt.Sub(epoch)))
		call()
	}
	f.elapsed.Store(int64(end.Sub(epoch)))
}

func (f *fixture) login() error {
	initiation, token, err := f.client.Initiate(context.Background(), "localhost")
	if err != nil {
		return err
	}
	if !f.now().Before(initiation.ticket.end) {
		f.t.Error("the client presents an expired ticket")
	}
	accepted, err := f.acceptor.Accept(token, f.now())
	if err == nil {
		_, err = initiation.Complete(accepted.Reply)
	}
	return err
}

func (f *fixture) wantRequests(want ...string) {
	f.t.Helper()
	if got := f.kdc.Requests(); !slices.Equal(got, want) {
		f.t.Errorf("the KDC was asked for %q, want %q", got, want)
	}
}

const ticketService = "krbtgt/MAIN.TEST@MAIN.TEST"

func TestKeytabLoginLastsForWeeks(t *testing.T) {
	kerberostest.EachDialect(t, testKeytabLoginLastsForWeeks)
}

func testKeytabLoginLastsForWeeks(t *testing.T, d kerberostest.Dialect) {
	f := newFixtureOf(t, d, alice, nil)
	for _, pause := range []time.Duration{0, 20 * time.Second, time.Hour, 60 * 24 * time.Hour} {
		f.advance(pause)
		check(t, f.login())
		f.advance(30 * time.Second)
		check(t, f.login())
		f.wantRequests(ticketService, kerberostest.Service)
	}
}

func TestValidTicketOutlastsAFailingKDC(t *testing.T) {
	kerberostest.EachDialect(t, testValidTicketOutlastsAFailingKDC)
}

func testValidTicketOutlastsAFailingKDC(t *testing.T, d kerberostest.Dialect) {
	f := newFixtureOf(t, d, alice, nil)
	check(t, f.login())
	f.kdc.Change(func(*kerberostest.Reply) []byte { return kerberostest.Refusal(errorcode.KDC_ERR_SVC_UNAVAILABLE) })
	f.advance(55 * time.Second)
	check(t, f.login())
	f.advance(10 * time.Second)
	err := f.login()
	wantError(t, err, "responds")
	if errors.Is(err, ErrRejected) {
		t.Error("an unavailable KDC counts as a rejection")
	}
	f.kdc.Change(nil)
	f.advance(failureBackoff)
	check(t, f.login())
}

func TestTicketIsReplacedWhenTheServiceHasANewKey(t *testing.T) {
	kerberostest.EachDialect(t, testTicketIsReplacedWhenTheServiceHasANewKey)
}

func testTicketIsReplacedWhenTheServiceHasANewKey(t *testing.T, d kerberostest.Dialect) {
	f := newFixtureOf(t, d, alice, nil)
	check(t, f.login())
	key := kerberostest.Key{Principal: kerberostest.Service, Version: 2, Type: 17}
	f.kdc.SetKey(key)
	check(t, os.WriteFile(f.acceptor.keytab.path, kerberostest.Keytab(key), 0o600))
	wantError(t, f.login(), "no key in")
	f.advance(doubtAfter)
	check(t, f.login())
}

func TestCachedTicketIsRenewedWithoutConnections(t *testing.T) {
	kerberostest.EachDialect(t, testCachedTicketIsRenewedWithoutConnections)
}

func testCachedTicketIsRenewedWithoutConnections(t *testing.T, d kerberostest.Dialect) {
	f := newFixtureOf(t, d, alice, kerberostest.TicketCache(alice, epoch, time.Hour))
	check(t, f.login())
	f.advance(5 * time.Minute)
	check(t, f.login())

	// After kdestroy, the ticket in memory runs out.
	check(t, os.Remove(f.client.opts.TicketCache[len("FILE:"):]))
	f.advance(2 * time.Minute)
	wantError(t, f.login(), "run kinit")
	if f.timer != nil {
		t.Error("the timer outlives the ticket")
	}
}

func TestCacheIsReadAgainAfterKinit(t *testing.T) {
	kerberostest.EachDialect(t, testCacheIsReadAgainAfterKinit)
}

func testCacheIsReadAgainAfterKinit(t *testing.T, d kerberostest.Dialect) {
	f := newFixtureOf(t, d, alice, kerberostest.TicketCache(alice, epoch, 0))
	check(t, f.login())
	f.advance(time.Minute)
	wantError(t, f.login(), "its ticket expired")
	for owner, want := range map[string]string{"bob@MAIN.TEST": "it belongs to", alice: ""} {
		f.advance(time.Minute)
		check(t, os.WriteFile(f.client.opts.TicketCache[len("FILE:"):], kerberostest.TicketCache(owner, f.now(), 0), 0o600))
		if want == "" {
			check(t, f.login())
		} else {
			wantError(t, f.login(), want)
		}
	}
}

func TestLoginWithAKDCThatRefusesReferrals(t *testing.T) {
	f := newFixture(t, alice, nil)
	f.kdc.RefusesReferrals.Store(true)
	check(t, f.login())
	f.wantRequests(ticketService, kerberostest.Service)
}

func TestClientOfAnotherRealm(t *testing.T) {
	kerberostest.EachDialect(t, testClientOfAnotherRealm)
}

func testClientOfAnotherRealm(t *testing.T, d kerberostest.Dialect) {
	const bob, trust = "bob@OTHER.TEST", "krbtgt/MAIN.TEST@OTHER.TEST"
	f := newFixtureOf(t, d, bob, nil)
	f.kdc.SetKey(kerberostest.KeyOf(bob))
	f.kdc.SetKey(kerberostest.KeyOf("krbtgt/OTHER.TEST@OTHER.TEST"))
	wantError(t, f.login(), "the cross-realm ticket "+trust)
	f.kdc.SetKey(kerberostest.KeyOf(trust))
	f.advance(failureBackoff)
	check(t, f.login())
}

// The domains OTHER.TEST and MAIN.TEST trust only their parent, ROOT.TEST.
func TestUserOfASiblingDomain(t *testing.T) {
	const bob, home = "bob@OTHER.TEST", "krbtgt/OTHER.TEST@OTHER.TEST"
	const up, down, direct = "krbtgt/ROOT.TEST@OTHER.TEST", "krbtgt/MAIN.TEST@ROOT.TEST", "krbtgt/MAIN.TEST@OTHER.TEST"
	kerberostest.EachDialect(t, func(t *testing.T, d kerberostest.Dialect) {
		for asked, paths := range map[string]string{direct: "", up: "[capaths]\nOTHER.TEST = {\nMAIN.TEST = ROOT.TEST\n}\n"} {
			f := newFixtureOf(t, d, bob, nil)
			f.client.opts.Config = loadConfig(t, f.kdc.Realms("OTHER.TEST", "ROOT.TEST")+paths)
			for _, principal := range []string{bob, home, up, down} {
				f.kdc.SetKey(kerberostest.KeyOf(principal))
			}
			f.kdc.Refer(direct, up)
			check(t, f.login())
			f.wantRequests(home, asked, down, kerberostest.Service)
		}
	})
}

func TestNamesInAnotherCaseWorkIfTheKDCAcceptsThem(t *testing.T) {
	kerberostest.EachDialect(t, func(t *testing.T, d kerberostest.Dialect) {
		user := newFixtureOf(t, d, "ALICE@MAIN.TEST", nil)
		realm := newFixtureOf(t, d, alice, nil)
		realm.client.opts.Config = loadConfig(t, realm.kdc.Realms()+"[domain_realm]\nlocalhost = main.test\n")
		for _, f := range []*fixture{user, realm} {
			if err := f.login(); (err == nil) != d.IgnoresCase {
				t.Errorf("the login of %s: %v", f.client.opts.Principal, err)
			}
		}
	})
}

func TestClientRefusesResponsesToOthers(t *testing.T) {
	kerberostest.EachDialect(t, testClientRefusesResponsesToOthers)
}

func testClientRefusesResponsesToOthers(t *testing.T, d kerberostest.Dialect) {
	f := newFixtureOf(t, d, alice, nil)
	first, token, err := f.client.Initiate(t.Context(), "localhost")
	check(t, err)
	accepted, err := f.acceptor.Accept(token, f.now())
	check(t, err)
	f.advance(time.Millisecond)
	second, _, err := f.client.Initiate(t.Context(), "localhost")
	check(t, err)
	_, err = second.Complete(accepted.Reply)
	wantError(t, err, "another login")
	accepted.Reply[len(accepted.Reply)-1]++
	_, err = first.Complete(accepted.Reply)
	wantError(t, err, "has not proved")

	f.advance(time.Hour)
	f.kdc.Change(func(r *kerberostest.Reply) []byte {
		r.Nonce++
		return nil
	})
	wantError(t, f.login(), "does not belong to the request")
}

func FuzzKDCResponse(f *testing.F) {
	f.Add(kerberostest.Refusal(errorcode.KDC_ERR_PREAUTH_REQUIRED))
	f.Add([]byte{0x6b, 0x02, 0x30, 0x00})
	fixture := newFixture(f, alice, nil)
	f.Fuzz(func(t *testing.T, response []byte) {
		fixture.kdc.Change(func(*kerberostest.Reply) []byte { return append([]byte{}, response...) })
		fixture.advance(failureBackoff)
		if fixture.login() == nil {
			t.Error("a response without the client's key gives a ticket")
		}
		fixture.kdc.Requests()
	})
}

func FuzzServerToken(f *testing.F) {
	fixture := newFixture(f, alice, nil)
	_, token, err := fixture.client.Initiate(f.Context(), "localhost")
	check(f, err)
	accepted, err := fixture.acceptor.Accept(token, epoch)
	check(f, err)
	f.Add(accepted.Reply)
	fixture.advance(time.Second)
	later, _, err := fixture.client.Initiate(f.Context(), "localhost")
	check(f, err)
	f.Fuzz(func(t *testing.T, reply []byte) {
		if _, err := later.Complete(reply); err == nil {
			t.Error("a token of another login passes")
		}
	})
}

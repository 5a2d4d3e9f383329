package kerberos

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/kerberos/kerberostest"
)

// holdResponses makes the KDC wait before it sends a ticket. Each such wait is announced on
// waiting, and ends with a value on proceed or with the test.
func (f *fixture) holdResponses() (waiting <-chan struct{}, proceed chan<- struct{}) {
	announced := make(chan struct{}, 16)
	released := make(chan struct{})
	f.t.Cleanup(func() { close(released) })
	f.client.opts.Config.KDCTimeout = testwait.Limit
	f.kdc.Change(func(*kerberostest.Reply) []byte {
		announced <- struct{}{}
		<-released
		return nil
	})
	return announced, released
}

// A controller gives each request two seconds, which may be less than the KDC needs.
func TestLoginOutlastsCallersThatGiveUp(t *testing.T) {
	f := newFixture(t, alice, nil)
	waiting, proceed := f.holdResponses()
	for range 2 { // The ticket-granting ticket, then the service's.
		ctx, cancel := context.WithCancel(t.Context())
		go func() {
			<-waiting
			cancel()
		}()
		if _, _, err := f.client.Initiate(ctx, "localhost"); !errors.Is(err, context.Canceled) {
			t.Fatalf("a caller that gave up got %v", err)
		}
		proceed <- struct{}{}
	}
	f.kdc.Change(nil)
	check(t, f.login())
	f.wantRequests(ticketService, kerberostest.Service)
}

func TestValidTicketDoesNotWaitForASilentKDC(t *testing.T) {
	f := newFixture(t, alice, nil)
	check(t, f.login())
	f.holdResponses()
	f.client.replacementWait = time.Millisecond
	f.advance(55 * time.Second)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for range 3 {
		_, _, err := f.client.Initiate(ctx, "localhost")
		check(t, errors.Join(err, ctx.Err()))
	}
}

// silentAddress accepts connections and never responds.
func silentAddress(t *testing.T) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { check(t, listener.Close()) })
	return listener.Addr().String()
}

func TestSilentKDCIsSkipped(t *testing.T) {
	t.Parallel()
	f := newFixture(t, alice, kerberostest.TicketCache(alice, epoch, 0))
	realms := "kdc_timeout = 10m\n[realms]\nMAIN.TEST = {\nkdc = tcp/%s\nkdc = tcp/%s\n}"
	f.client.opts.Config = loadConfig(t, fmt.Sprintf(realms, silentAddress(t), f.kdc.Address))
	check(t, f.login())
}

func TestSilentRealmIsNotARejection(t *testing.T) {
	t.Parallel()
	f := newFixture(t, alice, nil)
	f.client.opts.Config = loadConfig(t, "[realms]\nMAIN.TEST = {\nkdc = tcp/"+silentAddress(t)+"\n}")
	f.client.opts.Config.KDCTimeout = 10 * time.Millisecond
	err := f.login()
	wantError(t, err, `no KDC of the realm "MAIN.TEST" responds`)
	if errors.Is(err, ErrRejected) {
		t.Error("a silent KDC counts as a rejection")
	}
}

// serviceRecords has the address of a KDC for each name such as _kerberos._tcp.REALM.
type serviceRecords struct {
	noDNS
	addresses map[string]string
}

func (r serviceRecords) LookupSRV(_ context.Context, service, proto, name string) (string, []*net.SRV, error) {
	name = "_" + service + "._" + proto + "." + name
	address, err := netip.ParseAddrPort(r.addresses[name])
	if err != nil {
		return "", nil, &net.DNSError{Err: "no such host", Name: name}
	}
	return name, []*net.SRV{{Target: address.Addr().String(), Port: address.Port()}}, nil
}

// serveDatagrams gives a KDC an address for UDP.
func serveDatagrams(t *testing.T, kdc *kerberostest.KDC) string {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	check(t, err)
	var serving sync.WaitGroup
	serving.Go(func() {
		request := make([]byte, 64<<10)
		for {
			n, from, err := conn.ReadFrom(request)
			if err != nil {
				return
			}
			if _, err := conn.WriteTo(kdc.Respond(request[:n]), from); err != nil {
				return
			}
		}
	})
	t.Cleanup(func() {
		check(t, conn.Close())
		serving.Wait()
	})
	return conn.LocalAddr().String()
}

func TestKDCOfAnUnlistedRealmIsLookedUp(t *testing.T) {
	for _, c := range []struct{ lookup, record, want string }{
		{lookup: "true", record: "_kerberos._tcp.MAIN.TEST."},
		{lookup: "true", record: "_kerberos._udp.MAIN.TEST."},
		{lookup: "true", record: "_kerberos._tcp.OTHER.TEST.", want: "no such host"},
		{lookup: "false", record: "_kerberos._tcp.MAIN.TEST.", want: "add one to [realms]"},
	} {
		f := newFixture(t, alice, nil)
		address := f.kdc.Address
		if c.record == "_kerberos._udp.MAIN.TEST." {
			address = serveDatagrams(t, f.kdc)
		}
		f.client.opts.Config = loadConfig(t, "dns_lookup_kdc = "+c.lookup)
		f.client.opts.Resolver = serviceRecords{addresses: map[string]string{c.record: address}}
		err := f.login()
		if c.want == "" {
			check(t, err)
			continue
		}
		wantError(t, err, c.want)
		if errors.Is(err, ErrRejected) != (c.lookup == "false") {
			t.Errorf("only a fault of the configuration is a rejection: %v", err)
		}
	}
}

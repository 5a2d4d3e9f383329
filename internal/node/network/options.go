package network

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"net/netip"
	"runtime/debug"
	"time"

	"barnabas/internal/base/budget"
	"barnabas/internal/base/bufpool"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"
	"barnabas/internal/security"
)

// Handler answers requests. Serve is called on the connection's goroutine and
// should park rather than wait: a request may be answered later, by anyone. The
// slice is the server's again when Serve returns. A run has more than one request
// only where the API table says Batch.
type Handler interface {
	Serve(c *Conn, run []*Request)
}

// Piece is a part of an answer.
type Piece = wire.Piece

// Listener says where and for whom connections are accepted.
type Listener struct {
	Name     string
	Address  string // host:port; an empty host is every address, localhost both loopback addresses, port 0 a free one
	Protocol kafka.SecurityProtocol
	Scope    wire.Scope
	Handler  Handler
	Served   *wire.Served
	// Budget is the memory for requests of this listener; nil means the server's.
	// Listeners for traffic between nodes get one of their own.
	Budget *budget.Budget
	// TLS is set for the protocols SSL and SASL_SSL. It, and each configuration that it selects,
	// must have DynamicRecordSizingDisabled, since responses are sealed in full records.
	TLS *tls.Config
	// CertificatePrincipal names the owner of a verified client certificate on an SSL listener.
	CertificatePrincipal func(*x509.Certificate) (string, error)
	// Mechanisms are those of the protocols SASL_PLAINTEXT and SASL_SSL.
	Mechanisms []security.Mechanism
	// When Protected, a connection beyond Limits.MaxConnections is let in all the
	// same, and the one that idles longest elsewhere is closed. Limits.CreationRate does
	// not apply either. As in Apache Kafka, a server's only listener is never protected:
	// clients use it too.
	Protected bool
}

// Limits bound all listeners together and may change while the server runs. The
// numbers are Kafka's: 0 connections let none in, a rate of 0 lets in one a second,
// math.MaxInt32 is no limit.
type Limits struct {
	MaxConnections      int                // max.connections
	MaxConnectionsPerIP int                // max.connections.per.ip
	PerIP               map[netip.Addr]int // max.connections.per.ip.overrides
	CreationRate        int                // max.connection.creation.rate, per second
	// Listeners are limits of single listeners, by name; one that is not there has none.
	Listeners map[string]ListenerLimits
}

// ListenerLimits are the limits of one listener, with the same numbers.
type ListenerLimits struct {
	MaxConnections int // listener.name.<name>.max.connections
	CreationRate   int // listener.name.<name>.max.connection.creation.rate, per second
}

// NoLimits are Kafka's defaults.
func NoLimits() Limits {
	return Limits{MaxConnections: math.MaxInt32, MaxConnectionsPerIP: math.MaxInt32, CreationRate: math.MaxInt32}
}

// Options configure a server. Zero values are defaults, where they are named.
type Options struct {
	Listeners []Listener
	Limits    *Limits // nil is NoLimits

	MaxFrame        int           // socket.request.max.bytes; 100 MiB
	MaxFrameAuth    int           // sasl.server.max.receive.size, where the operator set it; 16 KiB
	AuthTimeout     time.Duration // for the TLS handshake and SASL together; 30 s
	FailedAuthDelay time.Duration // connection.failed.authentication.delay.ms
	IdleTimeout     time.Duration // connections.max.idle.ms; 10 min, negative: never
	SendBuffer      int           // socket.send.buffer.bytes, where the operator set it
	ReceiveBuffer   int           // socket.receive.buffer.bytes, likewise
	AcceptBacklog   int           // socket.listen.backlog.size, likewise
	StallTimeout    time.Duration // for a frame in arrival that holds up others; 10 s
	DrainOnceBytes  int           // the most that one read takes; 256 KiB

	// Sockets is how many file descriptors connections may take; 0 is no limit. Further
	// connections wait, as they do beyond Limits.MaxConnections.
	Sockets int

	Budget *budget.Budget // of all listeners without one; DefaultBudget
	Pool   *bufpool.Pool  // a new one
	Logger *slog.Logger   // required
	Now    func() time.Time

	// ThrottleConnection, if not nil, is asked about each new connection to a listener that is not
	// protected. One for which it returns a positive time is closed after that time, unserved.
	ThrottleConnection func(netip.Addr) time.Duration

	// Login, if not nil, is called on a connection's goroutine when its client has authenticated, or has
	// failed to. The mechanism is that of SASL, "SSL" for the TLS handshake, or empty if none was agreed.
	Login func(c *Conn, mechanism string, failure error)
	// Revoked, if not nil, is called when a connection ends because its credential is no longer valid. It must not block.
	Revoked func(c *Conn, reason error)

	// Observe, if not nil, is told of each request whose answer has been written.
	Observe func(Observation)

	// ReadFailed is called, without a lock, when a file that a response refers to cannot be
	// read. The connection is closed afterwards. If it is nil the error is logged.
	ReadFailed func(*fs.PathError)

	// for tests
	wrapTransport func(transport) transport // nil otherwise
	sleepAfter    time.Duration             // how long a connection is quiet before it sleeps
}

func (o *Options) wrap(t transport) transport {
	if o.wrapTransport != nil {
		return o.wrapTransport(t)
	}
	return t
}

const (
	defaultMaxFrame     = 100 << 20
	defaultMaxFrameAuth = 16 << 10
	defaultAuthTimeout  = 30 * time.Second
	defaultIdle         = 10 * time.Minute
	defaultStall        = 10 * time.Second
	defaultDrain        = 256 << 10
	defaultSleepAfter   = time.Second
	defaultBudget       = 256 << 20
)

// NewBudget is a budget of a listener's requests: small ones have a reserve of an
// eighth of it, so that they are served while large ones wait for memory.
// Connections from other nodes (Conn.Prioritize) have a second reserve.
func NewBudget(size int64) *budget.Budget {
	b := budget.NewReserved(size, size/8, smallShare)
	b.SetPriorityReserve(max(size/8, minPriorityReserve))
	return b
}

// minPriorityReserve holds full fetch requests for some 20,000 partitions at once.
const minPriorityReserve = 8 << 20

// smallShare is what a connection may hold to be served from the reserve: a short
// read, and what decoding and answering a small request take. The second buffer of a
// larger frame is beyond it.
const smallShare = 16 << 10

// DefaultBudget is the size of the request memory where queued.max.request.bytes
// is -1: a quarter of the process's memory limit, else 256 MiB.
func DefaultBudget() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit / 4
	}
	return defaultBudget
}

// withDefaults fills in what was left out, and checks the rest.
func (o Options) withDefaults() (Options, error) {
	orDefault := func(v *int, d int) {
		if *v == 0 {
			*v = d
		}
	}
	orDefault(&o.MaxFrame, defaultMaxFrame)
	orDefault(&o.MaxFrameAuth, defaultMaxFrameAuth)
	orDefault(&o.DrainOnceBytes, defaultDrain)
	if o.IdleTimeout == 0 {
		o.IdleTimeout = defaultIdle
	}
	if o.AuthTimeout == 0 {
		o.AuthTimeout = defaultAuthTimeout
	}
	if o.StallTimeout == 0 {
		o.StallTimeout = defaultStall
	}
	if o.sleepAfter == 0 {
		o.sleepAfter = defaultSleepAfter
	}
	orDefault(&o.Sockets, math.MaxInt32)
	if o.Limits == nil {
		l := NoLimits()
		o.Limits = &l
	}
	if o.Budget == nil {
		o.Budget = NewBudget(DefaultBudget())
	}
	if o.Pool == nil {
		o.Pool = &bufpool.Pool{}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		return o, fmt.Errorf("server: no logger")
	}
	names := map[string]bool{}
	for i := range o.Listeners {
		l := &o.Listeners[i]
		switch {
		case l.Handler == nil || l.Served == nil:
			return o, fmt.Errorf("listener %s: no handler or no served requests", l.Name)
		case (l.TLS != nil) != (l.Protocol == kafka.SSL || l.Protocol == kafka.SASLSSL),
			(len(l.Mechanisms) > 0) != (l.Protocol == kafka.SASLPlaintext || l.Protocol == kafka.SASLSSL):
			return o, fmt.Errorf("listener %s: its TLS and SASL settings do not match the security protocol %s", l.Name, l.Protocol)
		case names[l.Name]:
			return o, fmt.Errorf("listener %s is defined twice", l.Name)
		}
		names[l.Name] = true
		if l.Budget == nil {
			l.Budget = o.Budget
		}
	}
	return o, nil
}

package adminhttp

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"barnabas/internal/httpd"
)

// Options say where the listener is and what it tells. All are needed.
type Options struct {
	Address string // host:port; port 0 is a free one
	// Security is optional.
	Security Security
	// LocalDebug serves changes and profiles only on connections to a loopback address.
	LocalDebug bool
	// MaxConnections bounds the open connections; a further one replaces the idlest.
	MaxConnections int
	// ClusterID and NodeID identify the node in the headers of the why pages.
	ClusterID string
	NodeID    int32
	Metrics   http.Handler
	// Failure is why the process is not worth keeping, or nil.
	Failure func() error
	Ready   func() Readiness
	// CatchingUp names what a ready node has yet to catch up with since its start, or is "".
	CatchingUp func() string
	// OutOfSync names what a ready node is behind with now, or is "".
	OutOfSync func() string
	// TopicsWhy says why old records of a topic are still there, and GroupsWhy what
	// became of a group lately; both as something that becomes JSON. An Absent is the
	// answer that there is no such thing here; any other error that it cannot be told
	// now.
	TopicsWhy func(topic string) (answer any, err error)
	GroupsWhy func(group string) (answer any, err error)
	// SharesWhy describes the partitions of a share group that the node leads.
	SharesWhy func(group string) (answer any, err error)
	// StuckGroups lists the stuck partitions of all groups. It is nil on a node that is no broker.
	StuckGroups func() any
	// Level is the level of the log.
	Level *slog.LevelVar
	Log   *slog.Logger
}

// Absent says in words for people that what was asked for is not here.
type Absent string

func (a Absent) Error() string { return string(a) }

// Limits of one request. net/http/pprof extends the write timeout by the duration
// of a profile.
const (
	headerTimeout  = 5 * time.Second
	readTimeout    = 10 * time.Second
	writeTimeout   = 30 * time.Second
	idleTimeout    = time.Minute
	maxHeaderBytes = 16 << 10
	closeTimeout   = 200 * time.Millisecond
)

// Server is the admin listener of a node.
type Server struct {
	options Options
	addr    netip.AddrPort
	sockets *httpd.Sockets
}

// Listen binds the listener. Clients may connect from now on, but are answered
// only after Start.
func Listen(o Options) (*Server, error) {
	sockets := &httpd.Sockets{Log: o.Log, Stores: o.Security.stores, Users: o.Security.authentication.File(), Limits: httpd.Limits{
		// Refusing a new connection could shut out liveness probes, and an orchestrator would kill the node.
		MaxConnections: max(1, o.MaxConnections), ReplaceBusy: true,
		HeaderTimeout: headerTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		MaxHeaderBytes: maxHeaderBytes, StopTimeout: closeTimeout,
	}}
	bound, err := sockets.Listen(o.Address, o.Security.tls)
	if err != nil {
		return nil, err
	}
	a := bound.AddrPort()
	s := &Server{options: o, addr: netip.AddrPortFrom(a.Addr().Unmap(), a.Port()), sockets: sockets}
	o.Security.warnIfExposed(s.Addr(), o.Log)
	return s, nil
}

// Addr is the address that the listener is bound to.
func (s *Server) Addr() netip.AddrPort { return s.addr }

// Start begins to answer.
func (s *Server) Start() {
	s.sockets.Serve(s.ownHost(s.authenticated(s.limitDebugging(s.pages()))).ServeHTTP)
}

// ownHost refuses, on a loopback address, what was sent to the name of another host. A
// page in a browser can have its own name resolve to 127.0.0.1 and then read what is
// answered there (DNS rebinding): profiles, above all.
func (s *Server) ownHost(h http.Handler) http.Handler {
	if !s.Addr().Addr().IsLoopback() {
		return h
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, err := net.SplitHostPort(r.Host)
		if err != nil {
			host = strings.Trim(r.Host, "[]")
		}
		if _, err := netip.ParseAddr(host); err != nil && !strings.EqualFold(host, "localhost") {
			s.text(w, http.StatusForbidden, fmt.Sprintf("the host name %q is not accepted: use an IP address or localhost\n", host))
			return
		}
		h.ServeHTTP(w, r)
	})
}

// Close stops answering: what can be answered in a moment is, profiles are cut
// short. When it returns no handler runs. It may be called again.
func (s *Server) Close() error {
	if err := s.sockets.Close(); err != nil {
		return fmt.Errorf("admin listener: %w", err)
	}
	return nil
}

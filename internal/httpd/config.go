package httpd

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/security/certs"
)

// Config is the part of a service's configuration that concerns HTTP.
type Config struct {
	Listeners []Listener
	TLS       *tls.Config  // of the https listeners
	stores    *certs.HTTPS // what TLS follows, if ReadConfig has set it
	// Authentication applies to all listeners.
	Authentication Authentication
	// HostName is a further name that a loopback listener accepts in the Host header.
	HostName string
	// AlwaysCheckHost refuses unknown names in the Host header on every listener.
	AlwaysCheckHost bool
	// PublicOrigin, if set, is the origin of a reverse proxy as browsers spell it. Its pages count
	// as the service's own, whatever Host header the proxy sends.
	PublicOrigin string

	MaxConnections int
	// MaxBodyBytes bounds one request body, and MaxBufferedBytes all that are in memory.
	MaxBodyBytes, MaxBufferedBytes int64
	// ClientTimeout bounds the arrival of a request, and each write of a response.
	ClientTimeout time.Duration
	IdleTimeout   time.Duration
	// StopTimeout is how long Close waits for requests in progress.
	StopTimeout time.Duration

	AccessLog bool
	// AllowedOrigins lists the web origins that may use the service; "*" is any.
	AllowedOrigins                 []string
	AllowedMethods, AllowedHeaders string
	// Headers, if set, adds headers to every response.
	Headers func(http.Header)
}

// Listener is an address to listen on.
type Listener struct {
	HTTPS   bool
	Address string // host:port; port 0 is a free one
}

// ReadConfig reads the keys that all services share. Mistakes are recorded in s.
func ReadConfig(s *Settings, defaultPort int) Config { return ReadConfigWith(s, defaultPort, "") }

// ReadConfigWith is ReadConfig for a service with authentication methods of its own.
func ReadConfigWith(s *Settings, defaultPort int, serviceMethods ...string) Config {
	c := Config{
		HostName:       s.Text("host.name", ""),
		MaxConnections: int(s.Int("server.connection.limit", 1000, 0, 1<<20)),
		MaxBodyBytes:   s.Int("max.request.body.bytes", 16<<20, 1024, 1<<30),
		ClientTimeout:  s.Millis("client.timeout.ms", 10*time.Second),
		IdleTimeout:    s.Millis("idle.timeout.ms", 30*time.Second),
		StopTimeout:    s.Millis("shutdown.graceful.ms", 5*time.Second),
		AccessLog:      s.Bool("access.log.enable", true),
		AllowedOrigins: s.List("access.control.allow.origin", ""),
		AllowedMethods: strings.Join(s.List("access.control.allow.methods", "GET,POST,HEAD"), ", "),
		AllowedHeaders: strings.Join(s.List("access.control.allow.headers", "X-Requested-With,Content-Type,Accept,Origin,Authorization,Last-Event-ID"), ", "),
	}
	if c.MaxConnections == 0 {
		c.MaxConnections = 1 << 20
	}
	c.MaxBufferedBytes = s.Int("max.buffered.request.bytes", max(64<<20, c.MaxBodyBytes), c.MaxBodyBytes, 1<<40)
	port := s.Int("port", int64(defaultPort), 0, 65535)
	for _, text := range s.List("listeners", "http://127.0.0.1:"+strconv.FormatInt(port, 10)) {
		l, err := parseListener(text)
		s.Fail(err)
		c.Listeners = append(c.Listeners, l)
	}
	if len(c.Listeners) == 0 {
		s.Fail(fmt.Errorf("listeners: the list is empty"))
	}
	if slices.ContainsFunc(c.Listeners, func(l Listener) bool { return l.HTTPS }) {
		c.stores = ReadTLS(s)
		c.TLS = c.stores.Server()
	} else {
		// The operator believes that clients need a certificate.
		s.Refuse("ssl.client.auth", "it needs an https listener", "false")
		s.Refuse("ssl.client.authentication", "it needs an https listener", "NONE")
	}
	c.Authentication = ReadAuthentication(s, serviceMethods...)
	s.Refuse("csrf.prevention.enable", "requests from other origins are refused without a token", "false")
	s.Refuse("proxy.protocol.enabled", "the PROXY protocol is not implemented", "false")
	for _, name := range []string{"resource.extension.classes", "rest.servlet.initializor.classes", "websocket.servlet.initializor.classes"} {
		s.Refuse(name, "Java classes cannot be loaded")
	}
	return c
}

func parseListener(text string) (Listener, error) {
	u, err := url.Parse(text)
	if err == nil && (u.Scheme == "http" || u.Scheme == "https") && strings.Trim(u.Path, "/") == "" && u.User == nil {
		if _, err := strconv.ParseUint(u.Port(), 10, 16); err == nil {
			return Listener{HTTPS: u.Scheme == "https", Address: net.JoinHostPort(u.Hostname(), u.Port())}, nil
		}
	}
	if at := strings.LastIndex(text, "@"); at >= 0 {
		text = "[hidden]" + text[at:] // it may have a password
	}
	return Listener{}, fmt.Errorf("listeners: %q must be http://HOST:PORT or https://HOST:PORT", text)
}

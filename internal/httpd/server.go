package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
)

const maxHeaderBytes = 32 << 10

// Server serves one Service.
type Server struct {
	requestEnv
	service Service
	mux     *http.ServeMux
	metrics *metrics
	sockets Sockets
	urls    []string
	// loopback is true if no listener can be reached from another machine.
	loopback bool
	stop     context.CancelFunc
}

// requestEnv is the part of a Server that a Request uses. The rest would make each package
// of handlers compile the generic types of the server's libraries.
type requestEnv struct {
	config    Config
	log       *slog.Logger
	challenge string       // Service.Challenge
	buffered  atomic.Int64 // bytes of request bodies in memory
	stopping  context.Context
}

// Start binds the listeners and serves the service until Close.
func Start(c Config, service Service, log *slog.Logger) (*Server, error) {
	s := &Server{config: c, service: service, log: log, challenge: service.Challenge, metrics: newMetrics(service), loopback: true}
	s.sockets.Log = log
	s.sockets.Stores = c.stores
	s.sockets.Users = c.Authentication.File()
	if c.stores != nil {
		s.metrics.registry.MustRegister(newExpiryCollector(c.stores))
	}
	s.sockets.Limits = Limits{
		MaxConnections: c.MaxConnections, MaxHeaderBytes: maxHeaderBytes,
		HeaderTimeout: c.ClientTimeout, ReadTimeout: c.ClientTimeout, WriteTimeout: c.ClientTimeout,
		IdleTimeout: c.IdleTimeout, StopTimeout: c.StopTimeout,
	}
	for _, l := range c.Listeners {
		if err := s.listen(l); err != nil {
			return nil, fmt.Errorf("listeners: %w", errors.Join(err, s.sockets.Close()))
		}
	}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.mux = s.routes()
	s.sockets.Serve(s.serve)
	switch unencrypted := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return !l.HTTPS }); {
	case s.loopback:
	case c.Authentication.Required() && unencrypted:
		log.Warn("the service receives passwords from other machines without TLS", "listeners", fmt.Sprint(s.urls))
	case !c.Authentication.Required() && (unencrypted || c.TLS.ClientAuth != tls.RequireAndVerifyClientCert):
		log.Warn("the service can be reached from other machines and has no authentication", "listeners", fmt.Sprint(s.urls))
	}
	return s, nil
}

func (s *Server) listen(l Listener) error {
	scheme := "http://"
	var secure *tls.Config
	if l.HTTPS {
		if s.config.TLS == nil {
			return errors.New("an https listener needs a key store")
		}
		scheme = "https://"
		secure = s.config.TLS
	}
	bound, err := s.sockets.Listen(l.Address, secure)
	if err != nil {
		return err
	}
	s.loopback = s.loopback && bound.IP.IsLoopback()
	s.urls = append(s.urls, scheme+bound.String())
	return nil
}

// URLs returns the addresses of the listeners, with the ports that were bound.
func (s *Server) URLs() []string { return s.urls }

// Close stops accepting connections, ends Request.Stopping, and gives the requests in progress
// Config.StopTimeout to finish. Then it closes their connections and waits for their handlers.
func (s *Server) Close() error {
	s.stop()
	return s.sockets.Close()
}

// Environment is what a service's Run function needs from its process.
type Environment struct {
	Log *slog.Logger
	// Version is that of the program.
	Version string
	// Ready is called once, when the service can do its work, with the URLs of its listeners.
	Ready func(urls []string)
	// Listening, if set, may be called before Ready, when requests are accepted and wait for it.
	Listening func(urls []string)
}

package httpd

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
)

const maxHeaderBytes = 32 << 10

// Server serves one Service.
type Server struct {
	config  Config
	service Service
	log     *slog.Logger
	mux     *http.ServeMux
	metrics *metrics
	http    *http.Server
	urls    []string
	// loopback is true if no listener can be reached from another machine.
	loopback bool

	buffered atomic.Int64 // bytes of request bodies in memory
	stopping context.Context
	stop     context.CancelFunc
	serving  sync.WaitGroup
	// handlers is read-locked by each request, so that Close can wait for them.
	handlers sync.RWMutex
}

// Start binds the listeners and serves the service until Close.
func Start(c Config, service Service, log *slog.Logger) (*Server, error) {
	s := &Server{config: c, service: service, log: log, metrics: newMetrics(service), loopback: true}
	var sockets []net.Listener
	for _, l := range c.Listeners {
		socket, err := s.listen(l)
		if err != nil {
			for _, opened := range sockets {
				err = errors.Join(err, opened.Close())
			}
			return nil, fmt.Errorf("listeners: %w", err)
		}
		sockets = append(sockets, socket)
	}
	s.stopping, s.stop = context.WithCancel(context.Background())
	s.mux = s.routes()
	s.http = &http.Server{
		Handler:           http.HandlerFunc(s.serve),
		ReadHeaderTimeout: c.ClientTimeout, ReadTimeout: c.ClientTimeout, WriteTimeout: c.ClientTimeout, IdleTimeout: c.IdleTimeout,
		MaxHeaderBytes: maxHeaderBytes,
		ConnState:      (&connections{limit: c.MaxConnections, open: map[net.Conn]*list.Element{}}).track,
		ConnContext:    withGatherConn,
		ErrorLog:       slog.NewLogLogger(log.Handler(), slog.LevelDebug),
	}
	for _, socket := range sockets {
		s.serving.Go(func() {
			if err := s.http.Serve(socket); !errors.Is(err, http.ErrServerClosed) {
				log.Error("a listener has failed", "address", socket.Addr().String(), "error", err)
			}
		})
	}
	switch unencrypted := slices.ContainsFunc(c.Listeners, func(l Listener) bool { return !l.HTTPS }); {
	case s.loopback:
	case c.Authentication.Required() && unencrypted:
		log.Warn("the service receives passwords from other machines without TLS", "listeners", fmt.Sprint(s.urls))
	case !c.Authentication.Required() && (unencrypted || c.TLS.ClientAuth != tls.RequireAndVerifyClientCert):
		log.Warn("the service can be reached from other machines and has no authentication", "listeners", fmt.Sprint(s.urls))
	}
	return s, nil
}

func (s *Server) listen(l Listener) (net.Listener, error) {
	socket, err := net.Listen("tcp", l.Address)
	if err != nil {
		return nil, err
	}
	s.loopback = s.loopback && socket.Addr().(*net.TCPAddr).IP.IsLoopback()
	socket = gatherListener{socket}
	if !l.HTTPS {
		s.urls = append(s.urls, "http://"+socket.Addr().String())
		return socket, nil
	}
	s.urls = append(s.urls, "https://"+socket.Addr().String())
	return tls.NewListener(socket, s.config.TLS), nil
}

// URLs returns the addresses of the listeners, with the ports that were bound.
func (s *Server) URLs() []string { return s.urls }

// Close stops accepting connections, ends Request.Stopping, and gives the requests in progress
// Config.StopTimeout to finish. Then it closes their connections and waits for their handlers.
func (s *Server) Close() error {
	s.stop()
	ctx, cancel := context.WithTimeout(context.Background(), s.config.StopTimeout)
	defer cancel()
	err := s.http.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.http.Close()
	}
	s.serving.Wait()
	s.handlers.Lock()
	defer s.handlers.Unlock()
	return err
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

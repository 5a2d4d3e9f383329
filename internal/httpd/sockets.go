package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"barnabas/internal/security/certs"
)

// Limits bound the connections of Sockets. The first four timeouts are those of http.Server.
type Limits struct {
	MaxConnections int
	// ReplaceBusy lets a new connection replace the oldest request if MaxConnections are open and
	// none is idle. Otherwise the new connection is closed.
	ReplaceBusy    bool
	MaxHeaderBytes int

	HeaderTimeout, ReadTimeout, WriteTimeout, IdleTimeout time.Duration
	// StopTimeout is how long Close waits for requests in progress.
	StopTimeout time.Duration
}

// Sockets is a server without routes: it listens, limits connections and stops. Set Limits and
// Log, then call Listen, Serve and Close, in this order.
type Sockets struct {
	Limits Limits
	Log    *slog.Logger
	// Stores, if set, are reloaded from Serve until Close.
	Stores *certs.HTTPS
	// Users, if set, are reloaded too.
	Users *Users

	listeners []net.Listener
	http      *http.Server // nil before Serve
	serving   sync.WaitGroup
	closing   sync.Once
	closeErr  error

	// handlers is read-locked by each request, so that Close can wait for them.
	handlers sync.RWMutex
	closed   bool // guarded by handlers
}

// Listen binds host:port, with TLS unless secure is nil. Clients can connect, and wait for Serve.
func (s *Sockets) Listen(address string, secure *tls.Config) (*net.TCPAddr, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, err
	}
	listener = gatherListener{listener}
	if secure != nil {
		listener = tls.NewListener(listener, secure)
	}
	s.listeners = append(s.listeners, listener)
	return listener.Addr().(*net.TCPAddr), nil
}

// Serve passes the requests of all listeners to handler, in the background.
func (s *Sockets) Serve(handler http.HandlerFunc) {
	s.http = &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			s.handlers.RLock()
			defer s.handlers.RUnlock()
			if s.closed {
				w.WriteHeader(http.StatusServiceUnavailable)
				return
			}
			handler(w, r)
		}),
		ReadHeaderTimeout: s.Limits.HeaderTimeout, ReadTimeout: s.Limits.ReadTimeout,
		WriteTimeout: s.Limits.WriteTimeout, IdleTimeout: s.Limits.IdleTimeout,
		MaxHeaderBytes: s.Limits.MaxHeaderBytes,
		ConnState:      newConnections(s.Limits).track,
		ConnContext:    withConn,
		ErrorLog:       slog.NewLogLogger(s.Log.Handler(), slog.LevelDebug),
	}
	stop := make(chan struct{})
	s.http.RegisterOnShutdown(func() { close(stop) })
	if s.Stores != nil {
		s.serving.Go(func() { s.Stores.Watch(stop, s.Log) })
	}
	if s.Users != nil {
		s.serving.Go(func() { s.Users.follow(stop, s.Log) })
	}
	for _, listener := range s.listeners {
		s.serving.Go(func() {
			if err := s.http.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
				s.Log.Error("a listener has failed", "address", listener.Addr().String(), "error", err)
			}
		})
	}
}

// Close stops accepting connections, gives the requests in progress StopTimeout to finish, and
// closes their connections. When it returns, no handler runs. It may be called again.
func (s *Sockets) Close() error {
	s.closing.Do(func() { s.closeErr = s.close() })
	return s.closeErr
}

func (s *Sockets) close() (err error) {
	if s.http == nil {
		for _, listener := range s.listeners {
			err = errors.Join(err, listener.Close())
		}
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Limits.StopTimeout)
	defer cancel()
	err = s.http.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = s.http.Close()
	}
	s.serving.Wait()
	s.handlers.Lock()
	defer s.handlers.Unlock()
	s.closed = true
	return err
}

package backend

import (
	"context"
	"net"
	"strconv"

	"barnabas/client"
)

// Go runs work that may outlast a request and Timeout. Its context ends with the session, and Close waits for it.
func (s *Session) Go(work func(context.Context)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended.Err() != nil {
		return client.ErrClosed
	}
	s.loads.Go(func() { work(s.ended) })
	return nil
}

// SecurityProtocol returns the configured security.protocol of the session's clients.
func (s *Session) SecurityProtocol() string { return s.config.Client["security.protocol"] }

// LastBrokers returns the addresses of the brokers in the session's last metadata, however old that is.
func (s *Session) LastBrokers() (addresses []string) {
	known := State[knownBrokers](s)
	known.mu.Lock()
	defer known.mu.Unlock()
	for _, b := range known.list {
		addresses = append(addresses, net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))))
	}
	return addresses
}

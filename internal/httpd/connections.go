package httpd

import (
	"container/list"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
)

// connections bounds the open connections. At the limit a new one replaces the one that has
// waited longest for a request, so that idle or slow clients cannot shut others out. If all are
// serving requests, the new one is closed.
type connections struct {
	limit int

	mu   sync.Mutex
	open map[net.Conn]*list.Element // the element is nil while a request is served
	idle list.List
}

// track is the http.Server's ConnState hook.
func (cs *connections) track(c net.Conn, state http.ConnState) {
	victim := cs.update(c, state)
	if secure, ok := victim.(*tls.Conn); ok {
		victim = secure.NetConn() // closing a tls.Conn can block on a write
	}
	if victim != nil {
		_ = victim.Close() // an error means that it has just been closed
	}
}

// update records a change of state and returns the connection to close, if any.
func (cs *connections) update(c net.Conn, state http.ConnState) (victim net.Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	element, known := cs.open[c]
	switch {
	case element != nil:
		cs.idle.Remove(element)
	case known:
	case state != http.StateNew:
		return nil // it was replaced
	case len(cs.open) < cs.limit:
	case cs.idle.Len() == 0:
		return c
	default:
		victim = cs.idle.Remove(cs.idle.Front()).(net.Conn)
		delete(cs.open, victim)
	}
	switch state {
	case http.StateNew, http.StateIdle:
		cs.open[c] = cs.idle.PushBack(c)
	case http.StateActive:
		cs.open[c] = nil
	default:
		delete(cs.open, c)
	}
	return victim
}

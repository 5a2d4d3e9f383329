package network

import (
	"sync/atomic"
	"unsafe"

	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// reusedFetch is the memory of a small Fetch request and of its response. A connection keeps one
// until it sleeps, so that a consumer or follower that keeps up causes no allocation.
type reusedFetch struct {
	request Request
	body    wire.SmallFetch
	encoder wire.FetchEncoder
	// users counts the handler's release of the request and the writing of its response. These
	// may happen on two goroutines, in either order.
	users atomic.Int32
}

// reusedFetchCharge is what a request in a reusedFetch takes from the budget.
const reusedFetchCharge = int64(unsafe.Sizeof(reusedFetch{})) + wire.FetchEncoderKeeps + 8*elementOverhead

// parseSmallFetch decodes a small Fetch request into the connection's own memory. It returns nil
// for any other request, on a controller's listener, or if the memory is still in use.
func (c *Conn) parseSmallFetch(h *wire.RequestHeader, body []byte) *Request {
	if h.Key != int16(kmsg.Fetch) || c.Scope() != wire.Broker {
		return nil
	}
	if c.fetch == nil {
		c.fetch = new(reusedFetch)
	}
	f := c.fetch
	if f.users.Load() != 0 || !f.body.Decode(h.Version, body) {
		return nil
	}
	f.request = Request{Msg: &f.body.Request, charge: reusedFetchCharge, reused: f}
	return &f.request
}

// doneWith ends one of the uses of a request's memory. The caller must not touch r afterwards.
func (r *Request) doneWith() {
	if r.reused != nil {
		r.reused.users.Add(-1)
	} else if r.pooled != nil {
		r.pooled.doneWith()
	}
}

// FetchEncoder returns the encoder for the response to a Fetch request.
func (r *Request) FetchEncoder() *wire.FetchEncoder {
	if r.reused != nil {
		return &r.reused.encoder
	}
	return new(wire.FetchEncoder)
}

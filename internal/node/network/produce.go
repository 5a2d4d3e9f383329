package network

import (
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pooledProduce is the memory of a Produce request and of a short response. A connection may have
// many such requests at once, so they come from a pool. One whose response is never written is
// left to the garbage collector.
type pooledProduce struct {
	request  Request
	msg      kmsg.ProduceRequest
	topics   [1]kmsg.ProduceRequestTopic
	pieces   [1]Piece
	response [128]byte
	// users counts the call of the handler, the release of the frame and the writing of the response.
	// These may end on three goroutines, in any order.
	users atomic.Int32
}

var pooledProduces = sync.Pool{New: func() any { return new(pooledProduce) }}

// newRequest returns a request whose Msg is an empty message of the key.
func newRequest(key int16) *Request {
	if key != int16(kmsg.Produce) {
		return &Request{Msg: kmsg.RequestForKey(key)}
	}
	p := pooledProduces.Get().(*pooledProduce)
	p.users.Store(3)
	p.msg.Topics = p.topics[:0]
	p.request.Msg = &p.msg
	p.request.pooled = p
	return &p.request
}

// forgetBody drops what points into the frame, because a response may wait long after the frame's
// memory has been returned to the budget.
func (p *pooledProduce) forgetBody() {
	p.msg.TransactionID = nil
	p.msg.Topics = nil
	p.msg.UnknownTags = kmsg.Tags{}
	clear(p.topics[:])
}

// doneWith ends one use, and returns the memory to the pool after the last one.
func (p *pooledProduce) doneWith() {
	if p.users.Add(-1) == 0 {
		*p = pooledProduce{}
		pooledProduces.Put(p)
	}
}

// ResponseBuffer returns an empty slice with a capacity of at least n bytes, for the argument of ReplyEncoded.
func (r *Request) ResponseBuffer(n int) []byte {
	if r.pooled != nil && n <= len(r.pooled.response) {
		return r.pooled.response[:0]
	}
	return make([]byte, 0, n)
}

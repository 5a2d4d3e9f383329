package cluster

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	errChannelFull   = errors.New("too many requests wait for the broker")
	errChannelClosed = errors.New("the connection to the broker is closed")
)

// ChannelOptions configure Channels for entries of type E. All fields are required.
type ChannelOptions[E any] struct {
	Connect func(kafka.BrokerID) Connection
	// Timeout bounds one request.
	Timeout time.Duration
	// MaxQueued is how many entries may wait for one broker.
	MaxQueued int
	// Take splits a queue into the entries of one request and the rest. It takes at least
	// one entry unless the queue is empty, and runs under a lock.
	Take    func(queue []E) (batch, rest []E)
	Request func(batch []E) kmsg.Request
	// Complete finishes every entry of the batch, from the response or from err. It must
	// not block.
	Complete func(batch []E, resp kmsg.Response, err error)
}

// Channels holds one queue and one connection for each remote broker. A broker has one
// request in flight, and the entries that queue meanwhile form the next one, so a slow
// broker delays only its own entries.
type Channels[E any] struct {
	o ChannelOptions[E]

	mu      sync.Mutex
	brokers map[kafka.BrokerID]*channel[E] // guarded by mu
	closed  bool                           // guarded by mu
}

type channel[E any] struct {
	conn     Connection
	queue    []E  // guarded by Channels.mu
	inFlight bool // guarded by Channels.mu
}

// NewChannels returns channels that connect to a broker when it gets its first entry.
func NewChannels[E any](o ChannelOptions[E]) *Channels[E] {
	return &Channels[E]{o: o, brokers: map[kafka.BrokerID]*channel[E]{}}
}

// Add queues an entry for a broker. It does not block, and may complete the entry with
// an error before it returns.
func (cs *Channels[E]) Add(to kafka.BrokerID, e E) {
	cs.mu.Lock()
	ch, err := cs.openLocked(to)
	if err != nil {
		cs.mu.Unlock()
		cs.o.Complete([]E{e}, nil, err)
		return
	}
	ch.queue = append(ch.queue, e)
	idle := !ch.inFlight
	ch.inFlight = true
	cs.mu.Unlock()
	if idle {
		cs.sendNext(ch)
	}
}

func (cs *Channels[E]) openLocked(to kafka.BrokerID) (*channel[E], error) {
	if cs.closed {
		return nil, errChannelClosed
	}
	ch := cs.brokers[to]
	if ch == nil {
		ch = &channel[E]{conn: cs.o.Connect(to)}
		cs.brokers[to] = ch
	}
	if len(ch.queue) >= cs.o.MaxQueued {
		return nil, errChannelFull
	}
	return ch, nil
}

// sendNext sends the next request, or marks the channel idle.
func (cs *Channels[E]) sendNext(ch *channel[E]) {
	cs.mu.Lock()
	var batch []E
	batch, ch.queue = cs.o.Take(ch.queue)
	ch.inFlight = len(batch) > 0
	cs.mu.Unlock()
	if len(batch) == 0 {
		return
	}
	ch.conn.Send(cs.o.Request(batch), cs.o.Timeout, func(resp kmsg.Response, err error) {
		cs.o.Complete(batch, resp, err)
		cs.sendNext(ch)
	})
}

// Disconnect fails what is queued or in flight for a broker. A later Add reconnects.
func (cs *Channels[E]) Disconnect(id kafka.BrokerID) {
	cs.mu.Lock()
	ch := cs.brokers[id]
	if ch == nil {
		cs.mu.Unlock()
		return
	}
	delete(cs.brokers, id)
	queued := ch.queue
	ch.queue = nil
	cs.mu.Unlock()
	ch.conn.Close()
	cs.o.Complete(queued, nil, errChannelClosed)
}

// Close fails all present and future entries.
func (cs *Channels[E]) Close() {
	cs.mu.Lock()
	cs.closed = true
	ids := slices.Collect(maps.Keys(cs.brokers))
	cs.mu.Unlock()
	for _, id := range ids {
		cs.Disconnect(id)
	}
}

package transactions

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"barnabas/internal/broker/coordinator/cluster"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Limits of a channel. A request always takes at least one entry, whatever its size.
const (
	maxQueuedEntries     = 10_000
	maxRequestEntries    = 1000
	maxRequestPartitions = 20_000
)

var (
	errChannelFull   = errors.New("too many requests wait for the broker")
	errChannelClosed = errors.New("the connection to the broker is closed")
)

// entry is the part of an inter-broker request that belongs to one transaction.
type entry[K comparable] interface {
	// key identifies the entry in the response. A request holds one entry per key.
	key() K
	partitions() []kafka.TopicPartition
}

// protocol converts between entries and one type of request.
type protocol[E any] struct {
	request func(batch []E) kmsg.Request
	// complete finishes every entry of the batch, from the response or from err. It must
	// not block.
	complete func(batch []E, resp kmsg.Response, err error)
}

// channels holds one queue and one connection for each remote broker. A broker has one
// request in flight, and the entries that queue meanwhile form the next one, so a slow
// broker delays only its own entries.
type channels[K comparable, E entry[K]] struct {
	protocol[E]
	connect func(kafka.BrokerID) cluster.Connection
	timeout time.Duration

	mu      sync.Mutex
	brokers map[kafka.BrokerID]*channel[E] // guarded by mu
	closed  bool                           // guarded by mu
}

type channel[E any] struct {
	conn     cluster.Connection
	queue    []E  // guarded by channels.mu
	inFlight bool // guarded by channels.mu
}

func newChannels[K comparable, E entry[K]](o *Options, p protocol[E]) *channels[K, E] {
	return &channels[K, E]{protocol: p, connect: o.Cluster.Connect, timeout: o.RequestTimeout, brokers: map[kafka.BrokerID]*channel[E]{}}
}

// add queues an entry for a broker. It does not block, and may complete the entry with
// an error before it returns.
func (cs *channels[K, E]) add(to kafka.BrokerID, e E) {
	cs.mu.Lock()
	ch, err := cs.openLocked(to)
	if err != nil {
		cs.mu.Unlock()
		cs.complete([]E{e}, nil, err)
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

func (cs *channels[K, E]) openLocked(to kafka.BrokerID) (*channel[E], error) {
	if cs.closed {
		return nil, errChannelClosed
	}
	ch := cs.brokers[to]
	if ch == nil {
		ch = &channel[E]{conn: cs.connect(to)}
		cs.brokers[to] = ch
	}
	if len(ch.queue) >= maxQueuedEntries {
		return nil, errChannelFull
	}
	return ch, nil
}

// sendNext sends the next request, or marks the channel idle.
func (cs *channels[K, E]) sendNext(ch *channel[E]) {
	cs.mu.Lock()
	var batch []E
	batch, ch.queue = takeBatch[K](ch.queue)
	ch.inFlight = len(batch) > 0
	cs.mu.Unlock()
	if len(batch) == 0 {
		return
	}
	ch.conn.Send(cs.request(batch), cs.timeout, func(resp kmsg.Response, err error) {
		cs.complete(batch, resp, err)
		cs.sendNext(ch)
	})
}

// takeBatch splits the queue into the entries of one request and the rest, both in order.
func takeBatch[K comparable, E entry[K]](queue []E) (batch, rest []E) {
	if len(queue) <= 1 {
		return queue, nil
	}
	taken := map[K]bool{}
	partitions := 0
	for i, e := range queue {
		if len(batch) == maxRequestEntries || (len(batch) > 0 && partitions+len(e.partitions()) > maxRequestPartitions) {
			return batch, append(rest, queue[i:]...)
		}
		if taken[e.key()] {
			rest = append(rest, e)
			continue
		}
		taken[e.key()] = true
		partitions = partitions + len(e.partitions())
		batch = append(batch, e)
	}
	return batch, rest
}

// disconnect fails what is queued or in flight for a broker. A later add reconnects.
func (cs *channels[K, E]) disconnect(id kafka.BrokerID) {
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
	cs.complete(queued, nil, errChannelClosed)
}

// close fails all present and future entries.
func (cs *channels[K, E]) close() {
	cs.mu.Lock()
	cs.closed = true
	ids := slices.Collect(maps.Keys(cs.brokers))
	cs.mu.Unlock()
	for _, id := range ids {
		cs.disconnect(id)
	}
}

// topicPartitions is the shape in which requests list partitions.
type topicPartitions struct {
	topic      string
	partitions []int32
}

// groupByTopic lists each topic once, in order of first appearance.
func groupByTopic(list []kafka.TopicPartition) []topicPartitions {
	var topics []topicPartitions
	index := map[string]int{}
	for _, tp := range list {
		i, ok := index[tp.Topic]
		if !ok {
			i = len(topics)
			index[tp.Topic] = len(topics)
			topics = append(topics, topicPartitions{topic: tp.Topic})
		}
		topics[i].partitions = append(topics[i].partitions, tp.Partition)
	}
	return topics
}

// result names one partition of one entry in a response.
type result[K comparable] struct {
	key K
	kafka.TopicPartition
}

// codesOf returns the error code of each partition of an entry. A partition that the
// response omits gets the code missing: silence is never success.
func codesOf[K comparable](e entry[K], results map[result[K]]kafka.ErrorCode, missing kafka.ErrorCode) []kafka.ErrorCode {
	codes := make([]kafka.ErrorCode, len(e.partitions()))
	for i, tp := range e.partitions() {
		code, ok := results[result[K]{key: e.key(), TopicPartition: tp}]
		if !ok {
			code = missing
		}
		codes[i] = code
	}
	return codes
}

package metatopic

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/remotelog"
)

// Sink takes the records of one partition.
type Sink interface {
	// Apply takes the value of a record. It does not keep the slice.
	Apply(offset kafka.Offset, value []byte)
	// CaughtUp is called once, when all that was committed before Follow has been applied.
	CaughtUp()
	// Lost reports that records up to an offset are missing.
	Lost(offset kafka.Offset, reason string)
}

// Options configure a Topic.
type Options struct {
	Peer peer.Options
	// Listener is the name of the inter-broker listener.
	Listener string
}

// ErrNoTopic means that the metadata image lacks the topic.
var ErrNoTopic = errors.New("the topic " + remotelog.MetadataTopic + " does not exist")

// Topic is a client of the metadata topic. Any goroutine may call its methods.
type Topic struct {
	o      Options
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup
	pool   pool

	mu       sync.Mutex
	image    *image.Image                // guarded by mu
	cursors  map[int32]*cursor           // guarded by mu
	fetchers map[kafka.BrokerID]*fetcher // guarded by mu
}

// New returns a client that knows no leader yet.
func New(o Options) *Topic {
	t := &Topic{
		o: o, pool: pool{options: o.Peer}, image: image.Empty(),
		cursors: map[int32]*cursor{}, fetchers: map[kafka.BrokerID]*fetcher{},
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	return t
}

// Close stops the fetches and waits for them.
func (t *Topic) Close() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.tasks.Wait()
	t.pool.close()
}

// SetImage installs the newest metadata. If the topic's id has changed, no partition is followed
// any longer.
func (t *Topic) SetImage(img *image.Image) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.image.Topics.ByName(remotelog.MetadataTopic)
	now := img.Topics.ByName(remotelog.MetadataTopic)
	t.image = img
	if before == now {
		return
	}
	if before != nil && (now == nil || now.ID != before.ID) {
		for partition := range t.cursors {
			t.unfollowLocked(partition)
		}
	}
	for _, c := range t.cursors {
		t.assignLocked(c)
	}
}

// Follow reads a partition into a sink, from its start on.
func (t *Topic) Follow(partition int32, sink Sink) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unfollowLocked(partition)
	c := newCursor(partition, sink)
	t.cursors[partition] = c
	t.assignLocked(c)
}

// Unfollow stops reading a partition. Its sink may still get the records of one fetch.
func (t *Topic) Unfollow(partition int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unfollowLocked(partition)
}

func (t *Topic) unfollowLocked(partition int32) {
	if c := t.cursors[partition]; c != nil {
		close(c.dropped)
		delete(t.cursors, partition)
	}
}

// assignLocked hands a cursor to the fetcher of its partition's leader, if that has changed.
func (t *Topic) assignLocked(c *cursor) {
	to, err := t.leaderLocked(c.partition)
	if to == c.leader || t.ctx.Err() != nil {
		return
	}
	c.leader = to
	if err != nil {
		return
	}
	if f := t.fetchers[to.id]; f != nil {
		f.interrupt()
		return
	}
	f := &fetcher{topic: t, broker: to.id, interrupt: func() {}}
	t.fetchers[to.id] = f
	t.tasks.Go(f.run)
}

// leader is where the requests for a partition go. The zero value is no leader.
type leader struct {
	topicID kafka.UUID
	id      kafka.BrokerID
	epoch   kafka.LeaderEpoch
	address string
}

func (t *Topic) leader(partition int32) (leader, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.leaderLocked(partition)
}

func (t *Topic) leaderLocked(partition int32) (leader, error) {
	topic := t.image.Topics.ByName(remotelog.MetadataTopic)
	if topic == nil {
		return leader{}, ErrNoTopic
	}
	p := topic.Partition(partition)
	if p == nil || t.image.Cluster.Broker(p.Leader) == nil {
		return leader{}, kafka.ErrLeaderNotAvailable
	}
	e, ok := t.image.Cluster.Broker(p.Leader).Endpoint(t.o.Listener)
	if !ok {
		return leader{}, fmt.Errorf("its leader, broker %d, has no listener %s", p.Leader, t.o.Listener)
	}
	address := net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
	return leader{topicID: topic.ID, id: p.Leader, epoch: p.LeaderEpoch, address: address}, nil
}

// layout is what decides where a record belongs.
type layout struct {
	topicID    kafka.UUID
	partitions int
}

func (t *Topic) layout() layout {
	t.mu.Lock()
	defer t.mu.Unlock()
	topic := t.image.Topics.ByName(remotelog.MetadataTopic)
	if topic == nil {
		return layout{}
	}
	return layout{topicID: topic.ID, partitions: topic.Len()}
}

package fetcher

import (
	"cmp"
	"context"
	"encoding/binary"
	"log/slog"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/broker/replica/throttle"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/remotelog"
)

// Options configure a Pool. All fields but ClusterID, Peer, Checkpoints and Manual are needed.
type Options struct {
	Self      kafka.BrokerID
	ClusterID string
	Config    Config
	Cluster   Cluster
	// Throttle limits the bytes of throttled replicas over all fetchers.
	Throttle *throttle.Limiter
	Peer     peer.Options
	Now      func() time.Time
	Log      *slog.Logger
	// Checkpoints is needed if a Replica reports Tiering.Enabled.
	Checkpoints remotelog.Checkpoints
	// Manual starts no goroutine and opens no connection. The caller drives Pool.Fetchers.
	Manual bool
}

// Config holds the broker's settings for fetching.
type Config struct {
	Shards            Shards        // until Pool.SetShards
	MaxWait           time.Duration // replica.fetch.wait.max.ms
	MinBytes          int32         // replica.fetch.min.bytes
	MaxBytes          int32         // replica.fetch.response.max.bytes
	PartitionMaxBytes int32         // replica.fetch.max.bytes
	MaxBackoff        time.Duration // replica.fetch.backoff.ms
	Timeout           time.Duration // replica.socket.timeout.ms
}

// Cluster is what fetchers read from the metadata before each request. It must be safe
// for concurrent use.
type Cluster interface {
	// Address returns the host:port of a broker's inter-broker listener.
	Address(kafka.BrokerID) (string, bool)
	MetadataVersion() kafka.MetadataVersion
	// BrokerEpoch is this broker's epoch, or kafka.NoBrokerEpoch before it has registered.
	BrokerEpoch() kafka.BrokerEpoch
}

// Pool is all fetchers of a broker. It is safe for concurrent use, and only Close blocks.
type Pool struct {
	o     Options
	loops sync.WaitGroup

	requests atomic.Int64

	mu       sync.Mutex
	shards   Shards                  // guarded by mu
	fetchers map[fetcherKey]*Fetcher // guarded by mu
	assigned map[key]*assignment     // guarded by mu
	closed   bool                    // guarded by mu
}

type fetcherKey struct {
	leader kafka.BrokerID
	synced bool // the fetcher has the partitions with Assignment.Synced
	shard  int
}

// Shards is the number of fetchers that each leader's partitions are spread over.
type Shards struct {
	Unsynced int
	// Synced is for the partitions with Assignment.Synced. Their fetchers sync between two requests, and
	// fetch nothing meanwhile, so they have no other partitions.
	Synced int
}

// For returns the number of fetchers for partitions whose Assignment.Synced has the given value.
func (s Shards) For(synced bool) int {
	if synced {
		return s.Synced
	}
	return s.Unsynced
}

// key names a partition as Fetch does.
type key struct {
	topic     kafka.UUID
	partition int32
}

func keyOf(p kafka.TopicIDPartition) key { return key{topic: p.ID, partition: p.Partition} }

// assignment is an Assignment with its fetcher and the numbers that the fetcher publishes.
type assignment struct {
	Assignment
	fetcher *Fetcher
	lag     atomic.Int64 // offsets behind the leader's high watermark; -1 before the first response
	failed  atomic.Bool  // the last response could not be applied
}

// NewPool returns a pool without fetchers.
func NewPool(o Options) *Pool {
	return &Pool{o: o, shards: o.Config.Shards, fetchers: map[fetcherKey]*Fetcher{}, assigned: map[key]*assignment{}}
}

// Follow starts to fetch a partition. It replaces an earlier assignment of the partition,
// whose Replica must refuse all calls from now on.
func (p *Pool) Follow(a Assignment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	k := keyOf(a.Partition)
	next := &assignment{Assignment: a, fetcher: p.fetcherLocked(p.fetcherKeyLocked(a))}
	next.lag.Store(-1)
	next.fetcher.assignments++
	p.unfollowLocked(k)
	p.assigned[k] = next
	next.fetcher.post(event{kind: added, of: next})
}

// Unfollow stops fetching a partition. A response that is being applied may still reach
// its Replica.
func (p *Pool) Unfollow(partition kafka.TopicIDPartition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.unfollowLocked(keyOf(partition))
}

// unfollowLocked also ends a fetcher that loses its last partition, which cancels a
// request to a leader that no longer responds.
func (p *Pool) unfollowLocked(k key) {
	a := p.assigned[k]
	if a == nil {
		return
	}
	delete(p.assigned, k)
	f := a.fetcher
	f.post(event{kind: removed, of: a})
	f.assignments--
	if f.assignments == 0 {
		delete(p.fetchers, f.key)
		f.stop()
	}
}

// Wake reports that a replica which returned ErrNotSynced has been synced.
func (p *Pool) Wake(partition kafka.TopicIDPartition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a := p.assigned[keyOf(partition)]; a != nil {
		a.fetcher.post(event{kind: synced, of: a})
	}
}

// SetShards sets the number of fetchers for each leader and returns the previous one. It
// applies to partitions that are followed from now on.
func (p *Pool) SetShards(n Shards) Shards {
	p.mu.Lock()
	defer p.mu.Unlock()
	before := p.shards
	p.shards = n
	return before
}

// fetcherKeyLocked spreads the partitions of each topic over the shards. It hashes the
// partition number, because a leader's partitions are often a fixed stride apart.
func (p *Pool) fetcherKeyLocked(a Assignment) fetcherKey {
	shards := p.shards.For(a.Synced)
	k := keyOf(a.Partition)
	h := (binary.BigEndian.Uint64(k.topic[8:]) + uint64(k.partition)) * 0x9e3779b97f4a7c15
	return fetcherKey{leader: a.Leader, synced: a.Synced, shard: int((h >> 32) * uint64(max(1, shards)) >> 32)}
}

func (p *Pool) fetcherLocked(k fetcherKey) *Fetcher {
	if f := p.fetchers[k]; f != nil {
		return f
	}
	ctx, stop := context.WithCancel(context.Background())
	f := &Fetcher{
		pool: p, key: k, stop: stop, log: p.o.Log.With("leader", k.leader),
		signal: make(chan struct{}, 1), partitions: map[key]*partition{}, rebuilds: map[*partition]*rebuild{},
	}
	p.fetchers[k] = f
	if !p.o.Manual {
		p.loops.Go(func() { (&loop{f: f}).run(ctx) })
	}
	return f
}

// Fetchers returns the fetchers that have partitions, ordered by leader and shard.
func (p *Pool) Fetchers() []*Fetcher {
	p.mu.Lock()
	defer p.mu.Unlock()
	return sorting.SortedFunc(maps.Values(p.fetchers), func(a, b *Fetcher) int { return a.key.compare(b.key) })
}

func (k fetcherKey) compare(other fetcherKey) int {
	switch {
	case k.leader != other.leader:
		return cmp.Compare(k.leader, other.leader)
	case k.synced == other.synced:
		return cmp.Compare(k.shard, other.shard)
	case k.synced:
		return 1
	}
	return -1
}

// Close stops all fetchers and waits for their goroutines.
func (p *Pool) Close() {
	p.mu.Lock()
	p.closed = true
	for k := range p.assigned {
		p.unfollowLocked(k)
	}
	p.mu.Unlock()
	p.loops.Wait()
}

// Stats are the numbers of all fetchers.
type Stats struct {
	Fetchers, Partitions int
	// Failed counts the partitions whose last response could not be applied.
	Failed int
	// MaxLag is the largest number of offsets by which a log is behind the high watermark
	// that its leader reported last.
	MaxLag int64
	// Requests counts the Fetch requests since the start, and ThrottledBytes the bytes
	// fetched for throttled replicas.
	Requests, ThrottledBytes int64
}

// Stats counts. It takes time in proportion to the followed partitions.
func (p *Pool) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := Stats{Fetchers: len(p.fetchers), Partitions: len(p.assigned), Requests: p.requests.Load(), ThrottledBytes: p.o.Throttle.Total()}
	for _, a := range p.assigned {
		s.MaxLag = max(s.MaxLag, a.lag.Load())
		if a.failed.Load() {
			s.Failed++
		}
	}
	return s
}

package replica

import (
	"context"
	"errors"
	"net"
	"strconv"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/broker/replica/throttle"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/remotelog"
)

// openFetchers makes the pool of replica fetchers. It has no goroutine until a partition
// follows.
func (m *Manager) openFetchers() {
	o := &m.opts
	c := &m.opts.Config.Replication
	m.followerThrottle = throttle.New(c.QuotaWindows, c.QuotaWindowSize)
	m.followerThrottle.SetRate(c.FollowerThrottledRate)
	var checkpoints remotelog.Checkpoints
	if o.Remote != nil {
		checkpoints = o.Remote.Checkpoints
	}
	m.env.fromLastTiered.Store(o.Config.Tiering.FetchLastTieredOffset)
	m.env.fetchers = fetcher.NewPool(fetcher.Options{
		Self: o.ID, ClusterID: o.ClusterID, Cluster: newClusterView(m), Throttle: m.followerThrottle,
		Peer: fetcherPeer(o.Peer, o.Config), Now: o.Now, Log: o.Log, Manual: o.ManualFetchers, Checkpoints: checkpoints,
		Config: fetcher.Config{
			Shards: fetcherShards(o.Config), MaxWait: c.FetchMaxWait, MinBytes: int32(c.FetchMinBytes),
			MaxBytes: int32(c.FetchResponseMaxBytes), PartitionMaxBytes: int32(c.FetchMaxBytes),
			MaxBackoff: c.FetchBackoff, Timeout: c.SocketTimeout,
		},
	})
}

// syncedFetchers is the default number of fetchers for each leader's partitions with flush.messages=1.
//
// A follower acknowledges records with its next fetch, so it cannot send that before it has synced them. Nor
// can it fetch other partitions on the same connection meanwhile, because the acknowledgement would then wait
// for that long poll. With one fetcher, most writes on a slow disk would wait for a sync of another partition
// before their own.
const syncedFetchers = 8

// fetcherShards applies num.replica.fetchers. Where the operator has set it, it also replaces syncedFetchers.
func fetcherShards(c *config.Broker) fetcher.Shards {
	shards := fetcher.Shards{Unsynced: c.Replication.Fetchers, Synced: syncedFetchers}
	if c.IsSet("num.replica.fetchers") {
		shards.Synced = c.Replication.Fetchers
	}
	return shards
}

// fetcherPeer applies replica.socket.receive.buffer.bytes where the operator has set it.
// Otherwise the operating system sizes the buffer, which is faster than Kafka's default.
func fetcherPeer(o peer.Options, c *config.Broker) peer.Options {
	size := c.Replication.SocketReceiveBufferBytes
	dial := o.Dial
	if !c.IsSet("replica.socket.receive.buffer.bytes") || size <= 0 {
		return o
	}
	if dial == nil {
		dial = peer.DialTCP
	}
	o.Dial = func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := dial(ctx, address)
		if socket, ok := conn.(interface{ SetReadBuffer(int) error }); ok && err == nil {
			if err := socket.SetReadBuffer(size); err != nil {
				return nil, errors.Join(err, conn.Close())
			}
		}
		return conn, err
	}
	return o
}

// configureFetchers applies the settings that can change on a running broker.
func (m *Manager) configureFetchers(c *config.Broker) {
	m.followerThrottle.SetRate(c.Replication.FollowerThrottledRate)
	m.env.fromLastTiered.Store(c.Tiering.FetchLastTieredOffset)
	if !m.env.fetchers.SetShards(fetcherShards(c)) {
		return
	}
	for _, p := range m.all() {
		p.mu.Lock()
		if p.following != nil {
			p.beginFollowingLocked(p.role.Load())
		}
		p.mu.Unlock()
	}
}

// Fetchers returns the replica fetchers, ordered by leader and shard. With
// Options.ManualFetchers the caller drives them. A fetcher that is no longer listed has no
// partitions, and the response to its last request can be dropped.
func (m *Manager) Fetchers() []*fetcher.Fetcher { return m.env.fetchers.Fetchers() }

// FetcherStats counts the partitions that this broker follows.
func (m *Manager) FetcherStats() fetcher.Stats { return m.env.fetchers.Stats() }

// clusterView is the metadata as fetchers read it.
type clusterView struct {
	image       func() *image.Image
	listener    string
	brokerEpoch func() kafka.BrokerEpoch
}

func newClusterView(m *Manager) *clusterView {
	return &clusterView{image: m.image.Load, listener: m.opts.InterBrokerListener, brokerEpoch: m.opts.BrokerEpoch}
}

// Address implements fetcher.Cluster.
func (v *clusterView) Address(id kafka.BrokerID) (string, bool) {
	b := v.image().Cluster.Broker(id)
	if b == nil {
		return "", false
	}
	e, ok := b.Endpoint(v.listener)
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), ok
}

// MetadataVersion implements fetcher.Cluster.
func (v *clusterView) MetadataVersion() kafka.MetadataVersion {
	return v.image().Features.MetadataVersion
}

// BrokerEpoch implements fetcher.Cluster.
func (v *clusterView) BrokerEpoch() kafka.BrokerEpoch { return v.brokerEpoch() }

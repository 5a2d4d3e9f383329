package replica

import (
	"context"
	"errors"
	"net"
	"strconv"
	"time"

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
	m.env.syncedWrite = m.noteSyncedWrite
	m.env.fetchers = fetcher.NewPool(fetcher.Options{
		Self: o.ID, ClusterID: o.ClusterID, Cluster: newClusterView(m), Throttle: m.followerThrottle,
		Peer: fetcherPeer(o.Peer, o.Config), Now: o.Now, Log: o.Log, Manual: o.ManualFetchers, Checkpoints: checkpoints,
		Config: fetcher.Config{
			Shards: m.fetcherCount.shards(o.Config), MaxWait: c.FetchMaxWait, MinBytes: int32(c.FetchMinBytes),
			MaxBytes: int32(c.FetchResponseMaxBytes), PartitionMaxBytes: int32(c.FetchMaxBytes),
			MaxBackoff: c.FetchBackoff, Timeout: c.SocketTimeout,
		},
	})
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
	m.reassignFetchers()
}

// noteSyncedWrite takes the duration of a sync of a partition with flush.messages=1. The caller holds no lock.
func (m *Manager) noteSyncedWrite(took time.Duration) {
	if m.fetcherCount.noteSync(took) {
		m.reassignFetchers()
	}
}

// reassignFetchers spreads the followed partitions again if their number of fetchers has changed.
func (m *Manager) reassignFetchers() {
	m.reassigning.Lock()
	defer m.reassigning.Unlock()
	next := m.fetcherCount.shards(m.config())
	before := m.env.fetchers.SetShards(next)
	if before == next {
		return
	}
	for _, p := range m.all() {
		p.mu.Lock()
		r := p.role.Load()
		if p.following != nil && before.For(r.settings.flushEach) != next.For(r.settings.flushEach) {
			p.beginFollowingLocked(r)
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

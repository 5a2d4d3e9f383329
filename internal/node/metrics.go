package node

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"

	"barnabas/internal/base/budget"
	"barnabas/internal/base/immut"
	"barnabas/internal/broker/membership"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/node/metrics"
	"barnabas/internal/node/network"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// meters are what is counted while requests are served; all other numbers are
// read from their owners when a page is asked for.
type meters struct {
	requests                      *metrics.Requests
	errors                        *metrics.Errors
	flushes                       metrics.Durations
	groupLoads, groupAppends      metrics.Durations
	shareLoads, shareAppends      metrics.Durations
	transactionLoads              metrics.Durations
	sharePrunes, sharePruneErrors atomic.Int64
	pools                         []pool // memory for requests
	census                        census // owned by the scrape
}

// pool is a budget with its name.
type pool struct {
	name   string
	budget *budget.Budget
}

func newMeters() *meters {
	return &meters{requests: metrics.NewRequests(kmsg.MaxKey + 1), errors: metrics.NewErrors(kmsg.MaxKey + 1)}
}

// requestObserver returns the function that times the requests of a broker's or a controller's server.
func (m *meters) requestObserver(scope wire.Scope) func(network.Observation) {
	return func(o network.Observation) {
		ofMetadataLog := scope == wire.Controller && o.Key == kmsg.Fetch.Int16()
		if o.FromFollower || ofMetadataLog {
			m.requests.ObserveFollowerFetch(o.Connection, o.Queue, o.Serve, o.Send)
		} else {
			m.requests.Observe(o.Connection, o.Key, o.Queue, o.Serve, o.Send)
		}
	}
}

// metricSources tell all numbers of a node that is assembled.
func (n *Node) metricSources() []metrics.Source {
	sources := []metrics.Source{n.tellNode, n.tellRequests, n.tellConnections, n.collectSecurityMetrics, n.tellQuorum, n.collectRepairMetrics, n.tellCluster, n.reportQuotas, n.acls.collectMetrics, n.collectAuditMetrics}
	sources = append(sources, n.collectHangMetrics, newStrimziMetrics(n).collect)
	if n.controller != nil {
		sources = append(sources, n.controller.collectMetrics)
	}
	if n.broker != nil {
		sources = append(sources, n.broker.metricSources()...)
	}
	return sources
}

func requestName(key int16) string {
	if a, ok := wire.Lookup(key); ok {
		return a.Name
	}
	return strconv.Itoa(int(key))
}

func oneIf(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func (n *Node) tellNode(s *metrics.Scrape) {
	s.Set(metrics.BuildInfo, 1, kafka.Release, revision(), runtime.Version())
	s.Set(metrics.NodeInfo, 1, fmt.Sprint(n.config.Node.ID), n.ClusterID())
	if node := n.config.Node; node.IsBroker && node.Rack != "" {
		s.Set(metrics.BrokerRack, 1, fmt.Sprint(node.ID), node.Rack)
	}
	for _, w := range n.config.Node.Unapplied {
		s.Set(metrics.UnappliedSetting, 1, w.Key, w.Origin)
	}
	s.Set(metrics.Ready, oneIf(n.readiness().Ready))
}

// revision is the commit that the program was built from, or "".
func revision() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				return s.Value
			}
		}
	}
	return ""
}

// brokerState is the number that Apache gives a state (class BrokerState).
func brokerState(m *membership.Member) float64 {
	if m == nil {
		return 1
	}
	return map[membership.State]float64{
		membership.Starting: 1, membership.Recovery: 2, membership.Running: 3, membership.Draining: 6, membership.Stopped: 7,
	}[m.State()]
}

func (n *Node) tellRequests(s *metrics.Scrape) {
	servers := n.servers()
	for key := range int16(kmsg.MaxKey + 1) {
		var count, bytes int64
		for _, srv := range servers {
			r := &srv.Stats().Requests[key]
			count, bytes = count+r.Count.Load(), bytes+r.Bytes.Load()
		}
		if count > 0 {
			s.Set(metrics.RequestCount, float64(count), requestName(key))
			s.Set(metrics.RequestBytes, float64(bytes), requestName(key))
		}
	}
	n.meters.requests.Collect(s, requestName)
	n.meters.errors.Collect(s, requestName)
}

func (n *Node) tellConnections(s *metrics.Scrape) {
	var listeners []*network.ListenerStats
	var refused, memoryWaits, unread int64
	for _, srv := range n.servers() {
		st := srv.Stats()
		listeners = append(listeners, st.Listeners...)
		refused, memoryWaits, unread = refused+st.Refused.Load(), memoryWaits+st.MemoryWaits.Load(), unread+st.Unread.Load()
	}
	for _, l := range listeners {
		s.Set(metrics.RequestsUnanswered, float64(l.Unanswered.Load()), l.Name)
		s.Set(metrics.ConnectionCount, float64(l.Open.Load()), l.Name)
		s.Set(metrics.ConnectionsAccepted, float64(l.Accepted.Load()), l.Name)
		s.Set(metrics.ConnectionsRejected, float64(l.Rejected.Load()), l.Name)
		s.Set(metrics.IncomingBytes, float64(l.BytesIn.Load()), l.Name)
		s.Set(metrics.OutgoingBytes, float64(l.BytesOut.Load()), l.Name)
	}
	s.Set(metrics.ConnectionsRefused, float64(refused))
	s.Set(metrics.MemoryWaits, float64(memoryWaits))
	s.Set(metrics.ConnectionsUnread, float64(unread))
	for _, p := range n.meters.pools {
		used := p.budget.Used()
		s.Set(metrics.MemoryUsed, float64(used), p.name)
		s.Set(metrics.MemoryAvailable, float64(max(0, p.budget.Limit()-used)), p.name)
		s.Set(metrics.MemoryWaiting, float64(p.budget.Waiting()), p.name)
	}
}

func (n *Node) tellQuorum(s *metrics.Scrape) {
	q := n.quorum.Status()
	s.Set(metrics.QuorumEpoch, float64(q.Epoch))
	s.Set(metrics.QuorumLeader, float64(q.LeaderID))
	s.Set(metrics.QuorumHighWatermark, float64(q.HighWatermark))
	s.Set(metrics.QuorumLogStart, float64(q.LogStart))
	s.Set(metrics.QuorumLogEnd, float64(q.LogEnd))
	s.Set(metrics.QuorumLogEndEpoch, float64(q.LogEndEpoch))
	s.Set(metrics.QuorumState, 1, q.State())
	s.Set(metrics.QuorumVote, float64(q.Voted.ID))
	s.Set(metrics.QuorumVoters, float64(len(q.Voters)))
	s.Set(metrics.QuorumObservers, float64(q.Observers))
	s.Set(metrics.QuorumVoterChange, oneIf(q.ChangingVoters))
	s.Set(metrics.ControllerActive, oneIf(q.Role == raft.Leader))
	s.Set(metrics.MetadataController, float64(q.LeaderID))
	img := n.Image()
	s.Set(metrics.MetadataOffset, float64(img.Position.Offset))
	s.Set(metrics.MetadataTimestamp, float64(img.Position.Timestamp))
	s.Set(metrics.MetadataLag, float64(max(0, q.LeaderHighWatermark-img.Position.Offset-1)))
	s.Set(metrics.MetadataVersion, float64(img.Features.MetadataVersion))
	s.Set(metrics.FeatureLevel, float64(img.Features.MetadataVersion), kafka.FeatureMetadataVersion)
	s.Set(metrics.FeatureLevel, float64(q.KRaftVersion), kafka.FeatureKRaftVersion)
	for name, level := range immut.All(img.Features.Levels) {
		s.Set(metrics.FeatureLevel, float64(level), name)
	}
}

// census are counts over all partitions of the cluster, as of one image.
type census struct {
	of                 *image.Image
	offline, displaced int
}

// take counts, if the image is another than the last time.
func (c *census) take(img *image.Image) {
	if c.of == img {
		return
	}
	*c = census{of: img}
	for t := range img.Topics.All() {
		for _, p := range t.All() {
			switch p.Leader {
			case p.PreferredLeader():
			case kafka.NoBroker:
				c.offline++
				c.displaced++
			default:
				c.displaced++
			}
		}
	}
}

func (n *Node) tellCluster(s *metrics.Scrape) {
	img, c := n.Image(), &n.meters.census
	c.take(img)
	active, fenced, shuttingDown := 0, 0, 0
	for b := range immut.Values(img.Cluster.Brokers) {
		if b.Fenced {
			fenced++
		} else {
			active++
		}
		if b.InControlledShutdown && !b.Fenced {
			shuttingDown++
		}
	}
	s.Set(metrics.BrokersActive, float64(active))
	s.Set(metrics.BrokersFenced, float64(fenced))
	s.Set(metrics.BrokersShuttingDown, float64(shuttingDown))
	s.Set(metrics.TopicsGlobal, float64(img.Topics.Len()))
	s.Set(metrics.PartitionsGlobal, float64(img.Topics.Partitions()))
	s.Set(metrics.PartitionsOffline, float64(c.offline))
	s.Set(metrics.PreferredImbalance, float64(c.displaced))
}

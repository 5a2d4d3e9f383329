package node

import (
	"fmt"
	"log/slog"
	"net/netip"

	"barnabas/internal/base/chans"
	"barnabas/internal/node/adminhttp"
	"barnabas/internal/node/listenerauth"
	"barnabas/internal/node/metrics"
)

// listenAdmin binds the admin listener, unless it is off. Where nobody has asked
// for it, a port that is taken is no reason not to start.
func (n *Node) listenAdmin(level *slog.LevelVar) error {
	c := n.config.Admin
	if c.Address == "" {
		return nil
	}
	log := n.log.With("part", "admin")
	security, err := adminhttp.ReadSecurity(c.SecurityFile, log)
	if err != nil {
		return fmt.Errorf("barnabas.admin.security.file: %w", err)
	}
	sources := n.metricSources()
	if stores := security.Stores(); stores != nil {
		stores.Trusts = n.auth.Trusts
		// The names of Kafka's listeners are in upper case, so none is "admin".
		sources = append(sources, func(s *metrics.Scrape) { listenerauth.CollectExpiry(s, "admin", stores.Expiry) })
	}
	registry, err := metrics.NewRegistry(sources...)
	if err != nil {
		return err
	}
	topicsWhy, groupsWhy := notABroker, notABroker
	sharesWhy := notABroker
	var stuckGroups func() any
	if n.broker != nil {
		topicsWhy, groupsWhy = n.broker.topicsWhy, n.broker.groupsWhy
		sharesWhy = func(group string) (any, error) { return n.broker.watcher.ExplainShares(group) }
		stuckGroups = func() any { return n.broker.watcher.StuckGroups() }
	}
	n.admin, err = adminhttp.Listen(adminhttp.Options{
		Address: c.Address, MaxConnections: n.descriptors.admin, ClusterID: n.dirs.ClusterID(), NodeID: int32(n.config.Node.ID),
		Metrics: registry.Handler(log), Failure: n.failureNow, Ready: n.readiness, CatchingUp: n.catchingUp, OutOfSync: n.outOfSync,
		Security: security, LocalDebug: !c.RemoteDebug, Level: level, Log: log,
		TopicsWhy: topicsWhy, GroupsWhy: groupsWhy, SharesWhy: sharesWhy, StuckGroups: stuckGroups,
	})
	if err != nil && c.Configured {
		return fmt.Errorf("barnabas.admin.listener: %w", err)
	}
	if err != nil {
		log.Warn("no metrics and health: the admin listener cannot be bound; set barnabas.admin.listener to another address, or to none", "error", err)
		return nil
	}
	n.adminPort.Store(int32(n.admin.Addr().Port()))
	return nil
}

func notABroker(string) (any, error) {
	return nil, adminhttp.Absent("this node is a controller only: it has no partitions and no groups")
}

// topicsWhy says why old records of a topic are still there.
func (n *broker) topicsWhy(topic string) (answer any, err error) {
	partitions := n.replicas.Why(topic)
	if len(partitions) == 0 {
		return nil, adminhttp.Absent(fmt.Sprintf("this node has no replica of topic %q", topic))
	}
	n.watcher.ExplainPartitions(topic, partitions)
	return map[string]any{"topic": topic, "partitions": partitions}, nil
}

// AdminAddress is the address of the admin listener; not valid without one.
func (n *Node) AdminAddress() netip.AddrPort {
	if n.admin == nil {
		return netip.AddrPort{}
	}
	return n.admin.Addr()
}

// AdminUsesTLS reports whether there is an admin listener that serves HTTPS.
func (n *Node) AdminUsesTLS() bool { return n.admin != nil && n.admin.UsesTLS() }

// LogsOpen is how many of the logs that were there at the start are open.
func (n *Node) LogsOpen() (open, all int64) {
	if n.broker == nil {
		return 0, 0
	}
	p := n.broker.replicas.Progress()
	return p.LogsOpen, p.Logs
}

// failureNow is why the node cannot go on, or nil.
func (n *Node) failureNow() error {
	if chans.IsClosed(n.failed) {
		return n.failure
	}
	return nil
}

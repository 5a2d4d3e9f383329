package migration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const (
	maxParallel       = 16
	migrateToKRaft    = "Upgrade to Apache Kafka 3.9, migrate the cluster to KRaft and finalize the migration. Then run this check again."
	finalizeMigration = "Finalize the migration on Apache Kafka 3.9: restart every controller without zookeeper.metadata.migration.enable and zookeeper.connect."
)

type configEntry = kmsg.DescribeConfigsResponseResourceConfig

// node is a broker or a voter.
type node struct {
	id       int32
	file     *file                     // nil if none was given
	route    kmsg.Requestor            // nil if the node is not asked
	versions *kmsg.ApiVersionsResponse // nil if unread
	settings map[string]configEntry    // nil if unread
	err      error                     // of the first request that failed
}

func (n *node) String() string { return fmt.Sprintf("node %d", n.id) }

func (n *node) setting(key string) string { return ptr.Value(n.settings[key].Value) }

func (n *node) isBarnabas() bool {
	_, ok := n.settings["barnabas.admin.listener"]
	return ok
}

// api returns the versions in which a node serves a request.
func (n *node) api(key kmsg.Key) (kmsg.ApiVersionsResponseApiKey, bool) {
	if n.versions != nil {
		for _, k := range n.versions.ApiKeys {
			if k.ApiKey == int16(key) {
				return k, true
			}
		}
	}
	return kmsg.ApiVersionsResponseApiKey{}, false
}

// newestLevel returns the highest metadata.version that a node supports, or 0.
func (n *node) newestLevel() kafka.MetadataVersion {
	if n.versions != nil {
		for _, f := range n.versions.SupportedFeatures {
			if f.Name == kafka.FeatureMetadataVersion {
				return kafka.MetadataVersion(f.MaxVersion)
			}
		}
	}
	return 0
}

// isBefore4 reports whether a node serves the requests that Apache Kafka 4.0 removed (KIP-896).
func (n *node) isBefore4() bool {
	fetch, ok := n.api(kmsg.Fetch)
	return ok && fetch.MinVersion < 4
}

// usesZooKeeper goes by a request that only brokers in ZooKeeper mode serve.
func (n *node) usesZooKeeper() bool {
	_, ok := n.api(kmsg.LeaderAndISR)
	return ok
}

func (n *node) release() string {
	switch {
	case n.isBarnabas():
		return "Barnabas"
	case n.settings == nil || !n.newestLevel().Known():
		return ""
	}
	release, _, _ := strings.Cut(n.newestLevel().String(), "-")
	return "Apache Kafka " + release
}

// limited gives each request of a route the timeout.
func (r *review) limited(route kmsg.Requestor) kmsg.Requestor {
	return adminconn.Route(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, r.Timeout)
		defer cancel()
		resp, err := route.Request(ctx, req)
		return resp, adminconn.Unsupported(req, err)
	})
}

func (r *review) anyBroker() kmsg.Requestor { return r.limited(adminconn.Route(r.conn.Any)) }

// readCluster reads the nodes, and reports whether they are a KRaft cluster that can be checked.
func (r *review) readCluster(ctx context.Context) bool {
	var err error
	r.state, err = balance.ReadState(ctx, r.anyBroker(), nil)
	if err != nil {
		r.add(Finding{Severity: Blocker, Check: "cluster", Problem: fmt.Sprintf("The cluster cannot be read, so only the files were checked (%v).", err),
			Action: "Find the cause.", Commands: []Command{r.command("doctor")}})
		return false
	}
	for _, b := range r.state.Brokers {
		n := &node{id: b.ID, err: errors.New("the broker is not running")}
		if b.Live {
			n = &node{id: b.ID, route: r.limited(r.conn.ToNode(b.ID))}
		}
		r.nodes = append(r.nodes, n)
	}
	workers.Each(len(r.nodes), maxParallel, func(i int) { r.nodes[i].read(ctx) })
	if r.checkZooKeeper() {
		return false
	}
	r.readVoters(ctx)
	sorting.SortFunc(r.nodes, func(a, b *node) int { return int(a.id) - int(b.id) })
	r.matchFiles()
	return true
}

func (n *node) read(ctx context.Context) {
	if n.route == nil {
		return
	}
	versions, err := adminconn.APIVersionsRequest().RequestWith(ctx, n.route)
	if err == nil {
		err = kerr.ErrorForCode(versions.ErrorCode)
	}
	if err != nil {
		n.err = err
		return
	}
	n.versions = versions
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: strconv.Itoa(int(n.id))}}
	resp, err := req.RequestWith(ctx, n.route)
	if err == nil && len(resp.Resources) != 1 {
		err = errors.New("the response does not describe the node")
	}
	if err == nil {
		err = adminconn.ResponseError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
	}
	if err != nil {
		n.err = err
		return
	}
	n.settings = map[string]configEntry{}
	for _, entry := range resp.Resources[0].Configs {
		n.settings[entry.Name] = entry
	}
}

func (r *review) checkZooKeeper() (found bool) {
	for _, n := range r.nodes {
		if n.usesZooKeeper() {
			found = true
			r.add(Finding{Severity: Blocker, Check: "zookeeper", Problem: "Brokers run in ZooKeeper mode, so nothing else of the cluster was checked.", Affected: []string{n.String()},
				Action: migrateToKRaft})
		}
	}
	return found
}

// readVoters adds the voters that are not brokers.
func (r *review) readVoters(ctx context.Context) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	resp, err := req.RequestWith(ctx, r.anyBroker())
	if err == nil {
		err = adminconn.ResponseError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err == nil && (len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1) {
		err = errors.New("the response does not describe the metadata log")
	}
	if err == nil {
		err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	}
	if err != nil {
		r.unread("cluster", "which nodes are controllers", err)
		return
	}
	for _, voter := range resp.Topics[0].Partitions[0].CurrentVoters {
		if r.state.Broker(voter.ReplicaID) == nil {
			n := &node{id: voter.ReplicaID}
			r.nodes = append(r.nodes, n)
			r.readController(ctx, n, resp.Nodes)
		}
	}
}

// readController reads a separate controller if its listener is PLAINTEXT. The user's credentials
// are for another listener, and are not sent there.
func (r *review) readController(ctx context.Context, n *node, endpoints []kmsg.DescribeQuorumResponseNode) {
	f := r.files[n.id]
	if f == nil || f.broker == nil {
		return // which has a finding of its own
	}
	address := controllerAddress(f, n.id, endpoints)
	if address == "" {
		n.err = errors.New("neither the quorum nor the file has the controller's address")
		return
	}
	if f.broker.Network.ControllerProtocol != kafka.Plaintext {
		describe := append([]string{"barnabas", "configs", "--bootstrap-controller", address, "--command-config", "FILE", "--describe", "--all"}, brokerEntity(n.id)...)
		r.add(Finding{Severity: Manual, Check: "cluster", Problem: "The running settings of controllers with a secured listener are not read.", Affected: []string{n.String()},
			Action:   "With credentials for that listener in FILE, check that each runs with its file, and without zookeeper.metadata.migration.enable.",
			Commands: []Command{newCommand(describe...)}})
		return
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		n.err = err
		return
	}
	defer client.Close()
	n.route = r.limited(client.SeedBrokers()[0])
	n.read(ctx)
	n.route = nil
}

func controllerAddress(f *file, id int32, endpoints []kmsg.DescribeQuorumResponseNode) string {
	for _, e := range endpoints {
		for _, l := range e.Listeners {
			if e.NodeID == id && l.Name == f.broker.Network.ControllerListenerNames[0] {
				return net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
			}
		}
	}
	for _, voter := range f.broker.Quorum.Voters { // before DescribeQuorum v2
		if int32(voter.ID) == id {
			return net.JoinHostPort(voter.Host, strconv.Itoa(voter.Port))
		}
	}
	return ""
}

func (r *review) matchFiles() {
	unmatched := maps.Clone(r.files)
	for _, n := range r.nodes {
		n.file = r.files[n.id]
		delete(unmatched, n.id)
		if n.err != nil {
			r.unread("cluster", "running and dynamic settings", n.err, n.String())
		}
		if n.file == nil && !n.isBarnabas() {
			r.add(Finding{Severity: Unknown, Check: "file", Problem: "Not checked: nodes for which no file was given, and their dynamic TLS and SASL settings.",
				Affected: []string{n.String()}, Action: "Repeat --migration with the server.properties of each."})
		}
	}
	for _, id := range sorting.Keys(unmatched) {
		r.add(Finding{Severity: Unknown, Check: "file", Problem: "Files are for nodes that were not found in this cluster.",
			Affected: []string{fmt.Sprintf("%s (node %d)", unmatched[id].name, id)}, Action: "Check the files and --bootstrap-server, and start every node."})
	}
}

func (r *review) checkReleases() {
	for _, n := range r.nodes {
		affected := []string{n.String()}
		switch {
		case n.versions == nil || n.isBarnabas():
			continue
		case n.newestLevel() < kafka.MetadataVersionControllerRecord:
			r.add(Finding{Severity: Blocker, Check: "release", Problem: "Nodes run a release before Apache Kafka 3.7.", Affected: affected, Action: "Upgrade them to 3.7 or later first."})
		case n.newestLevel() > kafka.LatestMetadataVersion:
			r.add(Finding{Severity: Unknown, Check: "release", Problem: "Nodes run a release after Apache Kafka " + kafka.Release + ", or one with unstable features, which this check does not know.",
				Affected: affected, Action: "Use a newer release of Barnabas, or try the migration on a copy."})
		}
		if strings.EqualFold(n.setting("zookeeper.metadata.migration.enable"), "true") {
			r.add(Finding{Severity: Blocker, Check: "zookeeper", Problem: "Nodes run with a migration from ZooKeeper that is not finalized.", Affected: affected, Action: finalizeMigration})
		}
		if n.isBefore4() {
			r.add(Finding{Severity: Manual, Check: "clients", Problem: "Clients older than Apache Kafka 2.1 may be refused (KIP-896), and no request shows whether there are any.",
				Action: "On each broker, read the MBeans kafka.network:type=RequestMetrics,name=DeprecatedRequestsPerSec,* and upgrade the clients that they name."})
		}
		r.add(Finding{Severity: Manual, Check: "metrics", Problem: "Barnabas has no JMX, and loads no Java agent such as the JMX exporter.",
			Action: "Point your monitoring at /metrics of barnabas.admin.listener, by default 127.0.0.1:9095."})
	}
}

func (r *review) checkFeatures() {
	var newest *kmsg.ApiVersionsResponse
	for _, n := range r.nodes {
		if n.versions != nil && (newest == nil || n.versions.FinalizedFeaturesEpoch > newest.FinalizedFeaturesEpoch) {
			newest = n.versions
		}
	}
	if newest == nil || len(newest.FinalizedFeatures) == 0 {
		r.unread("features", "feature levels", errors.New("no node reports them"))
		return
	}
	for _, f := range newest.FinalizedFeatures {
		r.levels[f.Name] = f.MaxVersionLevel
	}
	highest := map[string]int16{kafka.FeatureMetadataVersion: int16(kafka.LatestMetadataVersion)}
	for _, f := range kafka.Features() {
		highest[f.Name] = f.Max()
	}
	for _, name := range sorting.Keys(r.levels) {
		switch level := r.levels[name]; {
		case name == kafka.FeatureMetadataVersion && level < int16(kafka.MinMetadataVersion):
			r.add(Finding{Severity: Blocker, Check: "features", Problem: fmt.Sprintf("metadata.version is at level %d, below %s.", level, kafka.MinMetadataVersion),
				Action:   "Raise it. That cannot be undone.",
				Commands: []Command{r.command("features", "upgrade", "--feature", fmt.Sprintf("%s=%d", name, kafka.MinMetadataVersion))}})
		case level > highest[name]:
			r.add(Finding{Severity: Blocker, Check: "features", Problem: fmt.Sprintf("%s is at level %d, and Barnabas supports up to %d.", name, level, highest[name]),
				Action:   "Lower it if the controller allows that. Otherwise use a newer release of Barnabas.",
				Commands: []Command{r.command("features", "downgrade", "--feature", fmt.Sprintf("%s=%d", name, highest[name]))}})
		}
	}
}

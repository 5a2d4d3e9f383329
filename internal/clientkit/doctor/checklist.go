package doctor

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"path"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config/protection"
	"barnabas/internal/protocol/kafka"
)

const (
	defaultFactorKey  = "default.replication.factor"
	uncleanKey        = "unclean.leader.election.enable"
	autoCreateKey     = "auto.create.topics.enable"
	authorizerKey     = "authorizer.class.name"
	adminSecurityKey  = "barnabas.admin.security.file"
	logDirKey         = "log.dir"
	logDirsKey        = "log.dirs"
	metadataLogDirKey = "metadata.log.dir"

	descriptorLimitMetric = "process_max_fds"
)

// What docs/operate/checklist.md recommends.
const (
	recommendedReplicas    = 3
	recommendedMinISR      = 2
	recommendedDescriptors = 100_000
)

// checklistKeys returns the keys of a node that only the checklist reads.
func checklistKeys() []string {
	return []string{autoCreateKey, authorizerKey, adminSecurityKey, logDirKey, logDirsKey, metadataLogDirKey}
}

// checkChecklist compares the cluster with the points of the production checklist that no other
// check covers. Any of them can be intended, so every finding is a note and the status stays as it
// is. It sends no request, and says nothing about settings that the earlier checks could not read.
func (e *exam) checkChecklist(context.Context) {
	if n := len(e.state.Brokers); n < recommendedReplicas {
		// Advice on replicas could not be followed yet.
		e.add(Note, fmt.Sprintf("The cluster has too few brokers to keep three copies of a record: %d.", n),
			"For production, run at least three brokers and three voters. See barnabas manual operate/checklist.")
	} else {
		e.judgeReplicationOfTopics()
		e.judgeReplicationDefaults()
		e.judgeRackLoss()
		if !slices.ContainsFunc(e.state.Brokers, func(b balance.Broker) bool { return b.Rack != "" }) {
			e.add(Note, "No broker has a broker.rack, so all replicas of a partition can be in one rack or zone.",
				"If the brokers are in several, set broker.rack on each, restart it, and run barnabas cluster rebalance.")
		}
	}
	e.judgeUncleanElections()
	e.judgeSyncing()
	e.judgeAccess()
	e.judgeHosts()
}

// describeNodes returns what describe finds on each node whose settings were read, in the order of their ids.
func (e *exam) describeNodes(describe func(id int32, n *node) []string) (found []string) {
	for _, id := range sorting.Keys(e.nodes) {
		if n := e.nodes[id]; len(n.settings) > 0 {
			if texts := describe(id, n); len(texts) > 0 {
				found = append(found, fmt.Sprintf("node %d: %s", id, strings.Join(texts, ", ")))
			}
		}
	}
	return found
}

func (e *exam) judgeReplicationOfTopics() {
	factors := map[string]int{} // the lowest of each topic's partitions
	for _, p := range e.state.Partitions {
		factor := len(p.Target())
		factors[p.Topic] = min(factor, cmp.Or(factors[p.Topic], factor))
	}
	var internal, two, lowMinISR, highMinISR []string
	for _, topic := range sorting.Keys(factors) {
		factor := factors[topic]
		minISR, err := strconv.Atoi(e.topics[topic][minISRKey].Value)
		switch {
		case factor < recommendedReplicas && strings.HasPrefix(topic, "_"):
			internal = append(internal, fmt.Sprintf("%s (replicas: %d)", topic, factor))
		case factor == 1: // the partitions check reports it
		case factor < recommendedReplicas:
			two = append(two, topic)
		case err != nil:
		case minISR < recommendedMinISR:
			lowMinISR = append(lowMinISR, topic)
		case minISR >= factor:
			highMinISR = append(highMinISR, topic)
		}
	}
	const raise = "Run barnabas cluster rebalance --topic TOPIC --replication-factor 3."
	e.addList(Note, internal, "Internal topics with fewer than three replicas", raise)
	e.addAffected(Note, topicsNamed(two), "Topics with two replicas, which cannot keep two copies of new records while a broker is down", raise)
	e.addAffected(Note, topicsNamed(lowMinISR), "Topics with min.insync.replicas=1, which can acknowledge a record that only one broker has",
		"Run "+protection.SetDefault(minISRKey, strconv.Itoa(recommendedMinISR))+", and change the topics that set their own value.")
	e.addAffected(Note, topicsNamed(highMinISR), "Topics whose min.insync.replicas needs every replica, so that each restart of a broker stops writes with acks=all",
		"Run barnabas topic alter TOPIC --set min.insync.replicas=2, or add a replica.")
}

// judgeReplicationDefaults finds settings that will give a future topic too few replicas.
func (e *exam) judgeReplicationDefaults() {
	existing := e.state.Topics()
	low := e.describeNodes(func(_ int32, n *node) (texts []string) {
		var keys []string
		if n.hasRole(protection.Controller) || n.settings[defaultFactorKey].File != "" {
			keys = append(keys, defaultFactorKey)
		}
		for topic, key := range map[string]string{"__consumer_offsets": offsetsFactorKey, "__transaction_state": transactionsFactorKey, kafka.ShareGroupStateTopic: shareFactorKey} {
			if n.hasRole(protection.Broker) && !slices.Contains(existing, topic) {
				keys = append(keys, key)
			}
		}
		for _, key := range sorting.Sorted(slices.Values(keys)) {
			if factor, err := strconv.Atoi(n.settings[key].Value); err == nil && factor < recommendedReplicas {
				texts = append(texts, fmt.Sprintf("%s=%d", key, factor))
			}
		}
		return texts
	})
	e.addList(Note, low, "Nodes that give new topics fewer than three replicas", "Set these keys to 3 in the nodes' files, and restart them. Keys that are not set follow the number of brokers that are not cordoned.")
}

func (e *exam) judgeUncleanElections() {
	var unclean []string
	for _, topic := range sorting.Keys(e.topics) {
		if isTrue(e.topics[topic][uncleanKey].Value) {
			unclean = append(unclean, topic)
		}
	}
	e.addAffected(Note, topicsNamed(unclean), "Topics that allow unclean elections, which can lose acknowledged records",
		"Set "+uncleanKey+"=false wherever the records matter more than availability.")
}

func (e *exam) judgeAccess() {
	e.addList(Note, e.describeNodes(func(_ int32, n *node) []string { return n.unencryptedListeners() }),
		"Nodes with listeners that accept connections from other machines without TLS",
		"Outside a trusted network, use SSL or SASL_SSL with a login on every listener. barnabas secure writes such a configuration.")

	openAdmin := e.describeNodes(func(_ int32, n *node) []string {
		address := n.settings[adminListenerKey].Value
		security, known := n.settings[adminSecurityKey]
		if known && security.Value == "" && acceptsRemote(address) {
			return []string{address}
		}
		return nil
	})
	e.addList(Note, openAdmin, "Nodes whose admin listener accepts connections from other machines without a login",
		"Outside a trusted network, bind "+adminListenerKey+" to 127.0.0.1, or set "+adminSecurityKey+".")

	var unauthorized, autoCreating []string
	for _, id := range sorting.Keys(e.nodes) {
		n := e.nodes[id]
		if authorizer, known := n.settings[authorizerKey]; known && authorizer.Value == "" {
			unauthorized = append(unauthorized, fmt.Sprint("node ", id))
		}
		if n.hasRole(protection.Broker) && isTrue(n.settings[autoCreateKey].Value) {
			autoCreating = append(autoCreating, fmt.Sprint("broker ", id))
		}
	}
	e.addList(Note, unauthorized, "Nodes without an authorizer, which allow every client to do everything",
		"Set "+authorizerKey+" and super.users on every node. See barnabas manual security/acls.")
	e.addList(Note, autoCreating, "Brokers that create a missing topic when a client asks for it",
		"If you do not control all clients, set "+autoCreateKey+"=false and restart the brokers.")
}

// unencryptedListeners returns the listeners without TLS that are not bound to a loopback address.
func (n *node) unencryptedListeners() (found []string) {
	protocols := n.protocols()
	for _, entry := range balance.Entries(n.settings[listenersKey].Value) {
		name, address, _ := strings.Cut(entry, "://")
		// Only a controller listener can be missing from the map, and it is then PLAINTEXT.
		protocol := cmp.Or(protocols[strings.ToUpper(name)], plaintext)
		if strings.HasSuffix(protocol, plaintext) && acceptsRemote(address) {
			found = append(found, entry)
		}
	}
	return found
}

// acceptsRemote reports whether other machines can connect to a listener that is bound to host:port.
func acceptsRemote(address string) bool {
	host, _, err := net.SplitHostPort(address)
	return err == nil && !isLoopback(host)
}

func (e *exam) judgeHosts() {
	temporary := e.describeNodes(func(id int32, n *node) []string {
		return slices.DeleteFunc(e.directoriesOf(id, n), func(dir string) bool { return !isTemporary(dir) })
	})
	e.addList(Note, temporary, "Nodes with data in a temporary directory, which the system may empty",
		"Stop each node, move its directories to a persistent disk, and set log.dirs and metadata.log.dir accordingly.")

	limited := e.describeNodes(func(id int32, _ *node) []string {
		if limit := e.scrapes[id].samples[descriptorLimitMetric]; len(limit) == 1 && limit[0].value < recommendedDescriptors {
			return []string{fmt.Sprintf("%.0f", limit[0].value)}
		}
		return nil
	})
	e.addList(Note, limited, "Nodes with a low limit of file descriptors",
		fmt.Sprintf("Raise it to at least %d with LimitNOFILE or ulimit -n, and restart the node.", recommendedDescriptors))
}

// directoriesOf returns the log directories of a node and its metadata.log.dir. A broker's own list
// is preferred, because its paths are absolute.
func (e *exam) directoriesOf(id int32, n *node) (dirs []string) {
	if b := e.state.Broker(id); b != nil {
		for _, d := range b.Dirs {
			dirs = append(dirs, d.Path)
		}
	}
	metadata := n.settings[metadataLogDirKey].Value
	// A controller with a metadata.log.dir stores nothing in the log directories.
	if len(dirs) == 0 && (metadata == "" || n.hasRole(protection.Broker)) {
		dirs = balance.Entries(cmp.Or(n.settings[logDirsKey].Value, n.settings[logDirKey].Value))
	}
	if metadata != "" && !slices.Contains(dirs, metadata) {
		dirs = append(dirs, metadata)
	}
	return dirs
}

func isTemporary(dir string) bool {
	return slices.ContainsFunc([]string{"/tmp/", "/var/tmp/", "/dev/shm/"}, func(root string) bool { return strings.HasPrefix(path.Clean(dir)+"/", root) })
}

package config

import (
	"slices"
	"strings"
)

// apacheClusterID is the cluster id of apache/kafka if CLUSTER_ID is not set.
const apacheClusterID = "5L6g3nShT-eMCtK--X86sw"

// addImageDefaults adds the defaults in which another image differs from the product's.
func (s settings) addImageDefaults(o Options, n *notes) {
	if n.image.container && o.File == "" {
		s.mapPlaintextHost()
	}
	switch {
	case !n.image.container || n.image.fileOnly:
	case n.image.bitnami:
		s.addBitnamiReplication(n)
	case slices.Equal(s.list("process.roles"), []string{"broker"}) || (o.File == "" && usesZooKeeper(s, o.Environ)):
		s.listenOnAdvertisedPorts()
	}
}

// mapPlaintextHost gives the listener PLAINTEXT_HOST the protocol that confluent-local gives it, if
// there is no protocol map. Any other name could be meant for TLS or SASL, and stays an error.
func (s settings) mapPlaintextHost() {
	names := slices.Concat(s.listenerNames("listeners"), s.listenerNames("advertised.listeners"))
	if slices.Contains(names, "PLAINTEXT_HOST") {
		s.setDefault("listener.security.protocol.map", "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,PLAINTEXT_HOST:PLAINTEXT")
	}
}

// addBitnamiReplication gives the internal topics one replica, as Bitnami's server.properties does.
// With Kafka's default of three, groups would not work in a cluster of one or two brokers. A
// combined node in a quorum of three has enough brokers, and keeps the safer default.
func (s settings) addBitnamiReplication(n *notes) {
	roles := s.list("process.roles")
	quorum := max(len(s.list("controller.quorum.voters")), len(s.list("controller.quorum.bootstrap.servers")))
	combined := len(roles) == 0 || slices.Contains(roles, "controller")
	if slices.Equal(roles, []string{"controller"}) || (combined && quorum != 2) {
		return
	}
	from := origin{name: "default of Bitnami's image"}
	for _, key := range singleReplicaKeys() {
		if s.has(key) {
			continue
		}
		s[key] = setting{value: "1", origin: from}
		if strings.HasSuffix(key, ".replication.factor") && !strings.HasPrefix(key, "share.") {
			n.warn(from, key, "is 1, so the topic is lost with one broker; with three or more brokers, set it to 3 before the topic is created")
		}
	}
}

// listenOnAdvertisedPorts derives listeners from KAFKA_ADVERTISED_LISTENERS, as the images of Apache
// and Confluent do. That also replaces the listeners of a mounted file.
func (s settings) listenOnAdvertisedPorts() {
	advertised := s["advertised.listeners"]
	if advertised.origin.name != "environment variable KAFKA_ADVERTISED_LISTENERS" || (s.has("listeners") && s["listeners"].origin.file == "") {
		return
	}
	var derived []string
	for _, item := range s.list("advertised.listeners") {
		m := endpoint.FindStringSubmatch(item)
		if m == nil {
			return // build reports it
		}
		derived = append(derived, strings.ToUpper(m[1])+"://:"+m[3])
	}
	s["listeners"] = setting{value: strings.Join(derived, ","), origin: advertised.origin}
}

// defaultClusterID returns the id of apache/kafka if the node is to be formatted with it, or "".
//
// That is safe only with static voters: they are the same on every node, and formatting stores no
// quorum. With dynamic voters, a missing id stays an error. A formatted directory has its own id.
func (r *reading) defaultClusterID() string {
	b := r.broker
	formatted := func(dir string) bool { return readMeta(dir)["cluster.id"] != "" }
	if !r.image.container || r.image.bitnami || r.options.ClusterID != "" || len(b.Quorum.Voters) == 0 ||
		formatted(b.Node.MetadataLogDir) || slices.ContainsFunc(b.Node.LogDirs, formatted) {
		return ""
	}
	return apacheClusterID
}

// bitnamiAlias returns the key for one of the older names that Bitnami's image accepts, or "".
func bitnamiAlias(name string) string {
	return map[string]string{
		"KAFKA_LOGS_DIRS":         "log.dirs",
		"KAFKA_SEGMENT_BYTES":     "log.segment.bytes",
		"KAFKA_MAX_MESSAGE_BYTES": "message.max.bytes",
	}[name]
}

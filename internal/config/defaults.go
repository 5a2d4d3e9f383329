package config

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const productDefault = "product default"

func (s settings) has(key string) bool {
	_, ok := s[key]
	return ok
}

// setDefault sets a key that is not set.
func (s settings) setDefault(key, value string) {
	if !s.has(key) {
		s[key] = setting{value: value, origin: origin{name: productDefault}}
	}
}

// appendItem adds an item to a list that is set.
func (s settings) appendItem(key, item string) {
	s[key] = setting{value: strings.TrimSpace(s[key].value) + "," + item, origin: s[key].origin}
}

func (s settings) list(key string) []string { return parseList(strings.TrimSpace(s[key].value)) }

// listenerNames returns the upper-case names in a list of listeners, or in the protocol map.
func (s settings) listenerNames(key string) (names []string) {
	for _, item := range s.list(key) {
		name, _, _ := strings.Cut(item, ":")
		names = append(names, strings.ToUpper(strings.TrimSpace(name)))
	}
	return names
}

// addProductDefaults completes the settings of a node without a file: one broker and
// controller for the clients of this machine and its network. Every default gives way
// to what is set.
func (s settings) addProductDefaults(environ []string, n *notes) error {
	s.setDefault("process.roles", "broker,controller")
	roles := s["process.roles"]
	roles.origin.standalone = strings.Contains(roles.value, "broker")
	s["process.roles"] = roles
	if id := strings.TrimSpace(s["broker.id"].value); id == "" || id == "-1" {
		s.setDefault("node.id", "1")
	}
	s.addDefaultListeners(n)
	for _, key := range singleReplicaKeys() {
		s.setDefault(key, "1")
	}
	if s.has("log.dir") || s.has("log.dirs") {
		return nil
	}
	for _, v := range variables(environ) {
		if v.name == "HOME" && v.value != "" {
			s.setDefault("log.dirs", filepath.Join(v.value, ".local", "share", "barnabas"))
			return nil
		}
	}
	return errors.New("there is no default log directory because HOME is not set: set log.dirs")
}

func (s settings) addDefaultListeners(n *notes) {
	const protocolMap = "listener.security.protocol.map"
	mapToPlaintext := func(name string) {
		if len(s.list(protocolMap)) > 0 && !slices.Contains(s.listenerNames(protocolMap), name) {
			s.appendItem(protocolMap, name+":PLAINTEXT")
		}
	}
	named := s.has("controller.listener.names")
	given := s.has("listeners")
	s.setDefault("controller.listener.names", "CONTROLLER")
	controllers := s.listenerNames("controller.listener.names")
	if len(controllers) == 0 {
		return // build reports it
	}
	if !named {
		mapToPlaintext(controllers[0])
	}
	roles := s["process.roles"].value
	if !strings.Contains(roles, "broker") {
		s.setDefault("listeners", s.defaultControllerListener(controllers[0]))
		return
	}
	if !given && !s.deriveListeners(controllers, n) {
		s.setDefault("listeners", "PLAINTEXT://:9092")
		mapToPlaintext("PLAINTEXT")
	}
	names := s.listenerNames("listeners")
	if strings.Contains(roles, "controller") && (!named || !given) && !slices.Contains(names, controllers[0]) {
		s.appendItem("listeners", s.defaultControllerListener(controllers[0]))
		// Kafka's default map has no controller listener if another listener is secured.
		secured := slices.ContainsFunc(names, func(name string) bool { return name == "SSL" || name == "SASL_SSL" || name == "SASL_PLAINTEXT" })
		if secured && !named && n.image.container && !n.released {
			s.setDefault(protocolMap, "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT")
		}
	}
	names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(controllers, name) })
	if len(names) > 0 && !slices.Contains(names, "PLAINTEXT") && !s.has("security.inter.broker.protocol") {
		s.setDefault("inter.broker.listener.name", names[0])
	}
}

// deriveListeners listens on the advertised ports, as the images of Apache and Confluent
// do. It returns false if the default listener serves all that is advertised: then the
// advertised port may be one that is mapped to 9092.
func (s settings) deriveListeners(controllers []string, n *notes) bool {
	const key = "advertised.listeners"
	var derived []string
	needed := false
	otherPort := false
	for _, item := range s.list(key) {
		m := endpoint.FindStringSubmatch(item)
		if m == nil {
			return false // build reports it
		}
		name := strings.ToUpper(m[1])
		derived = append(derived, name+"://:"+m[3])
		needed = needed || (name != "PLAINTEXT" && !slices.Contains(controllers, name))
		otherPort = otherPort || (name == "PLAINTEXT" && m[3] != "9092")
	}
	if needed {
		s["listeners"] = setting{value: strings.Join(derived, ","), origin: s[key].origin}
	} else if otherPort {
		n.warn(s[key].origin, key, "advertises another port than 9092, on which the node listens; set listeners unless that port is mapped to 9092")
	}
	return needed
}

// defaultControllerListener is on loopback, at the first port from 9093 that no other
// listener uses.
func (s settings) defaultControllerListener(name string) string {
	used := append(s.list("listeners"), defaultAdminListener, strings.TrimSpace(s["barnabas.admin.listener"].value))
	port := 9093
	for slices.ContainsFunc(used, func(item string) bool { return strings.HasSuffix(item, ":"+strconv.Itoa(port)) }) {
		port++
	}
	return fmt.Sprintf("%s://127.0.0.1:%d", name, port)
}

// singleReplicaKeys are 1 by default on a single node without a file.
func singleReplicaKeys() []string {
	return []string{
		"offsets.topic.replication.factor",
		"transaction.state.log.replication.factor", "transaction.state.log.min.isr",
		"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
	}
}

// withClusterDefaults gives a node of a cluster Kafka's defaults for the internal topics
// back. With one replica, losing a node would lose offsets and transactions.
func withClusterDefaults(b *Broker, s settings) (*Broker, error) {
	if _, clustered := b.OtherController(); !clustered {
		return b, nil
	}
	for _, key := range singleReplicaKeys() {
		if s[key].origin.name == productDefault {
			delete(s, key)
		}
	}
	return build(s)
}

package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config/protection"
	"barnabas/internal/protocol/adminconn"
)

// identity is who responds at an address.
type identity struct {
	cluster    string
	controller bool // the address is a controller listener
}

func identify(ctx context.Context, route kmsg.Requestor) (identity, error) {
	versions, err := adminconn.APIVersionsRequest().RequestWith(ctx, route)
	if err != nil {
		return identity{}, err
	}
	who := identity{controller: !slices.ContainsFunc(versions.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool { return k.ApiKey == kmsg.Metadata.Int16() })}
	req := kmsg.NewPtrDescribeClusterRequest()
	if who.controller {
		req.EndpointType = 2
	}
	cluster, err := req.RequestWith(ctx, route)
	if err == nil {
		who.cluster = cluster.ClusterID
	}
	return who, err
}

// attempt is the outcome of connecting to an address. Its cause is empty if a broker responded.
type attempt struct {
	identity
	route         kmsg.Requestor
	cause, action string
}

func (a attempt) works() bool { return a.cause == "" }

func (e *exam) tryAddresses(ctx context.Context, addresses []string) []attempt {
	outcomes := make([]attempt, len(addresses))
	inParallel(addresses, func(i int, address string) {
		o := &outcomes[i]
		err := error(nil)
		o.route = e.connect(address, false)
		o.identity, err = identify(ctx, o.route)
		if err != nil {
			o.cause, o.action = e.explain(ctx, address, err)
		} else if o.controller {
			o.cause = "is a controller listener"
			o.action = "Use the port of a broker listener."
		}
	})
	return outcomes
}

// trySeeds tries the bootstrap addresses. If none works, it adds the first of the known brokers that does.
func (e *exam) trySeeds(ctx context.Context) ([]string, []attempt) {
	seeds := slices.Clone(e.engine.OptValue(kgo.SeedBrokers).([]string))
	outcomes := e.tryAddresses(ctx, seeds)
	if slices.ContainsFunc(outcomes, attempt.works) {
		return seeds, outcomes
	}
	others := slices.DeleteFunc(slices.Clone(e.KnownBrokers), func(address string) bool { return slices.Contains(seeds, address) })
	for i, o := range e.tryAddresses(ctx, others) {
		if o.works() {
			return append(seeds, others[i]), append(outcomes, o)
		}
	}
	return seeds, outcomes
}

// checkBootstrap tries every bootstrap address, and reads the state through the first that works.
func (e *exam) checkBootstrap(ctx context.Context) {
	seeds, outcomes := e.trySeeds(ctx)
	first := slices.IndexFunc(outcomes, attempt.works)
	severity := Warning
	if first < 0 {
		severity = Critical
	}
	e.seeds = map[string]kmsg.Requestor{}
	for i, o := range outcomes {
		if o.cause != "" {
			e.add(severity, fmt.Sprintf("The bootstrap address %s %s.", seeds[i], o.cause), o.action)
		} else if o.cluster != outcomes[first].cluster {
			e.add(Critical, fmt.Sprintf("The bootstrap addresses lead to different clusters: %s to %s, and %s to %s.", seeds[first], outcomes[first].cluster, seeds[i], o.cluster),
				"Remove the wrong address from bootstrap.servers. If the nodes should be one cluster, one was formatted with another cluster id.")
		} else {
			e.seeds[seeds[i]] = o.route
		}
	}
	if first < 0 {
		return
	}
	e.bootstrap = outcomes[first].route
	e.seed = seeds[first]
	state, err := balance.ReadState(ctx, e.bootstrap, nil)
	if err != nil {
		e.add(Critical, fmt.Sprintf("The bootstrap address %s does not return the cluster's metadata (%v).", seeds[first], err), "Read the node's log, or allow more time with barnabas doctor --timeout.")
		return
	}
	e.state = state
	e.report.ClusterID = state.ClusterID
	e.report.Brokers = len(state.Brokers)
	e.report.Partitions = len(state.Partitions)
}

const (
	advertisedKey     = "advertised.listeners"
	listenersKey      = "listeners"
	protocolMapKey    = "listener.security.protocol.map"
	adminListenerKey  = "barnabas.admin.listener"
	transactionMaxKey = "transaction.max.timeout.ms"

	offsetsFactorKey      = "offsets.topic.replication.factor"
	transactionsFactorKey = "transaction.state.log.replication.factor"

	refusesButLive = "The controller counts the broker as live. Unless it has just stopped, its advertised.listeners is wrong, listeners does not bind " +
		"this port on this interface, or a container does not publish it. Correct that and restart the broker."
	fixAdvertised = "Set advertised.listeners on that node to an address that leads to it and to no other node, and restart it."
)

// verify checks that an address leads to a node. It returns the node, or nil after a finding or
// with the error of a request.
func (e *exam) verify(ctx context.Context, id int32, address, subject string, route kmsg.Requestor) (*node, error) {
	who, err := identify(ctx, route)
	if err != nil {
		return nil, err
	}
	if who.cluster != "" && who.cluster != e.state.ClusterID {
		e.addAbout(e.ofNode(id), Critical, fmt.Sprintf("%s leads to another cluster, %s. Clients would read and write there.", subject, who.cluster), fixAdvertised)
		return nil, nil
	}
	// No response names its sender, but a node describes only its own configuration.
	name := strconv.Itoa(int(id))
	settings, err := balance.ReadSettings(ctx, route, kmsg.ConfigResourceTypeBroker, []string{name}, append(slices.Concat(protection.KeyNames(), checklistKeys()), rolesKey, tieringKey, votersKey, quorumBootstrapKey,
		advertisedKey, listenersKey, protocolMapKey, adminListenerKey, transactionMaxKey, offsetsFactorKey, transactionsFactorKey, shareFactorKey, balance.LeaderRateKey, balance.FollowerRateKey)...)
	if errors.Is(err, kerr.InvalidRequest) {
		other := "another node"
		if m := regexp.MustCompile(`expected (\d+)`).FindStringSubmatch(err.Error()); m != nil {
			other = "node " + m[1]
		}
		e.addAbout(e.ofNode(id), Critical, fmt.Sprintf("%s leads to %s.", subject, other), fixAdvertised)
		return nil, nil
	} else if err != nil && !isDenied(err) {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(address) // it was dialed
	return &node{Requestor: route, host: host, settings: settings[name]}, nil
}

// checkListeners dials each live broker on the listener of the bootstrap address, and then on
// its other listeners.
func (e *exam) checkListeners(ctx context.Context) {
	var others []endpoint
	denied := false
	inParallel(e.state.LiveIDs(), func(_ int, id int32) {
		b := e.state.Broker(id)
		address := net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
		subject := fmt.Sprintf("Broker %d advertises %s, which", id, address)
		n, err := e.verify(ctx, id, address, subject, e.connect(address, false))
		if err != nil {
			cause, action := e.explain(ctx, address, err)
			if errors.Is(err, posix.ECONNREFUSED) {
				action = refusesButLive
			} else {
				action += " If the address is wrong, correct advertised.listeners on that broker."
			}
			e.addAbout(ofBroker(id), Critical, fmt.Sprintf("%s %s. Clients here cannot use the partitions that it leads.", subject, cause), action)
		}
		e.mu.Lock()
		defer e.mu.Unlock()
		e.report.Addresses++
		if n != nil {
			e.nodes[id] = n
			denied = denied || n.settings == nil
			others = append(others, slices.DeleteFunc(n.endpoints(id), func(p endpoint) bool { return p.address == address })...)
		}
	})
	if denied {
		e.skipped("which broker responds at each address, its other listeners, its throttle rates and its damage", kerr.ClusterAuthorizationFailed)
	}
	e.judgePresences()
	e.checkLoopback()
	e.checkEndpoints(ctx, others)
}

func (e *exam) judgePresences() {
	e.report.Presences = map[int32]Presence{}
	for _, b := range e.state.Brokers {
		switch {
		case !b.Live:
			e.report.Presences[b.ID] = Down
		case e.nodes[b.ID] == nil:
			e.report.Presences[b.ID] = Silent
		default:
			e.report.Presences[b.ID] = Responds
		}
	}
}

// ofNode returns a node as the subject of a finding, unless it is only a controller.
func (e *exam) ofNode(id int32) Subjects {
	if e.state != nil && e.state.Broker(id) != nil {
		return ofBroker(id)
	}
	return Subjects{}
}

// checkLoopback finds brokers that only clients on their own machine can use, beside others.
func (e *exam) checkLoopback() {
	var local []string
	for _, id := range e.state.LiveIDs() {
		if host := e.state.Broker(id).Host; isLoopback(host) {
			local = append(local, fmt.Sprintf("broker %d (%s)", id, host))
		}
	}
	if len(local) < len(e.state.LiveIDs()) {
		e.addList(Warning, local, "Brokers that advertise a loopback address although others do not", fixAdvertised)
	}
}

func isLoopback(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name is not an address
	return ip.IsLoopback() || strings.EqualFold(host, "localhost")
}

// endpoint is an advertised listener other than the one that this client uses.
type endpoint struct {
	node              int32
	listener, address string
	protocol          string // "" if unknown
}

// protocols returns listener.security.protocol.map in upper case.
func (n *node) protocols() map[string]string {
	protocols := map[string]string{}
	for _, pair := range balance.Entries(n.settings[protocolMapKey].Value) {
		listener, protocol, _ := strings.Cut(strings.ToUpper(pair), ":")
		protocols[listener] = protocol
	}
	return protocols
}

// endpoints returns the listeners in advertised.listeners that have a host and a port.
func (n *node) endpoints(id int32) (list []endpoint) {
	protocols := n.protocols()
	for _, entry := range balance.Entries(n.settings[advertisedKey].Value) {
		listener, address, _ := strings.Cut(entry, "://")
		if host, port, err := net.SplitHostPort(address); err == nil && host != "" && port != "0" {
			list = append(list, endpoint{node: id, listener: listener, address: address, protocol: protocols[strings.ToUpper(listener)]})
		}
	}
	return list
}

// checkEndpoints dials listeners that are meant for other nodes or other clients. They get no
// credentials, and it can be right that they are unreachable from here.
func (e *exam) checkEndpoints(ctx context.Context, endpoints []endpoint) {
	if e.AsUser {
		return
	}
	endpoints = slices.DeleteFunc(endpoints, func(p endpoint) bool {
		key := fmt.Sprint(p.node, " ", p.address)
		seen := e.dialed[key]
		e.dialed[key] = true
		return seen
	})
	e.report.Addresses += len(endpoints)
	unreachable := make([]string, len(endpoints))
	inParallel(endpoints, func(i int, p endpoint) {
		subject := fmt.Sprintf("Node %d advertises %s://%s, which", p.node, p.listener, p.address)
		s := e.sniff(ctx, p.address)
		e.mu.Lock()
		e.speeches[p.address] = s
		e.mu.Unlock()
		switch {
		case s.dialErr != nil && e.state.Broker(p.node) != nil && !e.state.IsLive(p.node): // the brokers check reports it
		case s.dialErr != nil:
			cause, _ := explainDial(s.dialErr)
			unreachable[i] = subject + " " + cause
		case !s.kafka && !s.tls:
			e.add(Warning, subject+" accepts connections but does not respond as Kafka.",
				"Check whether the node is frozen or still starting. If it runs, another program has that address. "+fixAdvertised)
		case s.kafka && cmp.Or(p.protocol, s.protocol()) != s.protocol():
			e.add(Warning, fmt.Sprintf("%s speaks %s instead of %s.", subject, s.protocol(), p.protocol), "Check that its port in advertised.listeners leads to the listener of that name.")
		case s.protocol() == plaintext:
			n, err := e.verify(ctx, p.node, p.address, subject, e.connect(p.address, true))
			if err != nil {
				e.skipped("who responds at "+p.address, err)
			}
			e.mu.Lock()
			defer e.mu.Unlock()
			if n != nil && e.state.Broker(p.node) == nil {
				e.nodes[p.node] = n // a controller
			}
		}
	})
	sorting.Sort(unreachable)
	e.addList(Note, slices.DeleteFunc(unreachable, func(s string) bool { return s == "" }), "Listeners that this client does not use and cannot reach",
		"That is right for an internal network. Otherwise check the node and its advertised.listeners; run doctor where the users of that listener run.")
}

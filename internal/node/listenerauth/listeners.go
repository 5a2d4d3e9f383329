package listenerauth

import (
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
	"barnabas/internal/node/network"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"
	"barnabas/internal/security"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/security/dn"
)

// Options are what the listeners are secured with.
type Options struct {
	// Config is the static configuration.
	Config *config.Broker
	// Credentials returns the source of a listener's SCRAM users and delegation tokens. Open calls
	// it for the listeners that offer SCRAM, and does not yet use the result.
	Credentials func(listener string) Metadata
	// Incarnation is the random id of this process.
	Incarnation kafka.UUID
	// Serving reports whether the node has completed its start.
	Serving func() bool
	// Resolve returns the addresses of a host, or none.
	Resolve func(host string) []netip.Addr
	Now     func() time.Time
	Log     *slog.Logger
}

// Set is the TLS and SASL state of all listeners of a node.
type Set struct {
	opts          Options
	secured       []*securedListener
	toBrokers     *peer.Security
	toControllers *peer.Security
}

// securedListener is the TLS and SASL state of a listener that the node serves or connects to.
type securedListener struct {
	config.Secured
	log        *slog.Logger
	stores     *certs.Store // nil without TLS
	rules      dn.Rules     // of an SSL listener
	mechanisms []security.Mechanism
	closers    []func() // of the mechanisms
}

// Open loads the stores and credentials of all listeners. After an error nothing is left to close.
func Open(o Options) (*Set, error) {
	s := &Set{opts: o}
	for _, secured := range o.Config.SecuredListeners() {
		l := &securedListener{Secured: secured, log: o.Log.With("part", "security", "listener", secured.Name)}
		s.secured = append(s.secured, l)
		if err := s.openListener(l); err != nil {
			s.Close()
			return nil, fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	return s, nil
}

func (s *Set) openListener(l *securedListener) error {
	for _, step := range s.steps() {
		if err := step(l); err != nil {
			return err
		}
	}
	return nil
}

// steps are the parts of opening a listener. Each can run after an earlier one has failed.
func (s *Set) steps() []func(*securedListener) error {
	return []func(*securedListener) error{s.openStores, s.openMappingRules, s.openMechanisms, s.openOutgoing}
}

func (s *Set) isInterBroker(l *securedListener) bool {
	return s.opts.Config.Node.IsBroker && l.Name == s.opts.Config.Network.InterBrokerListenerName
}

func (s *Set) openStores(l *securedListener) (err error) {
	if !l.TLS() {
		return nil
	}
	l.stores, err = certs.Open(s.opts.Config.SecuritySettings(l.Secured, ""), certs.Options{Serves: l.Served, InterBroker: s.isInterBroker(l),
		Controller: slices.Contains(s.opts.Config.Network.ControllerListenerNames, l.Name), InterBrokerStore: s.interBrokerStore, Log: l.log})
	return err
}

func (s *Set) openMappingRules(l *securedListener) (err error) {
	if l.Protocol != kafka.SSL {
		return nil
	}
	const key = "ssl.principal.mapping.rules"
	l.rules, err = dn.ParseRules(props.Map(s.opts.Config.SecuritySettings(l.Secured, "")).Text(key, "DEFAULT"))
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

// openOutgoing secures the connections that this node opens to the same listener of other nodes.
func (s *Set) openOutgoing(l *securedListener) (err error) {
	outgoing := &peer.Security{Log: l.log}
	if l.stores != nil {
		outgoing.TLS = l.stores.Client
	}
	var mechanismKey string
	switch {
	case s.isInterBroker(l):
		s.toBrokers = outgoing
		mechanismKey = "sasl.mechanism.inter.broker.protocol"
	case l.Name == s.opts.Config.Network.ControllerListenerNames[0]:
		s.toControllers = outgoing
		mechanismKey = "sasl.mechanism.controller.protocol"
	default:
		return nil
	}
	if l.SASL() {
		outgoing.SASL, err = s.peerMechanism(l, mechanismKey)
	}
	return err
}

// interBrokerStore returns the stores of the inter-broker listener, or nil if it has none.
func (s *Set) interBrokerStore() *certs.Store {
	for _, l := range s.secured {
		if l.Name == s.opts.Config.Network.InterBrokerListenerName {
			return l.stores
		}
	}
	return nil
}

// ToBrokers secures connections to the inter-broker listener. It is nil for plain text.
func (s *Set) ToBrokers() *peer.Security { return s.toBrokers }

// ToControllers secures connections to the controller listener. It is nil for plain text.
func (s *Set) ToControllers() *peer.Security { return s.toControllers }

// Close ends the background work of the mechanisms.
func (s *Set) Close() {
	for _, l := range s.secured {
		for _, closeMechanism := range l.closers {
			closeMechanism()
		}
	}
}

// Secure adds TLS and SASL to the options of a listener.
func (s *Set) Secure(o *network.Listener) {
	for _, l := range s.secured {
		if l.Name != o.Name {
			continue
		}
		o.Mechanisms = l.mechanisms
		if l.stores != nil {
			o.TLS = l.stores.Server()
			o.CertificatePrincipal = l.rules.Principal
		}
	}
}

// WatchStores follows the files of the key stores and trust stores until stop closes. It adds
// its goroutines to tasks.
func (s *Set) WatchStores(tasks *sync.WaitGroup, stop <-chan struct{}) {
	for _, l := range s.secured {
		if l.stores != nil {
			tasks.Go(func() { l.stores.Watch(stop) })
		}
	}
}

// Trusts reports whether the trust store of a listener accepts a server's chain.
func (s *Set) Trusts(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(s.secured, func(l *securedListener) bool { return l.stores != nil && l.stores.Trusts(chain) })
}

// UpdateStores applies the dynamic configuration to the listeners with TLS. While the node
// starts, the stores replace the static ones whatever those were. After an error the node must stop.
func (s *Set) UpdateStores(c *config.Broker) error {
	for _, l := range s.secured {
		if key := l.changedKey(s.opts.Config, c, ReadOnlyAtStart); key != "" {
			l.log.Warn("a dynamic setting has no effect; set it in the configuration file", "key", key)
		}
		if l.stores == nil {
			continue
		}
		settings := c.SecuritySettings(l.Secured, "")
		if s.opts.Serving() {
			l.stores.Update(settings)
		} else if err := l.stores.Replace(settings); err != nil {
			return fmt.Errorf("listener %s: the dynamic %w", l.Name, err)
		}
	}
	return nil
}

// Validate checks a client's change of the dynamic configuration. It refuses the changes
// for which refusedWhileRunning holds.
func (s *Set) Validate(current *config.Broker, level config.Level, wanted map[string]string, named []string) error {
	if len(s.secured) == 0 {
		return nil
	}
	next, err := current.Changed(level, wanted)
	if err != nil {
		return err
	}
	for _, l := range s.secured {
		// Going back to the static settings is always possible.
		if key := l.changedKey(current, next, refusedWhileRunning); key != "" && l.changedKey(s.opts.Config, next, refusedWhileRunning) != "" {
			return fmt.Errorf("Configs cannot be updated dynamically for existing listener %s: set %s in the configuration file and restart the node", l.Name, key) //nolint:staticcheck // Apache Kafka's message
		}
		// Naming a store again checks its file. A change of other keys does not depend on files.
		prefix := "listener.name." + strings.ToLower(l.Name) + ".ssl."
		again := slices.ContainsFunc(named, func(key string) bool { return strings.HasPrefix(key, prefix) })
		settings := next.SecuritySettings(l.Secured, "")
		if l.stores == nil || (!again && maps.Equal(settings, current.SecuritySettings(l.Secured, ""))) {
			continue
		}
		if err := l.stores.Validate(settings); err != nil {
			return fmt.Errorf("Validation of dynamic config update of listener %s failed: %w", l.Name, err) //nolint:staticcheck // Apache Kafka's message
		}
	}
	return nil
}

// changedKey returns one of the selected keys whose value for the listener differs between a and b, or "".
func (l *securedListener) changedKey(a, b *config.Broker, selected func(key string) bool) string {
	mechanisms := []string{""}
	for _, m := range l.mechanisms {
		mechanisms = append(mechanisms, m.Name)
	}
	for _, mechanism := range mechanisms {
		before := a.SecuritySettings(l.Secured, mechanism)
		after := b.SecuritySettings(l.Secured, mechanism)
		for _, key := range slices.Concat(sorting.Keys(after), sorting.Keys(before)) {
			tls := strings.HasPrefix(key, "ssl.")
			applies := (l.SASL() && !tls) || (l.TLS() && tls)
			if applies && selected(key) && before[key] != after[key] {
				return key
			}
		}
	}
	return ""
}

// ReadOnlyAtStart reports whether a listener ignores a dynamic value of a TLS or SASL key, which
// is given without a prefix.
func ReadOnlyAtStart(key string) bool {
	return !strings.HasPrefix(key, "ssl.") || slices.Contains([]string{"ssl.principal.mapping.rules", "ssl.allow.dn.changes", "ssl.allow.san.changes"}, key)
}

// refusedWhileRunning reports whether a dynamic change of a TLS or SASL key, which is given without
// a prefix, is refused.
//
// Apache Kafka accepts a change of any SASL key with a listener's prefix [4.4]. The keys for the
// renewal of the node's own login are accepted here too, with a warning. The others decide who can
// log in, and as whom. They are refused, because an operator who has removed a password must not see
// a success while the password still works.
func refusedWhileRunning(key string) bool {
	renewal := []string{"sasl.kerberos.min.time.before.relogin", "sasl.kerberos.ticket.renew.", "sasl.kerberos.kinit.cmd",
		"sasl.login.refresh.", "sasl.login.retry.", "sasl.login.connect.timeout.ms", "sasl.login.read.timeout.ms"}
	return ReadOnlyAtStart(key) && !slices.ContainsFunc(renewal, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

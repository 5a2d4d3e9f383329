package listenerauth

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"barnabas/internal/security"
	"barnabas/internal/security/credentials/kerberos"
	"barnabas/internal/security/credentials/login"
	"barnabas/internal/security/gssapi"
)

// maxKerberosMessage holds the largest token of Active Directory, which has 48,000 bytes.
const maxKerberosMessage = 64 << 10

// DefaultMaxMessage returns the size of the SASL messages that the mechanisms of a listener need,
// or zero if the default of package network suffices.
func DefaultMaxMessage(mechanisms []security.Mechanism) int {
	if !slices.ContainsFunc(mechanisms, func(m security.Mechanism) bool { return m.Name == "GSSAPI" }) {
		return 0
	}
	return maxKerberosMessage
}

// gssapiMechanism returns GSSAPI with the keytab of the listener's Krb5LoginModule.
func (s *Set) gssapiMechanism(l *securedListener, c mechanismConfig) (security.Mechanism, error) {
	if !c.options.IsTrue("useKeyTab") || c.options["principal"] == "" {
		return security.Mechanism{}, errors.New("the listener needs a Krb5LoginModule with useKeyTab=true, keyTab and principal in " +
			jaasKey(l.Name, c.name) + "; to do without Kerberos, which is Kafka's default, name other mechanisms in " + enabledMechanisms)
	}
	k, err := login.ReadKerberos(c.settings, c.options)
	if err != nil {
		return security.Mechanism{}, err
	}
	rules, err := gssapi.ParseRules(c.settings.Text(gssapi.RulesKey, "DEFAULT"), k.Config.DefaultRealm)
	if err != nil {
		return security.Mechanism{}, fmt.Errorf("%s: %w", gssapi.RulesKey, err)
	}
	acceptor, err := kerberos.NewAcceptor(kerberos.AcceptorOptions{Config: k.Config, Keytab: k.Keytab, Principal: k.Principal, Service: k.Service, Log: l.log})
	if err != nil {
		return security.Mechanism{}, err
	}
	warnOfKerberosOptions(l, c)
	if k.Config.DefaultRealm == "" {
		l.log.Warn("krb5.conf has no default_realm, so the rule DEFAULT maps no Kerberos principal")
	}
	return gssapi.Mechanism(gssapi.Options{Acceptor: acceptor, Rules: rules, Replays: s.replayCache(k.Config.ClockSkew), Now: s.opts.Now}), nil
}

// gssapiLogin returns how this node logs in to the same listener of other nodes.
func gssapiLogin(l *securedListener, c mechanismConfig) (sasl.Mechanism, error) {
	if !l.Served { // Otherwise gssapiMechanism logs the warnings.
		warnOfKerberosOptions(l, c)
	}
	return login.NewGSSAPI(c.settings, c.options, l.log)
}

func warnOfKerberosOptions(l *securedListener, c mechanismConfig) {
	for _, warning := range login.KerberosWarnings(c.options) {
		l.log.Warn(warning)
	}
}

// replayCache returns the node's only cache, so that a token for one listener fails on the others.
// It is called only by Open.
func (s *Set) replayCache(skew time.Duration) *gssapi.ReplayCache {
	for _, l := range s.secured {
		if cache := gssapi.ReplayCacheOf(l.mechanisms); cache != nil {
			return cache
		}
	}
	return gssapi.NewReplayCache(skew)
}

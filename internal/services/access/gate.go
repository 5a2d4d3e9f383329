package access

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/security"
)

const (
	// Method is the value of authentication.method that accepts Kafka's credentials.
	Method = "KAFKA"
	// OnBehalfOf is the header that names a second user, whose rights limit those of the caller.
	OnBehalfOf = "Barnabas-On-Behalf-Of"

	mechanismKey = "authentication.kafka.sasl.mechanism"
	serversKey   = "authentication.kafka.bootstrap.servers"
	protocolKey  = "authentication.kafka.security.protocol"
)

// Config is the configuration of a Gate.
type Config struct {
	// Own has the properties of the service's own admin client.
	Own     client.Properties
	Callers Brokers
}

// ReadConfig reads the keys of authentication.method=KAFKA. By default, callers log in where and how the service
// does. Mistakes are recorded in s.
func ReadConfig(s *httpd.Settings, own client.Properties) Config {
	mechanisms := []string{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"}
	if i := slices.Index(mechanisms, strings.TrimSpace(own["sasl.mechanism"])); i >= 0 {
		mechanisms[0], mechanisms[i] = mechanisms[i], mechanisms[0]
	}
	protocol := strings.ToUpper(strings.TrimSpace(s.Text(protocolKey, own["security.protocol"])))
	if protocol != "SASL_SSL" && protocol != "SASL_PLAINTEXT" {
		s.Fail(fmt.Errorf("authentication.method=KAFKA needs a listener with SASL_SSL or SASL_PLAINTEXT; if the service uses another, set %s and %s",
			serversKey, protocolKey))
	}
	connection := withoutLogin(own)
	connection["security.protocol"] = protocol
	connection["bootstrap.servers"] = s.Text(serversKey, own["bootstrap.servers"])
	return Config{Own: own, Callers: Brokers{
		Connection: connection,
		Mechanism:  s.Choice(mechanismKey, mechanisms...),
		Claim:      ReadClaim(s),
	}}
}

// ReadClaim reads the key for Brokers.Claim.
func ReadClaim(s *httpd.Settings) string { return s.Text("authentication.kafka.sub.claim.name", "sub") }

// Gate authenticates the requests of a service, and gives each its Caller.
type Gate struct {
	*Watcher
	logins *Logins
}

// OpenGate starts to read the ACLs. The caller must close the result after its last request.
func OpenGate(c Config, log *slog.Logger) (*Gate, error) {
	watcher, err := Watch(c.Own, log)
	if err != nil {
		return nil, err
	}
	return &Gate{Watcher: watcher, logins: NewLogins(c.Callers.Check())}, nil
}

// Close closes the connections to Kafka.
func (g *Gate) Close() error {
	g.logins.Close()
	return g.Watcher.Close()
}

// Authenticate is httpd.Service.Authenticate. CallerOf returns its result.
func (g *Gate) Authenticate(r *httpd.Request) error {
	credentials, err := CredentialsOf(r.Request)
	if err != nil {
		return err
	}
	login, err := g.logins.Verify(r.Context(), credentials)
	if err != nil {
		return err
	}
	if login.Principal == "" {
		return httpd.Errorf(CodeNotAuthenticated, "The token does not name its user in the claim of authentication.kafka.sub.claim.name.")
	}
	address, _ := netip.ParseAddrPort(r.RemoteAddr) // a listener has only TCP
	caller := &Caller{watcher: g.Watcher, client: security.Client{Principal: login.Principal, Address: address.Addr()}, administrator: login.Administrator}
	r.Author.Principal = login.Principal
	if err := caller.limitTo(r); err != nil {
		return err
	}
	if err := login.Permit(r); err != nil {
		return err
	}
	if g.Rules() == nil && !caller.IsAdministrator() && g.Refresh(r.Context()) == nil {
		return g.Ready()
	}
	r.Caller = caller
	return nil
}

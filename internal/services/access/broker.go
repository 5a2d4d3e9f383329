package access

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/security/credentials/login"
	"barnabas/internal/security/credentials/props"
)

// The refusals of a broker. Both have the status 401.
var (
	ErrRejected    error = httpd.Errorf(CodeNotAuthenticated, "Kafka has rejected the credentials.")
	ErrUnsupported error = httpd.Errorf(CodeNotAuthenticated, "Kafka does not accept this kind of credentials.")
)

// Brokers says where and how callers log in.
type Brokers struct {
	// Connection has the properties of an admin client. Its own login is left out.
	Connection client.Properties
	// Mechanism is the SASL mechanism for a user and a password. A token uses OAUTHBEARER.
	Mechanism string
	// Claim is the claim of a token from which the brokers take the user's name.
	Claim string
}

// Login is what Kafka has said about credentials.
type Login struct {
	// Principal is such as "User:alice". It is empty for a token that does not show its user.
	Principal string
	// Administrator is true if the user has Alter on the cluster.
	Administrator bool
	// Unconfirmed is true if Kafka accepted the credentials earlier, and cannot be asked now.
	Unconfirmed bool
}

// Permit returns an error for a change by an unconfirmed login, whose user may have been deleted.
func (l Login) Permit(r *httpd.Request) error {
	if l.Unconfirmed && r.IsChange() {
		return httpd.Errorf(503, "Kafka cannot confirm the credentials now, so only reading is possible.")
	}
	return nil
}

// SASL returns the mechanism that logs in with credentials.
func (b Brokers) SASL(c Credentials) (sasl.Mechanism, error) {
	if c.User == "" {
		return oauth.Auth{Token: c.Secret}.AsMechanism(), nil
	}
	return login.New(b.Mechanism, nil, props.Map{"username": c.User, "password": c.Secret})
}

// Check returns the Check of a real cluster. It bootstraps from the configured servers and from the brokers
// of its last login, so that the loss of either does not keep a revoked user alive.
func (b Brokers) Check() Check {
	var known atomic.Pointer[knownBrokers]
	return func(ctx context.Context, c Credentials) (Login, error) {
		connection := withoutLogin(b.Connection)
		known.Load().addTo(connection)
		cluster, err := b.describeAs(ctx, connection, c)
		if err != nil {
			return Login{}, err
		}
		known.Store(&knownBrokers{list: cluster.Brokers, at: time.Now()})
		return Login{Principal: b.principal(c), Administrator: includes(cluster.ClusterAuthorizedOperations, kmsg.ACLOperationAlter)}, nil
	}
}

// describeAs logs in with a new client, because open connections outlive a password.
func (b Brokers) describeAs(ctx context.Context, connection client.Properties, c Credentials) (*kmsg.DescribeClusterResponse, error) {
	mechanism, err := b.SASL(c)
	if err != nil {
		return nil, httpd.Errorf(CodeNotAuthenticated, "The credentials cannot be used: %v", err)
	}
	admin, conn, err := openAdmin(connection, clientopt.SASL(mechanism), client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return nil, err
	}
	cluster, err := describeCluster(ctx, conn)
	err = errors.Join(err, admin.Close())
	switch {
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return nil, ErrUnsupported
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return nil, ErrRejected
	}
	return cluster, err
}

// knownBrokers are those of a successful login.
type knownBrokers struct {
	list []kmsg.DescribeClusterResponseBroker
	at   time.Time
}

// addTo puts recent brokers before the bootstrap servers of a client. k may be nil.
func (k *knownBrokers) addTo(connection client.Properties) {
	// Advertised names must be used as they are.
	resolves := strings.EqualFold(strings.TrimSpace(connection["client.dns.lookup"]), "resolve_canonical_bootstrap_servers_only")
	if k == nil || resolves || time.Since(k.at) > maxOutage {
		return
	}
	var servers []string
	for _, broker := range k.list {
		servers = append(servers, net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))))
	}
	connection["bootstrap.servers"] = strings.Join(append(servers, connection["bootstrap.servers"]), ",")
}

// principal reads a token without verifying it, so a broker must have accepted that token.
func (b Brokers) principal(c Credentials) string {
	if c.User != "" {
		return userType + c.User
	}
	_, rest, _ := strings.Cut(c.Secret, ".")
	encoded, _, _ := strings.Cut(rest, ".")
	payload, err := base64.RawURLEncoding.DecodeString(encoded)
	var claims map[string]any
	if err != nil || json.Unmarshal(payload, &claims) != nil {
		return ""
	}
	name, _ := claims[b.Claim].(string)
	name = strings.TrimSpace(name)
	if name == "" {
		return ""
	}
	return userType + name
}

// withoutLogin returns the properties of a client's transport alone.
func withoutLogin(connection client.Properties) client.Properties {
	p := maps.Clone(connection)
	maps.DeleteFunc(p, func(key, _ string) bool { return strings.HasPrefix(key, "sasl.") || key == "client.rack" })
	if protocol, found := p["security.protocol"]; found {
		p["security.protocol"] = strings.TrimPrefix(strings.ToUpper(strings.TrimSpace(protocol)), "SASL_")
	}
	return p
}

func openAdmin(properties client.Properties, options ...client.Option) (admin *client.Admin, conn *adminconn.Conn, err error) {
	keepConn := func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } }
	admin, err = cloudclient.NewAdmin(properties, append(options, keepConn)...)
	return admin, conn, err
}

// isAdministrator reports whether the login of a connection has Alter on the cluster.
func isAdministrator(ctx context.Context, conn *adminconn.Conn) (bool, error) {
	cluster, err := describeCluster(ctx, conn)
	return err == nil && includes(cluster.ClusterAuthorizedOperations, kmsg.ACLOperationAlter), err
}

func describeCluster(ctx context.Context, conn *adminconn.Conn) (*kmsg.DescribeClusterResponse, error) {
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(ctx, adminconn.Route(conn.Any))
	if err != nil {
		return nil, err
	}
	return response, adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
}

// includes reads a field of authorized operations. It is negative if the broker has left it out.
func includes(operations int32, op kmsg.ACLOperation) bool {
	return operations > 0 && operations&(1<<op) != 0
}

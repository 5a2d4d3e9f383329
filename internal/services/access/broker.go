package access

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"strings"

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

// SASL returns the mechanism that logs in with credentials.
func (b Brokers) SASL(c Credentials) (sasl.Mechanism, error) {
	if c.User == "" {
		return oauth.Auth{Token: c.Secret}.AsMechanism(), nil
	}
	return login.New(b.Mechanism, nil, props.Map{"username": c.User, "password": c.Secret})
}

// LogIn is the Check of a real cluster. It uses a new client, because open connections outlive a password.
func (b Brokers) LogIn(ctx context.Context, c Credentials) (Login, error) {
	mechanism, err := b.SASL(c)
	if err != nil {
		return Login{}, httpd.Errorf(CodeNotAuthenticated, "The credentials cannot be used: %v", err)
	}
	admin, conn, err := openAdmin(withoutLogin(b.Connection), clientopt.SASL(mechanism), client.Logger(slog.New(slog.DiscardHandler)))
	if err != nil {
		return Login{}, err
	}
	administrator, err := isAdministrator(ctx, conn)
	err = errors.Join(err, admin.Close())
	switch {
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return Login{}, httpd.Errorf(CodeNotAuthenticated, "Kafka does not accept this kind of credentials (%s).", mechanism.Name())
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		return Login{}, httpd.Errorf(CodeNotAuthenticated, "Kafka has rejected the credentials.")
	case err != nil:
		return Login{}, err
	}
	return Login{Principal: b.principal(c), Administrator: administrator}, nil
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
	request := kmsg.NewPtrDescribeClusterRequest()
	request.IncludeClusterAuthorizedOperations = true
	response, err := request.RequestWith(ctx, adminconn.Route(conn.Any))
	if err != nil {
		return false, err
	}
	return includes(response.ClusterAuthorizedOperations, kmsg.ACLOperationAlter), adminconn.ResponseError(response.ErrorCode, response.ErrorMessage)
}

// includes reads a field of authorized operations. It is negative if the broker has left it out.
func includes(operations int32, op kmsg.ACLOperation) bool {
	return operations > 0 && operations&(1<<op) != 0
}

package mongoconn

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/connect"
)

// DefaultTimeout is long because a change stream that resumes may search the oplog for minutes.
const DefaultTimeout = 5 * time.Minute

// closeTimeout limits the wait for a server to release cursors and sessions, which expire anyway.
const closeTimeout = 2 * time.Second

// Client is the driver's client with a time limit for operations, and with the secrets to hide.
type Client struct {
	*mongo.Client
	URI *URI

	timeout time.Duration
	secrets []string
}

// Connect returns a client that has reached a server and logged in. Its errors have been through
// Explain. Each adjust function may change the driver's options last.
func Connect(ctx context.Context, config Config, log *slog.Logger, adjust ...func(*options.ClientOptions)) (*Client, error) {
	uri, err := ParseURI(config.URI)
	if err != nil {
		return nil, connect.Fatal(err)
	}
	for _, warning := range uri.Warnings {
		log.Warn(warning)
	}
	c := &Client{URI: uri, timeout: cmp.Or(uri.timeout, config.Timeout, DefaultTimeout)}
	c.secrets = append([]string{config.Password}, uri.secrets...)
	o, err := driverOptions(config, uri, log)
	if err != nil {
		return nil, c.Explain(err)
	}
	for _, change := range adjust {
		change(o)
	}
	c.Client, err = mongo.Connect(o)
	if err != nil {
		return nil, c.Explain(connect.Fatal(err))
	}
	ctx, cancel := c.Bound(ctx)
	defer cancel()
	if err := c.Ping(ctx, nil); err != nil {
		_ = c.Close() // the first error says more
		// The driver silently drops the members of another set.
		if o.ReplicaSet != nil && strings.Contains(err.Error(), "Servers: []") {
			err = fmt.Errorf("no server is a member of the replica set %q; compare replicaSet in the connection string with rs.status().set: %w", *o.ReplicaSet, err)
		}
		return nil, c.Explain(err)
	}
	return c, nil
}

// driverOptions looks up the DNS records of a mongodb+srv string, and reads the stores.
func driverOptions(config Config, uri *URI, log *slog.Logger) (*options.ClientOptions, error) {
	if err := config.checkLimits("of the connection string", uri); err != nil {
		return nil, connect.Fatal(err)
	}
	o := options.Client().SetAppName("barnabas-connect").SetDialer(config.Limits.Dialer(net.Dialer{})).
		SetConnectTimeout(cmp.Or(config.ConnectTimeout, 10*time.Second)).
		SetHeartbeatInterval(max(cmp.Or(config.HeartbeatInterval, 10*time.Second), 500*time.Millisecond)).
		SetServerSelectionTimeout(cmp.Or(config.ServerSelectionTimeout, 30*time.Second)).
		ApplyURI(uri.driverText())
	if err := o.Validate(); err != nil {
		if uri.Scheme == "mongodb+srv" { // DNS may recover
			return nil, err
		}
		return nil, connect.Fatal(err)
	}
	// The Java driver stays with a single host. Its users rely on that where members call themselves
	// by names that the worker cannot reach.
	if uri.Scheme == "mongodb" && len(uri.Hosts) == 1 && o.Direct == nil && o.ReplicaSet == nil && uri.Option("loadBalanced") != "true" {
		o.SetDirect(true)
	}
	if config.User != "" {
		o.SetAuth(options.Credential{AuthMechanism: uri.Option("authMechanism"), AuthSource: cmp.Or(uri.Option("authSource"), config.AuthSource),
			Username: config.User, Password: config.Password, PasswordSet: true})
	}
	if config.APIVersion != "" {
		o.SetServerAPIOptions(options.ServerAPI(options.ServerAPIVersion(config.APIVersion)).
			SetStrict(config.APIStrict).SetDeprecationErrors(config.APIDeprecationErrors))
	}
	// The Java driver checks no revocation. The Go driver would contact the responder that a certificate names.
	o.SetDisableOCSPEndpointCheck(true)
	settings := config.TLS.withFallback(uri.tls)
	if o.TLSConfig == nil && !settings.Enabled {
		if settings.TrustStore != "" || settings.KeyStore != "" {
			log.Warn("a key store or trust store is set, but the connection is not encrypted; add tls=true to the connection string")
		}
		return o, nil
	}
	loaded, err := settings.load(config.Limits)
	return o.SetTLSConfig(loaded), connect.Fatal(err)
}

// Bound returns the context for one operation, such as a bulk write or the next batch of a cursor.
// It ends after socketTimeoutMS or timeoutMS of the connection string, or else Config.Timeout.
func (c *Client) Bound(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, c.timeout)
}

// Close closes the connections. It waits at most two seconds for a server that does not respond.
func (c *Client) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	return c.Explain(c.Disconnect(ctx))
}

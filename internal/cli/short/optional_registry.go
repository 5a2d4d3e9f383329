package short

import (
	"context"
	"errors"
	"net"
	"net/url"

	"barnabas/internal/formats/registryclient"
)

// OptionalRegistry returns nil if the cluster has no schema registry. The local cluster has one only while
// something listens at its address, because it may be a plain "barnabas server". A registry that the user has
// named is never taken for absent.
func (c *Call) OptionalRegistry() (*registryclient.Client, error) {
	config, err := c.RegistryConfig()
	if errors.Is(err, ErrNoRegistry) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	cluster, err := c.Cluster()
	if err != nil {
		return nil, err
	}
	if cluster.GuessedRegistry && !isListening(c.Context, config.URLs[0]) {
		return nil, c.Context.Err()
	}
	return c.Registry()
}

func isListening(ctx context.Context, address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", u.Host)
	if err == nil {
		_ = conn.Close() // nothing was written
	}
	return err == nil
}

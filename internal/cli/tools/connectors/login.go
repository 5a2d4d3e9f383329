package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/cli/profile"
	"barnabas/internal/connect/worker/rest"
)

// parseAddress reads the URL of a worker, whose scheme may be left out.
func parseAddress(address string) (*url.URL, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	base, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || base.Host == "" || (base.Scheme != "http" && base.Scheme != "https") || base.RawQuery != "" || base.Fragment != "" {
		return nil, errors.New("--url must be http://HOST:PORT or https://HOST:PORT")
	}
	return base, nil
}

// openClient returns the client that the command line selects.
func (c *call) openClient() (*client, error) {
	base, err := parseAddress(c.set.Get("url"))
	switch {
	case err != nil:
		return nil, err
	case c.set.Has("profile") && (c.set.Get("profile") == "" || c.set.Has("command-config")):
		return nil, errors.New("--profile needs the name of a profile, and cannot be combined with --command-config")
	case c.set.Has("command-config"):
		return clientOfFile(c.Context, base, c.set.Get("command-config"))
	}
	overrides := map[string]string{}
	if c.set.Has("url") {
		overrides[profile.ConnectKey] = base.String()
	}
	cluster, err := profile.Resolve(c.set.Get("profile"), overrides)
	switch {
	case err != nil && c.set.Has("url") && !c.set.Has("profile"): // The command does not depend on the current profile.
		return newClient(c.Context, base, nil, new(profile.Cluster))
	case err != nil:
		return nil, err
	case cluster.Properties[profile.ConnectKey] == "" && !cluster.IsLocal():
		return nil, fmt.Errorf("the profile %s names no worker; add --url with the address of one, or run: barnabas profile set %[1]s %s=URL", cluster.Name, profile.ConnectKey)
	}
	if cluster.Warning != "" {
		c.Errorf("Warning: %s\n", cluster.Warning)
	}
	return clientOfCluster(c.Context, cluster)
}

// clientOfCluster uses the worker of barnabas dev if the cluster names none.
func clientOfCluster(ctx context.Context, cluster *profile.Cluster) (*client, error) {
	base, err := parseAddress(cmp.Or(cluster.Properties[profile.ConnectKey], profile.DefaultConnect))
	if err != nil {
		return nil, err
	}
	return newClient(ctx, base, cluster.ConnectProperties(), cluster)
}

// clientOfFile takes the login of a Kafka client if the file has no other.
func clientOfFile(ctx context.Context, base *url.URL, file string) (*client, error) {
	list, err := properties.Read(file)
	if err != nil {
		return nil, fmt.Errorf("--command-config must be a file with a login, or with the ssl.* keys for https: %w", err)
	}
	values := properties.Map(list)
	// A file with ssl.* keys shows that its password is not meant to be sent in the clear.
	if base.Scheme != "https" && (!strings.Contains(values[profile.LoginKey], ":") || len(values) > 1) {
		return nil, errors.New("--command-config needs an https --url, unless it has only basic.auth.user.info")
	}
	if values[profile.LoginKey] == "" && base.User == nil {
		values[profile.LoginKey] = profile.KafkaLogin(values)
	}
	return newClient(ctx, base, values, new(profile.Cluster))
}

// newClient takes the login and the ssl.* keys from values. Without a trust store there, it also trusts that of the cluster.
func newClient(ctx context.Context, base *url.URL, values map[string]string, cluster *profile.Cluster) (*client, error) {
	if user, password, hasLogin := strings.Cut(values[profile.LoginKey], ":"); hasLogin {
		base.User = url.UserPassword(user, password)
	}
	secure, err := rest.ReadClientTLS(values)
	if err != nil {
		return nil, err
	}
	cluster.TrustKafkasCertificates(secure)
	c := &client{ctx: ctx, base: base, token: values["bearer.auth.token"], http: rest.NewClientWithTLS(secure)}
	c.http.Timeout = requestTimeout
	return c, nil
}

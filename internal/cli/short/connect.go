package short

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tool"
)

// Cluster returns the cluster that the command line selects.
func (c *Call) Cluster() (*profile.Cluster, error) {
	if c.cluster != nil {
		return c.cluster, nil
	}
	// An unset variable in a script must not select the current profile.
	for _, name := range []string{"profile", "bootstrap-server", "command-config", "registry"} {
		if values := c.given[name]; len(values) > 0 && strings.TrimSpace(values[0]) == "" {
			return nil, Usagef("--%s is empty", name)
		}
	}
	overrides, err := c.Overrides()
	if err != nil {
		return nil, err
	}
	cluster, err := profile.Resolve(c.Get("profile"), overrides)
	if err != nil {
		return nil, WithExit(ExitUsage, err)
	}
	if cluster.Warning != "" {
		c.Warnf("%s", cluster.Warning)
	}
	c.cluster = cluster
	return cluster, nil
}

// Overrides returns the client properties that the command line sets: those of --command-config,
// --command-property, --bootstrap-server and --registry, in rising order of precedence.
func (c *Call) Overrides() (map[string]string, error) {
	props, err := tool.ReadProperties(c.Get("command-config"), nil)
	if err != nil {
		return nil, WithExit(ExitUsage, err)
	}
	pairs, err := c.Pairs("command-property")
	if err != nil {
		return nil, err
	}
	// A file may be an application's, with keys of its own. An ignored -X brokers=... would select another cluster.
	for key := range pairs {
		if err := profile.CheckKey(key); err != nil {
			return nil, Usagef("-X: %w", err)
		}
	}
	maps.Copy(props, pairs)
	for option, key := range map[string]string{"bootstrap-server": profile.ServersKey, "registry": profile.RegistryKey} {
		if values := c.given[option]; len(values) > 0 {
			props[key] = values[0]
		}
	}
	if servers := c.given["bootstrap-server"]; len(servers) > 0 {
		props[profile.ServersKey] = profile.WithDefaultPorts(servers[0])
	}
	return props, nil
}

// ClientProperties returns a new map with the properties of a Kafka client of the cluster.
func (c *Call) ClientProperties() (map[string]string, error) {
	cluster, err := c.Cluster()
	if err != nil {
		return nil, err
	}
	return cluster.ClientProperties(), nil
}

// Admin returns a connected admin client, which is closed when the command ends. Unlike Kafka's
// tools, it fails as soon as every bootstrap address has failed once.
func (c *Call) Admin() (*tool.Admin, error) {
	if c.admin != nil {
		return c.admin, nil
	}
	cluster, err := c.Cluster()
	if err != nil {
		return nil, err
	}
	admin, err := tool.NewAdmin(c.IO, tool.Target{Servers: cluster.Servers(), Properties: cluster.ClientProperties()})
	if err != nil {
		return nil, WithExit(ExitUsage, fmt.Errorf("cannot configure a client for %s: %w", cluster, err))
	}
	ctx, cancel := context.WithCancelCause(c.Context)
	defer cancel(nil)
	if err := admin.Conn.Await(ctx, cancel); err != nil {
		admin.Done()
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		hungUp := tool.IsHangUp(err)
		err = fmt.Errorf("cannot connect to %s: %w", cluster, tool.ClientError(err))
		if hungUp {
			err = tool.WithHint(err, "The listener may need TLS or a login; see barnabas help profile create.")
		} else if cluster.IsDefault {
			err = tool.WithHint(err, "Start a local cluster with barnabas dev, or name another with -b HOST:PORT or --profile NAME.")
		}
		return nil, err
	}
	c.admin = admin
	return admin, nil
}

func (c *Call) close() {
	if c.admin != nil {
		c.admin.Done()
	}
	if c.registry != nil {
		c.registry.Close()
	}
}

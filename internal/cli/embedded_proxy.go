package cli

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/cli/imagevars"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
)

// checkEmbeddedProxy returns nil if the REST proxy may run beside the node, as in the image
// confluentinc/confluent-local. Other images ignore the proxy's variables, so it may run only where
// it lets nobody do more than the node already does.
func checkEmbeddedProxy(c *config.Broker, env imagevars.Environment) error {
	listeners := slices.DeleteFunc(slices.Clone(c.Network.Listeners), func(l config.Listener) bool { return l.Controller })
	switch {
	case c.Authorization.Enabled:
		return errors.New("the node has an authorizer")
	case slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.Protocol != kafka.Plaintext }):
		return errors.New("the node has a listener with TLS or SASL")
	case !slices.ContainsFunc(listeners, func(l config.Listener) bool { return l.Host == "" || net.ParseIP(l.Host).IsUnspecified() }):
		return errors.New("no client listener of the node is on all interfaces")
	}
	proxy, err := imagevars.Proxy().Read(env, nil)
	if err != nil {
		return err
	}
	own := ownAddresses(listeners, c.Network.Advertised)
	for key, servers := range proxy.Properties {
		if !strings.HasSuffix(key, "bootstrap.servers") {
			continue
		}
		if !slices.ContainsFunc(strings.Split(servers, ","), func(server string) bool { return own[withoutScheme(server)] }) {
			return fmt.Errorf("the proxy's %s does not name this node", key)
		}
	}
	return nil
}

// ownAddresses returns the addresses by which a process in the node's container names the node.
func ownAddresses(listeners, advertised []config.Listener) map[string]bool {
	own := map[string]bool{}
	for _, l := range listeners {
		for _, host := range []string{l.Host, "localhost", "127.0.0.1"} {
			own[net.JoinHostPort(host, strconv.Itoa(l.Port))] = true
		}
	}
	for _, l := range advertised {
		own[net.JoinHostPort(l.Host, strconv.Itoa(l.Port))] = true
	}
	return own
}

func withoutScheme(server string) string {
	if _, address, found := strings.Cut(server, "://"); found {
		server = address
	}
	return strings.TrimSpace(server)
}

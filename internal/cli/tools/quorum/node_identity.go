package quorum

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/settings"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
)

// openAsNode connects for add-controller, whose properties are a node's configuration. If they have
// no client's settings and the target does not respond without, it connects to the controllers
// as that node does.
func openAsNode(o tool.IO, target tool.Target) (*tool.Admin, error) {
	node, err := tool.ReadProperties(target.ConfigFile, nil)
	if err != nil {
		return nil, err
	}
	props := controllerClientProperties(node, target.Controllers)
	if props == nil || respondsInPlaintext(o, target) {
		return tool.OpenAdmin(o, target)
	}
	if target.Controllers == "" {
		o.Warnf("%s does not respond without a client's security settings. Connecting to the controllers %s with the node's certificate.", target.Servers, props["bootstrap.controllers"])
	}
	a := &tool.Admin{IO: o}
	a.Admin, err = cloudclient.NewAdmin(props,
		client.Logger(slog.New(slog.DiscardHandler)), // a node's keys deserve no warning
		clientopt.NoEngineLog,
		client.Option(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { a.Conn = c } }))
	if err != nil {
		return nil, tool.AsConfigError(err)
	}
	err = a.Conn.Await(o.Context, func(cause error) {
		o.Warnf("No controller can be reached (%s). Trying again for %s.", cause, a.Conn.Timeout)
	})
	if err != nil {
		a.Done()
		return nil, err
	}
	return a, nil
}

// respondsInPlaintext tries the target once, with the properties as they are.
func respondsInPlaintext(o tool.IO, target tool.Target) bool {
	a, err := tool.NewAdmin(o, target)
	if err != nil {
		return false
	}
	defer a.Done()
	ctx, cancel := context.WithCancel(o.Context)
	defer cancel()
	return a.Conn.Await(ctx, func(error) { cancel() }) == nil
}

// controllerClientProperties returns the properties with which a node connects to the given
// controllers, or else to its own. It returns nil if the configuration has a client's
// security.protocol, if the controller listener is not SSL, or if the target may be a PLAINTEXT listener.
func controllerClientProperties(node map[string]string, controllers string) map[string]string {
	names := settings.List(strings.ToUpper(node["controller.listener.names"]))
	protocols := settings.List(strings.ToUpper(strings.ReplaceAll(node["listener.security.protocol.map"], " ", "")))
	if node["security.protocol"] != "" || len(names) == 0 || !slices.Contains(protocols, names[0]+":SSL") {
		return nil
	}
	if controllers == "" {
		controllers = node["controller.quorum.bootstrap.servers"]
		if controllers == "" || slices.ContainsFunc(protocols, func(p string) bool { return strings.HasSuffix(p, ":PLAINTEXT") }) {
			return nil
		}
	}
	props := maps.Clone(node)
	for key, value := range node {
		if rest, ok := strings.CutPrefix(key, "listener.name."+strings.ToLower(names[0])+".ssl."); ok {
			props["ssl."+rest] = value
		}
	}
	delete(props, "bootstrap.servers")
	props["bootstrap.controllers"] = controllers
	props["security.protocol"] = "SSL"
	return props
}

package node

import (
	"io/fs"
	"net"
	"net/netip"
	"strconv"

	"barnabas/internal/base/budget"
	"barnabas/internal/config"
	"barnabas/internal/node/listenerauth"
	"barnabas/internal/node/network"
	"barnabas/internal/protocol/wire"
)

// controllerBudget is the memory for requests of controller listeners, apart
// from that of clients, so that clients cannot starve the cluster.
const controllerBudget = 32 << 20

// handler serves the listeners of one role.
type handler interface {
	network.Handler
	Served() *wire.Served
}

// role is what differs between the broker's server and the controller's.
type role struct {
	scope      wire.Scope
	handler    handler
	memory     *budget.Budget
	readFailed func(*fs.PathError) // nil where no response refers to a file
}

// listen binds the listeners of one role. Connections are accepted after Start. Each role has
// its own server, so clients at a connection limit never shut out the quorum.
func (n *shared) listen(r role, c *config.Broker) (*network.Server, error) {
	l := limits(c)
	o := network.Options{
		Limits: &l, MaxFrame: c.Network.SocketRequestMaxBytes, IdleTimeout: c.Network.ConnectionsMaxIdle,
		SendBuffer:      explicitBuffer(c, "socket.send.buffer.bytes", c.Network.SocketSendBufferBytes),
		ReceiveBuffer:   explicitBuffer(c, "socket.receive.buffer.bytes", c.Network.SocketReceiveBufferBytes),
		MaxFrameAuth:    explicitBuffer(c, "sasl.server.max.receive.size", c.Network.SASLMaxReceive),
		FailedAuthDelay: c.Network.FailedAuthDelay,
		AcceptBacklog:   c.Network.SocketListenBacklogSize,
		Sockets:         n.descriptors.connectionsOf(c, r.scope),
		Logger:          n.log.With("part", "server"),
		Budget:          r.memory,
		ReadFailed:      r.readFailed,
		Observe:         n.meters.requestObserver(r.scope),
	}
	if n.audit != nil {
		o.Login = n.auditLogin
		o.Revoked = n.auditRevocation
	}
	if r.scope == wire.Broker {
		o.ThrottleConnection = n.throttleConnection
	}
	for _, cl := range c.Network.Listeners {
		if cl.Controller != (r.scope == wire.Controller) {
			continue
		}
		listener := network.Listener{
			Name: cl.Name, Address: net.JoinHostPort(cl.Host, strconv.Itoa(cl.Port)), Protocol: cl.Protocol,
			Scope: r.scope, Handler: r.handler, Served: r.handler.Served(), Protected: cl.Name == c.Network.InterBrokerListenerName,
		}
		n.auth.Secure(&listener)
		if o.MaxFrameAuth == 0 {
			o.MaxFrameAuth = listenerauth.DefaultMaxMessage(listener.Mechanisms)
		}
		o.Listeners = append(o.Listeners, listener)
	}
	return network.Listen(o)
}

// limits are the limits of connections. An override for a host that is no address
// is for the addresses it had at the start.
func limits(c *config.Broker) network.Limits {
	l := network.Limits{
		MaxConnections: c.Network.MaxConnections, MaxConnectionsPerIP: c.Network.MaxConnectionsPerIP,
		CreationRate: c.Network.MaxConnectionCreationRate, PerIP: map[netip.Addr]int{},
		Listeners: map[string]network.ListenerLimits{},
	}
	for _, own := range c.Network.Listeners {
		l.Listeners[own.Name] = network.ListenerLimits{MaxConnections: own.MaxConnections, CreationRate: own.MaxConnectionCreationRate}
	}
	for host, most := range c.Network.MaxConnectionsPerIPOverrides {
		for _, ip := range addresses(host) {
			l.PerIP[ip] = most
		}
	}
	return l
}

// clientBudget is the memory for requests of clients.
func (n *shared) clientBudget(c *config.Broker) int64 {
	if q := c.Network.QueuedMaxRequestBytes; q > 0 {
		return q
	}
	if n.budget > 0 {
		return n.budget
	}
	return network.DefaultBudget()
}

// pool makes a budget that the metrics know.
func (n *shared) pool(name string, size int64) *budget.Budget {
	b := network.NewBudget(size)
	n.meters.pools = append(n.meters.pools, pool{name, b})
	return b
}

// explicitBuffer is a size if the operator chose one, or else zero: the defaults of the
// operating system and of package server are better than Kafka's.
func explicitBuffer(c *config.Broker, key string, value int) int {
	if !c.IsSet(key) || value < 0 {
		return 0
	}
	return value
}

// addresses are the addresses of a host, or none.
func addresses(host string) []netip.Addr {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{ip.Unmap()}
	}
	var out []netip.Addr
	found, err := net.LookupIP(host)
	if err != nil {
		return nil
	}
	for _, ip := range found {
		if a, ok := netip.AddrFromSlice(ip); ok {
			out = append(out, a.Unmap())
		}
	}
	return out
}

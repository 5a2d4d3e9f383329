package api

import (
	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/node/network"
	"barnabas/internal/protocol/kafka"
)

// address is where a client reaches a node.
type address struct {
	host string
	port int32
}

// endpoint is the address of a broker on the listener that the client uses, or
// false if the broker has no such listener. Where this node has nothing advertised
// for a listener on every address, clients are told the address at which they
// reached it: it works for them.
func (o *Options) endpoint(img *image.Image, b *image.Broker, c *network.Conn) (address, bool) {
	e, ok := b.Endpoint(c.Listener())
	if !ok {
		return address{}, false
	}
	if b.ID == o.NodeID && o.advertisesNothing(c.Listener()) {
		return address{host: ownHost(c, e.Host, immut.Len(img.Cluster.Brokers) == 1), port: int32(o.Ports(c.Listener()))}, true
	}
	return address{host: e.Host, port: int32(e.Port)}, true
}

// ownHost returns the host by which a node that advertises none names itself. A certificate and a
// Kerberos principal are for a name, so a client that checks one gets no IP address. The name that
// it used is safe only if there is no other broker to which that name could lead.
func ownHost(c *network.Conn, registered string, alone bool) string {
	name, checked := c.ServerName()
	switch {
	case !checked:
		return c.LocalAddr().Addr().Unmap().WithZone("").String()
	case name != "" && alone:
		return name
	}
	return registered
}

// advertisesNothing says whether the listener is bound to every address and
// advertised.listeners does not name it.
func (o *Options) advertisesNothing(listener string) bool {
	for _, l := range o.Config.Network.Advertised {
		if l.Name == listener {
			return l.Host == ""
		}
	}
	return false
}

// registered are the brokers that have the client's listener.
func (o *Options) registered(img *image.Image, c *network.Conn, visit func(*image.Broker, address)) {
	for _, b := range immut.All(img.Cluster.Brokers) {
		if at, ok := o.endpoint(img, b, c); ok {
			visit(b, at)
		}
	}
}

// alive are the brokers that a client can use: unfenced, with its listener. While the
// last one stops there is none, and then this one is named, which is the one that
// answers: librdkafka forgets all brokers that an answer leaves out, and if none remains
// it does not find them again for minutes after they are back.
func (o *Options) alive(img *image.Image, c *network.Conn, visit func(*image.Broker, address)) {
	none := true
	o.registered(img, c, func(b *image.Broker, at address) {
		if !o.fenced(b) {
			visit(b, at)
			none = false
		}
	})
	if own := img.Cluster.Broker(o.NodeID); none && own != nil {
		if at, ok := o.endpoint(img, own, c); ok {
			visit(own, at)
		}
	}
}

// leaderEndpoint is the address of a leader for the NodeEndpoints of an answer
// (KIP-951).
func (o *Options) leaderEndpoint(img *image.Image, id kafka.BrokerID, c *network.Conn) (b *image.Broker, at address, ok bool) {
	if b = img.Cluster.Broker(id); b == nil || b.Fenced {
		return nil, address{}, false
	}
	at, ok = o.endpoint(img, b, c)
	return b, at, ok
}

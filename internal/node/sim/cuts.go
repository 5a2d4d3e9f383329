package sim

import "time"

// Direction says which messages of a node a cut drops.
type Direction string

// The directions.
const (
	BothWays Direction = "both ways"
	Outbound Direction = "outbound"
	Inbound  Direction = "inbound"
)

// linksBetween returns the links between n and each of the others, in a direction as n sees it.
func linksBetween(n *node, others []*node, direction Direction) (links []link) {
	for _, other := range others {
		if direction != Inbound {
			links = append(links, link{from: n.id, to: other.id})
		}
		if direction != Outbound {
			links = append(links, link{from: other.id, to: n.id})
		}
	}
	return links
}

// cutOneSide cuts a broker off from one kind of node, or from all. Clients still reach it.
func (w *world) cutOneSide() {
	n := w.drawNodeToImpair()
	if !n.isBroker {
		return
	}
	cuts := []func(*node, Direction, time.Duration){w.cutFromControllers, w.cutFromNodes}
	if !w.Combined {
		cuts = append(cuts, w.cutFromBrokers)
	}
	cut := pick(w.random, cuts...)
	cut(n, pick(w.random, BothWays, BothWays, Outbound, Inbound), 2*time.Second+w.illness())
}

// cutFromControllers cuts n off from the nodes that have a controller. Combined nodes are cut off as brokers too.
func (w *world) cutFromControllers(n *node, direction Direction, d time.Duration) {
	w.note("cut from the controllers", n.id, direction)
	w.cutFor(d, linksBetween(n, w.nodesWhere(func(other *node) bool { return other.isController }), direction)...)
}

// cutFromBrokers cuts n off from the other brokers. It needs dedicated controllers.
func (w *world) cutFromBrokers(n *node, direction Direction, d time.Duration) {
	w.note("cut from the brokers", n.id, direction)
	w.cutFor(d, linksBetween(n, w.nodes[:w.Brokers], direction)...)
}

func (w *world) cutFromNodes(n *node, direction Direction, d time.Duration) {
	w.note("cut from the other nodes", n.id, direction)
	w.cutFor(d, linksBetween(n, w.nodes, direction)...)
}

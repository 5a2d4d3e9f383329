package graph

import "slices"

// followsUpdatesOfOneKey reports whether a table or a fold gets, for each key, only the updates of the same key
// of another table, in a way that adds no risk of its own. One task emits those updates, so they keep their order even
// through a repartition topic. If their values depend on an order, the operator that computes them has the risk.
//
// A processor never qualifies, because it can compare the records of different keys.
func (t *Topology) followsUpdatesOfOneKey(n *Node) bool {
	if !n.NeedsOrder || n.Kind == "process" || len(n.Parents) != 1 {
		return false
	}
	// A table keeps only the last update of a key, unless a filter makes an earlier one the last.
	onlyLastCounts := n.Kind == "table"
	for m := n.Parents[0]; m != nil; m = t.predecessor(m) {
		switch m.Kind {
		case "aggregate", "aggregate-windows":
			return true
		case "aggregate-table", "aggregate-sessions", "aggregate-sliding-windows", "join-tables":
			// These can reach the same result through different updates. A group that gains one row and loses another
			// has the sizes 2, 3, 2 or 2, 1, 2.
			return onlyLastCounts
		case "filter", "branch", "case":
			onlyLastCounts = false
		case "to-stream", "map-values", "peek", "filter-table", "map-table", "materialize", "suppress", "final", "source", "sink":
			// These keep the key and the last update.
		default:
			return false
		}
	}
	return false
}

// predecessor returns the only parent of a node, or the sink that writes the repartition topic of a source.
// It returns nil if there is neither.
func (t *Topology) predecessor(n *Node) *Node {
	if len(n.Parents) == 1 {
		return n.Parents[0]
	}
	all := allLinks(t)
	if i := slices.IndexFunc(all, func(l *link) bool { return l.source == n }); i >= 0 {
		return all[i].sink
	}
	return nil
}

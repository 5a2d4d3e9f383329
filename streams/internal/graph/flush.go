package graph

import "slices"

// passingKinds are the nodes that call no function of the application's, apart from serdes.
var passingKinds = []string{"sink", "to-stream", "merge", "table", "materialize", "final", "suppress"}

// flushesQuickly reports whether the updates that leave the caches of a sub-topology reach no step
// that the application has written.
func (s *Subtopology) flushesQuickly() bool {
	flushed := map[*Node]bool{} // whether the node can emit during a flush
	for _, n := range s.Nodes {
		parents := n.Parents
		if n.LooksUp {
			parents = parents[:1] // an update of the table gives no result
		}
		reached := slices.ContainsFunc(parents, func(p *Node) bool { return flushed[p] })
		if reached && !slices.Contains(passingKinds, n.Kind) {
			return false
		}
		caches := len(n.Stores) > 0 && !n.LooksUp && n.Kind != "process"
		flushed[n] = reached || caches
	}
	return true
}

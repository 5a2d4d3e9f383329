package graph

import (
	"slices"

	"barnabas/streams/internal/task"
)

// findFlushes notes, in each source, the caches whose updates its records could overtake on the way to a
// node with several parents.
func (s *Subtopology) findFlushes() {
	for _, n := range s.Nodes {
		atOnce := reachesWindow(n)
		if len(n.Parents) < 2 || (!atOnce && !n.LooksUp && n.Kind != "respond") {
			continue
		}
		// A row may overtake the cached records of a lookup's stream by as much as in live input.
		atOnce = atOnce && !n.LooksUp
		for i, cached := range n.Parents {
			others := slices.Delete(slices.Clone(n.Parents), i, i+1)
			for _, store := range storesBefore(cached) {
				switch {
				case !n.LooksUp || i == 0:
					addFlush(others, task.Flush{Store: store, AtOnce: atOnce})
				case !slices.Contains(n.Stores, store): // A lookup reads its own stores through their caches.
					addFlush(others, task.Flush{Store: store, Always: true})
				}
			}
		}
	}
}

// reachesWindow reports whether n or a node after it keeps records only for a time.
func reachesWindow(n *Node) bool {
	return slices.ContainsFunc(n.fed(), func(m *Node) bool { return slices.ContainsFunc(m.Stores, expires) })
}

// fed returns n and the nodes that its records flow into within its sub-topology.
func (n *Node) fed() []*Node {
	nodes := []*Node{n}
	for i := 0; i < len(nodes); i++ {
		for _, child := range nodes[i].children {
			if slices.Contains(child.feeders(), nodes[i]) {
				nodes = union(nodes, []*Node{child})
			}
		}
	}
	return nodes
}

// storesBefore returns the stores of n and of the nodes whose records flow into it.
func storesBefore(n *Node) (stores []*task.StoreSpec) {
	nodes := []*Node{n}
	for i := 0; i < len(nodes); i++ {
		nodes = union(nodes, nodes[i].feeders())
		if !nodes[i].LooksUp {
			stores = append(stores, nodes[i].Stores...)
		}
	}
	return stores
}

func addFlush(overtaking []*Node, flush task.Flush) {
	for _, parent := range overtaking {
		for _, n := range parent.Upstream() {
			if n.Source != nil && !flush.Store.Global && !slices.Contains(n.Source.Flushes, flush) {
				n.Source.Flushes = append(n.Source.Flushes, flush)
			}
		}
	}
}

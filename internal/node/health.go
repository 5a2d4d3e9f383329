package node

import "barnabas/internal/node/adminhttp"

// Health returns what /readyz reports, and whether a node that is not ready is still working:
// it waits for a leader of the metadata quorum, or has started and neither stops nor has failed.
func (n *Node) Health() (readiness adminhttp.Readiness, working bool) {
	readiness = n.readiness()
	switch readiness.State {
	case "failed", "stopping":
		return readiness, false
	case "starting":
		return readiness, !n.hasController()
	}
	return readiness, true
}

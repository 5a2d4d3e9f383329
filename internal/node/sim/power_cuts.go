package sim

import "time"

// cutAllPower cuts the power of all nodes at one instant. Most cuts let the load run for a while,
// and then follow an acknowledgement at once, because a later sync would hide that it came early.
// The others can hit the recovery from the last cut.
func (w *world) cutAllPower() {
	if w.random.IntN(4) > 0 && w.awaitAcknowledgement() {
		w.runFor(w.upTo(2 * time.Second))
		if w.awaitAcknowledgement() {
			w.note("power cut after an acknowledgement")
		}
	}
	w.note("power cut of all nodes")
	for _, n := range w.nodes {
		p := n.process
		if p == nil {
			w.cutPower(n) // a killed process has left unsynced bytes
			continue
		}
		n.unclean = n.isBroker
		n.lostBytes = n.isBroker
		p.onDeath = func() {
			w.cutPower(n)
			w.startLater(n)
		}
		p.exit()
	}
}

// awaitAcknowledgement runs the cluster until a producer with acks=all is served, and reports
// whether that has happened within ten seconds.
func (w *world) awaitAcknowledgement() bool {
	before := w.counts[batchAcknowledged]
	for end := w.elapsed + 10*time.Second; w.elapsed < end && w.counts[batchAcknowledged] == before; {
		w.runFor(100 * time.Microsecond)
	}
	return w.counts[batchAcknowledged] > before
}

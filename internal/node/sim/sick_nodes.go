package sim

import (
	"slices"
	"time"

	"barnabas/internal/protocol/kafka"
)

const (
	// burst is how long a slow node runs at a time.
	burst = 100 * time.Millisecond
	// briefPause is the longest pause of a node that counts as healthy.
	briefPause = 400 * time.Millisecond
)

// sickFaults are the faults that only the detectors of progress notice in time.
func (w *world) sickFaults() []func() {
	return []func(){
		w.slowDown, w.slowDown, w.stopProcess, w.stopProcess, w.dropPackets, w.hideFromController, w.hideFromController, w.hideFromLeader, w.stallDisk,
		w.cutOneSide, w.cutOneSide, w.cutOneSide,
	}
}

// illness is how long a node is sick. Some outlast a broker's session.
func (w *world) illness() time.Duration {
	return time.Second + w.upTo(pick(w.random, 2*time.Second, 6*time.Second, 12*time.Second))
}

// drawNodeToImpair picks a random node for a fault. It prefers the last member of an ISR, because wrongly
// taking that node for failed costs the most.
func (w *world) drawNodeToImpair() *node {
	if p := w.metadata.partition(w.random.IntN(w.Partitions)); len(p.ISR) == 1 && w.random.IntN(2) == 0 {
		return w.nodes[p.ISR[0]-1]
	}
	return w.victim()
}

// pauseFor stops the node's process for a while, and reports whether it has one.
func (n *node) pauseFor(d time.Duration) bool {
	p := n.process
	if p == nil || p.quorum == nil {
		return false
	}
	if p.frozenUntil < n.w.elapsed {
		p.frozenSince = n.w.elapsed
	}
	p.frozenUntil = max(p.frozenUntil, n.w.elapsed+d)
	if p.frozenUntil-p.frozenSince >= longFreeze {
		p.longFreezeEnd = p.frozenUntil
	}
	return true
}

// slowDown lets a node run only for a burst every few seconds.
func (w *world) slowDown() {
	w.slowDownFor(w.drawNodeToImpair(), time.Second+w.upTo(2*time.Second), 2*w.illness())
}

// slowDownFor lets a node run for a burst in each period, during d.
func (w *world) slowDownFor(n *node, period, d time.Duration) {
	end := w.elapsed + d
	w.note("slow node", n.id, period, end)
	var pause func()
	pause = func() {
		if w.faulty && w.elapsed < end && n.pauseFor(period-burst) {
			w.after(period, nil, pause)
		}
	}
	pause()
}

// stopProcess suspends a process, whose kernel still accepts connections.
func (w *world) stopProcess() {
	n := w.drawNodeToImpair()
	d := w.illness()
	if n.pauseFor(d) {
		w.note("suspended node", n.id, d)
	}
}

// dropPackets cuts a running node off from all nodes and clients. Nothing is refused.
func (w *world) dropPackets() {
	n := w.drawNodeToImpair()
	links := bothWays(n.id, clientID)
	for _, other := range w.nodes {
		links = append(links, bothWays(n.id, other.id)...)
	}
	w.note("unreachable node", n.id)
	w.cutFor(w.illness(), links...)
}

// hideFromController makes the active controller suspect a broker that still serves its clients and followers.
func (w *world) hideFromController() {
	n := w.drawNodeToImpair()
	w.note("hidden from the controller", n.id)
	w.cutFor(2*time.Second+w.illness(), bothWays(n.id, w.metadata.latestLeader.id)...)
}

// hideFromLeader makes a leader suspect one or two followers that the controller takes for healthy.
func (w *world) hideFromLeader() {
	p := w.metadata.partition(w.random.IntN(w.Partitions))
	followers := slices.DeleteFunc(slices.Clone(p.ISR), func(id kafka.BrokerID) bool { return id == p.Leader })
	if p.Leader == kafka.NoBroker || len(followers) == 0 {
		return
	}
	for range 1 + w.random.IntN(2) {
		id := pick(w.random, followers...)
		w.note("hidden from a leader", id, p.Leader)
		w.cutFor(w.illness(), link{from: id, to: p.Leader})
	}
}

// stallDisk lets a broker's disk hang for some seconds.
func (w *world) stallDisk() {
	p := w.drawNodeToImpair().process
	if p == nil || p.broker == nil || p.broker.hung {
		return
	}
	w.note("hung disk", p.id)
	p.broker.hung = true
	w.after(w.illness(), p, p.broker.resumeDisk)
}

// pauseBriefly stops a node for briefPause, unless it has had no time to run since its last pause.
func (w *world) pauseBriefly() {
	n := pick(w.random, w.nodes...)
	if w.elapsed >= n.process.frozenUntil+briefPause && n.pauseFor(briefPause) {
		w.note("brief pause", n.id)
	}
}

func bothWays(a, b kafka.BrokerID) []link { return []link{{from: a, to: b}, {from: b, to: a}} }

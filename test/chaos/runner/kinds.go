package runner

import (
	"slices"

	"barnabas/test/chaos/rig"
)

// effect is the worst that a fault does to a node. The fault budget is stated in effects.
type effect int

const (
	// The zero effect leaves all processes alive.
	_ effect = iota
	// stops ends a process, perhaps uncleanly, and loses no bytes.
	stops
	// losesUnsynced also loses the bytes that were not synced.
	losesUnsynced
	// losesSynced destroys bytes that were synced.
	losesSynced
)

// kind is one kind of fault.
type kind struct {
	name   string
	effect effect
	// allNodes says that the fault uses every node's process, and network that it uses none.
	allNodes, network bool
	// relays says that the fault needs Modes.Relays.
	relays bool
	// bucket says that the fault needs Modes.Tiered.
	bucket bool
	// manual says that the cluster may wait for an operator afterwards, if it says what to do.
	manual bool
	// lasting says that the fault stays for lastingTime, and has its round to itself.
	lasting bool
	// cards is how often the kind is in the deck from which faults are drawn. Without one it needs a script.
	cards int
	// prepare may be nil. It runs before the faults of the round, and the cluster is whole
	// before and after it.
	prepare func(*injection) error
	// inject begins the fault, and returns when it has healed it.
	inject func(*injection) error
}

func allKinds() []*kind {
	kinds := []*kind{
		{name: "isolate", network: true, cards: 2, inject: isolate},
		{name: "silent-node", network: true, cards: 2, inject: silence},
		{name: "split", network: true, cards: 2, inject: split},
		{name: "partial-cut", network: true, cards: 2, inject: cutPair},
		{name: "one-way-cut", network: true, cards: 3, inject: cutOneWay},
		{name: "client-cut", network: true, cards: 2, inject: cutClients},
		{name: "delay", network: true, cards: 2, inject: delay},
		{name: "loss", network: true, cards: 2, inject: lose},
		{name: "reset", network: true, cards: 2, inject: reset},
		{name: "refuse", network: true, cards: 2, inject: refuse},
		{name: "reject", network: true, cards: 3, inject: reject},
		{name: "relay-restart", network: true, relays: true, cards: 3, inject: restartRelay},
		{name: "relay-restart-all", network: true, relays: true, cards: 4, inject: restartAllRelays},
		{name: "last-leader-relay-restart", network: true, relays: true, cards: 2, inject: restartRelayOfLastLeader},
		{name: "bucket-hang", network: true, bucket: true, cards: 6, inject: disturbBucket(rig.HangRequest, rig.HangResponse)},
		{name: "bucket-refuse", network: true, bucket: true, cards: 6, inject: disturbBucket(rig.Unavailable, rig.Forbidden, rig.DropRequest)},
		{name: "bucket-cut", network: true, bucket: true, cards: 6, inject: disturbBucket(rig.CutResponse, rig.DropResponse)},
		{name: "freeze", cards: 2, inject: freeze},
		{name: "slow-node", cards: 2, inject: slowNode},
		{name: "slow-disk", cards: 2, inject: slowDisk},
		{name: "full-disk", effect: stops, cards: 2, inject: fillDisk},
		{name: "kill", effect: stops, cards: 2, inject: kill},
		{name: "kill-all", effect: stops, allNodes: true, cards: 1, inject: killAll},
		{name: "rolling-restart", effect: stops, allNodes: true, cards: 1, inject: restartInTurn},
		{name: "full-disk-election", effect: stops, allNodes: true, cards: 1, inject: fillAcrossElection},
		{name: "full-disk-restart", effect: stops, allNodes: true, cards: 1, inject: fillAcrossRestart},
		{name: "change-address", effect: stops, allNodes: true, cards: 1, inject: changeAddress},
		// A cancellation deletes replicas that may be in sync, so it counts as a stop.
		{name: "cancel-reassignment", effect: stops, cards: 2, inject: cancelReassignment},
		{name: "eio-call", effect: losesUnsynced, cards: 2, inject: failCall},
		{name: "eio-disk", effect: losesUnsynced, cards: 1, inject: failDisk},
		{name: "power-cut", effect: losesUnsynced, cards: 2, inject: cutPower},
		{name: "power-cut-all", effect: losesUnsynced, allNodes: true, cards: 6, inject: cutAllPower},
		{name: slowPowerCut, effect: losesUnsynced, allNodes: true, inject: cutAllPowerOnSlowDisks},
		{name: "wipe", effect: losesSynced, cards: 1, inject: wipe},
		{name: foreignPartition, effect: losesSynced, manual: true, prepare: chooseSiblings, inject: copySiblingOver},
		{name: "all-disks-full", lasting: true, effect: stops, allNodes: true, cards: 1, inject: fillAllDisksAcrossRestarts},
		{name: "all-disks-full-running", lasting: true, effect: stops, allNodes: true, inject: fillAllDisksWhileRunning},
		{name: "hung-disk", lasting: true, cards: 1, inject: hangDisk},
		{name: "hung-disk-kill", lasting: true, effect: stops, inject: hangDiskUntilKilled},
		{name: "long-absence", lasting: true, effect: stops, cards: 1, inject: stayAway},
		{name: clockJump, lasting: true, cards: 1, inject: jumpClock},
		{name: "swapped-addresses", lasting: true, effect: stops, allNodes: true, cards: 1, inject: swapAddresses},
		{name: "live-removal", lasting: true, effect: losesSynced, cards: 1, inject: removeOnOneNode},
		{name: "live-removal-all", lasting: true, effect: losesSynced, cards: 1, inject: removeOnAllNodes},
	}
	for _, f := range fileKinds() {
		kinds = append(kinds, &kind{name: "flip-" + f.name, effect: losesSynced, cards: 1, inject: f.flip})
	}
	for _, d := range destructions() {
		kinds = append(kinds,
			&kind{name: d.name, effect: losesSynced, manual: true, cards: 1, prepare: d.prepare, inject: d.inject},
			&kind{name: "last-leader-" + d.name, effect: losesSynced, allNodes: true, manual: true, cards: 1, prepare: d.prepareLastLeader, inject: d.injectLastLeader})
	}
	return kinds
}

// Kinds returns the names of all kinds of faults.
func Kinds() (names []string) {
	for _, k := range allKinds() {
		names = append(names, k.name)
	}
	return names
}

func kindNamed(name string) *kind {
	kinds := allKinds()
	if i := slices.IndexFunc(kinds, func(k *kind) bool { return k.name == name }); i >= 0 {
		return kinds[i]
	}
	return nil
}

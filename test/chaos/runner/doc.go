// Package runner runs a Barnabas cluster on the machines of package rig, injects faults
// while the clients of package workload use it, and reports what it tried and found.
// docs/design/fault-runner.md describes the budget and the checks.
//
// A run is a sequence of rounds. The faults of a round overlap, and each heals itself. A
// lasting fault has a round to itself, is checked while it lasts, and ends by an operator's remedy. The
// seed decides the rounds, but not the timing of processes, so a seed repeats the faults
// and not always their outcome.
//
//	run.go                  Run: the rounds, and what is checked after each
//	kinds.go                the table of faults
//	modes.go                replicas, log directories, timeouts and other modes of the cluster
//	schedule.go             rounds from a seed or a script, and the fault budget
//	faults_network.go       cuts, delay, loss and resets
//	faults_process.go       freezes, slow nodes, kills and restarts
//	faults_disk.go          power cuts; full, slow, failing and wiped disks
//	faults_damage.go        flipped bits, and whether they are repaired
//	epoch_file.go           which flipped bits of a leader epoch file the batches contradict
//	faults_space.go         a full disk across an election or a restart
//	faults_address.go       restarts of relays, and new addresses
//	faults_operator.go      replaced disks, removed files and restored backups
//	faults_last_leader.go   the same on the last leader of a partition
//	faults_reassignment.go  canceled reassignments
//	faults_bucket.go        MinIO, and the faults of the proxy before it
//	lasting.go              what the lasting faults share: their time, their topics, and reading
//	lasting_full.go         all disks full across restarts, and the ways to free space
//	lasting_hung.go         a disk whose writes hang
//	lasting_absence.go      a node that is away while compaction removes tombstones and markers
//	lasting_clock.go        a wall clock that jumps ahead
//	lasting_addresses.go    nodes on each other's addresses, with stale names
//	lasting_removal.go      segments removed under running nodes
//	power_cuts.go           repeated power cuts of all nodes, on slow disks
//	healthy.go              pauses, busy cores and delay, which must move no leader
//	losses.go               the nodes' reports of lost records: required, and never false
//	conflicts.go            partitions that wait because their logs conflict, and the remedy
//	tiered.go               the checks of tiered topics
//	remedies.go             the advice of doctor, and following it
//	unclean.go              the checks of the topic with unclean elections
//	elections.go            elections that can lose records, from the metadata log
//	metadata_log.go         reads the metadata log
//	replicas.go             replicas on disk
//	operations.go           reassignments and voter changes in the background
//	cluster.go              the nodes' configuration
//	node.go                 one server process and its disk
//	health.go               what writable and whole mean
//	load.go                 the clients, and the final audit
//	queue.go                the clients of the share group, and their audit
//	report.go               counts and findings
package runner

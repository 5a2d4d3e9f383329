// Package leaderrecovery compares the log of a leader that may lack committed records with the
// logs of the other replicas. It is pure: it builds the requests, reads the responses and names
// the replica that should lead. docs/design/failover.md has the reasons.
//
// A log is ahead if it continues the leader's. Where two logs diverge, the high watermarks decide,
// then which replica led last, and then the leader epoch of the last record (KIP-966).
// Two requests that every Kafka broker serves as a follower, with the replica id of Kafka's tools,
// provide the facts:
//
//   - ListOffsets returns the replica's log end offset.
//   - Fetch, from beyond the end and with the leader's last epoch, returns where that epoch ends in
//     the replica's log, its high watermark, and no records.
//
// An Examination then uses the same two kinds of request to look for a Conflict: Fetch for the
// epoch of the replica's last committed record, and ListOffsets by timestamp for two sample records.
//
// Invariants:
//
//  1. A successor has a later last epoch than the leader, or the same and more records. One
//     without records ends after every other log. So handovers end.
//  2. A partition that a response lacks, or has with an error, has no result. Silence never
//     counts as a shorter log.
package leaderrecovery

// Package logcompare compares the log of this replica with that of another. It is pure: it builds the
// requests, reads the responses, and names the replica that should lead. docs/design/failover.md has
// the reasons.
//
// # Terms
//
//   - Recovering leader: a leader that was elected although it may lack committed records (the state
//     RECOVERING of KIP-704). It serves nobody until it has compared its log with the other replicas.
//   - Serve: to accept the requests of clients and followers as the leader.
//   - Subject: a partition to compare, with this replica's log of it.
//   - Exchange: the sequence of requests to one other replica, for any number of subjects.
//   - Report: what an exchange has found out about the other replica's log of one subject.
//   - Common end: the offset up to which two logs agree, judging by their leader epochs. If both logs
//     have records after it, they diverge there. If only one has, that log continues the other.
//   - Last common batch: the batch just before the common end. It is the only one whose content is compared.
//   - Another history: a log with other records under the same offsets and leader epochs, such as a
//     directory that was copied from another partition or cluster. Epochs alone do not reveal it.
//   - Handover: a recovering leader asks the controller to elect another replica, its successor. The
//     successor is a recovering leader too, and compares again.
//   - Conflict: the logs do not show which replica can lead without a loss, so an operator must choose.
//     A contradiction is the conflict in which the last common batches differ.
//   - Missing batch: the last committed batch that the log directory has recorded for this log, if the
//     log lacked it when it was opened. If a serving leader lacks it too, its offsets are lost, and possibly
//     those of many batches before it.
//
// # Requests
//
// A recovering leader runs an Exchange with every live replica, and passes the reports to Log.Decide.
// A follower runs one with its leader, to detect another history and lost offsets.
//
// An Exchange uses requests that every Kafka broker serves, also as a follower:
//
//   - ListOffsets returns the replica's log end offset.
//   - Fetch from beyond the end, with a last fetched epoch, returns where that epoch ends in the
//     replica's log, its high watermark, and no records. It is repeated with earlier epochs until
//     both logs agree, as a follower's search for the divergence is (KIP-320).
//   - Fetch returns the last common batch.
//
// A follower whose leader may still be recovering first sends OffsetForLeaderEpoch, which such a leader refuses.
//
// # Invariants
//
//  1. A successor continues the leader's log, or has a later last epoch. A replica without records is a
//     successor only if no other report has a higher log end offset. So the leadership never goes round in
//     a circle, and handovers end.
//  2. Silence never counts as a shorter log: a partition that a response lacks, or has with an error, gets no
//     report. There are two exceptions. OFFSET_OUT_OF_RANGE for the end of an epoch is a valid response, which
//     says that the replica has neither that epoch nor a later one. And if only the last common batch is
//     absent or has an error, there is a report with BatchUnknown.
//  3. Without unclean elections, a leader serves only if no other log may have a committed record
//     that it lacks, or if an earlier unclean election has given that record up.
//
// # Files
//
//	log.go       Log and Report: what is known of the two logs
//	exchange.go  the steps that fill in the reports of one replica
//	request.go   their requests and responses
//	decide.go    what a recovering leader concludes from all reports
//	loss.go      which offsets, up to the end of a missing batch, the leader lacks too
package logcompare

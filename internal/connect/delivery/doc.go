// Package delivery decides what becomes of the records that a sink's target refuses. It implements
// connect.SinkTask.Deliver for one open sink, on the task's goroutine. The clock, the writes and the
// dead letters come from its caller.
//
// # Terms
//
//   - Target: the system to which a sink writes, as a connect.Target describes it.
//   - Attempt: one call of the target's Write.
//   - Refusal: an error of an attempt for which the records may be at fault, a connect.Refusal. The sink classifies
//     it, and the queue never infers the class. It is certain if the sink sets Certain: no state of the target could
//     explain it. It is by content if the sink sets ByContent: the target would accept other records. It looks like
//     an outage if the sink marks its cause with connect.Retry.
//   - Bad record: one that the queue gives up on. It fails the task, or it is skipped: reported, sent to the dead
//     letter queue if there is one, and never written.
//   - Pending record: one of which the queue keeps a copy, to write it later. It was refused, or it is untried.
//   - Untried record: a pending record with no refusal on its entry. It became pending without an attempt, behind a
//     pending or bad record with its key or behind a long run. It stays untried if a probe of it is refused, or a
//     write of several untried records.
//   - Required retries: those that a refused record must have had before it can be bad, normally Refusal.Retries.
//     They are a minimum: a record that still lacks a later write goes on being retried.
//   - Settled record: one that is written or skipped.
//   - Finished record: one that the sink need not pass to Deliver again, since it is settled, pending or ignored.
//   - Key: anything that two records share if they have to keep their order. A record can have several: its key in
//     Kafka, its key after the transforms, its key in the target, and its partition if the target is Ordered.
//   - Bad key: a key of a record that was skipped within the last minute, after a refusal that was not certain and
//     allowed retries. Each such skip starts the minute again, and a write of the key ends it. A record with a bad key
//     has one required retry if its refusal needs a later write, and none otherwise.
//   - Overtake: to be written while an earlier record is pending.
//   - Later write: a successful write for the topic of a record after that record was refused. It shows that the
//     target works, and so that the record is at fault.
//   - Unconfirmed write: one that would also have succeeded in a wrong target (connect.ErrUnconfirmed). Its records
//     are settled, but it does not count as a successful write.
//   - Run: the pending records of a topic that were refused in a row, with no later write yet. Its length, the
//     "refusals in a row", counts distinct records, and not their retries or probes. A run is long if it has more
//     records than a Limit above zero, and otherwise if it has more than 100.
//   - Probe: an attempt of one untried record behind a long run, to see whether the target accepts anything.
//   - Pass: one iteration over the pending records, in the order of arrival, that tries those that are due.
//   - Turn: the time for which the queue may start attempts before it lets the worker poll Kafka and commit.
//
// The topic of a record is the one after its transforms, unless a comment says Kafka topic.
//
// # Rules
//
// A refused batch is halved until the refused records are alone. If the refusal names a record, the batch is divided
// at that record instead. If it looks like an outage, the whole batch is normally retried in place first.
//
// A record whose refusal is certain is bad at once, except in a probe, whose refusal is discarded. If bad records are
// not skipped, any other refusal stops the task at that record. If they are skipped, the record becomes pending: it
// is written again on its own schedule, while later records go ahead. The comment on Queue lists these states.
//
// Both examples assume that bad records are skipped and that there is no limit, which is the default.
//
// Suppose that a row lacks its parent, that the sink sets ByContent, and that there is a dead letter queue. If the
// parent arrives, a retry succeeds. Otherwise the row is bad after its required retries, and the records that have
// waited behind its key get one attempt each. Without a dead letter queue, the row also needs a later write.
//
// Suppose that a table lacks a column, so that every row is refused, and not by content. There is no later write, so
// no row is bad. The rows wait and are retried as long as their run is not long. Once it is long, the oldest row has
// had its required retries and the probes have failed, the task fails (invariant 7).
//
// Invariants:
//
//  1. A record whose refusal is not certain is skipped only after its required retries. It also needs a later write,
//     from which the retries then count. There are two exceptions, in which no later write is needed: the limit is
//     zero; or there is no limit, the refusal is by content, and there is a dead letter queue or the record has a
//     bad key. Neither exception applies to a refusal that looks like an outage. Apart from all this, a
//     record that has had its required retries is skipped as soon as a later record with its key is written
//     (invariant 2), whatever its refusal, and even if that write is unconfirmed.
//  2. A record is never written after a later one with its key. The later record is tried only right after the
//     last retry of the earlier ones, and if it is written, the earlier ones are bad.
//  3. No record is pending, and so none overtakes another, unless bad records are skipped.
//  4. The offsets to commit pass no record that is pending. Unless the limit is zero, they also pass no unconfirmed
//     write until a write for its topic has succeeded.
//  5. Each write follows a confirmation that the task owns its partitions.
//  6. A repeated call writes no record that an earlier call has finished.
//  7. During a long run, new records of its topic become pending, and only probes try them. Suppose that the run
//     needs a later write, that no probe succeeds and that no other topic is written. The task then waits if the
//     refusal looks like an outage, and otherwise fails. A limit above zero allows no probes.
//  8. The end of a turn loses no progress, neither of a search nor of a pass through the pending records.
//  9. A record that is refused by content is retried until the task has read what its other topics had when the
//     record's retries ended. That wait ends early if the task's reading stands still or the queue is full.
//
// # The worker's calls
//
// The worker makes a new Queue for each assignment of partitions, and calls it in this order:
//
//   - Inherit, once for each partition that starts at its committed offset.
//   - IsSettledByEarlierOwner, for each polled record. If it is true, the worker does not pass the record to the sink.
//   - Put, with a function that calls the sink's Put, which calls Deliver. After an error, Progress says how far the
//     call has come. If the error is marked with connect.Retry, the worker repeats the call with the same records.
//   - TopicsToPause and NextRetry, before the next poll. The queue has no timer, so the worker calls Put at the time
//     that NextRetry returns, even if it has no new records.
//   - Committable, for all offsets that it commits.
//
// Pending records are kept only in memory. When any partition is revoked, the worker flushes the sink, commits and
// drops the whole Queue, without retrying or skipping them. The committed offsets do not pass them, so the next owner,
// which may be the same task, reads them from Kafka again and starts their retries from zero. The offset metadata
// tells it which later records are settled. If the partitions are lost or the worker crashes, there is no last
// commit, and the records that were settled since the previous one are delivered again too.
//
// # Files
//
//	queue.go         Queue and its states; calls of Put and Deliver
//	search.go        halving a refused batch
//	entry.go         a pending record, its keys and its retries
//	pending.go       adding and settling pending records, and the decision that one is bad
//	bad_keys.go      the keys whose next record needs no period of retries
//	retry.go         the pass that writes pending records again
//	runs.go          refusals in a row, and the probes behind a long run
//	other_topics.go  the wait for a parent row in another topic, and the topics to pause
//	offsets.go       the offsets that may be committed
//	metadata.go      the offset metadata that tells a successor which records are settled
package delivery

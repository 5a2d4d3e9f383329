// Package task runs the code of connectors for a worker: planning, source and sink tasks, and
// the offsets that the REST API shows and changes. It knows nothing of the worker group.
//
// A Task is one goroutine that makes attempts. Each attempt has new plugin instances and new
// clients and starts from the committed offsets, so no state of a connector survives a failure.
// A second goroutine reports a task that makes no progress. It changes only the trace and a metric.
//
// Invariants:
//
//  1. A source offset is committed only after every record that was added before its mark is
//     acknowledged or was dropped on purpose. With exactly-once both are in one transaction.
//  2. A sink offset is committed only after Flush has returned it, or the connector has passed it
//     to Commit. A dead letter is acknowledged before the sink sees any later record.
//  3. After a call of a Batch fails, all later ones fail, even if the source ignores the error.
//  4. A status, a log line or a validation result never holds a secret of the configuration.
//  5. A source that can read its records again begins no write after the worker's session has
//     expired. With exactly-once, the successor fences it instead.
//  6. A sink with uncommitted records gets a Put or a Flush only if its group has lately confirmed the task.
//  7. Each skipped, dropped or altered record is counted in a metric and in the task's status.
//  8. Unless the limit on refusals is 0, AddOrSkip reports a skipped record only when Kafka has a later one of its flow.
//  9. A metric never quotes a record, and a log line only with errors.log.include.messages.
//  10. Transactions that only the group's decision has turned on fail no task. It goes on without them, and its status says so.
//  11. A sink gets no record of a topic with a new id, or from beyond deleted records, before package recreation allows it.
//  12. An orderly stop interrupts no source between a record and its mark, unless the mark takes half of the time for the stop.
//  13. A connector with an owner uses a topic or a group only if the current rules let its owner. A missing right skips no record.
//
// Files:
//
//	runner.go          Runner and the worker's properties for tasks
//	connector.go       building, validating and planning a connector
//	references.go      resolving its references to config providers
//	schema_registry.go  the connection that converters inherit
//	owner_config.go    what the configuration of a connector with an owner may name
//	owner_rights.go    the owner's rights, and the text of a refusal
//	owner_checks.go    where a running task checks them, and waiting for a grant
//	secrets.go         hiding secrets in errors and logs
//	log_privacy.go     keeping the contents of records out of logs and metrics
//	clients.go         the properties of a connector's clients
//	interceptors.go    Confluent's monitoring interceptors, which are left out
//	token_urls.go      which OAuth token endpoints and assertion files a connector may name
//	task.go            Task: attempts, back-off, pausing and stopping
//	probe.go           the steps at which package connecttest can stop a task
//	progress.go        the decision whether a task is stalled, without I/O or a clock
//	watch.go           feeding that decision, and publishing it
//	plan_watch.go      connectors that keep failing to plan their tasks
//	attempt.go         what source and sink attempts share: transforms and retries
//	reporter.go        errors.tolerance, and what connectors report of their records
//	losses.go          the counts of such records in the status
//	notice.go          a connector's own text in the status
//	guarantee.go       whether delivery is exactly once, in the status
//	source.go          a source attempt: polls, marks and commits
//	source_guarantee.go  whether a source uses transactions
//	source_send.go     from a source's record to the producer
//	source_order.go    which sources number their records
//	source_topic.go    topic names that a transform has made from data
//	source_untyped.go  whether transforms may keep values that have no type
//	source_keys.go     keys whose bytes change with their schema
//	source_skips.go    deferring what a source learns of skipped records
//	source_retention.go  timestamps that retention would delete
//	source_lease.go    stopping a source whose worker has lost its session
//	source_stop.go     deferring a stop until the source has marked its records
//	source_offsets.go  where a source's offsets are stored
//	transaction_timeout.go  transactions that outlast their timeout
//	sink.go            a sink attempt: assignments, puts and commits
//	sink_open.go       opening and closing the sink for an assignment
//	sink_delivery.go   the sink's side of package delivery; confirming ownership
//	sink_merge.go      the sink's side of package foreignkey
//	sink_altered.go    rounding, and counting each altered record once
//	sink_tombstones.go  tombstones that only repeat a delete, and are no loss
//	changes.go         warnings about data that converters and transforms alter
//	sink_convert.go    from the consumer's records to a sink's
//	sink_recreated.go  topics that are deleted and created again under a sink
//	sink_restored.go   the origin of a topic that a restore has created
//	sink_positions.go  positions in a topic with a new id, and below the start of the log
//	sink_coverage.go   positions in partitions for which the group has no offset
//	sink_generations.go  numbering the topics that a sink has read under one name
//	history.go         what the worker stores about a connector besides its offsets
//	successor.go       a connector that is created with the name and the offsets of a deleted one
//	successor_defaults.go  defaults that its configuration spells out
//	successor_owner.go  who owns what a deleted connector has left
//	dead_letters.go    the dead letter queue
//	dead_letters_size.go  room for large dead letters
//	offsets_api.go     listing, altering and resetting offsets
//	metrics.go         metrics of tasks
package task

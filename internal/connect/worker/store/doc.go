// Package store keeps the configurations and statuses of a Connect group in its config and status
// topics. The records have Apache Kafka's formats, so a stopped group of Java workers can be taken
// over, and can take over again. The package does not know who the leader is.
//
// Invariants:
//
//  1. The configurations are a function of the records that were read. A write takes effect when
//     it is read back.
//  2. Task configurations take effect with their commit record, and only if all are present.
//  3. Tasks are Current only if their commit record follows the latest record of their connector.
//     A reader of the compacted topic and a reader of every record therefore agree on whether a
//     connector has to be planned again.
//  4. A record that cannot be decoded is logged, without its value, and skipped.
//  5. A worker's status of a job that it runs replaces late writes of earlier owners.
//
// Files:
//
//	log.go             Log: a topic, or memory for a standalone worker
//	config_records.go  the records of the config topic
//	decision.go        the record that says whether sources are exactly-once
//	owned.go           the form in which the properties of an owned connector are stored
//	snapshot.go        the configurations at one offset
//	configs.go         replay of the config topic
//	status_records.go  the records of the status topic
//	statuses.go        replay of the status topic, and writes in the background
package store

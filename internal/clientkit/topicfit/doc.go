// Package topicfit judges whether a record suits the topic that it is about to be written to: which partition its
// key belongs in, whether it is encoded like the topic's other records, and whether retention would delete it at once.
// Its errors state facts. The caller adds the option or the control that overrides them.
//
//	recent, _ := topicfit.ReadSample(ctx, conn.Engine, topic)
//	partition, err := topicfit.NewPlacement(recent, partitions).Partition(key, value)
//	mismatch := topicfit.ValueEncoding(recent).Compare(value, headers)
//	expires := topicfit.ReadConfig(ctx, admin, topic).Expires(timestamp, time.Now())
//
// Invariants:
//
//  1. What cannot be read is no evidence. A user who may only write gets Java's partitioner and no objection.
//  2. Sampling uses no group, and sends no Fetch for a user who may not read.
//
// Files:
//
//	sample.go     reading a few of the topic's recent records
//	keys.go       keys with their partitions
//	placement.go  the partition of a key
//	encoding.go   comparing keys and values with the recent ones
//	schemas.go    whether the topic has schemas, also by its subjects
//	config.go     retention, and the size limit
package topicfit

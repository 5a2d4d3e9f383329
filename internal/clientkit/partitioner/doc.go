// Package partitioner computes where the default partitioners of the common Kafka clients put a key. They
// disagree, so a record finds the earlier ones of its key only if it is placed by the same partitioner.
package partitioner

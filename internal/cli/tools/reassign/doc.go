// Package reassign implements the tools that work on replicas: reassign-partitions,
// leader-election and replica-verification.
package reassign

package connect

import (
	"context"
	"log/slog"

	"barnabas/client"
)

// Task is what the worker offers to every running task. Only the worker implements it, and
// later versions may add methods, as they may to SourceTask and SinkTask.
type Task interface {
	// Connector returns the name of the connector.
	Connector() string
	// ID returns the number of the task, from 0, and how many tasks the connector has.
	ID() (id, count int)
	Log() *slog.Logger
	// Reject reports a record that the connector cannot process. With errors.tolerance=all it
	// returns nil when the record is logged and, in a sink, written to the dead letter queue.
	// Otherwise it returns an error, which the connector must return. A source passes nil if
	// it could not make a record.
	Reject(ctx context.Context, record *Record, cause error) error
	// Gauge sets a metric of the task, which appears as kafka_connect_task_gauge with the
	// label name. It may be called from any goroutine. A task has at most 64 names.
	Gauge(name string, value float64)

	task()
}

// SourceTask is the Task of a source.
type SourceTask interface {
	Task
	// Committed returns the last durable mark of a source partition, or nil. A source resumes
	// from it, and may let its system discard what lies before it. It does no I/O and may be
	// called from any goroutine, also during Close. The result is read-only.
	Committed(partition Position) Position
	// CommittedPartitions returns all source partitions of the connector that have an offset.
	CommittedPartitions() []Position
	// ExactlyOnce reports whether records and marks are written in transactions.
	ExactlyOnce() bool
}

// SinkTask is the Task of a sink.
type SinkTask interface {
	Task
	// Partitions returns the assigned partitions, sorted.
	Partitions() []client.TopicPartition
	// TopicID returns the id of an assigned topic, which tells it from an earlier topic of
	// the same name. It is empty if the brokers have no topic ids.
	TopicID(topic string) string
	// Committed returns the consumer group's offsets of the assigned partitions as they were
	// when the sink was opened, with their metadata. The result is read-only.
	Committed() client.Offsets
	// Seek makes reading of a partition start at offset instead of the committed one. It may
	// be called only during OpenSink.
	Seek(partition client.TopicPartition, offset int64)
	// Commit commits offsets, with their metadata, before it returns. It fails if the group
	// has given the partitions to another task. The connector must return its error.
	Commit(ctx context.Context, offsets client.Offsets) error
	// RequestFlush makes the worker call Flush after the current Put.
	RequestFlush()
	// Closing reports that the current Flush is the last one.
	Closing() bool
}

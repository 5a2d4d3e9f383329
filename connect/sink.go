package connect

import (
	"context"
	"io"

	"barnabas/client"
)

// SinkConnector writes to another system.
type SinkConnector interface {
	Configurable
	// OpenSink starts a sink for one assignment of partitions, which is never empty. When the
	// assignment changes, the worker flushes and closes the sink and opens another, which
	// reads on from the committed offsets. The context ends after Close.
	OpenSink(ctx context.Context, task SinkTask) (Sink, error)
}

// Sink is a running sink task.
type Sink interface {
	// Put receives records in the order of their partitions, and none about once a second
	// while there are none. The sink may keep records, but not the slice.
	Put(ctx context.Context, records []Record) error
	// Flush is called each offset.flush.interval.ms, after SinkTask.RequestFlush, and before
	// an orderly Close. Read holds the next offset of each partition that has been read from,
	// beyond dropped records and transaction markers too. Flush returns the offsets before
	// which all records are durable in the target, and the worker commits them. A sink that
	// has written everything returns read.
	Flush(ctx context.Context, read client.Offsets) (durable client.Offsets, err error)
	// Close discards what is not durable yet.
	io.Closer
}

// OffsetAlterer is implemented by a sink connector that keeps offsets in its target.
type OffsetAlterer interface {
	// AlterOffsets is called while the connector is stopped, before the REST API changes the
	// offsets of its consumer group. An offset of -1 is deleted, and a nil map deletes all.
	AlterOffsets(ctx context.Context, connector string, offsets map[client.TopicPartition]int64) error
}

package connect

import (
	"context"
	"time"

	"barnabas/serde"
)

// Plugin makes a connector, transform, predicate or converter available to a worker.
type Plugin struct {
	// Name is the class name by which configurations select the plugin, such as
	// "org.apache.kafka.connect.file.FileStreamSinkConnector". The part after the last dot
	// selects it too, with or without a final "Connector" or "Converter", if no other plugin
	// has the same.
	Name string
	// Aliases are further class names.
	Aliases []string
	// Version is shown by the REST API. Empty means the version of the worker.
	Version string
	// New returns an instance that is not configured yet. It does no I/O.
	New func() Configurable
}

// Configurable is an instance of a plugin.
type Configurable interface {
	// Define declares the configuration keys and binds them to the instance's fields.
	Define(*Keys)
}

// Planner is implemented by a connector that divides its work among tasks. Without it a
// source has one task, and a sink has tasks.max.
type Planner interface {
	// Plan runs on one worker of the group, when the connector starts and after each
	// Plan.Refresh. The tasks restart if the result changes. An error that is not Fatal is
	// retried with back-off.
	Plan(ctx context.Context, maxTasks int) (Plan, error)
}

// Plan is the division of a connector's work.
type Plan struct {
	// Tasks holds, for each task, the properties that are added to the connector's own. They
	// are stored in the config topic, so they must not contain secrets.
	Tasks []map[string]string
	// Refresh is the time after which to plan again; zero means never.
	Refresh time.Duration
}

// Transform changes single records.
type Transform interface {
	Configurable
	// Apply assigns to the fields of the record, or returns false to drop it. It replaces
	// Record.Headers instead of changing its elements.
	Apply(ctx context.Context, record *Record) (keep bool, err error)
}

// Predicate selects the records that a transform applies to.
type Predicate interface {
	Configurable
	Test(record *Record) bool
}

// Converter converts keys or values to and from the bytes in Kafka. An error that wraps
// serde.ErrUnavailable is not the fault of the record, which is therefore never skipped. A
// converter that implements io.Closer is closed with its task, as is a transform.
type Converter interface {
	Configurable
	// Append appends the encoding of v to dst, which is never nil. It returns nil for a null
	// key or a tombstone.
	Append(at *serde.Site, dst []byte, v Value) ([]byte, error)
	// Decode returns the value that b encodes; b is nil for a null key or a tombstone. The
	// value may refer to b.
	Decode(at *serde.Site, b []byte) (Value, error)
}

// HeaderConverter converts the values of headers, by the same rules as Converter.
type HeaderConverter interface {
	Configurable
	AppendHeader(dst []byte, topic, key string, v Value) ([]byte, error)
	DecodeHeader(topic, key string, b []byte) (Value, error)
}

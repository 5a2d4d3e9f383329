package herder

import (
	"context"
	"time"
)

// Runner runs the code of connectors. A config is that of a connector, with references to config
// providers not expanded.
type Runner interface {
	// Open is called once, when the offset topic exists. The herder does not close the runner.
	Open(ctx context.Context) error
	// Describe returns the type ("source", "sink" or "unknown") and the version of a connector.
	Describe(config map[string]string) (kind, version string)
	// Validate returns the error for the user if a configuration must not be stored.
	Validate(config map[string]string) error
	// Plan returns the task configurations. It is called again after refresh if that is positive,
	// and with back-off after an error that IsFatal does not accept.
	Plan(ctx context.Context, config map[string]string) (tasks []map[string]string, refresh time.Duration, err error)
	IsFatal(err error) bool
	Start(TaskSpec) Task
	// FenceTasks fences the transactional producers of tasks 0 to count-1.
	FenceTasks(ctx context.Context, config map[string]string, count int) error

	Offsets(ctx context.Context, config map[string]string) ([]Offset, error)
	AlterOffsets(ctx context.Context, config map[string]string, offsets []Offset) (message string, err error)
	ResetOffsets(ctx context.Context, config map[string]string) (message string, err error)

	// NoteDeleted remembers the target of a deleted connector until CheckSuccessor passes, or ForgetDeleted is called.
	NoteDeleted(ctx context.Context, config map[string]string) error
	// CheckSuccessor returns an error with the status 400 if a new connector must not take over that one's offsets.
	CheckSuccessor(ctx context.Context, config map[string]string) error
	ForgetDeleted(ctx context.Context, name string) error

	// LastOwner returns who owns the offsets and the history under a name. The administrators are "".
	LastOwner(ctx context.Context, name string) (string, error)
	SetLastOwner(ctx context.Context, name, owner string) error
	// IsNameUsed reports whether the name of a new connector has a source's offsets or a sink's group.
	IsNameUsed(ctx context.Context, config map[string]string) (bool, error)
	ForgetHistory(ctx context.Context, name string) error
}

// Task is a started task.
type Task interface {
	SetPaused(paused bool)
	// Stop blocks for task.shutdown.graceful.timeout.ms at most.
	Stop()
}

// TaskSpec describes a task to start.
type TaskSpec struct {
	Connector string
	ID, Count int
	// Config is the connector's configuration overlaid with the task's.
	Config map[string]string
	Paused bool
	// Report and UsesTopic do not block, and do nothing once Stop has returned.
	Report    func(state State, trace, delivery string)
	UsesTopic func(topic string)
	// Fence returns when the producers of earlier generations of tasks are fenced. Current fails
	// if a later generation exists. Both are nil without exactly-once support.
	Fence, Current func(context.Context) error
	// Lease returns a function that holds while the worker's present session lasts. It is nil without a group.
	Lease func() (held func() bool)
}

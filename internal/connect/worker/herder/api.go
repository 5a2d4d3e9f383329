package herder

import (
	"context"
	"net/http"
)

// Herder is a worker as its REST API sees it. Its methods are safe for concurrent use.
//
// A method waits for the worker to start, and for a rebalance if it must, until its context ends.
// It fails with a *Redirect if another worker has to serve the request, and with an *httpd.Error
// that holds Apache Kafka's status and message if the request is refused or timed out.
// Configurations are returned as stored, so the caller masks secrets. It must not modify them.
type Herder interface {
	// Run runs the worker until ctx ends, then stops its tasks, leaves the group and returns nil.
	// It returns an error if the worker cannot continue. It is called once.
	Run(ctx context.Context) error
	// Ready is closed when the worker has received its first assignment.
	Ready() <-chan struct{}
	// Health returns nil, ErrStarting, or the reason why the worker cannot do its work now.
	Health() error
	// ClusterID returns the id of the Kafka cluster. It is empty until the cluster has responded.
	ClusterID() string
	// Local returns what runs on this worker. It does not wait for Kafka or for a rebalance.
	Local() Local

	// As returns the worker as a user who is no administrator sees it: only that user's connectors exist, and
	// those that it creates are its own. The name must not be empty. The Herder of New is that of the administrators.
	As(user string) Herder
	// WithOwner returns a copy of a configuration with the keys of the owner that Put would give it.
	WithOwner(ctx context.Context, config map[string]string) (map[string]string, error)

	// Connectors returns the names of the connectors, sorted.
	Connectors(ctx context.Context) ([]string, error)
	Connector(ctx context.Context, name string) (ConnectorInfo, error)
	Tasks(ctx context.Context, name string) ([]TaskInfo, error)
	Status(ctx context.Context, name string) (ConnectorStatus, error)
	TaskStatus(ctx context.Context, id TaskID) (TaskStatus, error)

	// Create validates and adds a connector. An empty initial state means Running. The caller of
	// Create and Put checks the name and sets the key "name".
	Create(ctx context.Context, name string, config map[string]string, initial State) (ConnectorInfo, error)
	// Put validates a configuration and creates or replaces the connector.
	Put(ctx context.Context, name string, config map[string]string) (info ConnectorInfo, created bool, err error)
	// Patch changes some keys of a configuration. A nil value removes its key.
	Patch(ctx context.Context, name string, patch map[string]*string) (ConnectorInfo, error)
	Delete(ctx context.Context, name string) error
	// SetState resumes (Running), pauses (Paused) or stops (Stopped) a connector.
	SetState(ctx context.Context, name string, target State) error

	// RestartConnector restarts the connector without its tasks, on the worker that runs it.
	RestartConnector(ctx context.Context, name string) error
	// Restart asks all workers to restart instances, and returns the status with those instances
	// marked Restarting (KIP-745).
	Restart(ctx context.Context, name string, options RestartOptions) (ConnectorStatus, error)
	RestartTask(ctx context.Context, id TaskID) error

	Offsets(ctx context.Context, name string) ([]Offset, error)
	// AlterOffsets and ResetOffsets need a stopped connector. They return a message for the user.
	AlterOffsets(ctx context.Context, name string, offsets []Offset) (string, error)
	ResetOffsets(ctx context.Context, name string) (string, error)

	// ActiveTopics returns the topics that a connector has used, sorted (KIP-558).
	ActiveTopics(ctx context.Context, name string) ([]string, error)
	ResetActiveTopics(ctx context.Context, name string) error

	// SetClusterLogLevel has Config.SetLogLevel called on every running worker, including this one.
	SetClusterLogLevel(ctx context.Context, logger, level string) error

	// PutTaskConfigs serves POST /connectors/{name}/tasks and FenceZombies serves
	// PUT /connectors/{name}/fence. Only workers call them. Neither returns a *Redirect.
	PutTaskConfigs(ctx context.Context, name string, request SignedRequest) error
	FenceZombies(ctx context.Context, name string, request SignedRequest) error
}

// SignedRequest is a request of another worker, as it arrived.
type SignedRequest struct {
	Header http.Header
	Body   []byte
}

// State is the state of a connector or a task.
type State string

// The states. Only a connector can be Stopped.
const (
	Unassigned State = "UNASSIGNED"
	Running    State = "RUNNING"
	Paused     State = "PAUSED"
	Stopped    State = "STOPPED"
	Failed     State = "FAILED"
	Restarting State = "RESTARTING"
)

// TaskID names a task.
type TaskID struct {
	Connector string `json:"connector"`
	Task      int    `json:"task"`
}

// ConnectorInfo describes a connector.
type ConnectorInfo struct {
	Name   string            `json:"name"`
	Config map[string]string `json:"config"`
	Tasks  []TaskID          `json:"tasks"`
	Type   string            `json:"type"` // "source", "sink" or "unknown"
}

// TaskInfo describes a task.
type TaskInfo struct {
	ID     TaskID            `json:"id"`
	Config map[string]string `json:"config"`
}

// InstanceStatus is the status of a connector without its tasks, or of one task.
type InstanceStatus struct {
	State    State  `json:"state"`
	Trace    string `json:"trace,omitempty"`
	WorkerID string `json:"worker_id"`
	Version  string `json:"version"`
	// Delivery is a task's guarantee: "exactly once", or "at least once" with an optional reason after a colon.
	Delivery string `json:"delivery,omitempty"`
}

// TaskStatus is the status of a task.
type TaskStatus struct {
	ID int `json:"id"`
	InstanceStatus
}

// ConnectorStatus is the status of a connector and its tasks.
type ConnectorStatus struct {
	Name      string         `json:"name"`
	Connector InstanceStatus `json:"connector"`
	Tasks     []TaskStatus   `json:"tasks"`
	Type      string         `json:"type"`
}

// RestartOptions selects the instances to restart.
type RestartOptions struct {
	IncludeTasks, OnlyFailed bool
}

// Offset is the position of a connector in one source partition or topic partition.
type Offset struct {
	Partition map[string]any `json:"partition"`
	Offset    map[string]any `json:"offset"`
}

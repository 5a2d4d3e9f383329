package store

import (
	"errors"
	"slices"
	"strings"

	"barnabas/internal/base/ptr"
	"barnabas/internal/connect/worker/assign"
)

// The keys of the status topic.
const (
	connectorStatusPrefix = "status-connector-"
	taskStatusPrefix      = "status-task-"
	topicStatusPrefix     = "status-topic-"
	topicStatusSeparator  = ":connector-"
)

const (
	// maxTraceBytes keeps a status record far below the size that a broker accepts.
	maxTraceBytes = 64 << 10
	maxLoggedKey  = 256
)

// Unassigned is the state of a job that no worker runs.
const Unassigned = "UNASSIGNED"

// Status is the status of a connector or task.
type Status struct {
	State    string
	Trace    string
	WorkerID string
	// Generation is that of the group when the status was written.
	Generation int32
	Version    string
	// Delivery is a task's guarantee. Apache Kafka's worker ignores it.
	Delivery string
	// Owner is that of the connector which has reported the status.
	Owner string
}

type statusValue struct {
	State      string  `json:"state"`
	Trace      *string `json:"trace"`
	WorkerID   string  `json:"worker_id"`
	Generation int32   `json:"generation"`
	Version    string  `json:"version"`
	Delivery   string  `json:"delivery,omitempty"`
	Owner      string  `json:"owner,omitempty"`
}

type topicValue struct {
	Topic topicUse `json:"topic"`
}

type topicUse struct {
	Name         string `json:"name"`
	Connector    string `json:"connector"`
	Task         int    `json:"task"`
	DiscoveredMs int64  `json:"discoverTimestamp"`
	Owner        string `json:"owner,omitempty"`
}

func statusKey(job assign.Job) string {
	if job.IsTask() {
		return taskStatusPrefix + job.String()
	}
	return connectorStatusPrefix + job.Connector
}

func topicKey(connector, topic string) string {
	return topicStatusPrefix + topic + topicStatusSeparator + connector
}

func parseStatusKey(key string) (assign.Job, error) {
	if name, found := strings.CutPrefix(key, connectorStatusPrefix); found {
		return assign.Connector(name), nil
	}
	if id, found := strings.CutPrefix(key, taskStatusPrefix); found {
		return parseTask(id)
	}
	return assign.Job{}, errors.New("the key is of no known kind")
}

func (s Status) record(job assign.Job) Record {
	value := statusValue{State: s.State, WorkerID: s.WorkerID, Generation: s.Generation, Version: s.Version, Delivery: s.Delivery, Owner: s.Owner}
	if s.Trace != "" {
		value.Trace = &s.Trace
	}
	return jsonRecord(statusKey(job), value)
}

func decodeStatus(data []byte) (Status, error) {
	value, err := decode[statusValue](data)
	if err != nil {
		return Status{}, err
	}
	if !slices.Contains([]string{Unassigned, "RUNNING", "PAUSED", "FAILED", "RESTARTING", "STOPPED"}, value.State) {
		return Status{}, errors.New("the state is unknown")
	}
	status := Status{State: value.State, WorkerID: value.WorkerID, Generation: value.Generation, Version: value.Version, Delivery: value.Delivery, Owner: value.Owner}
	status.Trace = ptr.Value(value.Trace)
	return status, nil
}

// shorten cuts text to at most limit bytes of valid UTF-8.
func shorten(text string, limit int) string {
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}

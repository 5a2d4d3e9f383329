package store

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/assign"
)

// The keys of the config topic. All but sessionKeyKey and decisionKey are followed by a name.
const (
	connectorPrefix = "connector-"
	taskPrefix      = "task-"
	commitPrefix    = "commit-"
	targetPrefix    = "target-state-"
	fencingPrefix   = "tasks-fencing-"
	restartPrefix   = "restart-connector-"
	loggerPrefix    = "logger-cluster-"
	sessionKeyKey   = "session-key"
	decisionKey     = "barnabas-exactly-once"
)

// plannerHeader marks the commit records of Barnabas. Task configurations are private to the
// implementation of a connector, so those of a Java worker cannot be run. Java ignores headers.
const plannerHeader = "barnabas.planner"

// MaxTasks bounds the tasks of one connector.
const MaxTasks = 1 << 16

type propertiesValue struct {
	Properties map[string]string `json:"properties"`
	Owned      *ownedValue       `json:"barnabas.owned,omitempty"`
}

type commitValue struct {
	Tasks *int `json:"tasks"`
}

type fencingValue struct {
	Count *int `json:"task-count"`
}

type targetValue struct {
	State Target `json:"state"`
	V2    Target `json:"state.v2"`
}

type restartValue struct {
	IncludeTasks bool `json:"include-tasks"`
	OnlyFailed   bool `json:"only-failed"`
}

type loggerValue struct {
	Level string `json:"level"`
}

type sessionKeyValue struct {
	Key       []byte `json:"key"`
	Algorithm string `json:"algorithm"`
	CreatedMs int64  `json:"creation-timestamp"`
}

func jsonRecord(key string, value any) Record {
	data, err := json.Marshal(value)
	if err != nil {
		panic("BUG: " + err.Error())
	}
	return Record{Key: key, Value: data}
}

// decode does not return the error of the JSON decoder, which can quote a secret.
func decode[V any](data []byte) (value V, err error) {
	if json.Unmarshal(data, &value) != nil {
		err = errors.New("the value is not the JSON object that its key requires")
	}
	return value, err
}

// decodeProperties leaves out keys whose value is null, which Java reads as not set.
func decodeProperties(data []byte) (map[string]string, error) {
	value, err := decode[struct{ Properties map[string]*string }](data)
	if err != nil || value.Properties == nil {
		return nil, errors.New("the value has no object of strings named properties")
	}
	if owned := decodeOwned(data); owned != nil {
		return owned, nil
	}
	properties := make(map[string]string, len(value.Properties))
	for key, text := range value.Properties {
		if text != nil {
			properties[key] = *text
		}
	}
	return properties, nil
}

func checkCount(count *int) (int, error) {
	if count == nil || *count < 0 || *count > MaxTasks {
		return 0, fmt.Errorf("the value has no number of tasks from 0 to %d", MaxTasks)
	}
	return *count, nil
}

// parseTask reads a task id such as "orders-0".
func parseTask(id string) (assign.Job, error) {
	i := strings.LastIndexByte(id, '-')
	task, err := strconv.ParseUint(id[i+1:], 10, 31)
	if i < 0 || err != nil {
		return assign.Job{}, errors.New("the key does not end in a task number")
	}
	return assign.Job{Connector: id[:i], Task: int(task)}, nil
}

func propertiesRecord(key string, properties map[string]string) Record {
	if properties == nil {
		properties = map[string]string{}
	}
	if confine.OwnerOf(properties) != "" {
		return jsonRecord(key, ownedProperties(properties))
	}
	return jsonRecord(key, propertiesValue{Properties: properties})
}

// ConnectorRecord sets the configuration of a connector.
func ConnectorRecord(name string, config map[string]string) Record {
	return propertiesRecord(connectorPrefix+name, config)
}

// DeleteRecords remove a connector.
func DeleteRecords(name string) []Record {
	return []Record{{Key: connectorPrefix + name}, {Key: targetPrefix + name}}
}

// TaskRecords replace the tasks of a connector.
func TaskRecords(name string, tasks []map[string]string) (records []Record) {
	for i, config := range tasks {
		records = append(records, propertiesRecord(taskPrefix+assign.Job{Connector: name, Task: i}.String(), config))
	}
	commit := jsonRecord(commitPrefix+name, commitValue{new(len(tasks))})
	commit.Headers = []client.Header{{Key: plannerHeader, Value: []byte("1")}}
	return append(records, commit)
}

// TargetRecord sets the target state. Workers older than Kafka 3.5 read Stopped as Paused.
func TargetRecord(name string, target Target) Record {
	value := targetValue{State: target, V2: target}
	if target == Stopped {
		value.State = Paused
	}
	return jsonRecord(targetPrefix+name, value)
}

// FencingRecord states that the producers of earlier tasks are fenced, and that count tasks may
// now have producers (KIP-618).
func FencingRecord(name string, count int) Record {
	return jsonRecord(fencingPrefix+name, fencingValue{&count})
}

// Restart asks the running workers to restart a connector or its tasks (KIP-745).
type Restart struct {
	Connector                string
	IncludeTasks, OnlyFailed bool
}

// Record returns the record of the request.
func (r Restart) Record() Record {
	return jsonRecord(restartPrefix+r.Connector, restartValue{IncludeTasks: r.IncludeTasks, OnlyFailed: r.OnlyFailed})
}

// LogLevel asks the running workers to set the level of a logger (KIP-976).
type LogLevel struct{ Logger, Level string }

// Record returns the record of the request.
func (l LogLevel) Record() Record { return jsonRecord(loggerPrefix+l.Logger, loggerValue{l.Level}) }

// SessionKey signs the requests between workers (KIP-507).
type SessionKey struct {
	Key       []byte
	Algorithm string
	Created   time.Time
}

// Record returns the record of the key.
func (k SessionKey) Record() Record {
	return jsonRecord(sessionKeyKey, sessionKeyValue{Key: k.Key, Algorithm: k.Algorithm, CreatedMs: k.Created.UnixMilli()})
}

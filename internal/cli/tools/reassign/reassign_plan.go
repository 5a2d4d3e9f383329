package reassign

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"barnabas/internal/base/java"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// anyLogDir, in a plan, leaves the choice of the log directory to the broker.
const anyLogDir = "any"

// assignment maps partitions to their replicas, the preferred leader first.
type assignment map[kafka.TopicPartition][]int32

// topics returns the topics, sorted.
func (a assignment) topics() []string {
	var names []string
	for tp := range a {
		names = append(names, tp.Topic)
	}
	return tool.SortedSet(names)
}

// brokers returns the brokers that hold a replica, sorted.
func (a assignment) brokers() []int32 {
	return tool.SortedSet(slices.Concat(slices.Collect(maps.Values(a))...))
}

// replicaID names the replica of a partition on one broker.
type replicaID struct {
	partition kafka.TopicPartition
	broker    int32
}

func (r replicaID) String() string { return fmt.Sprintf("%s-%d", r.partition, r.broker) }

// sortedReplicas orders replicas by broker and then by partition.
func sortedReplicas[V any](m map[replicaID]V) []replicaID {
	return sorting.KeysFunc(m, func(a, b replicaID) int {
		return cmp.Or(cmp.Compare(a.broker, b.broker), a.partition.Compare(b.partition))
	})
}

// reassignmentPlan is the content of --reassignment-json-file.
type reassignmentPlan struct {
	order   []kafka.TopicPartition // as in the file, with duplicates
	target  assignment
	logDirs map[replicaID]string // only replicas that name a directory
}

func parseReassignmentPlan(data []byte) (*reassignmentPlan, error) {
	// Pointers tell a missing or null value from 0, which is a valid partition and broker.
	var file struct {
		Version    *int `json:"version"`
		Partitions []struct {
			Topic     *string  `json:"topic"`
			Partition *int32   `json:"partition"`
			Replicas  []*int32 `json:"replicas"`
			LogDirs   []string `json:"log_dirs"`
		} `json:"partitions"`
	}
	if err := tool.DecodeJSONFile(data, &file); err != nil {
		return nil, err
	}
	if err := tool.CheckFileVersion(file.Version); err != nil {
		return nil, err
	}
	if file.Partitions == nil {
		return nil, tool.AdminOperationError(`Partition reassignment data is missing "partitions" field`)
	}
	plan := &reassignmentPlan{target: assignment{}, logDirs: map[replicaID]string{}}
	for i, p := range file.Partitions {
		if p.Topic == nil || p.Partition == nil || p.Replicas == nil || slices.Contains(p.Replicas, nil) {
			return nil, tool.AdminOperationError("Entry %d of partitions needs the fields topic, partition and replicas, without null", i+1)
		}
		tp := kafka.TopicPartition{Topic: *p.Topic, Partition: *p.Partition}
		replicas := make([]int32, len(p.Replicas))
		for j, id := range p.Replicas {
			replicas[j] = *id
		}
		if p.LogDirs != nil && len(p.LogDirs) != len(replicas) {
			return nil, tool.AdminCommandError("Size of replicas list [%s] is different from size of log dirs list [%s] for partition %s",
				tool.JoinAll(replicas, ", "), strings.Join(p.LogDirs, ", "), tp)
		}
		for j, dir := range p.LogDirs {
			// The broker checks the path, but only after the reassignment has started.
			if dir != anyLogDir && !strings.ContainsAny(dir, `/\`) {
				return nil, tool.AdminOperationError(`%q in log_dirs of partition %s must be an absolute path or "any"`, dir, tp)
			}
			if dir != anyLogDir {
				plan.logDirs[replicaID{partition: tp, broker: replicas[j]}] = dir
			}
		}
		plan.order = append(plan.order, tp)
		plan.target[tp] = replicas
	}
	return plan, nil
}

// checkExecutable applies the checks that only --execute makes.
func (p *reassignmentPlan) checkExecutable() error {
	if len(p.order) == 0 {
		return tool.AdminCommandError("Partition reassignment list cannot be empty")
	}
	var repeated []string
	for _, tp := range p.order {
		if len(p.target[tp]) == 0 {
			return tool.AdminCommandError("Partition replica list cannot be empty")
		}
		if ids := tool.Duplicates(p.target[tp]); len(ids) > 0 {
			repeated = append(repeated, fmt.Sprintf("%s contains multiple entries for %s", tp, tool.JoinIDs(tool.SortedSet(ids))))
		}
	}
	if twice := tool.Duplicates(p.order); len(twice) > 0 {
		return tool.AdminCommandError("Partition reassignment contains duplicate topic partitions: %s", tool.JoinAll(tool.AsInHashMap(twice, tool.PartitionHash, tool.SmallestTable), ","))
	}
	if len(repeated) > 0 {
		return tool.AdminCommandError("Partition replica lists may not contain duplicate entries: %s", strings.Join(repeated, ". "))
	}
	return nil
}

// formatPlan returns a plan as one line of JSON. Replicas without an entry in logDirs may
// be in any directory.
func formatPlan(a assignment, logDirs map[replicaID]string) (string, error) {
	type entry struct {
		tool.TopicPartition
		Replicas []int32  `json:"replicas"`
		LogDirs  []string `json:"log_dirs"`
	}
	file := struct {
		Version    int     `json:"version"`
		Partitions []entry `json:"partitions"`
	}{1, []entry{}}
	for _, tp := range sortedPartitions(a) {
		e := entry{Topic: tp.Topic, Partition: tp.Partition, Replicas: a[tp]}
		for _, id := range a[tp] {
			e.LogDirs = append(e.LogDirs, cmp.Or(logDirs[replicaID{partition: tp, broker: id}], anyLogDir))
		}
		file.Partitions = append(file.Partitions, e)
	}
	text, err := json.Marshal(file)
	return string(text), err
}

// parseTopicsToMove reads --topics-to-move-json-file.
func parseTopicsToMove(data []byte) ([]string, error) {
	var file struct {
		Version *int `json:"version"`
		Topics  []struct {
			Topic *string `json:"topic"`
		} `json:"topics"`
	}
	if err := tool.DecodeJSONFile(data, &file); err != nil {
		return nil, err
	}
	if err := tool.CheckFileVersion(file.Version); err != nil {
		return nil, err
	}
	if file.Topics == nil {
		return nil, tool.AdminOperationError(`The list of topics to reassign is missing "topics" field`)
	}
	var names []string
	for i, t := range file.Topics {
		if t.Topic == nil {
			return nil, tool.AdminOperationError("Entry %d of topics needs the field topic", i+1)
		}
		names = append(names, *t.Topic)
	}
	if twice := tool.Duplicates(names); len(twice) > 0 {
		return nil, tool.AdminCommandError("List of topics to reassign contains duplicate entries: [%s]", strings.Join(tool.AsInHashMap(twice, java.StringHash, tool.SmallestTable), ", "))
	}
	return names, nil
}

package topics

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/clientkit/doctor"
	"barnabas/internal/services/console/backend"
)

// replicationTimeout keeps a lost quorum from delaying a page for long.
const replicationTimeout = 3 * time.Second

// replication holds what doctor.ConditionOf needs besides metadata.
type replication struct {
	// minISR lacks the topics whose configuration was not read.
	minISR map[string]int
	moves  map[client.TopicPartition]client.PartitionReassignment
}

func lacksReplica(p kmsg.MetadataResponseTopicPartition) bool { return len(p.ISR) < len(p.Replicas) }

// readReplication sends requests only about topics with a replica out of sync, and adds what it cannot read to result.
func readReplication(r *backend.Request, result *backend.Partial, topics ...kmsg.MetadataResponseTopic) replication {
	found := replication{minISR: map[string]int{}}
	resources := map[client.ConfigResource]string{}
	var wanted []client.ConfigResource
	for _, t := range topics {
		if slices.ContainsFunc(t.Partitions, lacksReplica) {
			resources[client.TopicConfigs(*t.Topic)] = *t.Topic
			wanted = append(wanted, client.TopicConfigs(*t.Topic))
		}
	}
	if len(wanted) == 0 {
		return found
	}
	ctx, cancel := context.WithTimeout(r.Context(), replicationTimeout)
	defer cancel()
	var movesErr error
	var reading sync.WaitGroup
	reading.Go(func() { found.moves, movesErr = r.Admin.ListPartitionReassignments(ctx) })
	described, err := r.Admin.DescribeConfigs(ctx, wanted...)
	reading.Wait()
	if err != nil {
		result.Lacks("min.insync.replicas, so an under-replicated topic may refuse writes", adminops.FirstCause(err))
	}
	if movesErr != nil {
		result.Lacks("the running reassignments, so their new replicas count as out of sync", movesErr)
	}
	for resource, entries := range described {
		for _, entry := range entries {
			if n, err := strconv.Atoi(entry.Value); entry.Name == "min.insync.replicas" && err == nil {
				found.minISR[resources[resource]] = n
			}
		}
	}
	return found
}

func (c replication) conditionOf(topic string, p kmsg.MetadataResponseTopicPartition) doctor.Condition {
	name := client.TopicPartition{Topic: topic, Partition: p.Partition}
	move := c.moves[name]
	judged := balance.Partition{TopicPartition: name, Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Adding: move.Adding, Removing: move.Removing}
	return doctor.ConditionOf(&judged, c.minISR[topic])
}

// count returns the number of a topic's partitions in each condition.
func (c replication) count(t kmsg.MetadataResponseTopic) map[doctor.Condition]int {
	counts := map[doctor.Condition]int{}
	for _, p := range t.Partitions {
		counts[c.conditionOf(*t.Topic, p)]++
	}
	return counts
}

// isHealthy is false for a topic whose partitions are not known.
func (s summary) isHealthy() bool {
	return s.Partitions > 0 && s.Conditions[doctor.InSync]+s.Conditions[doctor.Moving] == s.Partitions
}

package whyclient

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/kafka"
)

// Rebalance is a rebalance as the coordinator reports it.
type Rebalance struct {
	Began       time.Time `json:"began"`
	TookSeconds float64   `json:"tookSeconds"`
	Cause       string    `json:"cause"`
	Member      string    `json:"member"`
	Client      string    `json:"client"`
	Reason      string    `json:"reason"`
	Lost        []string  `json:"lost"`
	LostCount   int       `json:"lostCount"`
	Generation  int32     `json:"generation"`
	Members     int       `json:"members"`
	Outcome     string    `json:"outcome"`
}

// Group asks the group's coordinator. It is derived from the metadata, because
// FindCoordinator would create __consumer_offsets in a cluster that has no groups.
func (c *Cluster) Group(group string) ([]byte, error) {
	partitions, err := c.partitions(kafka.ConsumerOffsetsTopic)
	if err != nil {
		return nil, err
	}
	if len(partitions) == 0 {
		return nil, fmt.Errorf("there is no group %q: cluster %s has never had a group", group, c.id)
	}
	p := partitions[kafka.CoordinatorPartition(group, int32(len(partitions)))]
	if _, running := c.hosts[p.Leader]; !running {
		return nil, fmt.Errorf("group %q has no coordinator now: %s-%d has no leader", group, kafka.ConsumerOffsetsTopic, p.Partition)
	}
	return c.askAboutGroup(p.Leader, group)
}

// askAboutGroup asks the coordinator and, for a share group, the leaders of its partitions. Along
// with an error it may return the report without some leaders.
func (c *Cluster) askAboutGroup(coordinator int32, group string) ([]byte, error) {
	page, err := c.ask(coordinator, Query{Subject: "group", Name: group})
	if err != nil {
		return nil, err
	}
	return c.withShareLeaders(group, page)
}

// GroupAt asks a coordinator that the caller knows, and needs no right to __consumer_offsets.
func (c *Cluster) GroupAt(coordinator int32, group string) ([]byte, error) {
	if _, err := c.metadata(); err != nil {
		return nil, err
	}
	return c.askAboutGroup(coordinator, group)
}

// topicPage is a page of /topics/why with the fields of each partition left encoded.
type topicPage struct {
	Topic      string                       `json:"topic"`
	Partitions []map[string]json.RawMessage `json:"partitions"`
}

// Topic asks the leader of each partition and merges the responses. Along with an error it may
// return the part of the report that the other nodes gave.
func (c *Cluster) Topic(topic string) ([]byte, error) {
	partitions, err := c.partitions(topic)
	if err != nil {
		return nil, err
	}
	if len(partitions) == 0 {
		return nil, fmt.Errorf("there is no topic %q in cluster %s", topic, c.id)
	}
	var problems []error
	byNode := map[int32][]int32{}
	for _, p := range partitions {
		if node, ok := c.replicaToAsk(&p); ok {
			byNode[node] = append(byNode[node], p.Partition)
		} else {
			problems = append(problems, fmt.Errorf("%s-%d has no replica on a running broker", topic, p.Partition))
		}
	}
	nodes := sorting.Keys(byNode)
	entries := make([]map[int32]map[string]json.RawMessage, len(nodes))
	failures := make([]error, len(nodes))
	workers.Each(len(nodes), len(nodes), func(i int) {
		entries[i], failures[i] = askForPartitions(c, nodes[i], topic, byNode[nodes[i]])
	})
	merged := topicPage{Topic: topic}
	for _, p := range partitions {
		for _, found := range entries {
			if entry := found[p.Partition]; entry != nil {
				merged.Partitions = append(merged.Partitions, entry)
			}
		}
	}
	problems = append(problems, failures...)
	if len(merged.Partitions) == 0 {
		return nil, errors.Join(problems...)
	}
	page, err := json.Marshal(merged)
	if err != nil {
		return nil, err
	}
	return append(page, '\n'), errors.Join(problems...)
}

// replicaToAsk returns the leader or, without one, a running broker with a replica: that
// broker knows whether its log directory has failed.
func (c *Cluster) replicaToAsk(p *kmsg.MetadataResponseTopicPartition) (int32, bool) {
	for _, node := range append([]int32{p.Leader}, p.Replicas...) {
		if _, running := c.hosts[node]; running {
			return node, true
		}
	}
	return 0, false
}

// askForPartitions returns a node's entries for the wanted partitions.
func askForPartitions(c *Cluster, node int32, topic string, wanted []int32) (map[int32]map[string]json.RawMessage, error) {
	body, err := c.ask(node, Query{Subject: "topic", Name: topic})
	var page topicPage
	if err == nil {
		err = json.Unmarshal(body, &page)
	}
	if err != nil {
		return nil, fmt.Errorf("partitions %v: %w", wanted, err)
	}
	found := map[int32]map[string]json.RawMessage{}
	for _, entry := range page.Partitions {
		var partition int32
		if json.Unmarshal(entry["partition"], &partition) == nil && slices.Contains(wanted, partition) {
			if len(c.hosts) > 1 {
				entry["node"] = fmt.Append(nil, node)
			}
			found[partition] = entry
		}
	}
	if missing := slices.DeleteFunc(slices.Clone(wanted), func(p int32) bool { return found[p] != nil }); len(missing) > 0 {
		return found, fmt.Errorf("partitions %v: node %d currently has no replica of them", missing, node)
	}
	return found, nil
}

package topics

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/java"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

// describedTopic is what --describe prints of one topic.
type describedTopic struct {
	name       string
	id         kafka.UUID
	partitions []describedPartition
	configs    []client.ConfigEntry // those that are not defaults, in Apache Kafka's order
	minISR     int
}

type describedPartition struct {
	partition, leader int32
	replicas, isr     []int32
	elr, lastKnownELR []int32
	knowsELR          bool
	adding, removing  []int32
}

func (t topicsTool) describe() error {
	limit, _, err := t.set.Int("partition-size-limit-per-response", 32)
	if err != nil {
		return err
	}
	t.admin.Conn.PartitionsPerResponse = int32(limit)
	names, id, err := t.describeNames()
	if err != nil {
		return err
	}
	t.o.Progressf("describing %d topics", len(names))
	topics, err := t.describeTopics(names)
	if err != nil {
		return err
	}
	// The name may belong to a recreated topic by now.
	topics = slices.DeleteFunc(topics, func(d *describedTopic) bool { return id != nil && d.id != *id })
	if len(topics) == 0 {
		err = t.noMatch()
	} else {
		err = t.addReassignments(topics)
	}
	if err != nil {
		return err
	}
	if t.asJSON {
		return t.printJSON(topics)
	}
	for _, d := range topics {
		t.print(d)
	}
	return nil
}

// describeNames returns the topics that --topic or --topic-id selects, and that id.
func (t topicsTool) describeNames() ([]string, *kafka.UUID, error) {
	if !t.set.Has("topic-id") {
		names, err := t.names()
		return names, nil, err
	}
	id, err := tool.ParseUUID(t.set.Get("topic-id"))
	if err != nil {
		return nil, nil, err
	}
	listed, err := t.admin.Conn.Metadata(t.ctx, nil)
	if err != nil {
		return nil, nil, err
	}
	for _, d := range listed.Topics {
		if kafka.UUID(d.TopicID) == id {
			return []string{*d.Topic}, &id, nil
		}
	}
	return nil, &id, nil
}

// describeTopics skips the topics that have been deleted since they were listed.
func (t topicsTool) describeTopics(names []string) ([]*describedTopic, error) {
	described, err := t.admin.DescribeTopics(t.ctx, names...)
	if err := tool.IgnoreUnknownTopics(err); err != nil {
		return nil, err
	}
	var resources []client.ConfigResource
	for name := range described {
		resources = append(resources, client.TopicConfigs(name))
	}
	configs, err := t.admin.DescribeConfigs(t.ctx, resources...)
	if err := tool.IgnoreUnknownTopics(err); err != nil {
		return nil, err
	}
	var topics []*describedTopic
	for _, name := range names {
		if entries, ok := configs[client.TopicConfigs(name)]; ok {
			topics = append(topics, newDescribedTopic(described[name], entries))
		}
	}
	return topics, nil
}

func newDescribedTopic(topic client.TopicDescription, configs []client.ConfigEntry) *describedTopic {
	d := &describedTopic{name: topic.Name, id: topic.ID}
	for _, p := range topic.Partitions {
		eligible, known := topic.Eligible[p.Partition]
		d.partitions = append(d.partitions, describedPartition{partition: p.Partition, leader: p.Leader, replicas: p.Replicas,
			isr: p.InSync, elr: eligible.Replicas, lastKnownELR: eligible.LastKnown, knowsELR: known})
	}
	nameHash := func(c client.ConfigEntry) int32 { return java.StringHash(c.Name) }
	for _, c := range tool.AsInHashMap(configs, nameHash, tool.SmallestTable) {
		if !c.Default {
			d.configs = append(d.configs, c)
		}
		if c.Name == "min.insync.replicas" {
			d.minISR, _ = strconv.Atoi(c.Value) // 0 if the broker sends no number
		}
	}
	return d
}

// addReassignments needs DESCRIBE on the cluster, which describing a topic must not require.
func (t topicsTool) addReassignments(topics []*describedTopic) error {
	running, err := t.admin.ListPartitionReassignments(t.ctx)
	if errors.Is(err, client.ErrUnsupportedVersion) || errors.Is(err, client.ErrClusterAuthorization) {
		return nil
	}
	for _, d := range topics {
		for i := range d.partitions {
			p := &d.partitions[i]
			r := running[client.TopicPartition{Topic: d.name, Partition: p.partition}]
			p.adding = r.Adding
			p.removing = r.Removing
		}
	}
	return err
}

// print writes a topic and those of its partitions that the report options let
// through.
func (t topicsTool) print(d *describedTopic) {
	reports := t.reports()
	overrides := t.set.Has("topics-with-overrides")
	if !reports && !(overrides && len(d.configs) == 0) {
		fmt.Fprintf(t.o.Stdout, "Topic: %s\tTopicId: %s\tPartitionCount: %d\tReplicationFactor: %d\tConfigs: %s\n",
			d.name, d.id, len(d.partitions), d.replicationFactor(), d.configText())
	}
	if overrides {
		return
	}
	for _, p := range d.partitions {
		if !reports || t.reported(d, p) {
			p.print(t.o, d.name)
		}
	}
}

// reports says whether an option asks for some partitions alone.
func (t topicsTool) reports() bool {
	return slices.ContainsFunc([]string{"under-replicated-partitions", "unavailable-partitions", "under-min-isr-partitions", "at-min-isr-partitions"}, t.set.Has)
}

func (d *describedTopic) replicationFactor() int {
	if len(d.partitions) == 0 {
		return 0
	}
	return d.partitions[0].replicationFactor()
}

// replicationFactor does not count the replicas that a reassignment is adding.
func (p describedPartition) replicationFactor() int {
	return len(tool.WithoutIDs(p.replicas, p.adding))
}

func (d *describedTopic) configText() string {
	var pairs []string
	for _, c := range d.configs {
		pairs = append(pairs, c.Name+"="+c.Value)
	}
	return strings.Join(pairs, ",")
}

// reported says whether one of the report options asks for the partition.
func (t topicsTool) reported(d *describedTopic, p describedPartition) bool {
	return (t.set.Has("under-replicated-partitions") && len(p.isr) < p.replicationFactor()) ||
		t.set.Has("unavailable-partitions") && p.leader < 0 ||
		(t.set.Has("under-min-isr-partitions") && (p.leader < 0 || len(p.isr) < d.minISR)) ||
		t.set.Has("at-min-isr-partitions") && len(p.isr) == d.minISR
}

func (p describedPartition) print(o tool.IO, topic string) {
	leader := "none"
	if p.leader >= 0 {
		leader = strconv.Itoa(int(p.leader))
	}
	fmt.Fprintf(o.Stdout, "\tTopic: %s\tPartition: %d\tLeader: %s\tReplicas: %s\tIsr: %s", topic, p.partition, leader, tool.JoinIDs(p.replicas), tool.JoinIDs(p.isr))
	if len(p.adding) > 0 || len(p.removing) > 0 {
		fmt.Fprintf(o.Stdout, "\tAdding Replicas: %s\tRemoving Replicas: %s", tool.JoinIDs(p.adding), tool.JoinIDs(p.removing))
	}
	elr := "N/A"
	lastKnown := "N/A"
	if p.knowsELR {
		elr = tool.JoinIDs(p.elr)
		lastKnown = tool.JoinIDs(p.lastKnownELR)
	}
	fmt.Fprintf(o.Stdout, "\tElr: %s\tLastKnownElr: %s\n", elr, lastKnown)
}

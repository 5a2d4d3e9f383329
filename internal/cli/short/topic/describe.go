package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

func describeCommand() short.Command {
	return short.Command{
		Name:     "describe",
		About:    "show the configuration and the partitions of topics",
		Help:     "The table has the keys that the topic sets, and those of its retention and durability. JSON has all keys.",
		Examples: []string{"barnabas topic describe orders"},
		Args:     topicArgs(),
		Options:  []short.Option{{Name: "all", Letter: "a", Help: "Show all configuration keys."}, regexOption()},
		Uses:     short.Cluster | short.JSON,
		Run:      describe,
	}
}

type description struct {
	summary
	ID         string             `json:"id"`
	Configs    map[string]setting `json:"configs"`
	Partitions []partition        `json:"partitions"`
}

type setting struct {
	Value  string `json:"value"`
	Source string `json:"source"`
}

// partition has null for the leader and the offsets while it has no leader.
type partition struct {
	Partition   int32   `json:"partition"`
	Leader      *int64  `json:"leader"`
	Replicas    []int32 `json:"replicas"`
	ISR         []int32 `json:"isr"`
	StartOffset *int64  `json:"startOffset"`
	EndOffset   *int64  `json:"endOffset"`
}

// describe prints what it can read, also if it then fails.
func describe(c *short.Call) error {
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	topics, missing := selected(c, admin)
	if len(topics) == 0 {
		return missing
	}
	configs, configsErr := describeConfigs(c.Context, admin, topics)
	bounds, boundsErr := readBounds(c.Context, admin, topics)
	var all []description
	var tables []short.Table
	for _, t := range topics {
		d := description{summary: summarize(t), ID: kafka.UUID(t.TopicID).String(), Configs: configs[*t.Topic], Partitions: bounds.partitionsOf(t)}
		all = append(all, d)
		tables = append(tables, d.summaryTable(), d.configTable(c), d.partitionTable())
	}
	return errors.Join(missing, configsErr, boundsErr, c.PrintSections(all, tables))
}

// describeConfigs returns the settings by topic and key.
func describeConfigs(ctx context.Context, admin *tool.Admin, topics []kmsg.MetadataResponseTopic) (map[string]map[string]setting, error) {
	var resources []client.ConfigResource
	for _, t := range topics {
		resources = append(resources, client.TopicConfigs(*t.Topic))
	}
	described, err := admin.DescribeConfigs(ctx, resources...)
	all := map[string]map[string]setting{}
	for i, t := range topics {
		all[*t.Topic] = map[string]setting{}
		for _, d := range described[resources[i]] {
			all[*t.Topic][d.Name] = setting{Value: d.Value, Source: d.Source}
		}
	}
	return all, err
}

func (s setting) isSetOnTopic() bool { return s.Source == kmsg.ConfigSourceDynamicTopicConfig.String() }

// logBounds lacks the partitions whose leader did not respond.
type logBounds struct {
	starts, ends map[client.TopicPartition]int64
}

func readBounds(ctx context.Context, admin *tool.Admin, topics []kmsg.MetadataResponseTopic) (logBounds, error) {
	leaders := adminops.LeadersOf(topics...)
	starts, startsErr := adminops.ListOffsets(ctx, admin.Admin, client.EarliestOffset, adminops.WithLeader(adminops.SortedPartitions(leaders), leaders)...)
	ends, endsErr := admin.ListOffsets(ctx, client.LatestOffset, adminops.SortedPartitions(starts)...)
	return logBounds{starts: starts, ends: ends}, adminops.ErrorOtherThan(cmp.Or(startsErr, endsErr))
}

func (b logBounds) partitionsOf(t kmsg.MetadataResponseTopic) (all []partition) {
	for _, p := range t.Partitions {
		row := partition{Partition: p.Partition, Leader: short.Known(int64(p.Leader)), Replicas: p.Replicas, ISR: append([]int32{}, p.ISR...)}
		key := client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
		if end, ok := b.ends[key]; ok {
			row.StartOffset = new(b.starts[key])
			row.EndOffset = &end
		}
		all = append(all, row)
	}
	sorting.SortFunc(all, func(a, b partition) int { return cmp.Compare(a.Partition, b.Partition) })
	return all
}

func (d description) summaryTable() short.Table {
	return short.Table{Rows: [][]string{
		{"Topic", d.Name},
		{"Id", d.ID},
		{"Partitions", strconv.Itoa(d.PartitionCount)},
		{"Replicas", strconv.Itoa(d.ReplicationFactor)},
	}}
}

func (d description) configTable(c *short.Call) short.Table {
	always := []string{"cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas"}
	table := short.Table{Header: []string{"KEY", "VALUE", "SOURCE"}}
	for key, s := range d.Configs {
		if c.Has("all") || s.isSetOnTopic() || slices.Contains(always, key) {
			table.Rows = append(table.Rows, []string{key, s.Value, s.Source})
		}
	}
	sorting.SortFunc(table.Rows, slices.Compare)
	return table
}

func (d description) partitionTable() short.Table {
	table := short.Table{Header: []string{"PARTITION", "LEADER", "REPLICAS", "ISR", "START-OFFSET", "END-OFFSET"}}
	for _, p := range d.Partitions {
		table.Rows = append(table.Rows, []string{fmt.Sprint(p.Partition), short.Number(p.Leader),
			tool.JoinAll(p.Replicas, ","), tool.JoinAll(p.ISR, ","), short.Number(p.StartOffset), short.Number(p.EndOffset)})
	}
	return table
}

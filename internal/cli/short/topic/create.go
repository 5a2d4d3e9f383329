package topic

import (
	"cmp"
	"errors"
	"math"
	"strings"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/adminconn"
)

func createCommand() short.Command {
	return short.Command{
		Name:     "create",
		About:    "create topics",
		Examples: []string{"barnabas topic create orders", "barnabas topic create prices -p 6 -r 3 -c cleanup.policy=compact"},
		Args:     []short.Arg{{Name: "TOPIC", Many: true}},
		Options: []short.Option{
			{Name: "partitions", Letter: "p", Value: "N", Help: "The number of partitions. The default is the cluster's num.partitions."},
			{Name: "replicas", Letter: "r", Value: "N", Help: "The replication factor. The default is the cluster's default.replication.factor."},
			{Name: "config", Letter: "c", Value: "KEY=VALUE", Many: true, Help: "A configuration of the topic."},
			{Name: "if-not-exists", Help: "A topic that exists is no error, and stays as it is."},
		},
		Uses: short.Cluster | short.JSON,
		Run:  create,
	}
}

func create(c *short.Call) error {
	partitions, partitionsErr := c.Int("partitions", 1, math.MaxInt32)
	replicas, replicasErr := c.Int("replicas", 1, math.MaxInt16)
	configs, configsErr := c.Pairs("config")
	if err := cmp.Or(partitionsErr, replicasErr, configsErr); err != nil {
		return err
	}
	admin, err := c.Admin()
	if err != nil {
		return err
	}
	names := tool.Distinct(c.Args)
	var topics []client.NewTopic
	for _, name := range names {
		topics = append(topics, client.NewTopic{Name: name, Partitions: int32(partitions), ReplicationFactor: int16(replicas), Configs: configs})
	}
	err = admin.CreateTopics(c.Context, topics...)
	results := short.Results{}
	created := results.AddSucceeded("topic", names, err, "created")
	adminops.AwaitPartitions(c.Context, admin.Conn, admin.Conn.Metadata, created, func(count int) bool { return count > 0 })
	var failures []error
	for _, part := range adminconn.SplitErrors(err) {
		if e, ok := errors.AsType[*client.ResourceError](part); ok && c.Has("if-not-exists") && errors.Is(e, client.ErrTopicExists) {
			results[strings.TrimPrefix(e.Resource, "topic ")] = "exists"
		} else {
			failures = append(failures, part)
		}
	}
	return errors.Join(errors.Join(failures...), c.PrintResults("topic", results))
}

package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// createInternalTopic creates a compacted topic with one partition unless it exists. It asks
// first, because the connector may have no right to create topics.
func createInternalTopic(ctx context.Context, admin *client.Admin, topic string, replicas int, replicasKey string) error {
	_, err := admin.DescribeTopics(ctx, topic)
	if !errors.Is(err, client.ErrUnknownTopic) {
		return explainCreation(err, replicasKey)
	}
	factor, err := adminops.ChooseReplicas(ctx, admin, topic, replicas)
	if err == nil {
		err = admin.CreateTopics(ctx, client.NewTopic{Name: topic, Partitions: 1, ReplicationFactor: factor, Configs: map[string]string{"cleanup.policy": "compact"}})
	}
	return explainCreation(without(err, client.ErrTopicExists), replicasKey)
}

func explainCreation(err error, replicasKey string) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kerr.InvalidReplicationFactor):
		return fmt.Errorf("creating topics (check %s): %w", replicasKey, err)
	case errors.Is(err, kerr.InvalidConfig):
		return fmt.Errorf("creating topics (check config.properties.exclude): %w", err)
	}
	return fmt.Errorf("creating topics: %w", err)
}

// createRemoteTopics gives each source topic a remote one with at least as many partitions.
func (c *sourceConnector) createRemoteTopics(ctx context.Context, source, target *client.Admin, counts map[string]int) error {
	var names, missing []string
	for topic := range counts {
		names = append(names, c.remote(topic))
	}
	existing, err := countPartitions(ctx, target, names)
	if err != nil {
		return c.target.wrap(err)
	}
	var grown []client.NewPartitions
	for topic, count := range counts {
		if has, exists := existing[c.remote(topic)]; !exists {
			missing = append(missing, topic)
		} else if has < count {
			grown = append(grown, client.NewPartitions{Topic: c.remote(topic), Total: int32(count)})
		}
	}
	// A controller limits the size of one request.
	for topics := range slices.Chunk(missing, 100) {
		configs, err := c.copiedConfigs(ctx, source, topics)
		if err != nil {
			return err
		}
		replicas, err := adminops.ChooseReplicas(ctx, target, c.remote(topics[0]), c.replicas)
		if err != nil {
			return c.target.wrap(explainCreation(err, "replication.factor"))
		}
		defaults, err := c.targetDefaults(ctx, c.remote(topics[0]), replicas)
		if err != nil {
			return err
		}
		var created []client.NewTopic
		for topic, config := range configs {
			config.inheritAtCreation(defaults)
			created = append(created, client.NewTopic{Name: c.remote(topic), Partitions: int32(counts[topic]), ReplicationFactor: replicas, Configs: config.set})
		}
		if err := without(target.CreateTopics(ctx, created...), client.ErrTopicExists); err != nil {
			return c.target.wrap(explainCreation(err, "replication.factor"))
		}
	}
	if len(grown) == 0 {
		return nil
	}
	return c.target.wrap(target.CreatePartitions(ctx, grown...))
}

// topicConfig is what a remote topic is to have, and what it is to take from its own cluster.
type topicConfig struct {
	set   map[string]string
	unset []string
	// inherited has the retention that the source topic takes from its brokers; see retention.go.
	inherited map[string]string
}

// describeConfigs leaves out the topics that do not exist.
func describeConfigs(ctx context.Context, admin *client.Admin, topics []string) (map[client.ConfigResource][]client.ConfigEntry, error) {
	var resources []client.ConfigResource
	for _, topic := range topics {
		resources = append(resources, client.TopicConfigs(topic))
	}
	described, err := admin.DescribeConfigs(ctx, resources...)
	return described, without(err, client.ErrUnknownTopic)
}

// copiedConfigs returns, by source topic, the configuration of its remote topic.
func (c *sourceConnector) copiedConfigs(ctx context.Context, source *client.Admin, topics []string) (map[string]topicConfig, error) {
	described, err := describeConfigs(ctx, source, topics)
	if err != nil {
		return nil, c.source.wrap(err)
	}
	configs := map[string]topicConfig{}
	for _, topic := range topics {
		entries, exists := described[client.TopicConfigs(topic)]
		if !exists {
			continue
		}
		config := topicConfig{set: map[string]string{}, inherited: map[string]string{}}
		for _, e := range entries {
			switch excluded, err := c.excludedConfigs.match(e.Name); {
			case err != nil:
				return nil, err
			case excluded || e.ReadOnly || e.Sensitive || e.Null:
			case isHoldKey(e.Name):
			case c.isInheritedRetention(e):
				config.inherited[e.Name] = e.Value
			case e.Source == "STATIC_BROKER_CONFIG":
			case e.Default && c.defaultsFrom == "target":
				config.unset = append(config.unset, e.Name)
			default:
				config.set[e.Name] = e.Value
			}
		}
		configs[topic] = config
	}
	return configs, nil
}

// isHoldKey reports whether a key is one with which a restore or a standby holds a topic. A remote topic with it
// would refuse the copies.
func isHoldKey(name string) bool {
	return name == kafka.RestoreInProgressKey || name == kafka.RestoreFollowsKey || name == kafka.RestoreReadableKey
}

// changesFrom returns what turns a remote topic's present configuration into this one.
func (t topicConfig) changesFrom(present []client.ConfigEntry) (changes []client.ConfigChange) {
	own := map[string]string{}
	for _, e := range present {
		if e.Source == "DYNAMIC_TOPIC_CONFIG" {
			own[e.Name] = e.Value
		}
		if value, found := t.inherited[e.Name]; found && extendsRetention(e.Name, e.Value, value) {
			changes = append(changes, client.Set(e.Name, value))
		}
	}
	for name, value := range t.set {
		if has, set := own[name]; !set || has != value {
			changes = append(changes, client.Set(name, value))
		}
	}
	for _, name := range t.unset {
		if _, set := own[name]; set {
			changes = append(changes, client.Unset(name))
		}
	}
	return changes
}

// copyConfigs updates the remote topics whose first partition belongs to this task.
func (c *sourceConnector) copyConfigs(ctx context.Context) error {
	var topics, remote []string
	for _, p := range c.partitions {
		if p.Partition == 0 {
			topics = append(topics, p.Topic)
			remote = append(remote, c.remote(p.Topic))
		}
	}
	if len(topics) == 0 {
		return nil
	}
	return c.withAdmins(func(source, target *client.Admin) error {
		configs, err := c.copiedConfigs(ctx, source, topics)
		if err != nil {
			return err
		}
		present, err := describeConfigs(ctx, target, remote)
		if err != nil {
			return c.target.wrap(err)
		}
		all := client.ConfigChanges{}
		for topic, config := range configs {
			resource := client.TopicConfigs(c.remote(topic))
			if changes := config.changesFrom(present[resource]); len(changes) > 0 && present[resource] != nil {
				all[resource] = changes
			}
		}
		if len(all) == 0 {
			return nil
		}
		return c.target.wrap(target.AlterConfigs(ctx, all))
	})
}

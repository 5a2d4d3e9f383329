package restore

import (
	"context"
	"maps"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// TopicConfigurer gives the topics of a standby the configurations that a restore would give them.
type TopicConfigurer struct{ target *Plan }

// NewTopicConfigurer reads the defaults of the target.
func NewTopicConfigurer(ctx context.Context, cluster *inspect.Cluster) (c TopicConfigurer, err error) {
	c.target = &Plan{options: Options{Cluster: cluster}}
	if err := c.target.readTopicDefaults(ctx); err != nil {
		return c, err
	}
	c.target.brokers, err = cluster.Brokers(ctx)
	return c, err
}

// Configs returns the keys that a topic gets in the target, and warnings about those that differ from the source's.
func (c TopicConfigurer) Configs(saved state.Topic) (configs map[string]string, warnings []string) {
	t := c.plan(saved)
	return t.configs, t.Warnings
}

// HeldTopic returns the request that creates a topic for imports.
func (c TopicConfigurer) HeldTopic(saved state.Topic) client.NewTopic {
	t := c.plan(saved)
	return t.request(t.configs)
}

func (c TopicConfigurer) plan(saved state.Topic) *Topic {
	t := &Topic{Name: saved.Name, Kind: saved.Kind, Partitions: int(saved.Partitions), Replicas: saved.Replicas, saved: saved, method: byImport, configs: map[string]string{}}
	copySettings(t.configs, saved)
	c.target.configure(t)
	c.target.dropUnknownKeys(t)
	return t
}

// copySettings copies the keys of a saved topic, except those that an earlier restore or a standby has set. They
// describe the source's topic alone. One that was released by hand can still have the keys of a followed topic, which
// would let clients read the new topic during its restore.
func copySettings(configs map[string]string, saved state.Topic) {
	maps.Copy(configs, saved.Configs)
	for _, key := range []string{kafka.RestoreGapsKey, kafka.RestoreFollowsKey, kafka.RestoreReadableKey} {
		delete(configs, key)
	}
}

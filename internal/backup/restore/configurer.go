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

// Configs returns the keys that a topic gets in the target, and warnings about the values that the target refuses.
// The overrides are as Options.Configs. An error is the target's refusal if no configuration with them is valid.
func (c TopicConfigurer) Configs(ctx context.Context, saved state.Topic, overrides map[string]string) (configs map[string]string, warnings []string, err error) {
	t, err := c.plan(ctx, saved, overrides)
	return t.configs, t.Warnings, err
}

// HeldTopic returns the request that creates a topic for imports.
func (c TopicConfigurer) HeldTopic(ctx context.Context, saved state.Topic, overrides map[string]string) (client.NewTopic, error) {
	t, err := c.plan(ctx, saved, overrides)
	return t.request(t.configs), err
}

func (c TopicConfigurer) plan(ctx context.Context, saved state.Topic, overrides map[string]string) (*Topic, error) {
	t := &Topic{Name: saved.Name, Kind: saved.Kind, Partitions: int(saved.Partitions), Replicas: saved.Replicas, saved: saved, method: byImport, configs: map[string]string{}}
	copySettings(t.configs, saved)
	target := *c.target
	target.options.Configs = overrides
	target.configure(t)
	target.dropUnknownKeys(t)
	t.Warnings = nil // These are expected with another vendor, so only the plan of a promotion has them.
	return t, target.configFilter.filter(ctx, t, overrides)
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

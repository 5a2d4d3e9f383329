package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// Promotion describes the standby that a restore continues. Package standby has brought its topics to the
// restore point, except for the records after open transactions.
type Promotion struct {
	// Topics has the names of the target's topics that the restore may take over, each with the id of
	// the point's topic. One that is not held any more counts as finished.
	Topics map[string]state.ID
	// Deleted has the ids of the topics that the source has deleted, and that the standby still has.
	Deleted map[state.ID]bool
	// Omits reports whether an ACL of the point must not be restored.
	Omits func(client.ACL) bool
	// DrainedShares has the positions of share groups that have finished all records, and so start at the log end.
	DrainedShares map[state.PositionKey]bool
	// Continues is set if an earlier run of the promotion may have changed the topics.
	Continues bool
	// SourceHasStopped is set if the source is known to have nothing that the point lacks. No schema
	// id is reserved then, and the plan does not warn of offsets that are issued again.
	SourceHasStopped bool
}

func (o Options) sourceHasStopped() bool { return o.Promotion != nil && o.Promotion.SourceHasStopped }

func (o Options) omits(acl client.ACL) bool { return o.Promotion != nil && o.Promotion.Omits(acl) }

func (o Options) hasDrained(key state.PositionKey) bool {
	return o.Promotion != nil && o.Promotion.DrainedShares[key]
}

// findFollowed counts the topics of a standby as those of an earlier run from the requested point.
func (p *Plan) findFollowed(ctx context.Context) error {
	if p.options.Promotion == nil {
		return nil
	}
	names := slices.DeleteFunc(slices.Collect(maps.Keys(p.options.Promotion.Topics)), func(name string) bool {
		_, exists := p.existing[name]
		return !exists
	})
	configs, err := p.options.Cluster.Configs(ctx, client.TopicConfigs, names)
	if err != nil {
		return fmt.Errorf("read the configurations of the standby's topics: %w", err)
	}
	for _, name := range names {
		p.earlier[name] = earlierRun{
			Point: p.options.Generation, Topic: fingerprint(p.options.Promotion.Topics[name]),
			method:   byImport,
			finished: !inspect.IsTrue(configs[name].Own[importer.TopicKey]),
		}
	}
	return nil
}

// keepSourceEnds ends each partition where the source's log ends. The source's readers have already seen
// any truncation, so the higher ends that it once had do not count.
func (p *Plan) keepSourceEnds() {
	for _, t := range p.Topics {
		for number := range int32(t.Partitions) {
			saved := p.point.Partitions[t.partitionID(number)]
			t.issued[number] = max(saved.Start, saved.End, saved.Wanted)
		}
	}
}

// countPromoted replaces measure. The standby has nearly all the bytes, and its records are as old as the source's.
func (p *Plan) countPromoted(topics []*Topic) {
	for _, t := range topics {
		t.Records = t.countOffsets()
		if t.Records > 0 && p.point.Ended.UnixMilli() < p.expiry(t) {
			t.warn("Topic %s: the restore point is older than retention.ms, so the brokers will delete all its records. barnabas cluster restore --config retention.ms=-1 keeps them.", t.Name)
		}
	}
}

// replacesOffsets reports whether the planned positions in a topic replace those that the target has. That is so
// for the held topics of a promotion. No client can have read such a topic, so any position in it was set by an
// interrupted promotion, which may have used an older point.
func (p *Plan) replacesOffsets(t *Topic) bool { return p.options.Promotion != nil && t.pending() }

// promotedGroups returns the groups whose configurations come with the chosen topics of a promotion.
func (p *Plan) promotedGroups() map[string]state.Group {
	groups := map[string]state.Group{}
	for _, t := range p.Topics {
		for _, id := range t.groups() {
			if group, configured := p.point.Groups[id]; configured {
				groups[id] = group
			}
		}
	}
	return groups
}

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
	maps.Copy(t.configs, saved.Configs)
	delete(t.configs, kafka.RestoreGapsKey)
	c.target.configure(t)
	c.target.dropUnknownKeys(t)
	return t
}

package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// topicsAtATime is how many topics are created or changed at a time.
const topicsAtATime = 8

// restoreKeyPrefix begins the keys that belong to the import, and not to the source's configuration.
const restoreKeyPrefix = "barnabas.restore."

// topic is a topic of the standby.
type topic struct {
	inspect.Topic
	// source is the id of the source's topic, if the topic is followed.
	source   state.ID
	followed bool
	// configs are its own keys, without those of the import.
	configs map[string]string
	// partitions are those whose log ends have been read.
	partitions []*partition
	// readability is what the session has done with the key that lets clients read it.
	readability readability
}

// isFollowable reports whether a topic of a point belongs on a standby.
func isFollowable(t state.Topic) bool {
	return t.Kind != state.Followed && !kafka.IsStandbyTopic(t.Name)
}

// readTopics lists the standby's topics. It keeps those of known that still have their ids, and describes the others.
func readTopics(ctx context.Context, cluster *inspect.Cluster, known map[string]*topic) (map[string]*topic, error) {
	listed, err := cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	topics := make(map[string]*topic, len(listed))
	var unknown []string
	for name, description := range listed {
		if t := known[name]; t != nil && t.ID == description.ID {
			t.Topic = description
			topics[name] = t
		} else {
			unknown = append(unknown, name)
		}
	}
	configs, err := cluster.Configs(ctx, client.TopicConfigs, unknown)
	for _, failure := range adminconn.SplitErrors(err) {
		if !errors.Is(failure, client.ErrUnknownTopic) {
			return nil, fmt.Errorf("read the configurations of the standby's topics: %w", failure)
		}
	}
	for name, config := range configs {
		source, followed := config.FollowedTopic()
		maps.DeleteFunc(config.Own, func(key, _ string) bool { return strings.HasPrefix(key, restoreKeyPrefix) })
		topics[name] = &topic{Topic: listed[name], source: state.ID(source), followed: followed, configs: config.Own}
	}
	return topics, nil
}

func (r *round) listTopics(ctx context.Context) (err error) {
	r.topics, err = readTopics(ctx, r.cluster, r.topics)
	return err
}

// wantedTopics returns the ids of the point's topics in the scope, in the order of their names.
func (r *round) wantedTopics() (ids []state.ID) {
	for id, t := range r.point.Topics {
		if isFollowable(t) && r.selects(t.Name) {
			ids = append(ids, id)
		}
	}
	sorting.SortFunc(ids, func(a, b state.ID) int { return cmp.Compare(r.point.Topics[a].Name, r.point.Topics[b].Name) })
	return ids
}

// addTopics creates the missing topics and partitions, and sets current.
func (r *round) addTopics(ctx context.Context) error {
	var wanted []state.ID
	for _, id := range r.wantedTopics() {
		name := r.point.Topics[id].Name
		switch t := r.topics[name]; {
		case t == nil || (t.followed && t.source == id):
			wanted = append(wanted, id)
		case !t.followed:
			r.fail("Topic %s is not followed, because the standby has a topic of its own with that name. Delete that topic, and keep clients from creating it again.", name)
		}
	}
	failures := make([]error, len(wanted))
	workers.Each(len(wanted), topicsAtATime, func(i int) { failures[i] = r.addTopic(ctx, wanted[i]) })
	var added []state.ID
	var tooFewBrokers []string
	for i, err := range failures {
		switch {
		case err == nil:
			added = append(added, wanted[i])
		case errors.Is(err, kerr.InvalidReplicationFactor):
			tooFewBrokers = append(tooFewBrokers, r.point.Topics[wanted[i]].Name)
		case isRefusal(err):
			r.fail("Topic %s is not followed, because the standby refuses it: %v", r.point.Topics[wanted[i]].Name, err)
		default:
			return err
		}
	}
	if len(tooFewBrokers) > 0 {
		r.fail("These topics are not followed, because the standby has fewer running brokers than they have replicas: %s. "+
			"Start more brokers, or set a lower replication.factor in the follower's properties.", listNames(tooFewBrokers))
	}
	return await(ctx, r.cluster, func() error {
		if r.setCurrent(added) {
			return nil
		}
		if err := r.listTopics(ctx); err != nil || r.setCurrent(added) {
			return err
		}
		return errNotVisible
	})
}

// addTopic changes nothing in the round, so that topics can be added in parallel.
func (r *round) addTopic(ctx context.Context, id state.ID) error {
	saved := r.point.Topics[id]
	existing := r.topics[saved.Name]
	if existing != nil && existing.Partitions >= saved.Partitions {
		return nil
	}
	if err := r.stillWriter(); err != nil {
		return err
	}
	if existing != nil {
		return r.cluster.Admin.CreatePartitions(ctx, client.NewPartitions{Topic: saved.Name, Total: saved.Partitions})
	}
	saved.Replicas = cmp.Or(r.replicas, saved.Replicas)
	request, err := r.configurer.HeldTopic(ctx, saved, r.configs)
	if err != nil {
		return err
	}
	request.Configs[kafka.RestoreFollowsKey] = id.String()
	return r.cluster.Admin.CreateTopics(ctx, request)
}

// setCurrent reports whether the listing shows some topics of the point with all their partitions.
func (r *round) setCurrent(ids []state.ID) bool {
	r.current = nil
	r.partitionCount = 0
	for _, id := range ids {
		saved := r.point.Topics[id]
		t := r.topics[saved.Name]
		followsTopic := t != nil && t.followed && t.source == id
		if !followsTopic || t.Partitions < saved.Partitions {
			return false
		}
		r.current = append(r.current, t)
		r.partitionCount += int(saved.Partitions)
	}
	r.topicCount = len(ids)
	return true
}

// configureTopics gives each topic the configuration that a restore would. A refused change leaves the
// records intact, so it is only a warning, and does not prevent a promotion.
func (r *round) configureTopics(ctx context.Context) error {
	for _, t := range r.current {
		saved := r.point.Topics[t.source]
		if saved.Kind != state.Copied {
			r.warn("Topic %s is followed without its records, because the backup does not copy them: %s.", t.Name, saved.Reason)
		}
		wanted, warnings, err := r.configurer.Configs(ctx, saved, r.configs)
		if isRefusal(err) {
			r.warn("Topic %s keeps its earlier configuration, because the standby refuses an override: %v", t.Name, err)
			continue
		}
		if err != nil {
			return err
		}
		r.warnings = append(r.warnings, warnings...)
		changes := configChanges(t.configs, wanted)
		if len(changes) == 0 {
			continue
		}
		if err := r.confirmFollowed(ctx, t); err != nil {
			return err
		}
		switch err := r.cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(t.Name): changes}); {
		case err == nil:
			t.configs = wanted
		case isRefusal(err):
			r.warn("Topic %s keeps its earlier configuration, because the standby refuses the source's: %v", t.Name, err)
		default:
			return err
		}
	}
	return nil
}

func configChanges(present, wanted map[string]string) (changes []client.ConfigChange) {
	for key, value := range wanted {
		if current, set := present[key]; !set || current != value {
			changes = append(changes, client.Set(key, value))
		}
	}
	for key := range present {
		if _, kept := wanted[key]; !kept {
			changes = append(changes, client.Unset(key))
		}
	}
	return changes
}

// confirmFollowed comes right before a change that brokers would also accept for a released topic
// (invariant 3). An operator may have released the topic by hand since it was described.
func (r *round) confirmFollowed(ctx context.Context, topics ...*topic) error {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	var configs map[string]inspect.Config
	err := await(ctx, r.cluster, func() (err error) {
		configs, err = r.cluster.Configs(ctx, client.TopicConfigs, names)
		return err
	})
	if err != nil {
		return err
	}
	for _, t := range topics {
		if source, followed := configs[t.Name].FollowedTopic(); !followed || state.ID(source) != t.source {
			return fmt.Errorf("topic %s was released or replaced on the standby", t.Name)
		}
	}
	return r.stillWriter()
}

// mergeConfigs returns the overrides of a follower with those of a promotion, or nil if there are none.
func mergeConfigs(ofFollower, ofPromotion map[string]string) map[string]string {
	if len(ofPromotion) == 0 {
		return ofFollower
	}
	merged := map[string]string{}
	maps.Copy(merged, ofFollower)
	maps.Copy(merged, ofPromotion)
	return merged
}

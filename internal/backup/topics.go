package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// defaultDeleteRetention stands for delete.retention.ms until a topic is described.
const defaultDeleteRetention = 24 * time.Hour

// topic is the topic with one id. A topic that is deleted and created again under the same name is another one.
type topic struct {
	id state.ID
	state.Topic
	partitions []*partition
	// metadataErr is set if the topic may still exist but Metadata refuses it, for example without DESCRIBE. configErr
	// is set if its configuration could not be read again, and so may be old.
	metadataErr, configErr error
	describedAt            time.Time
	// deleteRetention is delete.retention.ms.
	deleteRetention time.Duration
	// hasVersion1 is set once the session has seen a transaction of version 1 in it.
	hasVersion1 bool
}

func resumeTopic(id state.ID, saved state.Topic, last state.Point) *topic {
	t := &topic{id: id, Topic: saved, deleteRetention: defaultDeleteRetention}
	t.grow(saved.Partitions)
	for _, p := range t.partitions {
		if saved, ok := last.Partitions[p.id]; ok {
			p.resume(saved, last.Began)
		}
	}
	return t
}

func (t *topic) grow(partitions int32) {
	for number := int32(len(t.partitions)); number < partitions; number++ {
		p := &partition{id: state.PartitionID{Topic: t.id, Partition: number}, topic: t}
		p.reset()
		t.partitions = append(t.partitions, p)
	}
	t.Partitions = int32(len(t.partitions))
}

func (t *topic) isFetched() bool { return t.Kind == state.Copied || t.Kind == state.Followed }

func (t *topic) holdsPositions() bool {
	return t.Kind == state.Followed || t.Role == state.ConnectOffsets
}

func (t *topic) config(key string) string {
	if value, own := t.Configs[key]; own {
		return value
	}
	return t.Inherited[key]
}

func (t *topic) isCompacted() bool {
	return t.Kind == state.Followed || strings.Contains(t.config("cleanup.policy"), "compact")
}

// hasUnlimitedRetention reports whether only DeleteRecords moves the topic's log starts.
func (t *topic) hasUnlimitedRetention() bool {
	limited := func(key string) bool { return !strings.HasPrefix(cmp.Or(strings.TrimSpace(t.config(key)), "-1"), "-") }
	return !strings.Contains(t.config("cleanup.policy"), "delete") || (!limited("retention.ms") && !limited("retention.bytes"))
}

func (t *topic) configure(config inspect.Config) {
	t.Configs = nil
	if len(config.Own) > 0 {
		t.Configs = config.Own
	}
	t.Inherited = nil
	for _, key := range inheritedKeys(config) {
		value, known := config.Effective[key]
		if _, own := config.Own[key]; !known || own {
			continue
		}
		if t.Inherited == nil {
			t.Inherited = map[string]string{}
		}
		t.Inherited[key] = value
	}
	t.setDeleteRetention(config)
}

// inheritedKeys returns the keys whose values a point has although they come from the brokers.
func inheritedKeys(config inspect.Config) []string {
	keys := state.KeptKeys()
	for _, key := range state.TunedKeys() {
		isRestoredAsDefault := !key.OfCompaction && slices.Contains(config.ClusterDefaults, key.Name)
		if config.Effective[key.Name] != key.Default && !isRestoredAsDefault {
			keys = append(keys, key.Name)
		}
	}
	return keys
}

func (t *topic) setDeleteRetention(config inspect.Config) {
	if ms, err := strconv.ParseInt(config.Effective["delete.retention.ms"], 10, 64); err == nil {
		t.deleteRetention = time.Duration(min(ms, math.MaxInt64/int64(time.Millisecond))) * time.Millisecond
	}
}

// classify decides whether a topic's records are copied. A topic that changes its kind begins without a copy. So does
// one that the journal's last point has as state.Tiered.
func (s *session) classify(t *topic) {
	kind := state.Copied
	t.Reason = ""
	if secrets := secretsOf(t.Role); secrets != "" && !s.ConnectConfigs {
		kind = state.Unprotected
		t.Reason = fmt.Sprintf("it holds %s, which can contain passwords; include.connect.configs=true includes them", secrets)
	}
	if kind != t.Kind {
		t.Kind = kind
		t.LeaderEpoch = 0
		for _, p := range t.partitions {
			p.reset()
		}
	}
}

// includes reports whether a topic that is not internal belongs to the restore points.
func (s Scope) includes(name string) bool {
	return s.Include.MatchString(name) && (s.Exclude == nil || !s.Exclude.MatchString(name))
}

func isInternal(name string) bool {
	return kafka.IsInternalTopic(name) || name == kafka.RemoteLogMetadataTopic || kafka.IsStandbyTopic(name)
}

// list brings the topics and their partitions up to date.
func (r *round) list(ctx context.Context) error {
	listing, err := r.listAll(ctx)
	if err != nil {
		return err
	}
	r.listing = listing
	r.topics = slices.DeleteFunc(r.topics, r.applyListing)
	known := make(map[string]bool, len(r.topics))
	for _, t := range r.topics {
		known[t.Name] = true
	}
	var added []string
	for name := range listing.Topics {
		if !known[name] && !isInternal(name) && r.Scope.includes(name) {
			added = append(added, name)
		}
	}
	sorting.Sort(added)
	r.addNewTopics(ctx, added)
	r.checkFollowing()
	return nil
}

func countUserTopics(listing source.Listing) (count int) {
	for name := range listing.Topics {
		if !isInternal(name) {
			count++
		}
	}
	return count
}

// listAll lists the topics, and checks that the cluster is still the journal's (invariant 1). A listing omits both a
// deleted topic and one that the backup may no longer describe. To tell them apart, listAll asks by name for each
// known topic that is missing.
func (r *round) listAll(ctx context.Context) (source.Listing, error) {
	listing, err := r.logs.List(ctx)
	if err != nil {
		return listing, err
	}
	known := identity{name: "the journal", cluster: cmp.Or(r.cluster.ID, listing.ClusterID), topics: slices.Clone(r.cluster.InternalTopics)}
	var missing []string
	for _, t := range r.topics {
		if len(r.cluster.InternalTopics) > 0 {
			known.topics = append(known.topics, t.id)
		}
		if _, listed := listing.Topics[t.Name]; !listed {
			missing = append(missing, t.Name)
		}
	}
	if err := known.check(listing); err != nil {
		return listing, err
	}
	r.cluster.ID = listing.ClusterID
	r.cluster.InternalTopics = nil
	for _, name := range []string{kafka.ConsumerOffsetsTopic, kafka.RemoteLogMetadataTopic, kafka.ShareGroupStateTopic, kafka.TransactionStateTopic} {
		if t, listed := listing.Topics[name]; listed {
			r.cluster.InternalTopics = append(r.cluster.InternalTopics, state.ID(t.ID))
		}
	}
	if len(missing) == 0 {
		return listing, nil
	}
	found, err := r.logs.LookUp(ctx, missing)
	maps.Copy(listing.Topics, found.Topics)
	maps.Copy(listing.Refused, found.Refused)
	return listing, err
}

// applyListing applies the listing to a topic, and reports whether it has left the backup.
func (r *round) applyListing(t *topic) (left bool) {
	listed := r.listing.Topics[t.Name]
	t.metadataErr = r.listing.Refused[t.Name]
	switch {
	case !r.Scope.includes(t.Name) || (t.metadataErr == nil && state.ID(listed.ID) != t.id):
		r.removedTopics[t.Name] = true
		if _, saved := r.last.Topics[t.id]; saved {
			r.deleted[t.id] = state.Deleted{Name: t.Name, LastPoint: r.last.Number, Noticed: r.now()}
		}
		return true
	case t.metadataErr != nil:
		for _, p := range t.partitions {
			p.fail(t.metadataErr)
		}
	default:
		t.grow(listed.Partitions)
		t.Replicas = listed.Replicas
	}
	return false
}

// addNewTopics adds the topics whose configurations can be read, except for those that are being restored.
func (r *round) addNewTopics(ctx context.Context, names []string) {
	configs, failures := r.topicConfigs(ctx, names)
	for _, name := range names {
		switch err := failures[name]; {
		case errors.Is(err, client.ErrTopicAuthorization):
			r.lack("topic "+name+" and its configuration", err)
		case errors.Is(err, client.ErrUnknownTopic):
			r.requestRetry("topic %s: %w", name, err)
		case err != nil:
			r.blockedBy = cmp.Or(r.blockedBy, fmt.Errorf("the configuration of topic %s: %w", name, err))
		case inspect.IsTrue(configs[name].Effective[kafka.RestoreInProgressKey]):
			r.warn("Topic %s is not backed up until its restore has ended.", name)
		default:
			r.addTopic(r.listing.Topics[name], configs[name])
		}
	}
}

func (r *round) addTopic(listed inspect.Topic, config inspect.Config) {
	t := &topic{id: state.ID(listed.ID), Name: listed.Name, Replicas: listed.Replicas, deleteRetention: defaultDeleteRetention, describedAt: r.now()}
	t.configure(config)
	r.classify(t)
	t.grow(listed.Partitions)
	r.topics = append(r.topics, t)
	r.hasNewTopics = true
	if r.removedTopics[t.Name] {
		r.requestRetry("topic %s was created again, and its positions may be those of the old one", t.Name)
	}
	if _, returned := r.deleted[t.id]; returned {
		delete(r.deleted, t.id)
		r.skip(t.Name)
	}
}

// refreshTopicConfigs reads the configurations of the known topics again, and reports whether that failed for a reason
// that may be temporary.
func (r *round) refreshTopicConfigs(ctx context.Context) (transient bool) {
	var names []string
	for _, t := range r.topics {
		if t.metadataErr == nil && t.describedAt.Before(r.began) {
			names = append(names, t.Name)
		}
	}
	if r.offsetsTopic != nil {
		names = append(names, r.offsetsTopic.Name)
	}
	configs, failures := r.topicConfigs(ctx, names)
	if r.offsetsTopic != nil {
		r.offsetsTopic.setDeleteRetention(configs[r.offsetsTopic.Name])
	}
	for _, t := range r.topics {
		if config, ok := configs[t.Name]; ok && !inspect.IsTrue(config.Effective[kafka.RestoreInProgressKey]) {
			t.configure(config)
			t.describedAt = r.now()
			t.configErr = nil
			r.reclassify(t)
		} else if err := failures[t.Name]; err != nil && !errors.Is(err, client.ErrUnknownTopic) {
			t.configErr = err
			transient = transient || !errors.Is(err, client.ErrTopicAuthorization)
		}
	}
	return transient
}

func (r *round) reclassify(t *topic) {
	before := t.Kind
	r.classify(t)
	if t.Kind != before {
		r.requestRetry("topic %s is now %s", t.Name, t.Kind)
	}
}

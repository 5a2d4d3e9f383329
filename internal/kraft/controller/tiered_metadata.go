package controller

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// A remote segment can be read only while its records are in __remote_log_metadata, in the partition
// that their key and the number of partitions select. This file refuses the changes that would lose
// them (invariant 10).

// protectRemoteMetadata refuses an action on __remote_log_metadata while a tiered topic exists.
func (a *active) protectRemoteMetadata(topic, action string) *refusal {
	if topic != kafka.RemoteLogMetadataTopic {
		return nil
	}
	tiered := a.image.Configs.FirstTiered()
	if tiered == "" {
		return nil
	}
	return refuse(kafka.ErrPolicyViolation, "%s is refused while tiered topics such as '%s' exist: brokers could no longer find their remote segments.", action, tiered)
}

// checkMetadataGrowth refuses more partitions for __remote_log_metadata while a tiered topic exists
// or a broker serves tiered storage. Such a broker already relies on their number.
func (a *active) checkMetadataGrowth(topic string) *refusal {
	const action = "Adding partitions to " + kafka.RemoteLogMetadataTopic
	if refused := a.protectRemoteMetadata(topic, action); refused != nil || topic != kafka.RemoteLogMetadataTopic {
		return refused
	}
	for id, b := range immut.All(a.image.Cluster.Brokers) {
		if declaresTiering(b) {
			return refuse(kafka.ErrPolicyViolation, "%s is refused while brokers such as %d serve tiered storage. Before any topic is tiered, "+
				"you can set rlmm.config.remote.log.metadata.topic.num.partitions, restart the brokers and delete the topic. They create it again.", action, id)
		}
	}
	return nil
}

// lossySettings returns the settings with which a topic drops records, as "key=value".
func lossySettings(broker *config.Broker, overrides map[string]string) map[string]bool {
	t, _ := broker.Topic(overrides) // brokers skip an invalid value in the same way
	out := map[string]bool{}
	if t.Compact {
		out["cleanup.policy=compact"] = true
	}
	if t.Delete && t.RetentionMs >= 0 {
		out[fmt.Sprintf("retention.ms=%d", t.RetentionMs)] = true
	}
	if t.Delete && t.RetentionBytes >= 0 {
		out[fmt.Sprintf("retention.bytes=%d", t.RetentionBytes)] = true
	}
	return out
}

// metadataView is what determines the configuration of __remote_log_metadata on the brokers, except
// for their files, for which this node's own file stands in.
type metadataView struct {
	topic   map[string]string
	brokers map[string]map[string]string // by broker id; "" is the cluster default
}

func (a *active) metadataView() metadataView {
	v := metadataView{brokers: map[string]map[string]string{}}
	v.topic = maps.Collect(immut.All(a.image.Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: kafka.RemoteLogMetadataTopic})))
	names := []string{""}
	for id := range immut.All(a.image.Cluster.Brokers) {
		names = append(names, strconv.Itoa(int(id)))
	}
	for _, name := range names {
		if set := maps.Collect(immut.All(a.image.Configs.Of(image.ConfigResource{Type: image.BrokerResource, Name: name}))); name == "" || len(set) > 0 {
			v.brokers[name] = set
		}
	}
	return v
}

// lossy returns the lossy settings that the topic has on any broker.
func (v metadataView) lossy(static *config.Broker) map[string]bool {
	out := map[string]bool{}
	for _, own := range v.brokers {
		broker, _ := static.With(config.Dynamic{Broker: retentionDefaults(own), Default: retentionDefaults(v.brokers[""])})
		maps.Copy(out, lossySettings(broker, v.topic))
	}
	return out
}

// retentionDefaults returns the keys that matter here. Others can be invalid on this node.
func retentionDefaults(set map[string]string) map[string]string {
	out := maps.Clone(set)
	maps.DeleteFunc(out, func(key, _ string) bool {
		return key != "log.cleanup.policy" && !strings.HasPrefix(key, "log.retention.")
	})
	return out
}

// checkTieredConfig checks the new configuration of a topic or a broker against invariants 9 and 10.
func (a *active) checkTieredConfig(resource image.ConfigResource, wanted map[string]string) *refusal {
	enables := resource.Type == image.TopicResource && image.EnablesTiering(wanted[image.RemoteStorageKey]) && !a.image.Configs.IsTiered(resource.Name)
	ofMetadata := resource.Type == image.TopicResource && resource.Name == kafka.RemoteLogMetadataTopic
	switch {
	case enables && ofMetadata:
		return refuse(kafka.ErrInvalidConfig, "%s cannot have tiered storage, because it is needed to read remote segments.", resource.Name)
	case enables:
		return a.checkEnablingTiering()
	case ofMetadata:
		return a.checkMetadataRetention(resource, wanted)
	case resource.Type != image.BrokerResource:
		return nil
	}
	if refused := a.checkInheritedCompaction(resource, wanted); refused != nil || !a.hasRemoteMetadata() {
		return refused
	}
	return a.checkMetadataRetention(resource, wanted)
}

// checkInheritedCompaction refuses a broker default that would make a tiered topic compacted.
func (a *active) checkInheritedCompaction(resource image.ConfigResource, wanted map[string]string) *refusal {
	const key = "log.cleanup.policy"
	if before, _ := a.image.Configs.Value(resource, key); wanted[key] == before || !strings.Contains(wanted[key], "compact") {
		return nil
	}
	for r, values := range a.image.Configs.All() {
		if _, own := immut.Get(values, "cleanup.policy"); r.Type == image.TopicResource && !own && a.image.Configs.IsTiered(r.Name) {
			return refuse(kafka.ErrInvalidConfig, "The tiered topic '%s' would inherit %s=%s, but tiered topics cannot be compacted. Set cleanup.policy=delete on each tiered topic first.", r.Name, key, wanted[key])
		}
	}
	return nil
}

func (a *active) hasRemoteMetadata() bool {
	return a.image.Topics.ByName(kafka.RemoteLogMetadataTopic) != nil
}

const keepMetadataAdvice = "Set retention.ms=-1, retention.bytes=-1 and cleanup.policy=delete on that topic."

func (a *active) checkEnablingTiering() *refusal {
	if refused := a.checkBrokersServeTiering(); refused != nil || !a.hasRemoteMetadata() {
		return refused
	}
	if lossy := a.metadataView().lossy(a.o.Config); len(lossy) > 0 {
		return refuse(kafka.ErrInvalidConfig, "Tiered storage cannot be enabled on a topic, because %s has %s and would drop the records of remote segments. %s",
			kafka.RemoteLogMetadataTopic, joinKeys(lossy), keepMetadataAdvice)
	}
	return nil
}

// checkMetadataRetention refuses a change that gives the topic a lossy setting. One that the topic
// already has blocks nothing, so that it can be repaired key by key.
func (a *active) checkMetadataRetention(resource image.ConfigResource, wanted map[string]string) *refusal {
	tiered := a.image.Configs.FirstTiered()
	if tiered == "" {
		return nil
	}
	view := a.metadataView()
	var before map[string]bool
	if a.hasRemoteMetadata() {
		before = view.lossy(a.o.Config)
	}
	if resource.Type == image.TopicResource {
		view.topic = wanted
	} else {
		view.brokers[resource.Name] = wanted
	}
	added := view.lossy(a.o.Config)
	maps.DeleteFunc(added, func(setting string, _ bool) bool { return before[setting] })
	if len(added) == 0 {
		return nil
	}
	return refuse(kafka.ErrPolicyViolation, "The change would give %s %s. That is refused while tiered topics such as '%s' exist: brokers could no longer find their remote segments. %s",
		kafka.RemoteLogMetadataTopic, joinKeys(added), tiered, keepMetadataAdvice)
}

func joinKeys(set map[string]bool) string {
	return strings.Join(sorting.Keys(set), " and ")
}

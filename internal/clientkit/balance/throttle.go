package balance

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// The configuration keys of replication throttles (KIP-73).
const (
	LeaderRateKey       = "leader.replication.throttled.rate"
	FollowerRateKey     = "follower.replication.throttled.rate"
	LeaderReplicasKey   = "leader.replication.throttled.replicas"
	FollowerReplicasKey = "follower.replication.throttled.replicas"
)

// Kafka has no place to record who set a throttle, so the values themselves say it. A rate of
// this package ends in the digits of rateMark, and an entry in a list of throttled replicas has
// a leading zero, as in "07:3". Brokers read both as ordinary numbers.
const (
	rateMark = 73
	rateUnit = 1000
)

// The range of Runner.Rate.
const (
	MinRate = rateUnit
	MaxRate = 1 << 50
)

func ownRate(rate int64) string { return strconv.FormatInt(rate/rateUnit*rateUnit+rateMark, 10) }

func ownEntry(partition, broker int32) string { return fmt.Sprintf("0%d:%d", partition, broker) }

// IsOwnRate reports whether a Runner has set a throttle rate.
func IsOwnRate(value string) bool {
	rate, err := strconv.ParseInt(value, 10, 64)
	return err == nil && rate > rateUnit && rate%rateUnit == rateMark
}

// OwnPartition returns the partition of an entry in a list of throttled replicas, and whether a
// Runner has added the entry.
func OwnPartition(entry string) (partition int32, own bool) {
	number, _, _ := strings.Cut(entry, ":")
	n, err := strconv.ParseInt(number, 10, 32)
	return int32(n), err == nil && len(number) > 1 && number[0] == '0'
}

// Entries splits a list of throttled replicas.
func Entries(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == ' ' })
}

// Setting is the value of a configuration key.
type Setting struct {
	Value  string
	Source kmsg.ConfigSource
	File   string // the value in a broker's configuration file, or ""
}

// Settings are the keys of a resource that have a value.
type Settings map[string]Setting

// topicsPerRequest bounds the size of a DescribeConfigs response.
const topicsPerRequest = 2000

// ReadSettings returns some keys of topics or of a broker, by resource name. It omits topics
// that no longer exist. It returns the other resources even if one fails.
func ReadSettings(ctx context.Context, broker kmsg.Requestor, kind kmsg.ConfigResourceType, names []string, keys ...string) (map[string]Settings, error) {
	all := map[string]Settings{}
	var failure error
	for chunk := range slices.Chunk(names, topicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeSynonyms = kind == kmsg.ConfigResourceTypeBroker
		for _, name := range chunk {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kind, ResourceName: name, ConfigNames: keys})
		}
		resp, err := req.RequestWith(ctx, broker)
		if err != nil {
			return all, err
		}
		for _, r := range resp.Resources {
			if err := adminconn.ResponseError(r.ErrorCode, r.ErrorMessage); err != nil {
				if !errors.Is(err, kerr.UnknownTopicOrPartition) {
					failure = fmt.Errorf("%s %s: %w", strings.ToLower(kind.String()), r.ResourceName, err)
				}
				continue
			}
			all[r.ResourceName] = Settings{}
			for _, c := range r.Configs {
				if c.Value != nil {
					all[r.ResourceName][c.Name] = Setting{Value: *c.Value, Source: c.Source, File: fileValue(c)}
				}
			}
		}
	}
	return all, failure
}

// lists holds entries of the lists of throttled replicas, by topic and key.
type lists map[string]map[string][]string

func (l lists) add(topic, key string, entries ...string) {
	if l[topic] == nil {
		l[topic] = map[string][]string{}
	}
	l[topic][key] = append(l[topic][key], entries...)
}

// readLists returns the lists of the topics that have one.
func (r *Runner) readLists(ctx context.Context, topics []string) (lists, error) {
	settings, err := ReadSettings(ctx, r.anyBroker(), kmsg.ConfigResourceTypeTopic, topics, LeaderReplicasKey, FollowerReplicasKey)
	found := lists{}
	for topic, keys := range settings {
		for key, s := range keys {
			if s.Source == kmsg.ConfigSourceDynamicTopicConfig {
				found.add(topic, key, Entries(s.Value)...)
			}
		}
	}
	return found, err
}

// throttled returns the partitions that have entries of this package.
func (l lists) throttled() map[client.TopicPartition]bool {
	partitions := map[client.TopicPartition]bool{}
	for topic, keys := range l {
		for _, entry := range slices.Concat(keys[LeaderReplicasKey], keys[FollowerReplicasKey]) {
			if n, own := OwnPartition(entry); own {
				partitions[client.TopicPartition{Topic: topic, Partition: n}] = true
			}
		}
	}
	return partitions
}

// throttleReplicas lists the sources and the destinations of partitions that are about to move.
func (r *Runner) throttleReplicas(ctx context.Context, moving []Partition) error {
	wanted := lists{}
	for _, p := range moving {
		for _, id := range p.Replicas {
			key := LeaderReplicasKey
			if slices.Contains(p.Adding, id) {
				key = FollowerReplicasKey
			}
			wanted.add(p.Topic, key, ownEntry(p.Partition, id))
		}
	}
	existing, err := r.readLists(ctx, slices.Collect(maps.Keys(wanted)))
	if err != nil {
		return err
	}
	changes := client.ConfigChanges{}
	for topic, keys := range wanted {
		for key, entries := range keys {
			if !slices.Contains(existing[topic][key], "*") {
				changes[client.TopicConfigs(topic)] = append(changes[client.TopicConfigs(topic)], client.Append(key, strings.Join(entries, ",")))
			}
		}
	}
	return r.alterTopics(ctx, changes)
}

// releaseReplicas removes this package's entries from the lists of topics, except those of
// partitions that still move. A list that has no other entries is deleted.
func (r *Runner) releaseReplicas(ctx context.Context, topics []string, running reassignments) error {
	existing, err := r.readLists(ctx, topics)
	if err != nil {
		return err
	}
	changes := client.ConfigChanges{}
	for topic, keys := range existing {
		for key, entries := range keys {
			finished := slices.DeleteFunc(slices.Clone(entries), func(entry string) bool {
				n, own := OwnPartition(entry)
				_, moving := running[client.TopicPartition{Topic: topic, Partition: n}]
				return !own || moving
			})
			change := client.Subtract(key, strings.Join(finished, ","))
			if len(finished) == len(entries) {
				change = client.Unset(key)
			}
			if len(finished) > 0 {
				changes[client.TopicConfigs(topic)] = append(changes[client.TopicConfigs(topic)], change)
			}
		}
	}
	return r.alterTopics(ctx, changes)
}

// alterTopics ignores topics that were deleted.
func (r *Runner) alterTopics(ctx context.Context, changes client.ConfigChanges) error {
	if len(changes) == 0 {
		return nil
	}
	for _, err := range adminconn.SplitErrors(r.Admin.AlterConfigs(ctx, changes)) {
		if !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return err
		}
	}
	return nil
}

// brokerTimeout bounds a request to one broker, which may have died and not be fenced yet.
const brokerTimeout = 10 * time.Second

// setRates gives brokers a rate, or with "" removes the rates of this package. It returns the
// brokers that have a rate from elsewhere, which it leaves.
func (r *Runner) setRates(ctx context.Context, brokers []int32, rate string) (foreign []int32, failure error) {
	var mu sync.Mutex
	r.nodes().Each(brokers, func(id int32, broker kmsg.Requestor) {
		ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
		defer cancel()
		name := strconv.Itoa(int(id))
		settings, err := ReadSettings(ctx, broker, kmsg.ConfigResourceTypeBroker, []string{name}, LeaderRateKey, FollowerRateKey)
		var changes []client.ConfigChange
		isForeign := false
		for _, key := range []string{LeaderRateKey, FollowerRateKey} {
			s := settings[name][key]
			switch isSet := s.Source == kmsg.ConfigSourceDynamicBrokerConfig; {
			case isSet && !IsOwnRate(s.Value):
				isForeign = true
			case rate != "" && s.Value != rate:
				changes = append(changes, client.Set(key, rate))
			case rate == "" && r.rated[id], rate == "" && isSet:
				changes = append(changes, client.Unset(key))
			}
		}
		if err == nil && len(changes) > 0 {
			err = r.Admin.AlterConfigs(ctx, client.ConfigChanges{client.BrokerConfigs(name): changes})
		}
		mu.Lock()
		defer mu.Unlock()
		if err != nil {
			failure = fmt.Errorf("the throttle rate of broker %d: %w", id, err)
		} else if isForeign {
			foreign = append(foreign, id)
		}
	})
	sorting.Sort(foreign)
	return foreign, failure
}

// throttleBrokers sets the rate on the live brokers of moving partitions. It does so for each
// batch, because reassign-partitions --verify removes the rates of all brokers.
func (r *Runner) throttleBrokers(ctx context.Context, s *State, moving []Partition) error {
	var ids []int32
	for _, p := range moving {
		for _, id := range p.Replicas {
			if s.IsLive(id) && !slices.Contains(ids, id) {
				ids = append(ids, id)
				r.rated[id] = true
			}
		}
	}
	foreign, err := r.setRates(ctx, ids, ownRate(r.Rate))
	for _, id := range foreign {
		r.warnOnce("Broker %d already has a replication throttle rate. It stays, and applies to these moves too.", id)
	}
	return err
}

func fileValue(c kmsg.DescribeConfigsResponseResourceConfig) string {
	for _, s := range c.ConfigSynonyms {
		if s.Name == c.Name && s.Source == kmsg.ConfigSourceStaticBrokerConfig {
			return ptr.Value(s.Value)
		}
	}
	return ""
}

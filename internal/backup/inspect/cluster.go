package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Cluster is the connection to a cluster. Any goroutine may call its methods.
type Cluster struct {
	Admin *client.Admin
	Conn  *adminconn.Conn
	// NewAdmin, NewConsumer and NewProducer open a client with the user's properties and the given ones.
	NewAdmin    func(client.Properties, ...client.Option) (*client.Admin, error)
	NewConsumer func(client.Properties, ...client.Option) (*client.Consumer, error)
	NewProducer func(client.Properties, ...client.Option) (*client.Producer, error)
	// ResetEpochs belongs to package importer. It has a leader epoch after the last reset of a partition.
	ResetEpochs LeaderEpochs
	// Properties returns the user's properties with the given ones, for other kinds of clients.
	Properties func(client.Properties) client.Properties
}

// Topic is a topic of the cluster.
type Topic struct {
	Name       string
	ID         kafka.UUID
	Partitions int32
	// Replicas is the size of the smallest assignment, which a reassignment does not inflate.
	Replicas int
	// LeaderEpoch is the highest of its partitions.
	LeaderEpoch kafka.LeaderEpoch
}

// Partition returns one partition of the topic.
func (t Topic) Partition(number int32) kafka.TopicIDPartition {
	return kafka.TopicIDPartition{ID: t.ID, Topic: t.Name, Partition: number}
}

// AllPartitions returns the partitions of the topic, in order.
func (t Topic) AllPartitions() []kafka.TopicIDPartition {
	all := make([]kafka.TopicIDPartition, t.Partitions)
	for i := range all {
		all[i] = t.Partition(int32(i))
	}
	return all
}

// Topics returns the topics that the client may describe, by name.
func (c *Cluster) Topics(ctx context.Context) (map[string]Topic, error) {
	return c.describe(ctx, nil)
}

// Topic returns one topic, or client.ErrUnknownTopic.
func (c *Cluster) Topic(ctx context.Context, name string) (Topic, error) {
	topics, err := c.describe(ctx, []string{name})
	if _, ok := topics[name]; err == nil && !ok {
		err = fmt.Errorf("topic %s: %w", name, client.ErrUnknownTopic)
	}
	return topics[name], err
}

func (c *Cluster) describe(ctx context.Context, names []string) (map[string]Topic, error) {
	metadata, err := c.Conn.Metadata(ctx, names)
	if err != nil {
		return nil, err
	}
	topics := map[string]Topic{}
	for _, t := range metadata.Topics {
		err := adminconn.ResponseError(t.ErrorCode, nil)
		if errors.Is(err, client.ErrUnknownTopic) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("topic %s: %w", *t.Topic, err)
		}
		topics[*t.Topic] = TopicOf(t)
	}
	return topics, nil
}

// TopicOf describes a topic of a Metadata response that has a name and no error.
func TopicOf(t kmsg.MetadataResponseTopic) Topic {
	topic := Topic{Name: *t.Topic, ID: t.TopicID, Partitions: int32(len(t.Partitions))}
	for i, p := range t.Partitions {
		topic.LeaderEpoch = max(topic.LeaderEpoch, kafka.LeaderEpoch(p.LeaderEpoch))
		if i == 0 || len(p.Replicas) < topic.Replicas {
			topic.Replicas = len(p.Replicas)
		}
	}
	return topic
}

// Config is the configuration of a topic or a group, without its sensitive keys.
type Config struct {
	// Own has the keys that are set on the resource. Effective has all keys.
	Own, Effective map[string]string
	// ClusterDefaults has the names of the keys whose values come from the dynamic defaults of all brokers.
	ClusterDefaults []string
	// hidden has the names of the sensitive keys.
	hidden []string
	// set has the names of the keys that are not left at the product's default.
	set []string
}

// Tiered reports whether the topic has remote storage.
func (c Config) Tiered() bool { return IsTrue(c.Effective["remote.storage.enable"]) }

// FollowedTopic returns the id of the source's topic, if a standby is restoring into this topic.
func (c Config) FollowedTopic() (source kafka.UUID, followed bool) {
	source, err := kafka.ParseUUID(c.Own[kafka.RestoreFollowsKey])
	return source, err == nil && IsTrue(c.Own[kafka.RestoreInProgressKey])
}

// IsTrue reads a boolean value of a configuration.
func IsTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// configsPerRequest keeps a response below a few megabytes.
const configsPerRequest = 500

// Configs describes resources of one kind, with the vendors' values translated as in a restore point. The error names
// those that are not in the result.
func (c *Cluster) Configs(ctx context.Context, kind func(string) client.ConfigResource, names []string) (map[string]Config, error) {
	configs := map[string]Config{}
	var failures []error
	for len(names) > 0 {
		batch := names[:min(len(names), configsPerRequest)]
		names = names[len(batch):]
		var resources []client.ConfigResource
		for _, name := range batch {
			resources = append(resources, kind(name))
		}
		described, err := c.Admin.DescribeConfigs(ctx, resources...)
		failures = append(failures, adminconn.SplitErrors(err)...)
		for _, name := range batch {
			if entries, ok := described[kind(name)]; ok {
				configs[name] = configOf(entries)
			}
		}
	}
	return configs, errors.Join(failures...)
}

func configOf(entries []client.ConfigEntry) Config {
	config := Config{Own: map[string]string{}, Effective: map[string]string{}}
	for _, e := range entries {
		if e.Sensitive {
			config.hidden = append(config.hidden, e.Name)
		}
		if e.Sensitive || e.Null {
			continue
		}
		value := state.TranslateConfig(e.Name, e.Value)
		config.Effective[e.Name] = value
		if e.Source != "DEFAULT_CONFIG" {
			config.set = append(config.set, e.Name)
		}
		if e.Source == "DYNAMIC_DEFAULT_BROKER_CONFIG" {
			config.ClusterDefaults = append(config.ClusterDefaults, e.Name)
		}
		if strings.Contains(e.Source, "TOPIC_CONFIG") || strings.Contains(e.Source, "GROUP_CONFIG") {
			config.Own[e.Name] = value
		}
	}
	return config
}

const allowIfNoACLKey = "allow.everyone.if.no.acl.found"

// Brokers describes the live brokers of a cluster.
type Brokers struct {
	ClusterID string
	Count     int
	// Barnabas and Tiering say whether one of them is Barnabas, and has tiered storage. Both are
	// false if Described is: the client may not describe the brokers' configurations.
	Described, Barnabas, Tiering bool
	// MayAllowIfNoACL says that one of them sets allow.everyone.if.no.acl.found. Brokers hide its value.
	MayAllowIfNoACL bool
	// Settings has the configuration of one of them, without its sensitive keys.
	Settings map[string]string
	// ClientFacing is the part of it that a restore compares.
	ClientFacing state.BrokerSettings
}

// Brokers describes the cluster by the configuration of its first broker.
func (c *Cluster) Brokers(ctx context.Context) (Brokers, error) {
	cluster, err := c.Admin.DescribeCluster(ctx)
	if err != nil {
		return Brokers{}, err
	}
	if len(cluster.Nodes) == 0 {
		return Brokers{}, errors.New("the cluster has no live broker")
	}
	brokers := Brokers{ClusterID: cluster.ID, Count: len(cluster.Nodes)}
	var configs map[string]Config
	sorting.SortFunc(cluster.Nodes, func(a, b client.Node) int { return cmp.Compare(a.ID, b.ID) })
	// A broker that has just died is still listed, so the next one is asked soon.
	for _, node := range cluster.Nodes {
		id := strconv.Itoa(int(node.ID))
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		configs, err = c.Configs(attempt, client.BrokerConfigs, []string{id})
		cancel()
		if errors.Is(err, client.ErrClusterAuthorization) {
			return brokers, nil
		}
		if err != nil {
			continue
		}
		brokers.Described = true
		brokers.Settings = configs[id].Effective
		brokers.ClientFacing = configs[id].clientFacing()
		brokers.Tiering = IsTrue(configs[id].Effective["remote.log.storage.system.enable"])
		brokers.MayAllowIfNoACL = slices.Contains(configs[id].hidden, allowIfNoACLKey) || IsTrue(configs[id].Effective[allowIfNoACLKey])
		for key := range configs[id].Effective {
			brokers.Barnabas = brokers.Barnabas || strings.HasPrefix(key, "barnabas.")
		}
		break
	}
	return brokers, err
}

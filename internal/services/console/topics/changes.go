package topics

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// The numbers of a request are wider than Kafka's, so that one that is too large gets a plain message.
type newTopic struct {
	Name string `json:"name" openapi:"required"`
	// Partitions and Replicas are the brokers' defaults if they are 0.
	Partitions int64             `json:"partitions"`
	Replicas   int64             `json:"replicas"`
	Configs    map[string]string `json:"configs"`
}

type growth struct {
	Total int64 `json:"total" openapi:"required"`
}

func checkPartitionCount(count int64) error {
	if count < 0 || count > math.MaxInt32 {
		return httpd.Errorf(400, "A topic cannot have %d partitions.", count)
	}
	return nil
}

func (t newTopic) check() error {
	if t.Name == "" || len(t.Name) > 249 || t.Partitions < 0 || t.Replicas < 0 {
		return httpd.Errorf(400, "A topic needs a name of 1 to 249 characters, and positive numbers of partitions and replicas.")
	}
	if t.Replicas > math.MaxInt16 {
		return httpd.Errorf(400, "A replication factor of %d is more than the number of brokers.", t.Replicas)
	}
	return checkPartitionCount(t.Partitions)
}

// checkRetention refuses a limit of age or size that would have no effect.
func (t newTopic) checkRetention(r *backend.Request) error {
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if value, set := t.Configs[key]; !set || strings.HasPrefix(value, "-") {
			continue
		}
		policy, err := t.cleanupPolicy(r)
		if strings.TrimSpace(policy) == "compact" {
			return httpd.Errorf(400, "%s has no effect with the cleanup policy compact. Choose compact,delete, or leave the retention out.", key)
		}
		return err
	}
	return nil
}

// cleanupPolicy returns the policy that the topic would get. It is empty if the controller refuses the
// topic, which the creation then reports, or does not show its configuration to the user.
func (t newTopic) cleanupPolicy(r *backend.Request) (string, error) {
	const key = "cleanup.policy"
	if policy, set := t.Configs[key]; set {
		return policy, nil
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.ValidateOnly = true
	request.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: t.Name, NumPartitions: 1, ReplicationFactor: cmp.Or(int16(t.Replicas), -1)}}
	response, err := request.RequestWith(r.Context(), r.Conn.Engine)
	if err != nil {
		return "", err
	}
	for _, topic := range response.Topics {
		for _, entry := range topic.Configs {
			if entry.Name == key && entry.Value != nil {
				return *entry.Value, nil
			}
		}
	}
	return "", nil
}

// basisOf tells a topic from an earlier one of its name. It leaves out the records, which come and go.
func basisOf(t kmsg.MetadataResponseTopic) backend.Basis {
	return backend.BasisOf([]any{t.TopicID, len(t.Partitions)})
}

// settingsBasis is the basis of a change of these keys, which leaves the other keys alone.
func settingsBasis(t kmsg.MetadataResponseTopic, settings ...backend.Setting) backend.Basis {
	state := []any{t.TopicID}
	for _, s := range settings {
		state = append(state, s.Name, s.Value, s.Source)
	}
	return backend.BasisOf(state)
}

func create(r *backend.Request, t newTopic) (any, error) {
	r.Resource = "TOPIC:" + t.Name
	if err := t.check(); err != nil {
		return nil, err
	}
	if err := t.checkRetention(r); err != nil {
		return nil, err
	}
	err := r.Admin.CreateTopics(r.Context(), client.NewTopic{Name: t.Name, Partitions: int32(t.Partitions), ReplicationFactor: int16(t.Replicas), Configs: t.Configs})
	if err == nil {
		awaitPartitions(r, t.Name, func(n int) bool { return n > 0 })
	}
	return nil, err
}

func remove(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
	name := *t.Topic
	if err := cmp.Or(adminops.CheckDeletable(t), r.Require(basisOf(t), "The topic "+name)); err != nil {
		return nil, err
	}
	err := r.Admin.DeleteTopics(r.Context(), name)
	if err == nil {
		awaitPartitions(r, name, func(n int) bool { return n == 0 })
	}
	return nil, err
}

func grow(r *backend.Request, g growth) (any, error) {
	name := r.PathValue("topic")
	t, err := r.Topic(r.Context(), name)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(adminops.CheckGrowable(t), checkPartitionCount(g.Total), r.Require(basisOf(t), "The topic "+name)); err != nil {
		return nil, err
	}
	err = r.Admin.CreatePartitions(r.Context(), client.NewPartitions{Topic: name, Total: int32(g.Total)})
	if err == nil {
		awaitPartitions(r, name, func(n int) bool { return n >= int(g.Total) })
	}
	return nil, err
}

func configure(r *backend.Request, values map[string]*string) (any, error) {
	r.SetDetail("keys", strings.Join(sorting.Keys(values), ","))
	var changes []client.ConfigChange
	for name, value := range values {
		if value == nil {
			changes = append(changes, client.Unset(name))
		} else {
			changes = append(changes, client.Set(name, *value))
		}
	}
	t, err := r.Topic(r.Context(), r.PathValue("topic"))
	if err != nil {
		return nil, err
	}
	resource := client.TopicConfigs(*t.Topic)
	err = r.RequireRead("The configuration of "+*t.Topic, func() (backend.Basis, error) {
		settings, err := r.Settings(r.Context(), resource)
		return settingsBasis(t, slices.DeleteFunc(settings, func(s backend.Setting) bool {
			_, changed := values[s.Name]
			return !changed
		})...), err
	})
	if err != nil {
		return nil, err
	}
	return nil, r.Admin.AlterConfigs(r.Context(), client.ConfigChanges{resource: changes})
}

func deleteRecords(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
	if err := r.Require(basisOf(t), "The topic "+*t.Topic); err != nil {
		return nil, err
	}
	if err := adminops.CheckNotFollowed(r.Context(), r.Admin, *t.Topic); err != nil {
		return nil, err
	}
	const highWatermark = -1
	before := map[client.TopicPartition]int64{}
	for _, p := range t.Partitions {
		before[client.TopicPartition{Topic: *t.Topic, Partition: p.Partition}] = highWatermark
	}
	_, err := r.Admin.DeleteRecords(r.Context(), before)
	return nil, err
}

func awaitPartitions(r *backend.Request, topic string, wanted func(count int) bool) {
	adminops.AwaitPartitions(r.Context(), r.Conn, r.MetadataOf, []string{topic}, wanted)
}

package topics

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

type newTopic struct {
	Name string `json:"name" openapi:"required"`
	// Partitions and Replicas are the brokers' defaults if they are 0.
	Partitions int32             `json:"partitions"`
	Replicas   int16             `json:"replicas"`
	Configs    map[string]string `json:"configs"`
}

type growth struct {
	Total int32 `json:"total" openapi:"required"`
}

func create(r *backend.Request, t newTopic) (any, error) {
	r.Resource = "TOPIC:" + t.Name
	if t.Name == "" || len(t.Name) > 249 || t.Partitions < 0 || t.Replicas < 0 {
		return nil, httpd.Errorf(400, "A topic needs a name of 1 to 249 characters, and positive numbers of partitions and replicas.")
	}
	err := r.Admin.CreateTopics(r.Context(), client.NewTopic{Name: t.Name, Partitions: t.Partitions, ReplicationFactor: t.Replicas, Configs: t.Configs})
	if err == nil {
		awaitPartitions(r, t.Name, func(n int) bool { return n > 0 })
	}
	return nil, err
}

func remove(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
	name := *t.Topic
	if err := adminops.CheckDeletable(t); err != nil {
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
	if err := adminops.CheckGrowable(t); err != nil {
		return nil, err
	}
	err = r.Admin.CreatePartitions(r.Context(), client.NewPartitions{Topic: name, Total: g.Total})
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
	if _, err := r.Topic(r.Context(), r.PathValue("topic")); err != nil {
		return nil, err
	}
	return nil, r.Admin.AlterConfigs(r.Context(), client.ConfigChanges{client.TopicConfigs(r.PathValue("topic")): changes})
}

func deleteRecords(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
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

// Package topics serves the list of topics, their partitions and configurations, the reasons why
// their records are retained, and the changes to all of these.
package topics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/doctor"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

// maxStats bounds the topics of one request for statistics.
const maxStats = 100

const remoteStorageKey = "remote.storage.enable"

// Routes returns the area's routes.
func Routes() []backend.Route {
	const one = "/api/topics/{topic}"
	return []backend.Route{
		{Method: "GET", Path: "/api/topics", Summary: "A page of the topics", Response: listing{}, Handle: list,
			Params: backend.PageParams([]httpd.Param{{Name: "q", Type: "string"}, {Name: "internal", Type: "boolean"}, {Name: "unhealthy", Type: "boolean"},
				{Name: "sort", Type: "string", Description: "name, partitions, replicas or size"}, {Name: "desc", Type: "boolean"}}...)},
		{Method: "GET", Path: "/api/topic-stats", Summary: "Sizes and policies of topics", Response: map[string]stats{}, Handle: listStats,
			Params: []httpd.Param{{Name: "topic", Type: "string", Description: "May be repeated."}}},
		{Method: "POST", Path: "/api/topics", Summary: "Create a topic", Change: "CreateTopic", Body: newTopic{}, Handle: backend.WithBody(create)},
		{Method: "GET", Path: one, Summary: "A topic's partitions", Response: description{}, Handle: ofTopic(describe)},
		{Method: "DELETE", Path: one, Summary: "Delete a topic", Change: "DeleteTopic", Handle: ofTopic(remove)},
		{Method: "GET", Path: one + "/configs", Summary: "A topic's configuration", Response: []setting{}, Handle: ofTopic(configs)},
		{Method: "PATCH", Path: one + "/configs", Summary: "Set keys, or with null unset them", Change: "AlterConfigs", Body: map[string]*string{}, Handle: backend.WithBody(configure)},
		{Method: "POST", Path: one + "/partitions", Summary: "Add partitions", Change: "CreatePartitions", Body: growth{}, Handle: backend.WithBody(grow)},
		{Method: "DELETE", Path: one + "/records", Summary: "Delete all records", Change: "DeleteRecords", Handle: ofTopic(deleteRecords)},
		{Method: "GET", Path: one + "/retention", Summary: "Why old records are retained", Response: retention{}, Handle: ofTopic(explainRetention)},
	}
}

// ofTopic makes a handler that looks up the topic in the request's path and passes it to handle.
func ofTopic(handle func(*backend.Request, kmsg.MetadataResponseTopic) (any, error)) func(*backend.Request) (any, error) {
	return func(r *backend.Request) (any, error) {
		t, err := r.Topic(r.Context(), r.PathValue("topic"))
		if err != nil {
			return nil, err
		}
		return handle(r, t)
	}
}

type summary struct {
	Name       string `json:"name"`
	Internal   bool   `json:"internal"`
	Holds      string `json:"holds,omitempty"` // the state of a service, as a phrase
	Partitions int    `json:"partitions"`
	Replicas   int    `json:"replicas"`
	// Conditions counts the partitions in each condition.
	Conditions map[doctor.Condition]int `json:"conditions"`
}

func summarize(t kmsg.MetadataResponseTopic, c replication) summary {
	s := summary{Name: *t.Topic, Internal: adminops.IsInternal(t), Holds: adminops.ServiceState(t), Partitions: len(t.Partitions), Conditions: c.count(t)}
	for _, p := range t.Partitions {
		s.Replicas = max(s.Replicas, len(p.Replicas))
	}
	return s
}

type listing struct {
	backend.Paged[summary]
	// Hidden counts the internal topics that match and are left out.
	Hidden int `json:"hidden"`
}

// list needs only metadata, unless it sorts by size or a replica is out of sync. The other columns come from listStats.
func list(r *backend.Request) (any, error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	filter := strings.ToLower(r.Query("q"))
	matching := slices.DeleteFunc(slices.Clone(metadata.Topics), func(t kmsg.MetadataResponseTopic) bool {
		return !strings.Contains(strings.ToLower(*t.Topic), filter)
	})
	var partial backend.Partial
	found := readReplication(r, &partial, matching...)
	var result listing
	var rows []summary
	unhealthy := r.Flag("unhealthy")
	internal := r.Flag("internal")
	for _, t := range matching {
		switch s := summarize(t, found); {
		case unhealthy && s.isHealthy():
		case s.Internal && !internal:
			result.Hidden++
		default:
			rows = append(rows, s)
		}
	}
	if err := sortRows(r, rows, metadata.Topics); err != nil {
		return nil, err
	}
	result.Paged, err = backend.Page(r, rows)
	result.Partial = partial
	return result, err
}

func sortRows(r *backend.Request, rows []summary, all []kmsg.MetadataResponseTopic) error {
	rank := func(summary) int64 { return 0 }
	switch r.Query("sort") {
	case "", "name":
	case "partitions":
		rank = func(s summary) int64 { return int64(s.Partitions) }
	case "replicas":
		rank = func(s summary) int64 { return int64(s.Replicas) }
	case "size":
		ranks, err := backend.Cached(r, "topic sizes", 10*time.Second, func(ctx context.Context) (map[string]int64, error) {
			return rankBySize(r.LeaderSizes(ctx, all), all), nil
		})
		if err != nil {
			return err
		}
		rank = func(s summary) int64 { return ranks[s.Name] }
	default:
		return httpd.Errorf(400, "sort must be name, partitions, replicas or size.")
	}
	sorting.SortFunc(rows, func(a, b summary) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Name, b.Name)) })
	if r.Flag("desc") {
		slices.Reverse(rows)
	}
	return nil
}

// rankBySize ranks a topic of unknown size as the largest, since it may be.
func rankBySize(sizes map[client.TopicPartition]int64, topics []kmsg.MetadataResponseTopic) map[string]int64 {
	ranks := map[string]int64{}
	for _, t := range topics {
		ranks[*t.Topic] = *cmp.Or(total(sizes, t), new(int64(math.MaxInt64)))
	}
	return ranks
}

// measures holds what the leaders report. A partition is missing if its leader did not.
type measures struct {
	starts, ends, sizes map[client.TopicPartition]int64
	// records counts the offsets from the start to the end, without those that a restore has left unused.
	records map[client.TopicPartition]int64
	// configsErr is why the configuration of a topic is missing.
	configsErr error
}

func measure(r *backend.Request, topics ...kmsg.MetadataResponseTopic) (m measures) {
	var all sync.WaitGroup
	all.Go(func() { m.starts = r.LeaderOffsets(r.Context(), topics, kafka.TimestampEarliest) })
	all.Go(func() { m.ends = r.LeaderOffsets(r.Context(), topics, kafka.TimestampLatest) })
	all.Go(func() { m.sizes = r.LeaderSizes(r.Context(), topics) })
	gaps := adminops.ReadGaps(r.Context(), r.Conn, topics...)
	all.Wait()
	m.records = map[client.TopicPartition]int64{}
	for p, start := range m.starts {
		if end, known := m.ends[p]; known {
			m.records[p] = gaps.Count(p, start, end)
		}
	}
	return m
}

func lookup(values map[client.TopicPartition]int64, topic string, partition int32) *int64 {
	return backend.Optional(values, client.TopicPartition{Topic: topic, Partition: partition})
}

// total returns the sum over a topic's partitions, or nil if one is missing.
func total(values map[client.TopicPartition]int64, t kmsg.MetadataResponseTopic) *int64 {
	var sum int64
	for _, p := range t.Partitions {
		value := lookup(values, *t.Topic, p.Partition)
		if value == nil {
			return nil
		}
		sum += *value
	}
	return &sum
}

// stats has null or an empty string for what the cluster does not report to the user.
type stats struct {
	// Records counts offsets, so it includes transaction markers and compacted records.
	Records *int64 `json:"records"`
	// Bytes is the size on the leaders.
	Bytes         *int64 `json:"bytes"`
	CleanupPolicy string `json:"cleanupPolicy"`
	RetentionMs   string `json:"retentionMs"`
	// RetentionBytes is the limit of each partition.
	RetentionBytes string `json:"retentionBytes"`
	// Tiered says that Bytes leaves out the remote segments.
	Tiered bool `json:"tiered"`
	// Standby says that the topic follows a backup, and takes no writes until it is promoted.
	Standby bool `json:"standby"`
	// Closed says that such a topic cannot be read either.
	Closed bool `json:"closed"`
}

func collectStats(r *backend.Request, topics ...kmsg.MetadataResponseTopic) (map[string]stats, measures) {
	resources := make([]client.ConfigResource, len(topics))
	for i, t := range topics {
		resources[i] = client.TopicConfigs(*t.Topic)
	}
	described, err := r.Admin.DescribeConfigs(r.Context(), resources...)
	m := measure(r, topics...)
	m.configsErr = err
	result := map[string]stats{}
	for i, t := range topics {
		s := stats{Records: total(m.records, t), Bytes: total(m.sizes, t), Standby: adminops.IsFollowed(described[resources[i]])}
		s.Closed = s.Standby && !adminops.IsReadableOnStandby(described[resources[i]])
		for _, entry := range described[resources[i]] {
			switch entry.Name {
			case "cleanup.policy":
				s.CleanupPolicy = entry.Value
			case "retention.ms":
				s.RetentionMs = entry.Value
			case "retention.bytes":
				s.RetentionBytes = entry.Value
			case remoteStorageKey:
				s.Tiered = entry.Value == "true"
			}
		}
		result[*t.Topic] = s
	}
	return result, m
}

func listStats(r *backend.Request) (any, error) {
	names := r.Queries("topic")
	if len(names) == 0 || len(names) > maxStats {
		return nil, httpd.Errorf(400, "Name 1 to %d topics.", maxStats)
	}
	metadata, err := r.MetadataOf(r.Context(), slices.DeleteFunc(slices.Clone(names), func(name string) bool { return len(name) > 249 }))
	if err != nil {
		return nil, err
	}
	result, _ := collectStats(r, slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode != 0 })...)
	return result, nil
}

type description struct {
	backend.Partial
	summary
	stats
	Rows  []partition   `json:"rows"`
	Basis backend.Basis `json:"basis"`
}

type partition struct {
	ID       int32   `json:"id"`
	Leader   int32   `json:"leader"`
	Replicas []int32 `json:"replicas"`
	InSync   []int32 `json:"inSync"`
	Start    *int64  `json:"start"`
	End      *int64  `json:"end"`
	Records  *int64  `json:"records"`
	Bytes    *int64  `json:"bytes"`

	Condition doctor.Condition `json:"condition"`
}

func describe(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
	name := *t.Topic
	all, m := collectStats(r, t)
	d := description{stats: all[name], Rows: []partition{}, Basis: basisOf(t)}
	found := readReplication(r, &d.Partial, t)
	d.summary = summarize(t, found)
	// A user may lack this permission alone, and then always sees these values as unknown.
	if m.configsErr != nil && !httpd.HasStatus(backend.HTTPError(m.configsErr), 403) {
		d.Lacks("the configuration", m.configsErr)
	}
	if unread := len(t.Partitions) - len(m.records); unread > 0 && !d.Closed {
		d.Lacks(fmt.Sprintf("the offsets of %d of %d partitions", unread, len(t.Partitions)), errors.New("no leader has reported them"))
	}
	for _, p := range t.Partitions {
		d.Rows = append(d.Rows, partition{
			ID:        p.Partition,
			Leader:    p.Leader,
			Replicas:  append([]int32{}, p.Replicas...),
			InSync:    append([]int32{}, p.ISR...),
			Start:     lookup(m.starts, name, p.Partition),
			End:       lookup(m.ends, name, p.Partition),
			Records:   lookup(m.records, name, p.Partition),
			Bytes:     lookup(m.sizes, name, p.Partition),
			Condition: found.conditionOf(name, p),
		})
	}
	sorting.SortFunc(d.Rows, func(a, b partition) int { return cmp.Compare(a.ID, b.ID) })
	return d, nil
}

type setting struct {
	backend.Setting
	// Basis is for a change of this key alone.
	Basis backend.Basis `json:"basis"`
}

func configs(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
	settings, err := r.Settings(r.Context(), client.TopicConfigs(*t.Topic))
	rows := make([]setting, len(settings))
	for i, s := range settings {
		rows[i] = setting{Setting: s, Basis: settingsBasis(t, s)}
	}
	return rows, err
}

package topics

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/clientkit/adminops/whyclient"
	"barnabas/internal/services/console/backend"
)

type retention struct {
	backend.Partial
	// Rules follow from the topic's configuration, so every Kafka cluster has them.
	Rules []string `json:"rules"`
	// Partitions are the reports of Barnabas brokers.
	Partitions []partitionReport `json:"partitions"`
}

type partitionReport struct {
	Partition int32 `json:"partition"`
	Reasons   []struct {
		Text string `json:"text"`
	} `json:"reasons"`
	Facts struct {
		Bytes    int64 `json:"bytes"`
		Segments int   `json:"segments"`
		// Remote is null unless the partition is tiered and its leader knows the remote segments.
		Remote *remoteFacts `json:"remote"`
	} `json:"facts"`
}

type remoteFacts struct {
	Bytes    int64 `json:"bytes"`
	Segments int   `json:"segments"`
	// LagBytes is the size of the sealed segments that are not uploaded yet.
	LagBytes int64 `json:"lagBytes"`
}

func explainRetention(r *backend.Request, t kmsg.MetadataResponseTopic) (any, error) {
	name := *t.Topic
	// This also checks the user's permission, which a broker's admin listener does not.
	resource := client.TopicConfigs(name)
	described, err := r.Admin.DescribeConfigs(r.Context(), resource)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, entry := range described[resource] {
		values[entry.Name] = entry.Value
	}
	result := retention{Partitions: []partitionReport{}}
	ctx, cancel := context.WithTimeout(r.Context(), 8*time.Second)
	defer cancel()
	page, err := whyclient.New(ctx, r.Conn, whyclient.ConsoleAccess(r.AdminTLS, r.AdminAuthorization)).Topic(name)
	if page != nil {
		err = errors.Join(err, json.Unmarshal(page, &result))
	}
	result.Rules = retentionRules(values)
	if errors.Is(err, whyclient.ErrNotBarnabas) {
		err = errors.New("only Barnabas brokers report on their segments")
	}
	if err != nil {
		result.Lacks("the report of every partition", err)
	}
	return result, nil
}

func retentionRules(config map[string]string) (rules []string) {
	add := func(format string, args ...any) { rules = append(rules, fmt.Sprintf(format, args...)) }
	policy := config["cleanup.policy"]
	deletes := strings.Contains(policy, "delete")
	compacts := strings.Contains(policy, "compact")
	byTime := !strings.HasPrefix(config["retention.ms"], "-")
	bySize := !strings.HasPrefix(config["retention.bytes"], "-")
	switch {
	case !deletes:
		add("Age and size delete nothing, because cleanup.policy does not include delete.")
	case !byTime && !bySize:
		add("Age and size delete nothing, because retention.ms and retention.bytes are unlimited.")
	}
	if deletes && byTime {
		add("A segment is deleted when its newest record is older than %s (retention.ms). One recent or future timestamp keeps that segment and all later ones.", describeMs(config["retention.ms"]))
	}
	if deletes && bySize {
		add("A partition's oldest segment is deleted when the others hold at least %s (retention.bytes).", describeBytes(config["retention.bytes"]))
	}
	if config[remoteStorageKey] == "true" {
		add("Segments are uploaded to remote storage. Their local copies are then deleted by local.retention.ms and local.retention.bytes.")
	}
	if compacts {
		add("Compaction removes a record after a newer one with the same key, once the uncompacted share of the log exceeds %s (min.cleanable.dirty.ratio). "+
			"It leaves the active segment alone, and keeps tombstones for %s (delete.retention.ms).", config["min.cleanable.dirty.ratio"], describeMs(config["delete.retention.ms"]))
	}
	if compacts || (deletes && (byTime || bySize)) {
		add("A new segment starts with the first write after %s (segment.ms) or at %s (segment.bytes), so records can outlive their limit by that much.",
			describeMs(config["segment.ms"]), describeBytes(config["segment.bytes"]))
	}
	return rules
}

type unit struct {
	size int64
	name string
}

func describeMs(text string) string {
	return describeAmount(text, unit{size: 86_400_000, name: "d"}, unit{size: 3_600_000, name: "h"}, unit{size: 60_000, name: "min"}, unit{size: 1000, name: "s"}, unit{size: 1, name: "ms"})
}

func describeBytes(text string) string {
	return describeAmount(text, unit{size: 1 << 30, name: "GiB"}, unit{size: 1 << 20, name: "MiB"}, unit{size: 1 << 10, name: "KiB"}, unit{size: 1, name: "B"})
}

// describeAmount uses the first unit that loses no precision.
func describeAmount(text string, units ...unit) string {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		for _, u := range units {
			if n%u.size == 0 {
				return fmt.Sprintf("%d %s", n/u.size, u.name)
			}
		}
	}
	return text
}

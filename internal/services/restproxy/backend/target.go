package backend

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"barnabas/client"
	"barnabas/internal/httpd"
)

const (
	// targetTTL is how long a Target is cached, and maxTargets bounds that cache.
	targetTTL  = 2 * time.Second
	maxTargets = 10_000
	// autoCreateWait is how long a topic that the broker creates on first use may take to appear.
	autoCreateWait = 2 * time.Second
)

// Target is what a topic accepts. The proxy finds the records that would be refused before it sends
// any of their request, because a client that repeats the request would otherwise repeat the others.
type Target struct {
	Partitions int32

	sizer                   *sizer
	described               bool // the rules are from the topic's configuration
	compacted               bool
	maxBytes                int64
	maxBeforeMs, maxAfterMs int64
	expires                 time.Time
	writable                atomic.Bool // the caller is known to have Write
}

// Check returns why the producer or the broker would refuse a record's size, key or timestamp, or nil.
func (t *Target) Check(r *client.ProducerRecord) error {
	if err := t.sizer.check(r, t.maxBytes); err != nil {
		return err
	}
	if r.Key == nil && t.compacted {
		return httpd.Errorf(CodeKafkaRefused, "Topic %s is compacted, so a record needs a key.", r.Topic)
	}
	if r.Timestamp.IsZero() {
		return nil
	}
	if ahead := r.Timestamp.UnixMilli() - time.Now().UnixMilli(); ahead > t.maxAfterMs || -ahead > t.maxBeforeMs {
		return httpd.Errorf(CodeKafkaRefused, "The timestamp is outside message.timestamp.before.max.ms or message.timestamp.after.max.ms of topic %s.", r.Topic)
	}
	return nil
}

// Target describes a topic, which the broker may create now. A cached description is used if it
// has the given partition.
func (b *Backend) Target(ctx context.Context, topic string, partition int32) (*Target, error) {
	b.mu.Lock()
	t := b.targets[topic]
	b.mu.Unlock()
	if t != nil && t.Partitions > partition && time.Now().Before(t.expires) {
		return t, nil
	}
	described, err := b.Topic(ctx, topic)
	partitions := described.Partitions
	if errors.Is(err, client.ErrUnknownTopic) && IsTopicName(topic) {
		limited, cancel := context.WithTimeout(ctx, autoCreateWait)
		defer cancel()
		if created, createErr := b.Producer.PartitionsFor(limited, topic); createErr == nil {
			partitions = created
			err = nil
		}
	}
	if err != nil {
		return nil, err
	}
	t = b.readRules(ctx, topic)
	t.Partitions = int32(len(partitions))
	t.expires = time.Now().Add(targetTTL)
	b.mu.Lock()
	defer b.mu.Unlock()
	if learned := b.learned[topic]; !t.described && time.Now().Before(learned.expires) {
		t.maxBytes = learned.maxBytes
		t.compacted = learned.compacted
	}
	if len(b.targets) >= maxTargets {
		clear(b.targets)
	}
	b.targets[topic] = t
	return t, nil
}

// readRules reads a topic's configuration. If that fails, the broker has the last word.
func (b *Backend) readRules(ctx context.Context, topic string) *Target {
	resource := client.TopicConfigs(topic)
	described, _ := b.Admin.DescribeConfigs(ctx, resource)
	configs := map[string]string{}
	for _, e := range described[resource] {
		configs[e.Name] = e.Value
	}
	limit := func(name string) int64 {
		ms, err := strconv.ParseInt(configs[name], 10, 64)
		if err != nil || configs["message.timestamp.type"] != "CreateTime" {
			return math.MaxInt64
		}
		return ms
	}
	maxBytes, err := strconv.ParseInt(configs["max.message.bytes"], 10, 64)
	if err != nil {
		maxBytes = math.MaxInt64
	}
	return &Target{sizer: b.sizer, described: err == nil, maxBytes: maxBytes, compacted: strings.Contains(configs["cleanup.policy"], "compact"),
		maxBeforeMs: limit("message.timestamp.before.max.ms"), maxAfterMs: limit("message.timestamp.after.max.ms")}
}

package adminops

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	// restoreCheckDelay is how long a call may take before WatchRestores looks for the cause.
	restoreCheckDelay = 500 * time.Millisecond
	// restoreCheckTimeout limits the request for the configurations.
	restoreCheckTimeout = 5 * time.Second
)

// HeldTopic is a topic that a restore holds. Followed is set if that restore is a standby's, and Readable if
// clients may read the topic nevertheless.
type HeldTopic struct {
	Name               string
	Followed, Readable bool
}

// RestoringTopics returns those of the topics that a restore holds, and that therefore take no writes. Brokers give retriable
// errors, so only the configuration shows why a call waits. A topic whose configuration cannot be read is left out.
func RestoringTopics(ctx context.Context, admin *client.Admin, topics ...string) (restoring []HeldTopic) {
	ctx, cancel := context.WithTimeout(ctx, restoreCheckTimeout)
	defer cancel()
	var resources []client.ConfigResource
	for _, topic := range topics {
		resources = append(resources, client.TopicConfigs(topic))
	}
	described, _ := admin.DescribeConfigs(ctx, resources...) // The caller's own call reports its errors.
	for i, topic := range topics {
		if configs := described[resources[i]]; slices.ContainsFunc(configs, isHold) {
			restoring = append(restoring, HeldTopic{Name: topic, Followed: IsFollowed(configs), Readable: IsReadableOnStandby(configs)})
		}
	}
	return restoring
}

func isHold(c client.ConfigEntry) bool { return isEnabled(c, kafka.RestoreInProgressKey) }

func isEnabled(c client.ConfigEntry, key string) bool {
	return c.Name == key && strings.EqualFold(strings.TrimSpace(c.Value), "true")
}

// IsReadableOnStandby reports whether the configuration is that of a standby's topic that clients may read.
func IsReadableOnStandby(configs []client.ConfigEntry) bool {
	return IsFollowed(configs) && slices.ContainsFunc(configs, func(c client.ConfigEntry) bool { return isEnabled(c, kafka.RestoreReadableKey) })
}

// IsFollowed reports whether the configuration of a topic is that of a standby's topic before its promotion.
func IsFollowed(configs []client.ConfigEntry) bool {
	namesSource := func(c client.ConfigEntry) bool { return c.Name == kafka.RestoreFollowsKey && c.Value != "" }
	return slices.ContainsFunc(configs, isHold) && slices.ContainsFunc(configs, namesSource)
}

// RestoreInProgress is the refusal of a call about topics that a restore holds.
func RestoreInProgress(topics ...HeldTopic) error {
	var restored, readable, closed, sentences []string
	for _, topic := range topics {
		switch {
		case topic.Readable:
			readable = append(readable, topic.Name)
		case topic.Followed:
			closed = append(closed, topic.Name)
		default:
			restored = append(restored, topic.Name)
		}
	}
	if len(restored) > 0 {
		sentences = append(sentences, "A restore holds the topic "+strings.Join(restored, ", ")+", which cannot be read or written until the restore has finished.",
			"If it was interrupted, run the same barnabas cluster restore again, or delete the topic to abandon it.")
	}
	if len(readable) > 0 {
		sentences = append(sentences, "This cluster is a standby for the topic "+strings.Join(readable, ", ")+
			", which can only be read here until barnabas cluster promote has released it.")
	}
	if len(closed) > 0 {
		sentences = append(sentences, "This cluster is a standby for the topic "+strings.Join(closed, ", ")+
			", which cannot be written until barnabas cluster promote has released it, and cannot be read now.",
			"It is being loaded, is an internal topic of a service or a Streams application, or has a problem that the follower's status names.")
	}
	return Refuse(kerr.OffsetNotAvailable, "%s", strings.Join(sentences, " "))
}

// WatchRestores calls found, at most once and on another goroutine, with those of the topics that a restore
// holds, and that cannot be read. It sends no request if stop is called within restoreCheckDelay. stop waits until found has returned.
func WatchRestores(ctx context.Context, admin *client.Admin, topics []string, found func(restoring []HeldTopic)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		if !retry.Sleep(ctx, restoreCheckDelay) {
			return
		}
		closed := slices.DeleteFunc(RestoringTopics(ctx, admin, topics...), func(t HeldTopic) bool { return t.Readable })
		if len(closed) > 0 {
			found(closed)
		}
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// UnlessRestoring returns the result of a call that reads offsets of a topic. If a restore keeps readers from the topic, it
// cancels the call and returns RestoreInProgress.
func UnlessRestoring[T any](ctx context.Context, admin *client.Admin, topic string, call func(context.Context) (T, error)) (T, error) {
	result, restoring, err := cancelIfRestoring(ctx, admin, []string{topic}, call)
	if len(restoring) > 0 {
		err = RestoreInProgress(restoring...)
	}
	return result, err
}

// cancelIfRestoring returns the topics for which it has canceled the call.
func cancelIfRestoring[T any](ctx context.Context, admin *client.Admin, topics []string, call func(context.Context) (T, error)) (result T, restoring []HeldTopic, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := WatchRestores(ctx, admin, topics, func(found []HeldTopic) {
		restoring = found
		cancel()
	})
	result, err = call(ctx)
	stop()
	if err == nil {
		return result, nil, nil
	}
	return result, restoring, err
}

// ListOffsets is client.Admin.ListOffsets, but does not wait for topics that a restore keeps closed. It returns the
// offsets of the others, and RestoreInProgress.
func ListOffsets(ctx context.Context, admin *client.Admin, spec client.OffsetSpec, partitions ...client.TopicPartition) (map[client.TopicPartition]int64, error) {
	var topics []string
	for _, p := range partitions {
		topics = append(topics, p.Topic)
	}
	sorting.Sort(topics)
	offsets, restoring, err := cancelIfRestoring(ctx, admin, slices.Compact(topics), func(ctx context.Context) (map[client.TopicPartition]int64, error) {
		return admin.ListOffsets(ctx, spec, partitions...)
	})
	if len(restoring) == 0 {
		return offsets, err
	}
	others := slices.DeleteFunc(slices.Clone(partitions), func(p client.TopicPartition) bool {
		return slices.ContainsFunc(restoring, func(held HeldTopic) bool { return held.Name == p.Topic })
	})
	offsets, err = admin.ListOffsets(ctx, spec, others...)
	return offsets, errors.Join(RestoreInProgress(restoring...), err)
}

// CheckNotFollowed refuses to delete the records of a standby's topics. Brokers do that too, but give no reason.
func CheckNotFollowed(ctx context.Context, admin *client.Admin, topics ...string) error {
	followed := slices.DeleteFunc(RestoringTopics(ctx, admin, topics...), func(t HeldTopic) bool { return !t.Followed })
	if len(followed) == 0 {
		return nil
	}
	return Refuse(kerr.PolicyViolation, "%v", RestoreInProgress(followed...))
}

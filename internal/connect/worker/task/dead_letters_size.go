package task

import (
	"context"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/retry"
)

// A letter can be too large for a topic with Kafka's default limit although its record was not: the record's topic
// may allow more, its batch may have been compressed, and the letter has further headers. The limit is raised only
// when a letter needs it, because a managed cluster may refuse to create a topic with a high one.

const (
	// maxLetterBytes is the default max.request.size of dead letters, and the max.message.bytes that their topic gets.
	maxLetterBytes = 64 << 20
	// largeLetterBytes is a little below the default of max.message.bytes.
	largeLetterBytes = 1<<20 - 1<<10
	// headerOverhead is more than the lengths of a header take.
	headerOverhead = 10
	// limitWait bounds the requests that raise the limit, and limitPoll is the pause between two looks at it.
	limitWait, limitPoll = 10 * time.Second, 50 * time.Millisecond
	limitKey             = "max.message.bytes"
)

func letterBytes(letter *client.ProducerRecord) int {
	size := len(letter.Key) + len(letter.Value)
	for _, h := range letter.Headers {
		size += len(h.Key) + len(h.Value) + headerOverhead
	}
	return size
}

// raiseLimit gives the topic room for large letters, unless it has a limit of its own, which is its owner's decision.
// A failure is only logged, since the letter may fit after all, and otherwise fails the task.
func (d *deadLetters) raiseLimit(ctx context.Context) {
	a := d.attempt
	r := a.owner.runner
	d.limitChecked = true
	ctx, cancel := context.WithTimeout(ctx, limitWait)
	defer cancel()
	resource := client.TopicConfigs(a.Errors.DeadLetterTopic)
	err := r.withAdmin(r.adminProperties(&a.Settings), func(admin *client.Admin) error {
		low, err := inheritsLowLimit(ctx, admin, resource)
		if err != nil || !low {
			return err
		}
		if err := a.rights.requireTopic(ctx, kmsg.ACLOperationAlterConfigs, a.Errors.DeadLetterTopic); err != nil {
			return err
		}
		if err := admin.AlterConfigs(ctx, client.ConfigChanges{resource: {client.Set(limitKey, strconv.Itoa(maxLetterBytes))}}); err != nil {
			return err
		}
		d.limitRaised = true
		for low && err == nil && retry.Sleep(ctx, limitPoll) {
			low, err = inheritsLowLimit(ctx, admin, resource)
		}
		return err
	})
	if err != nil {
		a.Log().Warn("cannot raise "+limitKey+" of the dead letter queue for a large record", "topic", a.Errors.DeadLetterTopic, "error", err)
	}
}

// inheritsLowLimit reports whether a topic has its brokers' limit, and that is below maxLetterBytes.
func inheritsLowLimit(ctx context.Context, admin *client.Admin, topic client.ConfigResource) (bool, error) {
	described, err := admin.DescribeConfigs(ctx, topic)
	for _, entry := range described[topic] {
		if entry.Name == limitKey {
			limit, err := strconv.Atoi(entry.Value)
			return entry.Source != "DYNAMIC_TOPIC_CONFIG" && limit < maxLetterBytes, err
		}
	}
	return false, err
}

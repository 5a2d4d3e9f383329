package rabbitmq

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	queueKey        = "rabbitmq.queue"
	queueTopicsKey  = "rabbitmq.queue.topic.map"
	streamHeaderKey = "rabbitmq.allow.stream.offset.header"
	maxSkipsKey     = "rabbitmq.max.consecutive.skips"
	defaultPrefetch = 1000
)

type sourceConnector struct {
	endpoint
	queues              []string
	topic               string
	topics              map[string]string // by queue
	queueTolerance      string
	queueCheck          time.Duration
	consumerMode        string
	prefetch, batchSize int
	maxSkips            int
	allowStreamHeader   bool
	prefetchGlobal      bool
	// tolerant is errors.tolerance=all.
	tolerant bool
}

func (c *sourceConnector) Define(k *connect.Keys) {
	var topics string
	k.Group("Messages")
	k.List(&c.queues, queueKey, "", "The queues to consume. They must exist.").Required()
	k.String(&c.topic, "kafka.topic", "", "The topic for the queues that "+queueTopicsKey+" does not name.").Importance("HIGH")
	k.String(&topics, queueTopicsKey, "", "A JSON object that maps queues to topics.")
	k.String(&c.consumerMode, "rabbitmq.queue.consumer.mode", "dedicated", "With dedicated, each queue has one task, which keeps its order. With shared, every task consumes every queue.").OneOf("dedicated", "shared")
	k.String(&c.queueTolerance, "rabbitmq.queue.failure.tolerance", "skip-and-continue", "Whether a task consumes its other queues while one is missing. With fail-fast, it consumes none until all are available.").OneOf("skip-and-continue", "fail-fast")
	k.Int(&c.prefetch, "rabbitmq.prefetch.count", defaultPrefetch, "The most unacknowledged messages of a queue in one task. 0 means the default.").Min(0).Max(math.MaxUint16)
	k.Bool(&c.prefetchGlobal, "rabbitmq.prefetch.global", false, "Whether that limit is for all queues of a task together. Quorum queues do not support it.")
	k.Int(&c.batchSize, "batch.size", 1024, "The most messages in one poll, and so in one transaction of an exactly-once worker.").Min(1)
	k.Int(&c.maxSkips, maxSkipsKey, 10, "With errors.tolerance=all, the number of skipped messages in a row of one queue that fails the task. They stay in the queue. With 0, each is rejected at once.").Min(0)
	k.Bool(&c.allowStreamHeader, streamHeaderKey, false, "Whether to accept messages with the header x-stream-offset. Set it only for a classic or quorum queue that is filled from a stream.")
	k.NoEffect("a poll ends as soon as a message arrives", "backoff.time.ms")
	k.NoEffect("the queues are divided evenly among tasks.max tasks", "rabbitmq.max.queue.per.task")
	k.NoEffect("the source consumes queues that exist, and declares no binding", "rabbitmq.exchange", "rabbitmq.routing.key")
	c.defineEndpoint(k)
	k.Validate(func() (err error) {
		c.prefetch = cmp.Or(c.prefetch, defaultPrefetch)
		tolerance, _ := k.Lookup("errors.tolerance")
		c.tolerant = strings.EqualFold(strings.TrimSpace(tolerance), "all")
		c.queueCheck = missingQueueCheck
		c.topics, err = parseNameMap(queueTopicsKey, topics)
		if err != nil {
			return err
		}
		return cmp.Or(c.checkQueues(), c.checkTopics())
	})
}

func (c *sourceConnector) checkTopics() error {
	if err := kafka.CheckTopicName(c.topic); err != nil && c.topic != "" {
		return connect.Invalid("kafka.topic", "%v", err)
	}
	for _, queue := range sorting.Keys(c.topics) {
		if err := kafka.CheckTopicName(c.topics[queue]); err != nil {
			return connect.Invalid(queueTopicsKey, "%v", err)
		}
	}
	return nil
}

func (c *sourceConnector) checkQueues() error {
	sorting.Sort(c.queues)
	c.queues = slices.Compact(c.queues)
	if len(c.queues) == 0 {
		return connect.Invalid(queueKey, "it names no queue")
	}
	for _, queue := range c.queues {
		if err := checkShortString(queue); err != nil {
			return connect.Invalid(queueKey, "%v", err)
		}
		if c.topicOf(queue) == "" {
			return connect.Invalid("kafka.topic", "it is required, because %s has no topic for the queue %q", queueTopicsKey, queue)
		}
	}
	return nil
}

func (c *sourceConnector) topicOf(queue string) string { return cmp.Or(c.topics[queue], c.topic) }

// Plan implements connect.Planner.
func (c *sourceConnector) Plan(_ context.Context, maxTasks int) (plan connect.Plan, err error) {
	shares := slices.Repeat([][]string{c.queues}, maxTasks)
	if c.consumerMode == "dedicated" {
		shares = make([][]string, min(maxTasks, len(c.queues)))
		for i, queue := range c.queues {
			shares[i%len(shares)] = append(shares[i%len(shares)], queue)
		}
	}
	for _, queues := range shares {
		plan.Tasks = append(plan.Tasks, map[string]string{queueKey: strings.Join(queues, ",")})
	}
	return plan, nil
}

// RefusalLimit implements connect.RefusalLimiter. Skipped messages that fill the prefetch would admit no later one.
func (c *sourceConnector) RefusalLimit() (key string, limit int) {
	share := c.prefetch
	if c.prefetchGlobal {
		share = max(c.prefetch/len(c.queues), 1)
	}
	return maxSkipsKey, min(c.maxSkips, share)
}

// DefinesTransactions implements connect.TransactionDefiner.
func (c *sourceConnector) DefinesTransactions() bool { return true }

// AvoidRestarts makes the worker wait during an outage of a registry or of Kafka, because a restart
// counts against the delivery limit of a quorum queue.
func (c *sourceConnector) AvoidRestarts() {}

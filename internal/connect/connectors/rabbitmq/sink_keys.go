package rabbitmq

import (
	"strings"
	"time"

	"barnabas/connect"
)

const (
	topicQueuesKey = "rabbitmq.topic.queue.map"
	// maxBatchMessages and maxBatchBytes bound the messages that wait for confirmation.
	maxBatchMessages = 10_000
	maxBatchBytes    = 8 << 20
)

type sinkConnector struct {
	endpoint
	exchange, routingKey                        string
	queues                                      map[string]string // by topic
	deliveryMode                                string
	mandatory                                   bool
	forwardKey, forwardMetadata, forwardHeaders bool
	batchSize                                   int
	confirmTimeout                              time.Duration
	// mayInferHeaders is set unless the connector names a header converter other than the default.
	mayInferHeaders bool
}

func (c *sinkConnector) Define(k *connect.Keys) {
	var queues string
	k.Group("Messages")
	k.String(&c.exchange, "rabbitmq.exchange", "", "The exchange to publish to. Empty means the default exchange, for which the routing key names a queue.").Check(checkShortString).Importance("HIGH")
	k.String(&c.routingKey, "rabbitmq.routing.key", "", "The routing key of every message.").Check(checkShortString).Importance("HIGH")
	k.String(&queues, topicQueuesKey, "", "A JSON object that maps topics to queues. Their records go through the default exchange instead.")
	k.String(&c.deliveryMode, "rabbitmq.delivery.mode", "PERSISTENT", "Whether messages survive a restart of the broker in a durable queue.").OneOf("PERSISTENT", "TRANSIENT")
	k.Bool(&c.forwardKey, "rabbitmq.forward.kafka.key", false, "Whether the record's key, as text, becomes the correlation id.")
	k.Bool(&c.forwardMetadata, "rabbitmq.forward.kafka.metadata", false, "Whether to add the headers KAFKA_TOPIC, KAFKA_PARTITION and KAFKA_OFFSET.")
	k.Bool(&c.forwardHeaders, "rabbitmq.forward.kafka.headers", false, "Whether the record's headers become headers of the message.")
	k.Group("Publishing")
	k.Bool(&c.mandatory, "rabbitmq.publish.mandatory", true, "Whether a message that reaches no queue is published again until it does. If false, the broker discards it.")
	k.Int(&c.batchSize, "rabbitmq.publish.max.batch.size", 100, "The most messages that wait for confirmation. More than 10000 counts as 10000.").Min(1)
	k.Millis(&c.confirmTimeout, "rabbitmq.publish.ack.timeout", 10*time.Second, "The milliseconds after which the task reconnects if a batch is not confirmed. It does not apply while the broker blocks the connection.").Min(1)
	k.NoEffect("a message is published again with back-off and without a limit", "rabbitmq.publish.max.retries")
	k.NoEffect("the sink publishes to an exchange, and declares no queue", queueKey)
	c.defineEndpoint(k)
	k.Validate(func() (err error) {
		converter, _ := k.Lookup("header.converter")
		c.mayInferHeaders = strings.TrimSpace(converter) == "" || strings.Contains(converter, "SimpleHeader")
		c.batchSize = min(c.batchSize, maxBatchMessages)
		c.queues, err = parseNameMap(topicQueuesKey, queues)
		if err == nil && c.exchange == "" && c.routingKey == "" && len(c.queues) == 0 {
			return connect.Invalid("rabbitmq.exchange", "set it, rabbitmq.routing.key or %s", topicQueuesKey)
		}
		return err
	})
}

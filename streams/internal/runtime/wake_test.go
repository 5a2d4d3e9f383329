package runtime

import (
	"context"
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// signal.NotifyContext ends its context with a cause. An error here would drop the last commit.
func TestContextThatEndsWithACauseIsNoFailureOfAPoll(t *testing.T) {
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("in", 1)).Addr()})
	closeAtEnd(t, consumer, err)
	check(t, consumer.Assign(client.TopicPartition{Topic: "in"}))
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errFault)
	_, err = new(waker).poll(ctx, consumer, saveInterval)
	check(t, err)
}

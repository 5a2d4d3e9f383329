package rabbitmq

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/client"
)

func (r *rig) testMessage(t *testing.T) {
	const name = "message"
	r.declare(t, name, nil)
	r.producer.Send(t.Context(), client.ProducerRecord{Topic: name, Key: []byte("key"), Value: []byte{0, 255},
		Headers: []client.Header{{Key: "n", Value: []byte("300")}, {Key: "text", Value: []byte("a b")}, {Key: "null"}}}, nil)
	// The headers of this tombstone just fit a frame.
	r.producer.Send(t.Context(), client.ProducerRecord{Topic: name, Headers: []client.Header{{Key: "h", Value: []byte(strings.Repeat("x", 130_950))}}}, nil)
	check(t, r.producer.Flush(t.Context()))
	r.sink(t, name, "rabbitmq.forward.kafka.key=true", "rabbitmq.forward.kafka.metadata=true", "rabbitmq.forward.kafka.headers=true")
	taken := r.take(t, name, 2)
	equal(t, "bodies", bodies(taken), "\x00\xff ")
	equal(t, "correlation id", taken[0].CorrelationId, "key")
	equal(t, "delivery mode", taken[0].DeliveryMode, amqp.Persistent)
	equal(t, "headers", fmt.Sprint(taken[0].Headers), "map[KAFKA_OFFSET:0 KAFKA_PARTITION:0 KAFKA_TOPIC:message n:300 null:<nil> text:a b]")
	r.awaitCommitted(t, name, 2)
}

func (r *rig) testMissingRoute(t *testing.T) {
	const name = "route"
	r.declare(t, name, nil)
	r.produce(t, name, "a", "b", "c")
	r.sink(t, name, "rabbitmq.exchange=later", "errors.tolerance=all")
	r.awaitTrace(t, name, "RESTARTING", "no exchange 'later'")
	check(t, r.onChannel(func(c *amqp.Channel) error {
		return c.ExchangeDeclare("later", "direct", true, false, false, false, nil)
	}))
	r.awaitTrace(t, name, "RUNNING", "NO_ROUTE")
	equal(t, "committed", r.committed(t, name), 0)
	check(t, r.onChannel(func(c *amqp.Channel) error { return c.QueueBind(name, name, "later", false, nil) }))
	r.awaitCommitted(t, name, 3)
	equal(t, "bodies", bodies(r.take(t, name, 3)), "a b c")
	r.awaitCount(t, name, 0)

	r.produce(t, "discarded", "a")
	r.sink(t, "discarded", "rabbitmq.exchange=later", "rabbitmq.publish.mandatory=false")
	r.awaitCommitted(t, "discarded", 1)
}

func (r *rig) testFullQueue(t *testing.T) {
	const name = "full"
	r.declare(t, name, amqp.Table{"x-max-length": int32(2), "x-overflow": "reject-publish"})
	r.produce(t, name, "a", "b", "c", "d")
	r.sink(t, name, "errors.tolerance=all")
	r.awaitTrace(t, name, "RUNNING", "refused a message")
	if at := r.committed(t, name); at > 2 {
		t.Fatalf("committed %d", at)
	}
	equal(t, "bodies", bodies(r.take(t, name, 4)), "a b c d")
	r.awaitCommitted(t, name, 4)
	r.awaitCount(t, name, 0)
}

func (r *rig) testTooLargeForRabbitMQ(t *testing.T) {
	const name = "large-for-rabbitmq"
	r.eval(t, "application:set_env(rabbit, max_message_size, 1000).")
	defer r.eval(t, "application:set_env(rabbit, max_message_size, 3000000).")
	r.declare(t, name, nil)
	fits := strings.Repeat("x", 1000)
	r.produce(t, name, fits+"x", fits, "after")
	r.sink(t, name, "errors.tolerance=all", "errors.deadletterqueue.topic.name=dead", "errors.deadletterqueue.topic.replication.factor=1")
	r.awaitCommitted(t, name, 3)
	equal(t, "bodies", bodies(r.take(t, name, 2)), fits+" after")
	equal(t, "size of the dead letter", len(r.read(t, "dead", 1)[0].Value), 1001)
}

// testMemoryAlarm blocks a write for longer than the time limits for confirmations and heartbeats.
func (r *rig) testMemoryAlarm(t *testing.T) {
	const name = "alarm"
	r.declare(t, name, nil)
	r.eval(t, "vm_memory_monitor:set_vm_memory_high_watermark({absolute, 1}).")
	r.await(t, func() error {
		if alarms := r.eval(t, "length(rabbit_alarm:get_alarms())."); alarms == "0" {
			return fmt.Errorf("there are %s alarms", alarms)
		}
		return nil
	})
	r.produce(t, name, slices.Repeat([]string{strings.Repeat("x", 900_000)}, 20)...)
	r.sink(t, name, "rabbitmq.requested.heartbeat.seconds=2", "rabbitmq.publish.ack.timeout=3000", "consumer.override.max.partition.fetch.bytes=20000000")
	r.awaitTrace(t, name, "RUNNING", "low on memory")
	const connections = "lists:sort([pid_to_list(P) || P <- rabbit_networking:local_connections(), rabbit_reader:info(P, [state]) == [{state, blocked}]])."
	blocked := r.eval(t, connections)
	equal(t, "number of blocked connections in "+blocked, strings.Count(blocked, "<"), 1)
	for end := time.Now().Add(6 * time.Second); time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		equal(t, "blocked connections", r.eval(t, connections), blocked)
		equal(t, "committed", r.committed(t, name), 0)
	}
	r.eval(t, "vm_memory_monitor:set_vm_memory_high_watermark(0.4).")
	r.awaitCommitted(t, name, 20)
	r.awaitCount(t, name, 20)
}

package rabbitmq

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/connect/pipeline"
	"barnabas/test/kit"
)

const (
	sourceClass = "connector.class=io.confluent.connect.rabbitmq.RabbitMQSourceConnector"
	sinkClass   = "connector.class=io.confluent.connect.rabbitmq.sink.RabbitMQSinkConnector"
)

var barnabas *kit.Barnabas

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.DiscardHandler))
	dir, err := os.MkdirTemp("", "connect-rabbitmq-")
	if err == nil {
		barnabas, err = kit.BuildBarnabas(dir)
	}
	exit := 1
	if err == nil {
		exit = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	_ = os.RemoveAll(dir)
	os.Exit(exit)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// rig is RabbitMQ, a Kafka node and workers. Topics have one partition.
type rig struct {
	nodes    []*kit.RabbitMQ
	kafka    *kit.Node
	workers  []*kit.Worker
	producer *client.Producer
	admin    *client.Admin
	// frozen is a worker that does not respond, or nil.
	frozen *kit.Worker
}

func newRig(t *testing.T, nodes int, lines ...string) *rig {
	r := new(rig)
	var err error
	r.nodes, err = kit.StartRabbitMQ(t, t.TempDir(), nodes, lines...)
	check(t, err)
	r.kafka, err = kit.NewNode(barnabas, filepath.Join(t.TempDir(), "node"), "group.min.session.timeout.ms=1000",
		"offsets.topic.num.partitions=1", "num.partitions=1", "group.initial.rebalance.delay.ms=0")
	check(t, err)
	r.kafka.EndWith(t)
	check(t, r.kafka.Start())
	connection := client.Properties{"bootstrap.servers": r.kafka.Address()}
	r.producer, err = client.NewProducer(connection)
	check(t, err)
	t.Cleanup(func() { _ = r.producer.Close() })
	r.admin, err = client.NewAdmin(connection)
	check(t, err)
	t.Cleanup(func() { _ = r.admin.Close() })
	return r
}

func (r *rig) addWorker(t *testing.T, properties ...string) {
	w, err := kit.StartWorker(t, barnabas, t.TempDir(), kit.WorkerOptions{Bootstrap: r.kafka.Address(), Env: kit.NoAWSLookups(), Properties: append(properties,
		"session.timeout.ms=3000", "heartbeat.interval.ms=300", "consumer.session.timeout.ms=3000", "consumer.heartbeat.interval.ms=300",
		"scheduled.rebalance.max.delay.ms=0", "offset.flush.interval.ms=200", "key.converter=StringConverter", "value.converter=ByteArrayConverter")})
	check(t, err)
	r.workers = append(r.workers, w)
}

func (r *rig) worker() *kit.Worker {
	return r.workers[slices.IndexFunc(r.workers, func(w *kit.Worker) bool { return w.Running() && w != r.frozen })]
}

// put creates or changes a connector from settings of the form "key=value".
func (r *rig) put(t *testing.T, name string, settings ...string) {
	t.Helper()
	var hosts []string
	for _, node := range r.nodes {
		hosts = append(hosts, node.Addr)
	}
	base := map[string]string{"rabbitmq.host": strings.Join(hosts, ","), "rabbitmq.username": kit.RabbitMQUser, "rabbitmq.password": kit.RabbitMQPassword}
	check(t, r.worker().Put(name, pipeline.With(base, settings...)))
}

// source consumes the queue of its name into the topic of its name. It is deleted when the test ends.
func (r *rig) source(t *testing.T, name string, settings ...string) {
	t.Helper()
	r.put(t, name, append([]string{sourceClass, "rabbitmq.queue=" + name, "kafka.topic=" + name}, settings...)...)
	t.Cleanup(func() { _ = r.worker().Delete(name) })
}

// sink publishes the topic of its name to the queue of its name. It is deleted when the test ends.
func (r *rig) sink(t *testing.T, name string, settings ...string) {
	t.Helper()
	r.put(t, name, append([]string{sinkClass, "topics=" + name, "rabbitmq.routing.key=" + name}, settings...)...)
	t.Cleanup(func() { _ = r.worker().Delete(name) })
}

// await polls until try returns nil. A failure shows the connectors' statuses.
func (r *rig) await(t *testing.T, try func() error) {
	t.Helper()
	if err := testwait.Poll(context.Background(), try); err != nil {
		_, statuses, _ := r.worker().Call("GET /connectors?expand=status", "")
		t.Fatalf("%v; statuses: %s", err, statuses)
	}
}

// awaitTrace waits until the first task of a connector has a state, and a text in its trace.
func (r *rig) awaitTrace(t *testing.T, name, state, text string) {
	t.Helper()
	r.await(t, func() error {
		status, err := r.worker().Status(name)
		if err == nil && (len(status.Tasks) == 0 || status.Tasks[0].State != state || !strings.Contains(status.Tasks[0].Trace, text)) {
			return fmt.Errorf("%s is not %s with %q", name, state, text)
		}
		return err
	})
}

func (r *rig) produce(t *testing.T, topic string, values ...string) {
	for _, value := range values {
		r.producer.Send(t.Context(), client.ProducerRecord{Topic: topic, Value: []byte(value)}, nil)
	}
	check(t, r.producer.Flush(t.Context()))
}

func (r *rig) consumer(t *testing.T, topic string) *client.Consumer {
	c, err := client.NewConsumer(client.Properties{"bootstrap.servers": r.kafka.Address(), "auto.offset.reset": "earliest",
		"isolation.level": "read_committed", "metadata.max.age.ms": "200"})
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	check(t, c.Assign(client.TopicPartition{Topic: topic}))
	return c
}

// read returns a topic's records when it has at least count.
func (r *rig) read(t *testing.T, topic string, count int) (all []client.Record) {
	t.Helper()
	c := r.consumer(t, topic)
	r.await(t, func() error {
		records, err := c.TryPoll()
		check(t, err)
		for record := range records.All() {
			all = append(all, *record)
		}
		if len(all) < count {
			return fmt.Errorf("%s has %d of %d records", topic, len(all), count)
		}
		return nil
	})
	return all
}

// committed returns the offset of a sink in the topic of its name.
func (r *rig) committed(t *testing.T, name string) int64 {
	offsets, err := r.admin.ListConsumerGroupOffsets(t.Context(), "connect-"+name)
	check(t, err)
	return offsets[client.TopicPartition{Topic: name}].Offset
}

func (r *rig) awaitCommitted(t *testing.T, name string, offset int64) {
	t.Helper()
	r.await(t, func() error {
		if at := r.committed(t, name); at < offset {
			return fmt.Errorf("%s has committed %d, not %d", name, at, offset)
		}
		return nil
	})
}

func (r *rig) eval(t *testing.T, expressions string) string {
	t.Helper()
	result, err := r.nodes[0].Eval(expressions)
	check(t, err)
	return result
}

// awaitCount waits until a queue has a number of messages, ready or unacknowledged.
func (r *rig) awaitCount(t *testing.T, queue string, count int) {
	t.Helper()
	r.await(t, func() error {
		got := r.eval(t, `{ok, Q} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, <<"`+queue+`">>}), [{messages, N}] = rabbit_amqqueue:info(Q, [messages]), N.`)
		if got != fmt.Sprint(count) {
			return fmt.Errorf("%s has %s messages, not %d", queue, got, count)
		}
		return nil
	})
}

// onChannel runs calls on a connection of their own to the first node that accepts it.
func (r *rig) onChannel(calls func(*amqp.Channel) error) (err error) {
	var connection *amqp.Connection
	for _, node := range r.nodes {
		connection, err = amqp.Dial("amqp://" + kit.RabbitMQUser + ":" + kit.RabbitMQPassword + "@" + node.Addr + "/")
		if err == nil {
			break
		}
	}
	if err != nil {
		return err
	}
	defer func() { _ = connection.CloseDeadline(time.Now().Add(10 * time.Second)) }()
	channel, err := connection.Channel()
	if err != nil {
		return err
	}
	return calls(channel)
}

func (r *rig) declare(t *testing.T, queue string, arguments amqp.Table) {
	t.Helper()
	check(t, r.onChannel(func(c *amqp.Channel) error {
		_, err := c.QueueDeclare(queue, true, false, false, false, arguments)
		return err
	}))
}

// publish returns nil when RabbitMQ has confirmed all messages.
func (r *rig) publish(queue string, messages ...amqp.Publishing) error {
	return r.onChannel(func(c *amqp.Channel) error {
		if err := c.Confirm(false); err != nil {
			return err
		}
		var confirmations []*amqp.DeferredConfirmation
		for _, m := range messages {
			confirmation, err := c.PublishWithDeferredConfirm("", queue, false, false, m)
			if err != nil {
				return err
			}
			confirmations = append(confirmations, confirmation)
		}
		timeout := time.After(testwait.Limit)
		for _, confirmation := range confirmations {
			select {
			case <-confirmation.Done():
			case <-timeout:
			}
			if !confirmation.Acked() {
				return fmt.Errorf("message %d to %s is not confirmed", confirmation.DeliveryTag, queue)
			}
		}
		return nil
	})
}

func persistent(bodies ...string) (messages []amqp.Publishing) {
	for _, body := range bodies {
		messages = append(messages, amqp.Publishing{Body: []byte(body), DeliveryMode: amqp.Persistent})
	}
	return messages
}

// take removes count messages from a queue.
func (r *rig) take(t *testing.T, queue string, count int) (taken []amqp.Delivery) {
	t.Helper()
	check(t, r.onChannel(func(c *amqp.Channel) error {
		for len(taken) < count {
			r.await(t, func() error {
				d, found, err := c.Get(queue, true)
				check(t, err)
				if !found {
					return fmt.Errorf("%s had %d of %d messages", queue, len(taken), count)
				}
				taken = append(taken, d)
				return nil
			})
		}
		return nil
	}))
	return taken
}

func bodies(deliveries []amqp.Delivery) string {
	var all []string
	for _, d := range deliveries {
		all = append(all, string(d.Body))
	}
	return strings.Join(all, " ")
}

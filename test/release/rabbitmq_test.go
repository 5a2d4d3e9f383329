package release

import (
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const sourceQueue, sinkQueue = "items", "copies"

var rabbitConfig = []string{
	"rabbitmq.host=${env:RABBITMQ}", "rabbitmq.username=" + kit.RabbitMQUser, "rabbitmq.password=" + kit.RabbitMQPassword, bytesConverter,
}

// startRabbitMQ starts a node with the queues of the source and the sink.
func (p *platform) startRabbitMQ() {
	nodes, err := kit.StartRabbitMQ(p.t, p.t.TempDir(), 1)
	check(p.t, err)
	p.env["RABBITMQ"] = nodes[0].Addr
	var conn *amqp.Connection
	testwait.NoError(p.t, "a connection to RabbitMQ", func() (err error) {
		conn, err = amqp.Dial(fmt.Sprintf("amqp://%s:%s@%s/", kit.RabbitMQUser, kit.RabbitMQPassword, nodes[0].Addr))
		return err
	})
	p.t.Cleanup(func() { check(p.t, conn.Close()) })
	p.rabbit, err = conn.Channel()
	check(p.t, err)
	for _, queue := range []string{sourceQueue, sinkQueue} {
		_, err := p.rabbit.QueueDeclare(queue, true, false, false, false, nil) // durable
		check(p.t, err)
	}
}

func (p *platform) enqueue(item string) {
	check(p.t, p.rabbit.PublishWithContext(p.t.Context(), "", sourceQueue, false, false, amqp.Publishing{Body: []byte(item)}))
}

func (p *platform) takeMessages() (bodies string) {
	for {
		message, found, err := p.rabbit.Get(sinkQueue, true)
		check(p.t, err)
		if !found {
			return bodies
		}
		bodies += string(message.Body)
	}
}

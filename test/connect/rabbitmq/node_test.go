package rabbitmq

import (
	"fmt"
	"testing"
	"time"

	"barnabas/test/kit"
)

// TestWithOneNode shares its servers among the cases, because RabbitMQ takes long to start.
func TestWithOneNode(t *testing.T) {
	stores, err := kit.MakeStores(t.TempDir())
	check(t, err)
	ports, err := kit.FreePorts(1)
	check(t, err)
	secure := fmt.Sprint("127.0.0.1:", ports[0])
	r := newRig(t, 1, "max_message_size = 3000000", "listeners.ssl.1 = "+secure, "ssl_options.cacertfile = "+stores.File("ca.pem"),
		"ssl_options.certfile = "+stores.File("node.pem"), "ssl_options.keyfile = "+stores.File("node.key"),
		"ssl_options.verify = verify_peer", "ssl_options.fail_if_no_peer_cert = true")
	r.addWorker(t)
	t.Run("source/record", r.testRecord)
	t.Run("source/too large for Kafka", r.testTooLargeForKafka)
	t.Run("source/every message refused", r.testEveryMessageRefused)
	t.Run("source/old backlog", r.testOldBacklog)
	t.Run("source/single active consumer", r.testSingleActiveConsumer)
	t.Run("source/deleted queue", r.testDeletedQueue)
	t.Run("source/skipped queue", r.testSkippedQueue)
	t.Run("source/stream", r.testStream)
	t.Run("source/consumer timeout", r.testConsumerTimeout)
	t.Run("source/backlog of large messages", r.testLargeBacklog)
	t.Run("sink/message", r.testMessage)
	t.Run("sink/missing exchange and binding", r.testMissingRoute)
	t.Run("sink/full queue", r.testFullQueue)
	t.Run("sink/too large for RabbitMQ", r.testTooLargeForRabbitMQ)
	t.Run("sink/memory alarm", r.testMemoryAlarm)
	t.Run("refusals", r.testRefusals)
	t.Run("TLS", func(t *testing.T) { r.testTLS(t, secure, stores) })
	t.Run("frozen broker", r.testFrozenBroker)
	t.Run("source/exactly-once worker", r.testExactlyOnceWorker)
}

func (r *rig) testRefusals(t *testing.T) {
	r.source(t, "password", "rabbitmq.password=wrong-secret")
	r.source(t, "vhost", "rabbitmq.virtual.host=missing")
	r.eval(t, `rabbit_auth_backend_internal:add_user(<<"reader">>, <<"reader-secret">>, <<"test">>),
		rabbit_auth_backend_internal:set_permissions(<<"reader">>, <<"/">>, <<"^$">>, <<"^$">>, <<".*">>, <<"test">>).`)
	r.produce(t, "permission", "a")
	r.sink(t, "permission", "rabbitmq.username=reader", "rabbitmq.password=reader-secret", "errors.tolerance=all")
	r.awaitTrace(t, "password", "FAILED", "Login was refused")
	r.awaitTrace(t, "vhost", "FAILED", "vhost missing not found")
	r.awaitTrace(t, "permission", "FAILED", "ACCESS_REFUSED")
	equal(t, "committed", r.committed(t, "permission"), 0)
}

func (r *rig) testTLS(t *testing.T, address string, stores kit.Stores) {
	const prefix = "rabbitmq.https.ssl."
	untrusted := []string{"rabbitmq.host=" + address, "rabbitmq.security.protocol=SSL"}
	anonymous := append(untrusted, prefix+"truststore.location="+stores.File("trust.jks"), prefix+"truststore.password="+kit.StorePassword)
	r.source(t, "untrusted", untrusted...)
	r.source(t, "anonymous", anonymous...)
	r.awaitTrace(t, "untrusted", "FAILED", "certificate")
	r.awaitTrace(t, "anonymous", "RESTARTING", "client certificate")
	r.declare(t, "tls-out", nil)
	r.produce(t, "tls-in", "secure")
	r.sink(t, "tls-in", append(anonymous, "rabbitmq.routing.key=tls-out", prefix+"keystore.location="+stores.File("alice.jks"),
		prefix+"keystore.password="+kit.StorePassword, prefix+"key.password="+kit.KeyPassword)...)
	r.source(t, "tls-out", append(anonymous, prefix+"keystore.location="+stores.File("alice.p12"), prefix+"keystore.password="+kit.StorePassword)...)
	equal(t, "value", string(r.read(t, "tls-out", 1)[0].Value), "secure")
}

func (r *rig) testFrozenBroker(t *testing.T) {
	const name = "frozen"
	r.declare(t, name, nil)
	r.source(t, name, "rabbitmq.requested.heartbeat.seconds=1")
	check(t, r.publish(name, persistent("a")...))
	r.awaitCount(t, name, 0)
	check(t, r.nodes[0].Freeze())
	frozen := time.Now()
	r.awaitTrace(t, name, "RESTARTING", "no heartbeat")
	if took := time.Since(frozen); took > 90*time.Second { // The default heartbeat would need longer.
		t.Errorf("the silence was noticed after %v", took)
	}
	check(t, r.nodes[0].Thaw())
	check(t, r.publish(name, persistent("b")...))
	r.read(t, name, 2)
}

package client_test

import (
	"context"
	"log/slog"
	"net"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// mutedNetwork can drop all that a client sends to one address, and keeps the connections open.
type mutedNetwork struct {
	address string
	muted   atomic.Bool

	refused  atomic.Int32 // dials of the address that the client failed by itself
	requests atomic.Int32 // requests that franz-go wrote to the address
}

type mutedConn struct {
	net.Conn
	network *mutedNetwork
}

func (c mutedConn) Write(b []byte) (int, error) {
	if c.network.muted.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (n *mutedNetwork) options(more ...kgo.Opt) []client.Option {
	dial := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err == nil && address == n.address {
			return mutedConn{Conn: conn, network: n}, nil
		}
		return conn, err
	})
	return []client.Option{client.Logger(slog.New(slog.DiscardHandler)), client.EngineOption(append(more, dial, kgo.WithHooks(n))...)}
}

func (n *mutedNetwork) is(broker kgo.BrokerMetadata) bool {
	return net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port))) == n.address
}

func (n *mutedNetwork) OnBrokerConnect(broker kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	if n.is(broker) && conn == nil && n.muted.Load() {
		n.refused.Add(1)
	}
}

func (n *mutedNetwork) OnBrokerWrite(broker kgo.BrokerMetadata, _ int16, _ int, _, _ time.Duration, _ error) {
	if n.is(broker) {
		n.requests.Add(1)
	}
}

// franz-go alone would wait an hour for the response to the first Produce request.
func TestAProducerGivesUpOnASilentLeaderAndReturnsToIt(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	network := &mutedNetwork{address: node.Addr()}
	producer, err := client.NewProducer(with(node, "request.timeout.ms", "1000"), network.options(kgo.ProduceRequestTimeout(time.Hour))...)
	noFailure(t, err)
	defer func() { noFailure(t, producer.CloseContext(testwait.Context(t))) }()
	_, err = producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: "a", Value: []byte("before")})
	noFailure(t, err)

	network.muted.Store(true)
	producer.Send(testwait.Context(t), client.ProducerRecord{Topic: "a", Value: []byte("during")}, nil)
	testwait.Until(t, "the producer avoids the leader", func() bool { return network.refused.Load() > 0 })
	network.muted.Store(false)
	noFailure(t, producer.Flush(testwait.Context(t)))
	consumer := openConsumer(t, with(node, "auto.offset.reset", "earliest"))
	noFailure(t, consumer.Assign(a0))
	same(t, poll(t, consumer, 2), "before", "during")
}

func TestRequestsForAnyBrokerAvoidASilentOne(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1))
	network := &mutedNetwork{address: cluster.Addrs()[0]}
	network.muted.Store(true)
	consumer := openConsumer(t, client.Properties{"bootstrap.servers": cluster.Addrs()[1], "request.timeout.ms": "1000", "retry.backoff.ms": "1"}, network.options()...)
	askUntilRefused := func(dials int32) {
		for ctx := testwait.Context(t); network.refused.Load() < dials && ctx.Err() == nil; {
			_, _ = kmsg.NewPtrMetadataRequest().RequestWith(ctx, consumer.Conn()) // a loaded machine may time out
		}
		if network.refused.Load() < dials {
			t.Fatalf("the silent broker got %d requests and is not avoided", network.requests.Load())
		}
	}
	askUntilRefused(1)
	before := network.requests.Load()
	askUntilRefused(network.refused.Load() + 10)
	if after := network.requests.Load(); after != before {
		t.Errorf("%d more requests went to the silent broker", after-before)
	}
}

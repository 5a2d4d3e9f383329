package client_test

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// stallFirst returns options under which the first address that a client dials is reached by stalled.
func stallFirst(stalled func(ctx context.Context, address string) (net.Conn, error)) []client.Option {
	var once sync.Once
	var first string
	dial := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		once.Do(func() { first = address })
		if address == first {
			return stalled(ctx, address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	})
	return []client.Option{client.Logger(slog.New(slog.DiscardHandler)), client.EngineOption(dial)}
}

func TestANewClientDoesNotWaitForASilentBootstrapServer(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	_, port, err := net.SplitHostPort(node.Addr())
	noFailure(t, err)
	muted := &mutedNetwork{}
	muted.muted.Store(true)
	// Both bootstrap servers lead to the node, and no timeout ends within the test.
	properties := client.Properties{"bootstrap.servers": "localhost:" + port + ",LOCALHOST:" + port,
		"request.timeout.ms": "3600000", "socket.connection.setup.timeout.ms": "3600000", "retry.backoff.ms": "1"}
	for name, stalled := range map[string]func(context.Context, string) (net.Conn, error){
		"no response": func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
			if err != nil {
				return nil, err
			}
			return mutedConn{Conn: conn, network: muted}, nil
		},
		"no connection or TLS handshake": func(ctx context.Context, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			producer, err := client.NewProducer(properties, stallFirst(stalled)...)
			noFailure(t, err)
			_, err = producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: "a"})
			noFailure(t, err)
			noFailure(t, producer.CloseContext(testwait.Context(t)))

			// franz-go returns to the bootstrap servers after each round of the brokers.
			consumer := openConsumer(t, properties, stallFirst(stalled)...)
			for range 8 {
				_, err := kmsg.NewPtrMetadataRequest().RequestWith(testwait.Context(t), consumer.Conn())
				noFailure(t, err)
			}
		})
	}
}

func TestASlowBootstrapServerStillServesItsPartitions(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 2, kafkatest.Topic("a", 2))
	slow := stallFirst(func(ctx context.Context, address string) (net.Conn, error) {
		select {
		case <-time.After(400 * time.Millisecond):
			return new(net.Dialer).DialContext(ctx, "tcp", address)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": strings.Join(cluster.Addrs(), ",")}, slow...)
	noFailure(t, err)
	for partition := range int32(2) {
		_, err = producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: "a", Partition: &partition})
		noFailure(t, err)
	}
	noFailure(t, producer.CloseContext(testwait.Context(t)))
}

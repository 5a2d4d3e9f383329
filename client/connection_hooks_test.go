package client_test

import (
	"fmt"
	"net"
	"sync"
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

// connectionTypes is a hook that notes the types of the connections that it gets, and counts other events.
type connectionTypes struct {
	types                        sync.Map
	connects, disconnects, reads atomic.Int32
	records                      atomic.Int32
}

func (h *connectionTypes) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, _ error) {
	if conn != nil {
		h.types.Store(fmt.Sprintf("%T", conn), true)
		h.connects.Add(1)
	}
}

func (h *connectionTypes) OnBrokerDisconnect(_ kgo.BrokerMetadata, conn net.Conn) {
	h.types.Store(fmt.Sprintf("%T", conn), true)
	h.disconnects.Add(1)
}

func (h *connectionTypes) OnBrokerRead(kgo.BrokerMetadata, int16, int, time.Duration, time.Duration, error) {
	h.reads.Add(1)
}

func (h *connectionTypes) OnProduceRecordUnbuffered(*kgo.Record, error) { h.records.Add(1) }

func TestHooksGetTheDialersConnectionsAndClosedOnesAreStillRetried(t *testing.T) {
	t.Parallel()
	for name, use := range map[string]func(*testing.T, *tap, kgo.Opt, *connectionTypes){
		"plain client": func(t *testing.T, proxy *tap, dialer kgo.Opt, hook *connectionTypes) {
			engine, _, err := client.New(client.ForProducer, proxy.properties(nil), dialer, kgo.WithHooks(hook))
			noFailure(t, err)
			defer engine.Close()
			noFailure(t, engine.Ping(testwait.Context(t)))
			proxy.loseResponse(kmsg.DescribeCluster, proxy.beginOutage)
			_, err = kmsg.NewPtrDescribeClusterRequest().RequestWith(testwait.Context(t), engine)
			noFailure(t, err)
		},
		"producer": func(t *testing.T, proxy *tap, dialer kgo.Opt, hook *connectionTypes) {
			producer, err := client.NewProducer(proxy.properties(nil), new(logBuffer).option(), client.EngineOption(dialer, kgo.WithHooks(hook)))
			noFailure(t, err)
			proxy.loseResponse(kmsg.Produce, proxy.beginOutage)
			noFailure(t, sendOne(t, producer, "1"), producer.Close())
			testwait.Until(t, "the hook has seen the record", func() bool { return hook.records.Load() == 1 })
		},
		"consumer": func(t *testing.T, proxy *tap, dialer kgo.Opt, hook *connectionTypes) {
			consumer, err := client.NewConsumer(proxy.properties([]string{"group.id", "g"}), new(logBuffer).option(), client.EngineOption(dialer, kgo.WithHooks(hook)))
			noFailure(t, err)
			_, err = consumer.PartitionsFor(testwait.Context(t), "a")
			noFailure(t, err, consumer.Close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			proxy := newTap(t, testnode.Start(t, kafkatest.Topic("a", 1)))
			hook := new(connectionTypes)
			use(t, proxy, kgo.Dialer((&failingDialer{tap: proxy}).dial), hook)
			testwait.Until(t, "the hook has seen connections and responses", func() bool {
				return hook.connects.Load() > 0 && hook.disconnects.Load() > 0 && hook.reads.Load() > 0
			})
			for name := range hook.types.Range {
				expectEqual(t, "the type of a connection", fmt.Sprint(name), "*net.TCPConn")
			}
		})
	}
}

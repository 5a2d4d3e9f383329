package client_test

import (
	"context"
	"encoding/binary"
	"log/slog"
	"net"
	"slices"
	"strings"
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

// stallingCluster has three nodes. For the clients with its options, one of them can hold back responses.
// The requests still reach it, so a retry can store a record twice.
type stallingCluster struct {
	*kafkatest.Cluster
	t     *testing.T
	admin *client.Admin

	stall     atomic.Pointer[stall]
	held      atomic.Int32 // connections that have stalled
	abandoned atomic.Int32 // those of them that a client has closed
	lookups   atomic.Int32 // responses to Metadata
	resumed   chan struct{}
}

type stall struct {
	address string
	keys    []kmsg.Key // none means all
	// blocksWrites keeps the request from leaving, as a full send buffer does.
	blocksWrites bool
}

// startStallingCluster returns a cluster in which node 1 leads both partitions of topic a.
func startStallingCluster(t *testing.T) *stallingCluster {
	t.Parallel()
	c := &stallingCluster{t: t, resumed: make(chan struct{})}
	c.Cluster = testnode.StartCluster(t, 3, kafkatest.Topic("a", 2), kafkatest.Config("group.share.min.heartbeat.interval.ms", "100"),
		kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"),
		kafkatest.Config("offsets.topic.num.partitions", "1"), kafkatest.Config("transaction.state.log.num.partitions", "1"))
	var err error
	c.admin, err = client.NewAdmin(c.properties(), client.Logger(slog.New(slog.DiscardHandler)))
	noFailure(t, err)
	t.Cleanup(func() { noFailure(t, c.admin.Close()) })
	c.lead(1, a0)
	c.lead(1, client.TopicPartition{Topic: "a", Partition: 1})
	return c
}

// properties has no timeout that ends within a test.
func (c *stallingCluster) properties(pairs ...string) client.Properties {
	return and(client.Properties{"bootstrap.servers": strings.Join(c.Addrs(), ","), "request.timeout.ms": "600000",
		"socket.connection.setup.timeout.ms": "600000"}, pairs...)
}

// lead makes a node the leader of a partition, and returns when all nodes know that.
func (c *stallingCluster) lead(node int32, tp client.TopicPartition) {
	c.t.Helper()
	replicas := []int32{node, node%3 + 1, (node+1)%3 + 1}
	noFailure(c.t, c.admin.AlterPartitionReassignments(testwait.Context(c.t), map[client.TopicPartition][]int32{tp: replicas}, client.ReassignmentOptions{}))
	engine, _, err := client.New(client.ForAdmin, c.properties())
	noFailure(c.t, err)
	defer engine.Close()
	for id := 1; id <= 3; id++ {
		testwait.Until(c.t, "the leader has moved", func() bool {
			_, _ = c.admin.ElectLeaders(testwait.Context(c.t), client.PreferredElection, tp) // fails until the node is in sync
			request := kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &tp.Topic}}}
			response, err := request.RequestWith(testwait.Context(c.t), engine.Broker(id))
			return err == nil && slices.ContainsFunc(response.Topics[0].Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
				return p.Partition == tp.Partition && p.Leader == node
			})
		})
	}
}

func (c *stallingCluster) stallFirstNode(keys ...kmsg.Key) {
	c.stall.Store(&stall{address: c.Node(1).Addr(), keys: keys})
}

func (c *stallingCluster) awaitStall() {
	c.t.Helper()
	testwait.Until(c.t, "a request has stalled", func() bool { return c.held.Load() > 0 })
}

func (c *stallingCluster) options() []client.Option {
	dial := kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &stallingConn{Conn: conn, cluster: c, address: address, closed: make(chan struct{})}, nil
	})
	return []client.Option{client.Logger(slog.New(slog.DiscardHandler)), client.EngineOption(dial, kgo.WithHooks(c))}
}

func (c *stallingCluster) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	if kmsg.Key(key) == kmsg.Metadata && err == nil {
		c.lookups.Add(1)
	}
}

func (c *stallingCluster) producer(pairs ...string) *client.Producer {
	producer, err := client.NewProducer(c.properties(append(pairs, "delivery.timeout.ms", "1200000")...), c.options()...)
	noFailure(c.t, err)
	c.t.Cleanup(func() {
		c.stall.Store(nil)
		noFailure(c.t, producer.CloseContext(testwait.Context(c.t)))
	})
	return producer
}

func (c *stallingCluster) send(producer *client.Producer, partition int32, values ...string) {
	for _, value := range values {
		producer.Send(c.t.Context(), client.ProducerRecord{Topic: "a", Partition: &partition, Value: []byte(value)}, nil)
	}
}

// expect writes a last record to a partition, and compares the committed records before it.
func (c *stallingCluster) expect(producer *client.Producer, partition int32, values ...string) {
	c.t.Helper()
	c.send(producer, partition, "last")
	noFailure(c.t, producer.Flush(testwait.Context(c.t)))
	consumer := openConsumer(c.t, c.properties("isolation.level", "read_committed"))
	noFailure(c.t, consumer.Assign(client.TopicPartition{Topic: "a", Partition: partition}))
	same(c.t, poll(c.t, consumer, len(values)+1), append(values, "last")...)
}

type stallingConn struct {
	net.Conn
	cluster *stallingCluster
	address string
	stalled atomic.Bool
	closing sync.Once
	closed  chan struct{}
}

func (c *stallingConn) Write(request []byte) (int, error) {
	s := c.cluster.stall.Load()
	key := kmsg.Key(binary.BigEndian.Uint16(request[4:]))
	if s == nil || s.address != c.address || (len(s.keys) > 0 && !slices.Contains(s.keys, key)) {
		return c.Conn.Write(request)
	}
	if !c.stalled.Swap(true) {
		c.cluster.held.Add(1)
	}
	if s.blocksWrites {
		<-c.closed
	}
	return c.Conn.Write(request)
}

func (c *stallingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.stalled.Load() {
		select {
		case <-c.cluster.resumed:
		case <-c.closed:
			return 0, net.ErrClosed
		}
	}
	return n, err
}

func (c *stallingConn) Close() error {
	c.closing.Do(func() {
		if c.stalled.Load() {
			c.cluster.abandoned.Add(1)
		}
		close(c.closed)
	})
	return c.Conn.Close()
}

// SetReadDeadline lets franz-go interrupt a stalled read, as it does when a request is cancelled.
func (c *stallingConn) SetReadDeadline(at time.Time) error {
	if c.stalled.Load() && !at.IsZero() && !at.After(time.Now()) {
		return c.Close()
	}
	return c.Conn.SetReadDeadline(at)
}

func TestAProducerLeavesALeaderThatWasReplaced(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", 64<<10)
	for name, test := range map[string]struct {
		stall     stall
		refreshes bool // franz-go learns of the new leader by itself
	}{
		"silent":                 {},
		"holding only Produce":   {stall: stall{keys: []kmsg.Key{kmsg.Produce}}},
		"accepting no bytes":     {stall: stall{keys: []kmsg.Key{kmsg.Produce}, blocksWrites: true}},
		"known to have moved on": {stall: stall{keys: []kmsg.Key{kmsg.Produce}}, refreshes: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := startStallingCluster(t)
			producer := c.producer()
			c.send(producer, 0, "before")
			noFailure(t, producer.Flush(testwait.Context(t)))
			test.stall.address = c.Node(1).Addr()
			c.stall.Store(&test.stall)
			c.send(producer, 0, large, "second")
			c.awaitStall()
			c.send(producer, 0, "third")
			c.lead(2, a0)
			if test.refreshes {
				producer.Engine().ForceMetadataRefresh()
			}
			c.expect(producer, 0, "before", large, "second", "third")
		})
	}
}

// Without idempotence, a retry would store the record twice.
func TestAProducerWaitsForASlowBrokerThatStillLeads(t *testing.T) {
	c := startStallingCluster(t)
	producer := c.producer("enable.idempotence", "false")
	c.send(producer, 0, "before")
	c.send(producer, 1, "idle")
	noFailure(t, producer.Flush(testwait.Context(t)))
	c.lead(2, client.TopicPartition{Topic: "a", Partition: 1}) // no request waits for this one
	c.stallFirstNode(kmsg.Produce)
	c.send(producer, 0, "slow")
	c.awaitStall()
	before := c.lookups.Load()
	testwait.Until(t, "three inquiries", func() bool { return c.lookups.Load() >= before+6 })
	if c.abandoned.Load() > 0 {
		t.Error("the producer has closed a connection to the leader")
	}
	close(c.resumed)
	c.expect(producer, 0, "before", "slow")
}

func TestATransactionLeavesCoordinatorsThatWereReplaced(t *testing.T) {
	t.Parallel()
	for key, topic := range map[kmsg.Key]string{kmsg.EndTxn: "__transaction_state", kmsg.TxnOffsetCommit: "__consumer_offsets"} {
		t.Run(key.Name(), func(t *testing.T) {
			c := startStallingCluster(t)
			producer := c.producer("transactional.id", "t")
			noFailure(t, producer.InitTransactions(testwait.Context(t)))
			transact := func(value string) error {
				ctx := testwait.Context(t)
				return producer.InTransaction(ctx, func() error {
					c.send(producer, 0, value)
					return producer.SendOffsetsToTransaction(ctx, client.Offsets{a0: {Offset: 1}}, client.GroupMetadata{GroupID: "g", GenerationID: -1})
				})
			}
			noFailure(t, transact("first"))
			c.lead(1, client.TopicPartition{Topic: topic})
			noFailure(t, transact("second"))
			c.stallFirstNode(key)
			committed := make(chan error, 1)
			go func() { committed <- transact("third") }()
			c.awaitStall()
			c.lead(2, client.TopicPartition{Topic: topic})
			noFailure(t, <-committed)
			c.expect(c.producer(), 0, "first", "second", "third")
		})
	}
}

func TestAConsumerLeavesALeaderAndACoordinatorThatWereReplaced(t *testing.T) {
	c := startStallingCluster(t)
	offsets := client.TopicPartition{Topic: "__consumer_offsets"}
	producer := c.producer()
	consumer := openConsumer(t, c.properties("group.id", "g", "enable.auto.commit", "false"), c.options()...)
	noFailure(t, consumer.Assign(a0))
	c.send(producer, 0, "before")
	same(t, poll(t, consumer, 1), "before")
	noFailure(t, consumer.CommitSync(testwait.Context(t), nil))
	c.lead(1, offsets)
	noFailure(t, consumer.CommitSync(testwait.Context(t), nil))

	c.stallFirstNode(kmsg.Fetch)
	testwait.Until(t, "a fetch has stalled", func() bool {
		_, err := consumer.TryPoll()
		noFailure(t, err)
		return c.held.Load() > 0
	})
	c.lead(2, a0)
	c.send(producer, 0, "after")
	same(t, poll(t, consumer, 1), "after")

	c.held.Store(0)
	c.stallFirstNode(kmsg.OffsetCommit)
	committed := make(chan error, 1)
	go func() { committed <- consumer.CommitSync(testwait.Context(t), nil) }()
	c.awaitStall()
	c.lead(2, offsets)
	noFailure(t, <-committed)
}

func TestAShareConsumerLeavesALeaderThatWasReplaced(t *testing.T) {
	c := startStallingCluster(t)
	fillQueue(t, c.Node(1), "queue", "g", 1)
	queue := client.TopicPartition{Topic: "queue"}
	c.lead(1, queue)
	c.stallFirstNode(kmsg.ShareFetch)
	consumer, err := client.NewShareConsumer(c.properties("group.id", "g"), c.options()...)
	noFailure(t, err)
	noFailure(t, consumer.Subscribe([]string{queue.Topic}))
	polled := make(chan error, 1)
	go func() {
		_, err := consumer.Poll(testwait.Context(t))
		polled <- err
	}()
	c.awaitStall()
	c.lead(2, queue)
	noFailure(t, <-polled)
	noFailure(t, consumer.Close())
}

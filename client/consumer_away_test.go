package client_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// polling polls in a goroutine until the consumer is closed; what it reads goes to values.
func polling(t *testing.T, consumer *client.Consumer) (values <-chan string) {
	read := make(chan string, 100)
	go func() {
		defer close(read)
		for {
			records, err := consumer.Poll(testwait.Context(t))
			if errors.Is(err, client.ErrClosed) {
				return
			}
			if err != nil {
				t.Errorf("Poll: %v", err)
				return
			}
			for r := range records.All() {
				read <- string(r.Value)
			}
		}
	}()
	return read
}

// heardInLog is a log that tells when a line has some text.
type heardInLog struct {
	text string
	told chan bool
}

func (h heardInLog) Write(line []byte) (int, error) {
	if strings.Contains(string(line), h.text) {
		select {
		case h.told <- true:
		default:
		}
	}
	return len(line), nil
}

// TestABrokerThatIsAwayIsNoError of Poll: it waits until the broker is back.
func TestABrokerThatIsAwayIsNoError(t *testing.T) {
	t.Parallel() // it mostly waits
	for protocol, away := range map[string]string{"classic": "unable to open connection", "consumer": "unable to open connection"} {
		t.Run(protocol, func(t *testing.T) {
			node := testnode.Start(t, kafkatest.Topic("a", 1))
			write(t, node, "a", "0")
			log := heardInLog{away, make(chan bool, 1)}
			consumer, err := client.NewConsumer(with(node, "group.id", "g", "group.protocol", protocol, "auto.offset.reset", "earliest"),
				client.Logger(slog.New(slog.NewTextHandler(log, nil))))
			if err != nil {
				t.Fatal(err)
			}
			if err := consumer.Subscribe([]string{"a"}, client.RebalanceListener{}); err != nil {
				t.Fatal(err)
			}
			values := polling(t, consumer)
			<-values
			if err := node.Stop(); err != nil {
				t.Fatal(err)
			}
			select {
			case <-log.told:
			case <-testwait.Context(t).Done():
				t.Errorf("the consumer has not noticed")
			}
			if err := node.Restart(); err != nil {
				t.Fatal(err)
			}
			write(t, node, "a", "1")
			for got := ""; got != "1"; { // a value may come again
				var open bool
				if got, open = <-values; !open {
					t.Fatal("Poll has ended")
				}
			}
			if err := consumer.Close(); err != nil {
				t.Error(err)
			}
			for range values {
			}
		})
	}
}

// TestMarkersAloneHoldUpNoRebalance: a Poll that finds nothing but the ends of transactions
// goes on waiting, and lets partitions go meanwhile.
func TestMarkersAloneHoldUpNoRebalance(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t, kafkatest.Topic("a", 2))
	properties := with(node, "group.id", "g", "isolation.level", "read_committed", "auto.offset.reset", "earliest", "heartbeat.interval.ms", "50")
	first, second := newConsumer(t, properties), newConsumer(t, properties)
	if err := errors.Join(first.Subscribe([]string{"a"}, client.RebalanceListener{}), second.Subscribe([]string{"a"}, client.RebalanceListener{})); err != nil {
		t.Fatal(err)
	}
	values := polling(t, first)
	producer := newTransactional(t, node)
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	_, err := producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: "a", Partition: new(int32(0)), Value: []byte("aborted")})
	if err := errors.Join(err, producer.AbortTransaction(testwait.Context(t))); err != nil {
		t.Fatal(err)
	}
	testwait.Equal(t, "the position after the marker", 2, func() int64 {
		at, _ := first.Position(testwait.Context(t), a0)
		return at
	})
	for ctx := testwait.Context(t); len(second.Assignment()) != 1; {
		if ctx.Err() != nil {
			t.Fatal("no partition has moved")
		}
		pollNothing(t, second)
	}
	if err := errors.Join(second.Close(), first.Close()); err != nil {
		t.Error(err)
	}
	for v := range values {
		t.Errorf("read %s", v)
	}
}

// TestCloseEndsPoll that waits in another goroutine.
func TestCloseEndsPoll(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	for _, subscribe := range []func(*client.Consumer) error{
		func(c *client.Consumer) error { return c.Assign(a0) },
		func(c *client.Consumer) error { return c.Subscribe([]string{"a"}, client.RebalanceListener{}) },
	} {
		consumer := newConsumer(t, with(node, "group.id", "g", "auto.offset.reset", "earliest"))
		if err := subscribe(consumer); err != nil {
			t.Fatal(err)
		}
		write(t, node, "a", "0")
		polled, ended := make(chan bool), make(chan error)
		go func() {
			for first := true; ; first = false {
				_, err := consumer.Poll(context.Background())
				if err != nil {
					ended <- err
					return
				}
				if first {
					polled <- true
				}
			}
		}()
		<-polled
		if err := consumer.Close(); err != nil {
			t.Error(err)
		}
		errorIs(t, <-ended, func(err error) bool { return errors.Is(err, client.ErrClosed) }, "closed")
	}
}

// TestTheEndOfAContext is told with its cause, as errgroup and its like have one.
func TestTheEndOfAContext(t *testing.T) {
	mine := errors.New("mine")
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(mine)
	properties := client.Properties{"bootstrap.servers": silent(t)}
	consumer := newConsumer(t, properties)
	if err := consumer.Assign(a0); err != nil {
		t.Fatal(err)
	}
	_, polled := consumer.Poll(ctx)
	_, sent := newProducer(t, properties).SendSync(ctx, client.ProducerRecord{Topic: "a"})
	for _, err := range []error{polled, sent} {
		errorIs(t, err, func(err error) bool { return errors.Is(err, mine) && errors.Is(err, context.Canceled) }, "the context's error and its cause")
	}
}

// TestAConsumerCloseEndsWithItsContext while no broker is there.
func TestAConsumerCloseEndsWithItsContext(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			node := testnode.Start(t, kafkatest.Topic("a", 1))
			write(t, node, "a", "0")
			consumer := newConsumer(t, with(node, "group.id", "g", "group.protocol", protocol, "auto.offset.reset", "earliest"))
			if err := consumer.Subscribe([]string{"a"}, client.RebalanceListener{}); err != nil {
				t.Fatal(err)
			}
			same(t, poll(t, consumer, 1), "0")
			if err := node.Stop(); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			begun := time.Now()
			errorIs(t, consumer.CloseContext(ctx), func(err error) bool { return errors.Is(err, context.DeadlineExceeded) }, "the context's error")
			if took := time.Since(begun); took > closeLimit/2 {
				t.Errorf("it took %v", took)
			}
		})
	}
}

// closeLimit is how long Close takes at most.
const closeLimit = 30 * time.Second

// hangsUp accepts connections and closes them when the first request has come.
func hangsUp(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = conn.Read(make([]byte, 4096))
			conn.Close()
		}
	}()
	return l.Addr().String()
}

// TestABrokerThatHangsUpIsTriedAgain, as one that stops: it may be another by then.
func TestABrokerThatHangsUpIsTriedAgain(t *testing.T) {
	t.Parallel()
	address := hangsUp(t)
	producer := newProducer(t, client.Properties{"bootstrap.servers": address, "transactional.id": "t", "max.block.ms": "300"})
	errorIs(t, producer.InitTransactions(testwait.Context(t)), isTimeout, "a timeout")
	consumer := newConsumer(t, client.Properties{"bootstrap.servers": address, "group.id": "g"})
	if err := consumer.Subscribe([]string{"a"}, client.RebalanceListener{}); err != nil {
		t.Fatal(err)
	}
	pollNothing(t, consumer)
	_, err := newConsumer(t, client.Properties{"bootstrap.servers": address, "default.api.timeout.ms": "300"}).EndOffsets(testwait.Context(t), a0)
	errorIs(t, err, isTimeout, "a timeout")
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": address, "default.api.timeout.ms": "300"})
	if err != nil {
		t.Fatal(err)
	}
	defer admin.Close()
	_, err = admin.DescribeCluster(testwait.Context(t))
	errorIs(t, err, isTimeout, "a timeout")
}

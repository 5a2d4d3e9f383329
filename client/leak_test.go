package client_test

import (
	"context"
	"crypto/rand"
	"errors"
	"runtime"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// clientGoroutines are the stacks of goroutines that belong to clients. A paused test inside package
// client would count too, so only the tests of package client_test may be parallel.
func clientGoroutines() (stacks []string) {
	all := make([]byte, 4<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if strings.Contains(stack, "franz-go/pkg/kgo.") || strings.Contains(stack, "barnabas/client.") {
			stacks = append(stacks, stack)
		}
	}
	return stacks
}

// TestNothingIsLeftAfterClose of any type, however it was used. The node is in this process,
// and has no goroutines of a client.
func TestNothingIsLeftAfterClose(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	write(t, node, "a", "0")
	consume := func(begin func(*client.Consumer) error, pairs ...string) func() error {
		return func() error {
			consumer, err := client.NewConsumer(with(node, append(pairs, "group.id", rand.Text(), "auto.offset.reset", "earliest")...))
			if err != nil {
				return err
			}
			if err := begin(consumer); err != nil {
				return err
			}
			_, err = consumer.Poll(testwait.Context(t))
			consumer.CommitAsync(nil, nil)
			return errors.Join(err, consumer.Close(), consumer.Close())
		}
	}
	subscribe := func(c *client.Consumer) error { return c.Subscribe([]string{"a"}, client.RebalanceListener{}) }
	for name, use := range map[string]func() error{
		"a producer": func() error {
			producer, err := client.NewProducer(with(node))
			if err != nil {
				return err
			}
			producer.Send(t.Context(), client.ProducerRecord{Topic: "a"}, nil)
			return errors.Join(producer.Close(), producer.Close())
		},
		"a producer with a transaction": func() error {
			producer, err := client.NewProducer(with(node, "transactional.id", "t"))
			if err != nil {
				return err
			}
			err = errors.Join(producer.InitTransactions(t.Context()), producer.BeginTransaction(), sendOne(t, producer, "x"))
			return errors.Join(err, producer.Close())
		},
		"a producer that was never used": func() error {
			producer, err := client.NewProducer(with(node))
			return errors.Join(err, producer.Close())
		},
		"a consumer of partitions":                     consume(func(c *client.Consumer) error { return c.Assign(a0) }),
		"a member of the classic protocol":             consume(subscribe),
		"a member of the consumer protocol":            consume(subscribe, "group.protocol", "consumer"),
		"a consumer whose subscription became another": consume(func(c *client.Consumer) error { return errors.Join(subscribe(c), c.Unsubscribe(), c.Assign(a0)) }),
		"a consumer that was never used": func() error {
			consumer, err := client.NewConsumer(with(node))
			return errors.Join(err, consumer.Close())
		},
		"an admin client": func() error {
			admin, err := client.NewAdmin(with(node))
			if err != nil {
				return err
			}
			_, err = admin.DescribeCluster(context.Background())
			return errors.Join(err, admin.Close(), admin.Close())
		},
	} {
		t.Run(name, func(t *testing.T) {
			if err := use(); err != nil {
				t.Fatal(err)
			}
			// The engine's goroutines end a moment after its Close.
			testwait.Equal(t, "the goroutines of clients", "", func() string { return strings.Join(clientGoroutines(), "\n\n") })
		})
	}
}

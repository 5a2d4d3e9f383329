package client_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// copier copies topic a to b in transactions, partition by partition.
type copier struct {
	node     *kafkatest.Node
	id       string
	protocol string
	rand     *rand.Rand
}

var errRefused = errors.New("refused by chance")

// run copies until the context ends, or until chance has it closed.
func (c copier) run(ctx context.Context) (err error) {
	properties := with(c.node, "group.id", "g", "group.protocol", c.protocol, "auto.offset.reset", "earliest", "enable.auto.commit", "false",
		"isolation.level", "read_committed", "max.poll.records", "7")
	if c.protocol == "classic" {
		properties["heartbeat.interval.ms"] = "50"
	}
	consumer, err := client.NewConsumer(properties)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, consumer.Close()) }()
	producer, err := client.NewProducer(with(c.node, "transactional.id", c.id, "linger.ms", "0"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, producer.Close()) }()
	if err := errors.Join(producer.InitTransactions(ctx), consumer.Subscribe([]string{"a"}, client.RebalanceListener{})); err != nil {
		return err
	}
	for c.rand.IntN(30) > 0 {
		records, err := consumer.Poll(ctx)
		if err != nil {
			return err
		}
		err = producer.InTransaction(ctx, func() error {
			for r := range records.All() {
				producer.Send(ctx, client.ProducerRecord{Topic: "b", Partition: &r.Partition, Value: r.Value}, nil)
			}
			if c.rand.IntN(5) == 0 {
				return errRefused
			}
			return producer.SendOffsetsToTransaction(ctx, records.NextOffsets(), consumer.GroupMetadata())
		})
		switch {
		case client.IsFatal(err):
			return err
		case err != nil && !errors.Is(err, errRefused) && !client.IsAbortable(err):
			return fmt.Errorf("neither fatal nor abortable: %w", err)
		case err != nil:
			if err := consumer.Rewind(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// TestEachRecordIsCopiedOnce and in order, by members that come and go, transactions that
// are aborted and a node that is restarted.
func TestEachRecordIsCopiedOnce(t *testing.T) {
	t.Parallel() // it mostly waits
	const partitions, each = 3, 100
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			node := testnode.Start(t, kafkatest.Topic("a", partitions), kafkatest.Topic("b", partitions),
				kafkatest.Config("group.consumer.heartbeat.interval.ms", "50"), kafkatest.Config("group.consumer.min.heartbeat.interval.ms", "50"))
			producer := newProducer(t, with(node))
			for i := range partitions * each {
				producer.Send(testwait.Context(t), client.ProducerRecord{Topic: "a", Partition: new(int32(i % partitions)), Value: fmt.Append(nil, i/partitions)}, nil)
			}
			if err := producer.Close(); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(testwait.Context(t))
			defer cancel()
			var all sync.WaitGroup
			for i := range 3 {
				all.Go(func() {
					c := copier{node, fmt.Sprint("copier", i), protocol, rand.New(rand.NewPCG(1, uint64(i)))}
					for ctx.Err() == nil {
						if err := c.run(ctx); err != nil && ctx.Err() == nil && !client.IsFatal(err) {
							t.Error(err)
							cancel()
						}
					}
				})
			}
			reader := newConsumer(t, with(node, "isolation.level", "read_committed", "auto.offset.reset", "earliest"))
			if err := reader.Assign(client.TopicPartition{Topic: "b"}, client.TopicPartition{Topic: "b", Partition: 1}, client.TopicPartition{Topic: "b", Partition: 2}); err != nil {
				t.Fatal(err)
			}
			var next [partitions]int
			for n := 0; n < partitions*each; {
				records, err := reader.Poll(ctx)
				if err != nil {
					t.Fatalf("%v after %d records: %v", err, n, next)
				}
				for r := range records.All() {
					if got, _ := strconv.Atoi(string(r.Value)); got != next[r.Partition] {
						t.Fatalf("partition %d: %d, want %d", r.Partition, got, next[r.Partition])
					}
					next[r.Partition]++
					if n++; n == partitions*each/2 {
						if err := node.Restart(); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
			cancel()
			all.Wait()
		})
	}
}

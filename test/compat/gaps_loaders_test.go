package compat

import (
	"context"
	"errors"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"

	"barnabas/internal/base/testwait"
)

// loader reads a partition from offset 0 until it gets the record just below the end offset, and counts the records.
// Programs do that if their library reports no position.
type loader func(ctx context.Context, bootstrap, topic string, partition int) (count int, err error)

// checkLoaders loads the partitions whose last offset at the restore point has a record. No margin may keep a loader waiting.
func (s *gapsSite) checkLoaders(topic string, partitions []gapsPartition) {
	for name, load := range map[string]loader{"sarama": loadBySarama, "kafka-go": loadByKafkaGo} {
		for _, number := range []int{spoiled, busy, unused} {
			count, err := load(testwait.Context(s.t), s.node.Address(), topic, number)
			if p := partitions[number]; err != nil || count != len(p.offsets) {
				s.t.Fatalf("%s has loaded %d of the %d records of %s: %v", name, count, len(p.offsets), p.name, err)
			}
		}
	}
}

func loadBySarama(ctx context.Context, bootstrap, topic string, partition int) (count int, err error) {
	client, err := sarama.NewClient([]string{bootstrap}, saramaClient{}.config())
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, client.Close()) }()
	end, err := client.GetOffset(topic, int32(partition), sarama.OffsetNewest)
	if err != nil {
		return 0, err
	}
	consumer, err := sarama.NewConsumerFromClient(client)
	if err != nil {
		return 0, err
	}
	pc, err := consumer.ConsumePartition(topic, int32(partition), 0)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, pc.Close()) }()
	for last := int64(-1); last < end-1; count++ {
		select {
		case m := <-pc.Messages():
			last = m.Offset
		case <-ctx.Done():
			return count, ctx.Err()
		}
	}
	return count, nil
}

func loadByKafkaGo(ctx context.Context, bootstrap, topic string, partition int) (count int, err error) {
	conn, err := kafka.DialLeader(ctx, "tcp", bootstrap, topic, partition)
	if err != nil {
		return 0, err
	}
	end, err := conn.ReadLastOffset()
	if err := errors.Join(err, conn.Close()); err != nil {
		return 0, err
	}
	r := kafka.NewReader(kafka.ReaderConfig{Brokers: []string{bootstrap}, Topic: topic, Partition: partition, MaxWait: gapsFetchWait})
	defer func() { err = errors.Join(err, r.Close()) }()
	for last := int64(-1); last < end-1; count++ {
		m, err := r.FetchMessage(ctx)
		if err != nil {
			return count, err
		}
		last = m.Offset
	}
	return count, nil
}

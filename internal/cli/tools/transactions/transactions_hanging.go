package transactions

import (
	"context"
	"errors"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

func (t *transactionTool) partition() client.TopicPartition {
	return client.TopicPartition{Topic: t.text("--topic"), Partition: int32(t.number("--partition", 0))}
}

// broker returns --broker-id, or -1.
func (t *transactionTool) broker() int32 { return int32(t.number("--broker-id", -1)) }

func (t *transactionTool) describeProducers(ctx context.Context) error {
	producers, err := t.admin.DescribeProducersOn(ctx, t.broker(), t.partition())
	if err != nil {
		return failedTo(err, "describe producers for partition %s", t.partition())
	}
	rows := [][]string{{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"}}
	for _, p := range producers {
		var start any = "None"
		if p.TransactionStart >= 0 {
			start = p.TransactionStart
		}
		rows = append(rows, row(p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.LastSequence, p.LastTimestamp.UnixMilli(), start))
	}
	tool.PrintTable(t.io, rows)
	return nil
}

// abort writes a marker to a partition with an open transaction that its coordinator does not know.
func (t *transactionTool) abort(ctx context.Context) error {
	tp := t.partition()
	producer := client.ProducerState{TopicPartition: tp, ProducerID: t.number("--producer-id", -1),
		ProducerEpoch: int16(t.number("--producer-epoch", -1)), CoordinatorEpoch: int32(t.number("--coordinator-epoch", -1))}
	if _, byOffset := t.args.Value("--start-offset"); byOffset {
		start := t.number("--start-offset", -1)
		producers, err := t.admin.DescribeProducers(ctx, tp)
		if err != nil {
			return failedTo(err, "find the transaction that starts at offset %d on partition %s", start, tp)
		}
		at := slices.IndexFunc(producers, func(p client.ProducerState) bool { return start >= 0 && p.TransactionStart == start })
		if at < 0 {
			return tool.WithHint(tool.Plain("Could not find any open transactions starting at offset %d on partition %s", start, tp),
				"describe-producers prints the start offset of each open transaction.")
		}
		producer = producers[at]
	}
	if err := t.admin.AbortTransaction(ctx, producer); err != nil {
		return failedTo(err, "abort the transaction of producer %d on partition %s", producer.ProducerID, tp)
	}
	return nil
}

// findHanging prints the transactions that have been idle in a partition for longer than any may
// last, and that no coordinator has open there.
func (t *transactionTool) findHanging(ctx context.Context) error {
	partitions, err := t.partitionsToSearch(ctx)
	if err != nil {
		return err
	}
	producers, err := t.admin.DescribeProducersOn(ctx, t.broker(), partitions...)
	if err != nil {
		return failedTo(err, "describe producers for %d partitions", len(partitions))
	}
	now := time.Now()
	maxMinutes := float64(t.number("--max-transaction-timeout", 15))
	idleMinutes := func(p client.ProducerState) float64 { return now.Sub(p.LastTimestamp).Minutes() }
	hanging, err := adminops.UnknownToCoordinators(ctx, t.admin.Admin, slices.DeleteFunc(producers, func(p client.ProducerState) bool {
		return p.TransactionStart < 0 || idleMinutes(p) <= maxMinutes
	}))
	if failed, ok := errors.AsType[*adminops.StepError](err); ok {
		return failedTo(failed.Err, "%s", failed.Step)
	} else if err != nil {
		return err
	}
	rows := [][]string{{"Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)"}}
	for _, p := range inJavaOrder(hanging, partitions) {
		rows = append(rows, row(p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.TransactionStart, p.LastTimestamp.UnixMilli(), int64(idleMinutes(p))))
	}
	tool.PrintTable(t.io, rows)
	return nil
}

// javaBatchSize is how many partitions Apache Kafka's tool describes at a time.
const javaBatchSize = 500

// inJavaOrder orders hanging transactions as the hash maps of Apache Kafka's tool do: by
// producer, then by partition.
func inJavaOrder(hanging []client.ProducerState, searched []client.TopicPartition) []client.ProducerState {
	rank := map[client.TopicPartition]int{}
	for batch := range slices.Chunk(searched, javaBatchSize) {
		for _, p := range tool.AsInHashMap(batch, partitionHash, tool.PowerOfTwo(len(batch))) {
			rank[p] = len(rank)
		}
	}
	sorting.SortStableFunc(hanging, func(a, b client.ProducerState) int { return rank[a.TopicPartition] - rank[b.TopicPartition] })
	var ids []int64
	byProducer := map[int64][]client.ProducerState{}
	for _, p := range hanging {
		if byProducer[p.ProducerID] == nil {
			ids = append(ids, p.ProducerID)
		}
		byProducer[p.ProducerID] = append(byProducer[p.ProducerID], p)
	}
	var out []client.ProducerState
	for _, id := range tool.AsInHashMap(ids, func(id int64) int32 { return int32(id ^ id>>32) }, tool.SmallestTable) {
		out = append(out, byProducer[id]...)
	}
	return out
}

func partitionHash(p client.TopicPartition) int32 { return tool.PartitionHash(kafka.TopicPartition(p)) }

// partitionsToSearch includes internal topics: a hanging transaction in __consumer_offsets
// blocks the consumers that wait for stable offsets.
func (t *transactionTool) partitionsToSearch(ctx context.Context) (partitions []client.TopicPartition, err error) {
	if _, one := t.args.Value("--partition"); one {
		return []client.TopicPartition{t.partition()}, nil
	}
	var topics []string // nil is all
	if topic, given := t.args.Value("--topic"); given {
		topics = []string{topic}
	}
	metadata, err := t.admin.Conn.Metadata(ctx, topics)
	if err != nil {
		return nil, failedTo(err, "list topics")
	}
	for _, topic := range metadata.Topics {
		if err := tool.CodeError(topic.ErrorCode, nil); err != nil {
			return nil, failedTo(err, "describe topic %s", *topic.Topic)
		}
		first := len(partitions)
		for _, p := range topic.Partitions {
			if t.broker() < 0 || slices.Contains(p.Replicas, t.broker()) {
				partitions = append(partitions, client.TopicPartition{Topic: *topic.Topic, Partition: p.Partition})
			}
		}
		sorting.SortFunc(partitions[first:], func(a, b client.TopicPartition) int { return int(a.Partition - b.Partition) })
	}
	return partitions, nil
}

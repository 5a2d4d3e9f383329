package transactions

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/tool"
	"barnabas/internal/kafka"
)

// partitionProducer is a producer that a partition knows.
type partitionProducer struct {
	tool.TopicPartition
	kmsg.DescribeProducersResponseTopicPartitionActiveProducer
}

// producersOf are the producers that partitions know, as their leaders say, or a broker
// if one is named.
func (t *transactionTool) producersOf(ctx context.Context, broker int64, list []tool.TopicPartition) ([]partitionProducer, error) {
	if len(list) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	for _, tp := range list {
		at := slices.IndexFunc(req.Topics, func(x kmsg.DescribeProducersRequestTopic) bool { return x.Topic == tp.Topic })
		if at < 0 {
			at = len(req.Topics)
			req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: tp.Topic})
		}
		req.Topics[at].Partitions = append(req.Topics[at].Partitions, tp.Partition)
	}
	var answers []*kmsg.DescribeProducersResponse
	if broker >= 0 {
		resp, err := t.RequestNode(ctx, int32(broker), req)
		if err != nil {
			return nil, err
		}
		answers = append(answers, resp.(*kmsg.DescribeProducersResponse))
	} else {
		for _, shard := range t.Client.RequestSharded(ctx, req) {
			if shard.Err != nil {
				return nil, tool.AsUnsupported(req, shard.Err)
			}
			answers = append(answers, shard.Resp.(*kmsg.DescribeProducersResponse))
		}
	}
	var all []partitionProducer
	for _, resp := range answers {
		for _, topic := range resp.Topics {
			for _, p := range topic.Partitions {
				if p.ErrorCode != 0 {
					return nil, tool.CodeError(p.ErrorCode, p.ErrorMessage)
				}
				for _, producer := range p.ActiveProducers {
					all = append(all, partitionProducer{tool.TopicPartition{Topic: topic.Topic, Partition: p.Partition}, producer})
				}
			}
		}
	}
	return all, nil
}

func (t *transactionTool) partition() tool.TopicPartition {
	return tool.TopicPartition{Topic: t.text("--topic"), Partition: int32(t.number("--partition", 0))}
}

func (t *transactionTool) describeProducers(ctx context.Context) error {
	tp := t.partition()
	all, err := t.producersOf(ctx, t.number("--broker-id", -1), []tool.TopicPartition{tp})
	if err != nil {
		return tool.Plain("Failed to describe producers for partition %s-%d: %v. Enable debug logging for additional detail.", tp.Topic, tp.Partition, tool.AsCodeError(err))
	}
	rows := [][]string{{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"}}
	for _, p := range all {
		start := "None"
		if p.CurrentTxnStartOffset >= 0 {
			start = fmt.Sprint(p.CurrentTxnStartOffset)
		}
		rows = append(rows, []string{fmt.Sprint(p.ProducerID), fmt.Sprint(p.ProducerEpoch), fmt.Sprint(p.CoordinatorEpoch), fmt.Sprint(p.LastSequence), fmt.Sprint(p.LastTimestamp), start})
	}
	tool.PrintTable(t.io, rows)
	return nil
}

// abort writes a marker to a partition in which a transaction is open that its
// coordinator does not know.
func (t *transactionTool) abort(ctx context.Context) error {
	tp := t.partition()
	m := kadm.TxnMarkers{
		ProducerID: t.number("--producer-id", -1), ProducerEpoch: int16(t.number("--producer-epoch", -1)), CoordinatorEpoch: int32(t.number("--coordinator-epoch", -1)),
	}
	if start := t.number("--start-offset", -1); m.ProducerID < 0 {
		all, err := t.producersOf(ctx, -1, []tool.TopicPartition{tp})
		if err != nil {
			return tool.Plain("Failed to find the transaction that starts at offset %d on partition %s-%d: %v. Enable debug logging for additional detail.", start, tp.Topic, tp.Partition, tool.AsCodeError(err))
		}
		at := slices.IndexFunc(all, func(p partitionProducer) bool {
			return p.CurrentTxnStartOffset >= 0 && p.CurrentTxnStartOffset == start
		})
		if at < 0 {
			return tool.Plain("Could not find any open transactions starting at offset %d on partition %s-%d", start, tp.Topic, tp.Partition)
		}
		m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch = all[at].ProducerID, int16(all[at].ProducerEpoch), all[at].CoordinatorEpoch
	}
	m.CoordinatorEpoch = max(m.CoordinatorEpoch, 0)
	m.Topics.Add(tp.Topic, tp.Partition)
	answers, err := kadm.NewClient(t.Client).WriteTxnMarkers(ctx, m)
	if err == nil {
		answers.EachPartition(func(p kadm.TxnMarkersPartitionResponse) {
			if p.Err != nil {
				err = p.Err
			}
		})
	}
	if err != nil {
		return tool.Plain("Failed to abort the transaction of producer %d on partition %s-%d: %v. Enable debug logging for additional detail.", m.ProducerID, tp.Topic, tp.Partition, tool.AsCodeError(err))
	}
	return nil
}

// findHanging looks for transactions that are open in partitions for longer than any may
// be and that no coordinator has under way there.
func (t *transactionTool) findHanging(ctx context.Context) error {
	most := time.Duration(t.number("--max-transaction-timeout", 15)) * time.Minute
	list, err := t.scope(ctx)
	if err != nil {
		return err
	}
	all, err := t.producersOf(ctx, t.number("--broker-id", -1), list)
	if err != nil {
		return tool.Plain("Failed to describe producers for %d partitions: %v. Enable debug logging for additional detail.", len(list), tool.AsCodeError(err))
	}
	old := slices.DeleteFunc(all, func(p partitionProducer) bool {
		return p.CurrentTxnStartOffset < 0 || t.age(p) <= most
	})
	hanging, err := t.unknown(ctx, old)
	if err != nil {
		return err
	}
	hanging = asFound(hanging, list)
	rows := [][]string{{"Topic", "Partition", "ProducerId", "ProducerEpoch", "CoordinatorEpoch", "StartOffset", "LastTimestamp", "Duration(min)"}}
	for _, p := range hanging {
		rows = append(rows, []string{
			p.Topic, fmt.Sprint(p.Partition), fmt.Sprint(p.ProducerID), fmt.Sprint(p.ProducerEpoch), fmt.Sprint(p.CoordinatorEpoch),
			fmt.Sprint(p.CurrentTxnStartOffset), fmt.Sprint(p.LastTimestamp), fmt.Sprint(int64(t.age(p).Minutes())),
		})
	}
	tool.PrintTable(t.io, rows)
	return nil
}

// searchedAtOnce is how many partitions Apache's tool describes at a time.
const searchedAtOnce = 500

// asFound puts hanging transactions into the order of Apache's tool: by producer, and of
// each by partition, both as they lie in its maps.
func asFound(hanging []partitionProducer, searched []tool.TopicPartition) []partitionProducer {
	rank := map[tool.TopicPartition]int{}
	for part := range slices.Chunk(searched, searchedAtOnce) {
		hash := func(p tool.TopicPartition) int32 { return tool.PartitionHash(kafka.TopicPartition(p)) }
		for _, p := range tool.AsInHashMap(part, hash, tool.PowerOfTwo(len(part))) {
			rank[p] = len(rank)
		}
	}
	slices.SortStableFunc(hanging, func(a, b partitionProducer) int { return rank[a.TopicPartition] - rank[b.TopicPartition] })
	var ids []int64
	of := map[int64][]partitionProducer{}
	for _, p := range hanging {
		if of[p.ProducerID] == nil {
			ids = append(ids, p.ProducerID)
		}
		of[p.ProducerID] = append(of[p.ProducerID], p)
	}
	var out []partitionProducer
	for _, id := range tool.AsInHashMap(ids, func(id int64) int32 { return int32(id ^ id>>32) }, tool.SmallestTable) {
		out = append(out, of[id]...)
	}
	return out
}

func (t *transactionTool) age(p partitionProducer) time.Duration {
	return time.Duration(t.now.UnixMilli()-p.LastTimestamp) * time.Millisecond
}

// scope are the partitions that are searched.
func (t *transactionTool) scope(ctx context.Context) ([]tool.TopicPartition, error) {
	topic, broker := t.text("--topic"), t.number("--broker-id", -1)
	if _, one := t.args.Value("--partition"); one {
		return []tool.TopicPartition{t.partition()}, nil
	}
	var topics []string
	if topic != "" {
		topics = append(topics, topic)
	}
	details, err := kadm.NewClient(t.Client).ListTopicsWithInternal(ctx, topics...)
	if err != nil {
		return nil, err
	}
	var list []tool.TopicPartition
	for _, d := range details.Sorted() {
		if d.Err != nil {
			return nil, tool.Plain("Failed to describe topic %s: %v. Enable debug logging for additional detail.", d.Topic, tool.AsCodeError(d.Err))
		}
		for _, p := range d.Partitions.Sorted() {
			if broker < 0 || slices.Contains(p.Replicas, int32(broker)) {
				list = append(list, tool.TopicPartition{Topic: d.Topic, Partition: p.Partition})
			}
		}
	}
	return list, nil
}

// unknown are those of which no coordinator has the transaction under way in the
// partition.
func (t *transactionTool) unknown(ctx context.Context, candidates []partitionProducer) ([]partitionProducer, error) {
	if len(candidates) == 0 {
		return nil, nil
	}
	req := kmsg.NewPtrListTransactionsRequest()
	for _, p := range candidates {
		if !slices.Contains(req.ProducerIDFilters, p.ProducerID) {
			req.ProducerIDFilters = append(req.ProducerIDFilters, p.ProducerID)
		}
	}
	listed, err := t.listed(ctx, req)
	if err != nil {
		return nil, tool.Plain("Failed to list transactions: %v. Enable debug logging for additional detail.", err)
	}
	underWay := map[int64][]tool.TopicPartition{}
	for _, l := range listed {
		_, s, err := t.described(ctx, l.TransactionalID)
		if tool.CodeOf(err) == kafka.ErrTransactionalIDNotFound {
			continue
		}
		if err != nil {
			return nil, tool.Plain("Failed to describe transaction state of transactional-id `%s`: %v. Enable debug logging for additional detail.", l.TransactionalID, err)
		}
		for _, topic := range s.Topics {
			for _, p := range topic.Partitions {
				underWay[s.ProducerID] = append(underWay[s.ProducerID], tool.TopicPartition{Topic: topic.Topic, Partition: p})
			}
		}
	}
	return slices.DeleteFunc(candidates, func(p partitionProducer) bool {
		return slices.Contains(underWay[p.ProducerID], p.TopicPartition)
	}), nil
}

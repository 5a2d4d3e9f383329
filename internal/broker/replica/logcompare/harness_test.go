package logcompare

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// replica is a log with one batch for each digit, which is the batch's leader epoch.
type replica struct {
	epochs        string
	highWatermark kafka.Offset
	start         kafka.Offset
	origin        string // replicas with different ones have different records
}

func own(epochs string, highWatermark kafka.Offset) replica {
	return replica{epochs: epochs, highWatermark: highWatermark}
}

func foreign(epochs string, highWatermark kafka.Offset) replica {
	return replica{epochs: epochs, highWatermark: highWatermark, origin: "another partition"}
}

func (r replica) from(start kafka.Offset) replica {
	r.start = start
	return r
}

func (r replica) end() kafka.Offset { return kafka.Offset(len(r.epochs)) }

func (r replica) epochAt(o kafka.Offset) kafka.LeaderEpoch {
	if o < r.start || o >= r.end() {
		return kafka.NoLeaderEpoch
	}
	return kafka.LeaderEpoch(r.epochs[o] - '0')
}

// endOf is Kafka's end offset for a leader epoch.
func (r replica) endOf(epoch kafka.LeaderEpoch) (kafka.LeaderEpoch, kafka.Offset) {
	if epoch < 0 || epoch > r.epochAt(r.end()-1) {
		return kafka.NoLeaderEpoch, kafka.NoOffset
	}
	found := epoch
	for o := r.start; o < r.end(); o++ {
		if r.epochAt(o) > epoch {
			return found, o
		}
		found = r.epochAt(o)
	}
	return found, r.end()
}

func (r replica) batch(o kafka.Offset) record.Batch {
	b := record.NewBuilder(record.BatchOptions{})
	b.Append(record.Record{Value: fmt.Append(nil, r.origin, r.epochAt(o), o)})
	batch, err := b.Build()
	if err != nil {
		panic(err)
	}
	batch.SetBaseOffset(o)
	batch.SetLeaderEpoch(r.epochAt(o))
	return batch
}

// subject returns the replica as one that compares. No leader has served after the epoch lastServed.
func (r replica) subject(lastServed kafka.LeaderEpoch) Subject {
	log := Log{LastEpoch: r.epochAt(r.end() - 1), Start: r.start, End: r.end(), HighWatermark: r.highWatermark, EpochAt: r.epochAt}
	log.NoLaterLeader = log.LastEpoch == lastServed
	log.EpochEnd = func(epoch kafka.LeaderEpoch) kafka.Offset {
		_, end := r.endOf(epoch)
		return end
	}
	log.BatchAt = func(o kafka.Offset) (record.Identity, int) {
		batch := r.batch(o)
		return firstBatch(&kmsg.FetchResponseTopicPartition{RecordBatches: batch}), len(batch)
	}
	return Subject{Partition: kafka.TopicIDPartition{ID: kafka.UUID{1}, Topic: "t"}, LeaderEpoch: 9, Log: log}
}

// serve responds for every partition with the same log. Only the first batch of a response may exceed its limit.
func (r replica) serve(request kmsg.Request) kmsg.Response {
	if _, ok := request.(*kmsg.OffsetForLeaderEpochRequest); ok {
		return &kmsg.OffsetForLeaderEpochResponse{Topics: []kmsg.OffsetForLeaderEpochResponseTopic{
			{Topic: "t", Partitions: make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, 1)},
		}}
	}
	if list, ok := request.(*kmsg.ListOffsetsRequest); ok {
		topic := kmsg.ListOffsetsResponseTopic{Topic: "t"}
		for _, p := range list.Topics[0].Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.ListOffsetsResponseTopicPartition{Partition: p.Partition, Offset: int64(r.end())})
		}
		return &kmsg.ListOffsetsResponse{Topics: []kmsg.ListOffsetsResponseTopic{topic}}
	}
	asked := request.(*kmsg.FetchRequest).Topics[0]
	topic := kmsg.FetchResponseTopic{TopicID: asked.TopicID}
	for i, p := range asked.Partitions {
		out := kmsg.NewFetchResponseTopicPartition()
		out.Partition = p.Partition
		out.HighWatermark = int64(r.highWatermark)
		out.LogStartOffset = int64(r.start)
		switch epoch, end := r.endOf(kafka.LeaderEpoch(p.LastFetchedEpoch)); {
		case p.FetchOffset != BeyondEnd:
			if batch := r.batch(kafka.Offset(p.FetchOffset)); i == 0 || len(batch) <= int(p.PartitionMaxBytes) {
				out.RecordBatches = batch
			}
		case epoch < 0:
			out.ErrorCode = int16(kafka.ErrOffsetOutOfRange)
		default:
			out.DivergingEpoch.Epoch = int32(epoch)
			out.DivergingEpoch.EndOffset = int64(end)
		}
		topic.Partitions = append(topic.Partitions, out)
	}
	return &kmsg.FetchResponse{Topics: []kmsg.FetchResponseTopic{topic}}
}

// exchange runs an exchange to its end. tamper, if not nil, sees each request and may change its response.
func exchange(id int, other replica, tamper func(kmsg.Request, kmsg.Response), subjects ...Subject) []Result {
	x := NewExchange(kafka.BrokerID(id), subjects)
	for request := x.Next(); request != nil; request = x.Next() {
		response := other.serve(request)
		if tamper != nil {
			tamper(request, response)
		}
		x.HandleResponse(response)
	}
	return x.Results()
}

func reportOf(t rapid.TB, s Subject, id int, other replica) Report {
	result := exchange(id, other, nil, s)[0]
	if result.Err != nil {
		t.Fatal(result.Err)
	}
	return result.Report
}

// logs draws replicas of one partition: an epoch begins at the same offset in all that have it.
func logs(t *rapid.T) []replica {
	leaders := []string{""}
	for epoch := '0'; epoch <= '4'; epoch++ {
		from := rapid.SampledFrom(leaders).Draw(t, "predecessor")
		log := from[:rapid.IntRange(0, len(from)).Draw(t, "copied")]
		for range rapid.IntRange(0, 3).Draw(t, "appended") {
			log += string(epoch)
		}
		leaders = append(leaders, log)
	}
	replicas := make([]replica, rapid.IntRange(2, 5).Draw(t, "replicas"))
	for i := range replicas {
		log := rapid.SampledFrom(leaders).Draw(t, "leader")
		log = log[:rapid.IntRange(0, len(log)).Draw(t, "end")]
		replicas[i] = own(log, kafka.Offset(rapid.IntRange(0, len(log)).Draw(t, "high watermark")))
	}
	return replicas
}

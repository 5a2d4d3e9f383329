package standby

import (
	"encoding/binary"
	"hash/crc32"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/restore"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// newProducerID starts a producer on the standby. It is idempotent if transactionalID is nil.
func (p *pair) newProducerID(transactionalID *string) (id int64) {
	p.t.Helper()
	request := kmsg.NewPtrInitProducerIDRequest()
	request.TransactionalID = transactionalID
	request.TransactionTimeoutMillis = 60_000
	testwait.NoError(p.t, "a producer id", func() error {
		response, err := request.RequestWith(p.t.Context(), p.options.Cluster.Conn.Engine)
		if err != nil {
			return err
		}
		id = response.ProducerID
		return adminconn.ResponseError(response.ErrorCode, nil)
	})
	return id
}

// produce writes one record as an idempotent producer, and repeats it until it is acknowledged.
func (p *pair) produce(topic string, producer int64, sequence int32, value string) {
	p.t.Helper()
	record := kmsg.Record{Value: []byte(value)}
	record.Length = int32(len(record.AppendTo(nil)) - 1)
	now := time.Now().UnixMilli()
	batch := kmsg.RecordBatch{Magic: 2, FirstTimestamp: now, MaxTimestamp: now, ProducerID: producer, FirstSequence: sequence, NumRecords: 1, Records: record.AppendTo(nil)}
	batch.Length = int32(len(batch.AppendTo(nil)) - 12)
	encoded := batch.AppendTo(nil)
	binary.BigEndian.PutUint32(encoded[17:], crc32.Checksum(encoded[21:], crc32.MakeTable(crc32.Castagnoli)))
	cluster := p.options.Cluster
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.TimeoutMillis = 10_000
	request.Topics = []kmsg.ProduceRequestTopic{{Topic: topic, TopicID: must(cluster.Topic(p.t.Context(), topic)).ID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: encoded}}}}
	testwait.NoError(p.t, "the acknowledgement", func() error {
		response, err := request.RequestWith(p.t.Context(), adminconn.Route(cluster.Conn.Any))
		if err != nil {
			return err
		}
		return adminconn.ResponseError(response.Topics[0].Partitions[0].ErrorCode, nil)
	})
}

func TestProducersThatOutliveAMoveHaveTheirRecordsStoredOnce(t *testing.T) {
	t.Parallel()
	moves := map[string]func(*pair){
		"a promotion": func(p *pair) {
			p.followWithStatus()
			must(Promote(p.t.Context(), p.promotionOptions(Selection{})))
		},
		"a restore": func(p *pair) {
			options := restore.Options{Cluster: p.options.Cluster, Source: p.options.Backup, Replicas: 1, Parallelism: 1, Progress: func(string, ...any) {}}
			must(must(restore.NewPlan(p.t.Context(), options)).Execute(p.t.Context()))
		},
	}
	for name, move := range moves {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := startPair(t)
			p.source.CreateTopic("orders", 1)
			p.backUp()
			// The broker has a block of low ids, and a transactional id has one of them.
			p.newProducerID(new("billing"))
			move(p)
			var want []string
			write := func(producer int64, sequence int32) {
				want = append(want, strconv.Itoa(len(want)))
				p.produce("orders", producer, sequence, want[len(want)-1])
			}
			for _, producer := range []int64{p.newProducerID(new("billing")), p.newProducerID(nil), p.newProducerID(nil)} {
				for sequence := range int32(6) {
					write(producer, sequence)
				}
			}
			// The source's producers have written three records each before the move.
			for producer := range int64(6) {
				write(producer, 3)
				p.produce("orders", producer, 3, "a retry")
			}
			if got := p.values("orders"); got != strings.Join(want, ", ") {
				t.Errorf("of %d acknowledged records, the topic has %s", len(want), got)
			}
		})
	}
}

func TestProducerIDsStayAboveASourceThatHasAFloorItself(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	p.source.CreateTopic("orders", 1)
	p.backUp()
	p.followWithStatus()
	if id := p.newProducerID(nil); id < 1<<50 {
		t.Errorf("a standby issues the id %d", id)
	}
	const ahead = 1 << 52
	p.source.Other.Cluster.Defaults = map[string]string{kafka.ProducerIDFloorKey: strconv.Itoa(ahead)}
	p.backUp()
	p.followWithStatus()
	if id := p.newProducerID(nil); id < ahead+1<<30 {
		t.Errorf("the standby of a source with a later clock issues the id %d", id)
	}
	check(t, apply.RaiseProducerIDs(t.Context(), p.options.Cluster, 2*ahead))
	report := must(Promote(t.Context(), p.promotionOptions(Selection{})))
	if text := strings.Join(append(report.Notes, report.Warnings...), "\n"); strings.Contains(text, kafka.ProducerIDFloorKey) {
		t.Errorf("the report treats the floor as a setting: %s", text)
	}
	p.awaitBroker()
	if floor := must(apply.ProducerIDFloor(t.Context(), p.options.Cluster)); floor != 2*ahead {
		t.Errorf("the promotion has changed a higher floor to %d", floor)
	}
}

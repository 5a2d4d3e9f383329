package sim

import (
	"fmt"
	"slices"
	"time"

	"barnabas/internal/broker/replica"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// transactor is a transactional producer of one partition together with its coordinator. As with
// transaction.version 2, each marker raises the epoch. It repeats every request until it succeeds.
type transactor struct {
	w         *world
	id        kafka.ProducerID
	partition int32

	epoch    kafka.ProducerEpoch
	sequence int32
	ending   bool // the coordinator has decided the transaction
	stopped  bool // it begins no further transaction
}

const transactionVersion = 2

func (w *world) startTransactors() {
	for partition := range int32(w.Partitions) {
		t := &transactor{w: w, id: kafka.ProducerID(1000 + partition), partition: partition}
		w.transactors = append(w.transactors, t)
		t.pause()
	}
}

func (t *transactor) pause() { t.w.after(t.w.upTo(600*time.Millisecond), nil, t.next) }

func (t *transactor) next() {
	switch {
	case t.sequence > 0 && (t.stopped || t.w.random.IntN(3) == 0):
		t.end()
	case !t.stopped:
		t.produce()
	}
}

func (t *transactor) produce() {
	w := t.w
	b := record.NewBuilder(record.BatchOptions{Transactional: true, Producer: &record.Producer{ID: t.id, Epoch: t.epoch, BaseSequence: t.sequence}})
	b.Append(w.withKey(record.Record{Timestamp: w.now().UnixMilli(), Value: fmt.Appendf(nil, "%d/%d/%d", t.id, t.epoch, t.sequence)}))
	batch, err := b.Build()
	w.must(err)
	req := produceRequest(t.partition, replica.AcksAll, batch)
	req.TransactionID = new(fmt.Sprint(t.id))
	t.repeat(req, func(resp kmsg.Response) bool {
		out := resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if out.ErrorCode != 0 {
			return false
		}
		w.records.acknowledged(t.partition, kafka.Offset(out.BaseOffset), batch)
		t.sequence++
		return true
	})
}

func (t *transactor) end() {
	t.ending = true
	commit := t.w.random.IntN(2) == 0
	t.w.records.partitions[t.partition].replay.commits[t.epoch] = commit
	marker := kmsg.WriteTxnMarkersRequestMarker{
		ProducerID: int64(t.id), ProducerEpoch: int16(t.epoch + 1), Committed: commit,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: topicName, Partitions: []int32{t.partition}}},
	}
	t.repeat(&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{marker}}, func(resp kmsg.Response) bool {
		if resp.(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode != 0 {
			return false
		}
		t.w.records.markerAcknowledged(t.partition, t.epoch+1)
		t.w.counts["transaction ended"]++
		t.epoch++
		t.sequence = 0
		t.ending = false
		return true
	})
}

// repeat sends a request to the leader until take accepts a response.
func (t *transactor) repeat(req kmsg.Request, take func(kmsg.Response) bool) {
	w := t.w
	again := func() { w.after(w.upTo(200*time.Millisecond), nil, func() { t.repeat(req, take) }) }
	leader := w.findLeader(t.partition)
	if leader == nil {
		again()
		return
	}
	c := &call{w: w, to: listener{node: leader, port: brokerPort}, timeout: produceTimeout * 3 / 2, done: func(resp kmsg.Response, err error) {
		if err == nil && take(resp) {
			t.pause()
		} else {
			again()
		}
	}}
	c.send(req)
}

// Enlist implements replica.Transactions.
func (b *broker) Enlist(e replica.Enlistment, answer func([]kafka.ErrorCode)) {
	w := b.p.w
	code := kafka.ErrInvalidTxnState
	if slices.ContainsFunc(w.transactors, func(t *transactor) bool { return t.id == e.ProducerID && t.epoch == e.ProducerEpoch && !t.ending }) {
		code = kafka.ErrNone
	}
	w.after(w.delay(time.Millisecond), b.p, func() { answer([]kafka.ErrorCode{code}) })
}

func (b *broker) writeMarker(r *kmsg.WriteTxnMarkersRequest, reply func(kmsg.Response)) {
	in := r.Markers[0]
	list := []replica.MarkerWrite{{Topic: topicName, Partition: in.Topics[0].Partitions[0], Marker: kafka.Marker{
		ProducerID: kafka.ProducerID(in.ProducerID), ProducerEpoch: kafka.ProducerEpoch(in.ProducerEpoch), Commit: in.Committed, TransactionVersion: transactionVersion,
	}}}
	b.replicas.WriteMarkers([]replica.MarkerRequest{{List: list, Done: func() {
		out := kmsg.WriteTxnMarkersResponseMarkerTopicPartition{Partition: list[0].Partition, ErrorCode: int16(list[0].Code)}
		topic := kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: topicName, Partitions: []kmsg.WriteTxnMarkersResponseMarkerTopicPartition{out}}
		reply(&kmsg.WriteTxnMarkersResponse{Markers: []kmsg.WriteTxnMarkersResponseMarker{{ProducerID: in.ProducerID, Topics: []kmsg.WriteTxnMarkersResponseMarkerTopic{topic}}}})
	}}}, produceTimeout)
}

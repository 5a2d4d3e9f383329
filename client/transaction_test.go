package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var noMember = client.GroupMetadata{GroupID: "g", GenerationID: -1}

// txnModel runs transactions that write to partition b-0 and move the offset of a-0 in group g, and
// knows what they must leave visible.
type txnModel struct {
	*tap
	reader *client.Consumer
	number int64    // of the current transaction, which is its value and its offset
	values []string // committed and not yet read
	offset int64
}

func newTxnModel(t *testing.T, options ...kafkatest.Option) *txnModel {
	node := testnode.Start(t, quickGroups(append(options, kafkatest.Topic("a", 1), kafkatest.Topic("b", 1))...)...)
	m := &txnModel{tap: newTap(t, node), reader: openConsumer(t, with(node, "group.id", "g", "enable.auto.commit", "false", "isolation.level", "read_committed"))}
	noFailure(t, m.reader.Assign(b0))
	return m
}

// open returns a producer that sends a record only when something asks for it.
func (m *txnModel) open() *client.Producer {
	// A commit that lets its records linger exceeds max.block.ms.
	producer := m.producer("transactional.id", "t", "transaction.timeout.ms", longTimeoutMs, "linger.ms", "60000", "max.block.ms", "55000")
	noFailure(m.t, producer.InitTransactions(testwait.Context(m.t)))
	return producer
}

// work does the steps of one transaction: "record" sends one, "flush" waits for it, "offsets" adds one.
func (m *txnModel) work(ctx context.Context, producer *client.Producer, steps string) (err error) {
	m.number++
	for step := range strings.FieldsSeq(steps) {
		switch step {
		case "record":
			producer.Send(ctx, client.ProducerRecord{Topic: "b", Value: fmt.Append(nil, m.number)}, func(client.RecordMetadata, error) {})
		case "flush":
			err = errors.Join(err, producer.Flush(ctx))
		case "offsets":
			err = errors.Join(err, producer.SendOffsetsToTransaction(ctx, client.Offsets{a0: client.At(m.number)}, noMember))
		}
	}
	return err
}

func (m *txnModel) expectCommitted(steps string) {
	if strings.Contains(steps, "record") {
		m.values = append(m.values, fmt.Sprint(m.number))
	}
	if strings.Contains(steps, "offsets") {
		m.offset = m.number
	}
}

// verify reads up to a new record outside transactions. A transaction that is left open blocks it.
func (m *txnModel) verify(what string) {
	m.t.Helper()
	write(m.t, m.node, "b", "end")
	want := append(m.values, "end")
	expectEqual(m.t, what, poll(m.t, m.reader, len(want)), want)
	m.values = nil
	offsets, err := m.reader.Committed(testwait.Context(m.t), a0)
	noFailure(m.t, err)
	expectEqual(m.t, what, offsets[a0].Offset, m.offset)
}

func TestRecordsAndOffsetsOfATransactionShareItsOutcome(t *testing.T) {
	t.Parallel()
	m := newTxnModel(t)
	ctx := testwait.Context(t)
	producer := m.open()
	mine := errors.New("mine")
	for _, steps := range []string{"record", "offsets", "record offsets", "record flush", "offsets record flush", ""} {
		noFailure(t, producer.InTransaction(ctx, func() error { return m.work(ctx, producer, steps) }))
		m.expectCommitted(steps)
		failsWith(t, producer.InTransaction(ctx, func() error { return errors.Join(m.work(ctx, producer, steps), mine) }), mine)
		interrupted, interrupt := context.WithCancel(ctx)
		failsWith(t, producer.InTransaction(interrupted, func() error {
			defer interrupt()
			return errors.Join(m.work(ctx, producer, steps), mine)
		}), mine)
		m.verify(steps)
	}
	for _, steps := range []string{"offsets", "record flush offsets"} {
		noFailure(t, producer.BeginTransaction(), m.work(ctx, producer, steps), producer.Close())
		m.verify("Close after " + steps)
		producer = m.open()
	}
}

func TestATransactionWithAFailedPartCannotBeCommitted(t *testing.T) {
	t.Parallel()
	m := newTxnModel(t)
	ctx := testwait.Context(t)
	producer := m.open()
	for _, c := range []struct {
		key    kmsg.Key
		reject tapHandler
	}{
		{key: kmsg.Produce, reject: rejectProduce(kerr.TopicAuthorizationFailed)},
		{key: kmsg.Produce, reject: rejectProduce(kerr.MessageTooLarge)},
		{key: kmsg.AddOffsetsToTxn, reject: responding(func(r *kmsg.AddOffsetsToTxnResponse) { r.ErrorCode = kerr.GroupAuthorizationFailed.Code })},
		{key: kmsg.TxnOffsetCommit, reject: responding(func(r *kmsg.TxnOffsetCommitResponse) {
			r.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Topic: "a", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.IllegalGeneration.Code}}}}
		})},
	} {
		for _, steps := range []string{"offsets record", "record flush offsets"} {
			m.once(c.key, c.reject)
			noFailure(t, producer.BeginTransaction())
			_ = m.work(ctx, producer, steps) // the application overlooks the failure
			errorIs(t, producer.CommitTransaction(ctx), client.IsAbortable, "an abortable error after a failure of "+c.key.Name())
			noFailure(t, producer.AbortTransaction(ctx))
			m.verify(c.key.Name() + " in " + steps)
		}
	}

	noFailure(t, producer.BeginTransaction(), m.work(ctx, producer, "record flush"))
	ended, cancel := context.WithCancel(ctx)
	cancel()
	failsWith(t, m.work(ended, producer, "offsets"), context.Canceled)
	errorIs(t, producer.CommitTransaction(ctx), client.IsAbortable, "an abortable error after offsets that were not sent")
	noFailure(t, producer.AbortTransaction(ctx))
	m.verify("offsets that were not sent")
}

func TestAnAbortThatWasBegunRulesOutTheCommit(t *testing.T) {
	t.Parallel()
	m := newTxnModel(t)
	ctx := testwait.Context(t)
	producer := m.open()
	release := m.hold(kmsg.Produce)
	noFailure(t, producer.BeginTransaction(), m.work(ctx, producer, "record"))
	testwait.Until(t, "the record is in flight", func() bool {
		short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		failsWith(t, producer.Flush(short), context.DeadlineExceeded)
		return len(sent[*kmsg.ProduceRequest](m.tap)) > 0
	})
	ended, cancel := context.WithCancel(ctx)
	cancel()
	failsWith(t, producer.AbortTransaction(ended), context.Canceled)
	release()
	failsWith(t, producer.CommitTransaction(ctx), client.ErrIllegalState)
	noFailure(t, producer.AbortTransaction(ctx))
	m.verify("the abort")
}

func TestACommitThatTheCoordinatorRejectsIsFatal(t *testing.T) {
	t.Parallel()
	m := newTxnModel(t)
	ctx := testwait.Context(t)
	for _, code := range []*kerr.Error{kerr.UnknownServerError, kerr.ProducerFenced, kerr.InvalidTxnState} {
		for _, steps := range []string{"offsets", "record"} {
			m.handle(kmsg.EndTxn, responding(func(r *kmsg.EndTxnResponse) { r.ErrorCode = code.Code }))
			producer := m.producer("transactional.id", code.Message+steps)
			noFailure(t, producer.InitTransactions(ctx), producer.BeginTransaction(), m.work(ctx, producer, steps))
			errorIs(t, producer.CommitTransaction(ctx), client.IsFatal, "a fatal error after "+code.Message+" for "+steps)
		}
	}
}

func TestReadCommittedEndsAtAnOpenTransaction(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	ctx := testwait.Context(t)
	producer := newTransactional(t, node)
	noFailure(t, producer.BeginTransaction())
	_, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "a", Partition: new(int32(0)), Value: []byte("open")})
	noFailure(t, err)
	write(t, node, "a", "after")

	consumer := openConsumer(t, with(node, "isolation.level", "read_committed"))
	noFailure(t, consumer.Assign(a0))
	same(t, poll(t, consumer, 4), "0", "1", "2", "3")
	lag, known := consumer.CurrentLag(a0)
	expectEqual(t, "the lag", fmt.Sprint(lag, known), "0 true")
	noFailure(t, consumer.SeekToEnd(ctx), producer.CommitTransaction(ctx))
	same(t, poll(t, consumer, 2), "open", "after")
}

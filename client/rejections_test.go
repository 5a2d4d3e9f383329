package client_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestCommitAsyncReportsARetriableErrorAndCommitSyncRetries(t *testing.T) {
	t.Parallel()
	p := newTap(t, testnode.Start(t, kafkatest.Topic("a", 1)))
	consumer := p.consumer("group.id", "g", "enable.auto.commit", "false")
	timedOut := responding(func(r *kmsg.OffsetCommitResponse) {
		r.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: "a", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.RequestTimedOut.Code}}}}
	})
	p.once(kmsg.OffsetCommit, timedOut)
	noFailure(t, consumer.CommitSync(testwait.Context(t), client.Offsets{a0: client.At(1)}))

	p.once(kmsg.OffsetCommit, timedOut)
	var result error
	consumer.CommitAsync(client.Offsets{a0: client.At(2)}, func(_ client.Offsets, err error) { result = err })
	noFailure(t, consumer.Close())
	failsWith(t, result, kerr.RequestTimedOut)
	expectEqual(t, "the offset", committed(t, p.node, "g")["a-0"], int64(1))
}

func TestAnAbortDiscardsOffsetsWhenNoRecordReachedTheBroker(t *testing.T) {
	t.Parallel()
	m := newTxnModel(t)
	ctx := testwait.Context(t)
	producer := m.open()
	noFailure(t, producer.BeginTransaction(), m.work(ctx, producer, "offsets"))
	_, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "b", Value: make([]byte, 2<<20)})
	failsWith(t, err, client.ErrRecordTooLarge)
	noFailure(t, producer.AbortTransaction(ctx))

	// If the transaction were still open, this would commit its offset.
	noFailure(t, producer.InTransaction(ctx, func() error { return m.work(ctx, producer, "record") }))
	m.expectCommitted("record")
	m.verify("the next transaction")
}

func TestATransactionLooksUpACoordinatorThatHasMoved(t *testing.T) {
	t.Parallel()
	m := newTxnModel(t)
	ctx := testwait.Context(t)
	producer := m.open()
	noFailure(t, producer.BeginTransaction(), m.work(ctx, producer, "offsets"))
	lookUps := len(sent[*kmsg.FindCoordinatorRequest](m.tap))
	m.once(kmsg.TxnOffsetCommit, responding(func(r *kmsg.TxnOffsetCommitResponse) {
		r.Topics = []kmsg.TxnOffsetCommitResponseTopic{{Topic: "a", Partitions: []kmsg.TxnOffsetCommitResponseTopicPartition{{ErrorCode: kerr.NotCoordinator.Code}}}}
	}))
	noFailure(t, m.work(ctx, producer, "offsets"))
	if len(sent[*kmsg.FindCoordinatorRequest](m.tap)) == lookUps {
		t.Error("the offsets were sent to the former coordinator again")
	}
	noFailure(t, producer.CommitTransaction(ctx))
	m.expectCommitted("offsets")
	m.verify("the commit")
}

func TestAnInvalidSCRAMChangeWithholdsTheDeletionsOfItsUser(t *testing.T) {
	t.Parallel()
	p := newTap(t, testnode.Start(t))
	err := p.admin().AlterUserSCRAMCredentials(testwait.Context(t),
		client.DeleteSCRAMPassword("moving", "SCRAM-SHA-256"),
		client.SetSCRAMPassword("moving", client.SCRAMCredential{Mechanism: "SCRAM-SHA-512"}, ""),
		client.DeleteSCRAMPassword("other", "SCRAM-SHA-256"))
	wantFailed(t, err, map[string]error{"user moving": kerr.UnacceptableCredential, "user other": kerr.ResourceNotFound})
	var users []string
	for _, deletion := range lastSent[*kmsg.AlterUserSCRAMCredentialsRequest](p).Deletions {
		users = append(users, deletion.Name)
	}
	same(t, users, "other")
}

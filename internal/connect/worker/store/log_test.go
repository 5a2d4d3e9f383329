package store

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestCommitRecordIsNotWrittenAfterAFailedTaskRecord(t *testing.T) {
	broker := testnode.Start(t, kafkatest.Topic("configs", 1))
	for _, transactionalID := range []string{"", "leader"} {
		c := NewConfigs(quiet())
		log, err := OpenTopic(t.Context(), Topic{
			Name:            "configs",
			Connection:      client.Properties{"bootstrap.servers": broker.Addr()},
			TransactionalID: transactionalID,
			Log:             quiet(),
		}, c.Apply)
		if err != nil {
			t.Fatal(err)
		}
		write := func(records ...Record) error {
			return errors.Join(log.Claim(t.Context()), log.Append(t.Context(), records...))
		}
		if err := write(slices.Concat([]Record{ConnectorRecord("a", nil)}, TaskRecords("a", parts("1", 1)))...); err != nil {
			t.Fatal(err)
		}
		if err := write(TaskRecords("a", parts(strings.Repeat("x", 2<<20), 1))...); !errors.Is(err, client.ErrRecordTooLarge) {
			t.Errorf("writing a large task: %v", err)
		}
		if err := errors.Join(write(TargetRecord("a", Paused)), log.ReadToEnd(t.Context()), log.Close()); err != nil {
			t.Fatal(err)
		}
		if a := c.Snapshot().Connectors["a"]; !a.Current || len(a.Tasks) != 1 || a.Target != Paused {
			t.Errorf("transactional id %q: the connector is %+v", transactionalID, a)
		}
	}
}

func TestEachClaimFencesTheOtherLeaderAndItsRecordsAreNeverRead(t *testing.T) {
	connection := client.Properties{"bootstrap.servers": testnode.Start(t, kafkatest.Topic("configs", 1)).Addr()}
	check := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	c := NewConfigs(quiet())
	log, err := OpenTopic(t.Context(), Topic{Name: "configs", Connection: connection, TransactionalID: "leader", Log: quiet()}, c.Apply)
	check(err)
	defer func() { check(log.Close()) }()
	check(log.Claim(t.Context()))
	other, err := client.NewProducer(client.Properties{"bootstrap.servers": connection["bootstrap.servers"], "transactional.id": "leader", "transaction.timeout.ms": "60000"})
	check(err)
	defer func() { _ = other.Close() }()
	stale := ConnectorRecord("stale", nil)
	check(other.InitTransactions(t.Context()), other.BeginTransaction())
	_, err = other.SendSync(t.Context(), client.ProducerRecord{Topic: "configs", Key: []byte(stale.Key), Value: stale.Value})
	check(err, log.Claim(t.Context()), log.Append(t.Context(), ConnectorRecord("a", nil)), log.ReadToEnd(t.Context()))
	if names := c.Snapshot().Names(); !slices.Equal(names, []string{"a"}) {
		t.Errorf("the connectors are %q", names)
	}
}

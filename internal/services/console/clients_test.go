package console_test

import (
	"log/slog"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/console/backend"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestARefusedRecordIsReportedWhateverAcksIsConfigured(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("t", 1, "cleanup.policy=compact")).Addr()
	r := rigFor(t, addr, map[string]string{"client.acks": "0"})
	r.refuses(400, "", "POST", "/api/topics/t/records", object{}) // it has no key
}

func TestAScanThatRetentionOvertakesContinuesAtTheLogStart(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1))
	r.produceTo("t", 0, 1)
	r.Must("DELETE", "/api/topics/t/records", nil, nil)
	r.produceTo("t", 0, 1)
	properties := client.Properties{"bootstrap.servers": r.addr, "auto.offset.reset": "latest"}
	session, err := backend.Open(backend.Config{Client: properties, Log: slog.New(slog.DiscardHandler)}, backend.Login{})
	r.check(err)
	defer func() { r.check(session.Close()) }()
	consumer, err := session.NewConsumer(nil)
	r.check(err)
	defer func() { r.check(consumer.Close()) }()
	p := client.TopicPartition{Topic: "t"}
	r.check(consumer.Assign(p))
	r.check(consumer.Seek(p, 0))
	ctx := testwait.Context(t)
	for {
		records, err := consumer.Poll(ctx)
		r.check(err)
		for record := range records.All() {
			if record.Offset == 1 {
				return
			}
		}
	}
}

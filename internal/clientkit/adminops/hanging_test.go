package adminops

import (
	"context"
	"errors"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestATransactionThatItsCoordinatorKnowsIsNeverCalledHanging(t *testing.T) {
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	ctx := t.Context()
	servers := testnode.Start(t, kafkatest.Topic("t", 2)).Addr()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": servers})
	must(err)
	defer func() { must(admin.Close()) }()
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": servers, "transactional.id": "live"})
	must(err)
	defer func() { must(producer.Close()) }()
	must(producer.InitTransactions(ctx), producer.BeginTransaction())
	written, err := producer.SendSync(ctx, client.ProducerRecord{Topic: "t", Partition: new(int32(0))})
	must(err)
	live, err := admin.DescribeProducers(ctx, written.TopicPartition)
	must(err)

	candidates := slices.Repeat(live, 3)
	candidates[1].Partition = 1
	candidates[2].ProducerID++
	hanging, err := UnknownToCoordinators(ctx, admin, slices.Clone(candidates))
	if err != nil || !slices.Equal(hanging, candidates[1:]) {
		t.Errorf("%v, %v; want %v", hanging, err, candidates[1:])
	}
	ended, cancel := context.WithCancel(ctx)
	cancel()
	if hanging, err := UnknownToCoordinators(ended, admin, live); err == nil || len(hanging) > 0 {
		t.Errorf("without a response of the coordinators: %v, %v", hanging, err)
	}
}

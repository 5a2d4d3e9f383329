package client_test

import (
	"errors"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/kafkatest"
)

func TestMetricsHooksOfAllClients(t *testing.T) {
	t.Parallel()
	node := kafkatest.Start(t, kafkatest.Topic("a", 1))
	ctx := testContext(t)
	var mu sync.Mutex
	requests := map[string]int{}
	connections := 0
	batches := make(chan client.BatchMetrics, 100)
	hooks := client.Metrics(client.MetricsHooks{
		Connect: func(int32, error) { mu.Lock(); connections++; mu.Unlock() },
		Request: func(m client.RequestMetrics) { mu.Lock(); requests[m.API]++; mu.Unlock() },
		Batch:   func(m client.BatchMetrics) { batches <- m },
	})
	producer, err1 := client.NewProducer(with(node, "transactional.id", "x"), hooks)
	consumer, err2 := client.NewConsumer(with(node, "auto.offset.reset", "earliest"), hooks)
	admin, err3 := client.NewAdmin(with(node), hooks)
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = producer.Close()
		_ = consumer.Close()
		_ = admin.Close()
	}()
	if err := errors.Join(producer.InitTransactions(ctx), producer.BeginTransaction()); err != nil {
		t.Fatal(err)
	}
	producer.Send(ctx, client.ProducerRecord{Topic: "a", Value: make([]byte, 100)}, nil)
	lookups := func() int {
		if err := producer.SendOffsetsToTransaction(ctx, client.Offsets{{Topic: "a"}: client.At(0)}, client.GroupMetadata{GroupID: "g", GenerationID: -1}); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		return requests["FindCoordinator"]
	}
	if err := producer.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	if first, second := lookups(), lookups(); first != second {
		t.Errorf("the coordinator is looked up again: %d requests, then %d", first, second)
	}
	if err := errors.Join(consumer.Assign(client.TopicPartition{Topic: "a"}), admin.CreateTopics(ctx, client.NewTopic{Name: "b"})); err != nil {
		t.Fatal(err)
	}
	if _, err := consumer.Poll(ctx); err != nil {
		t.Fatal(err)
	}
	for range 2 { // written and fetched
		select {
		case m := <-batches:
			if m.Topic != "a" || m.Records != 1 || m.Bytes < 100 {
				t.Errorf("%+v", m)
			}
		case <-ctx.Done():
			t.Fatal("a batch was not reported")
		}
	}
	mu.Lock()
	defer mu.Unlock()
	if connections < 3 || requests["Produce"] == 0 || requests["Fetch"] == 0 || requests["CreateTopics"] == 0 {
		t.Errorf("%d connections, requests %v", connections, requests)
	}
}

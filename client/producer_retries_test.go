package client_test

import (
	"errors"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestRetriesAreNotSpentWhileTheBrokerIsDown(t *testing.T) {
	t.Parallel()
	for _, acks := range []string{"all", "1"} {
		t.Run("acks="+acks, func(t *testing.T) {
			node := testnode.Start(t, kafkatest.Topic("a", 1))
			var mu sync.Mutex
			refused := 0
			enough := make(chan struct{})
			producer, err := client.NewProducer(with(node, "retries", "1", "acks", acks, "retry.backoff.ms", "10"), client.Metrics(client.MetricsHooks{
				Connect: func(broker int32, err error) {
					mu.Lock()
					defer mu.Unlock()
					if err != nil {
						refused++
						if refused == 8 {
							close(enough)
						}
					}
				},
			}))
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = producer.Close() })
			sendNumbered(t, producer, "a", 0, 1, 10)
			if err := node.Stop(); err != nil {
				t.Fatal(err)
			}
			result := make(chan error, 1)
			producer.Send(testwait.Context(t), client.ProducerRecord{Topic: "a"}, func(_ client.RecordMetadata, err error) { result <- err })
			select {
			case err := <-result:
				t.Fatalf("the record ended while the broker was down: %v", err)
			case <-enough:
			}
			if err := node.Restart(); err != nil {
				t.Fatal(err)
			}
			if err := <-result; err != nil {
				t.Fatal(err)
			}
			sendNumbered(t, producer, "a", 2, 1, 10)
		})
	}
}

func TestRetriesLimitRejections(t *testing.T) {
	t.Parallel()
	cluster := testnode.StartCluster(t, 3, kafkatest.Topic("a", 1, "min.insync.replicas=3"))
	leader := cluster.Leader("a", 0)
	follower := cluster.Node(leader%3 + 1)
	if err := follower.Stop(); err != nil {
		t.Fatal(err)
	}
	producer := newProducer(t, with(cluster.Node(leader), "retries", "2", "retry.backoff.ms", "10"))
	for range 2 {
		_, err := producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: "a"})
		if !errors.Is(err, client.ErrNotEnoughReplicas) || !strings.Contains(err.Error(), "retries=2") {
			t.Fatal(err)
		}
	}
}

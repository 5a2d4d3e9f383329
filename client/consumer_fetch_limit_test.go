package client_test

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestFetchMemoryBoundsDecodedRecordsAndLosesNone(t *testing.T) {
	t.Parallel()
	const batches, batchRecords, memory = 60, 20, 64 << 10
	for compression, valueBytes := range map[string]int{"none": 1, "zstd": 1000} {
		t.Run(compression, func(t *testing.T) {
			check := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			address := testnode.Start(t, kafkatest.Topic("a", 1)).Addr()
			producer := newProducer(t, client.Properties{"bootstrap.servers": address, "compression.type": compression,
				"transactional.id": "writer", "linger.ms": "10000", "batch.size": "1000000"})
			check(producer.InitTransactions(testwait.Context(t)))
			var want []string
			for batch := range batches {
				check(producer.BeginTransaction())
				var keys []string
				for i := range batchRecords {
					keys = append(keys, fmt.Sprint(batch, "-", i))
					producer.Send(testwait.Context(t), client.ProducerRecord{Topic: "a", Key: []byte(keys[i]), Value: []byte(strings.Repeat("x", valueBytes))}, nil)
				}
				check(producer.Flush(testwait.Context(t)))
				if batch%10 < 4 {
					check(producer.AbortTransaction(testwait.Context(t)))
				} else {
					check(producer.CommitTransaction(testwait.Context(t)))
					want = append(want, keys...)
				}
			}
			consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": address, "auto.offset.reset": "earliest",
				"isolation.level": "read_committed", "max.poll.records": "100000"}, client.Option(func(s *clientopt.Settings) { s.FetchMemory = memory }))
			check(err)
			defer func() { check(consumer.Close()) }()
			check(consumer.Assign(a0))
			var got []string
			for len(got) < len(want) {
				records, err := consumer.Poll(testwait.Context(t))
				check(err)
				if most := memory/(150+valueBytes) + batchRecords; records.Len() > most {
					t.Fatalf("one fetch decoded %d records, want at most %d", records.Len(), most)
				}
				for r := range records.All() {
					got = append(got, string(r.Key))
				}
			}
			same(t, got, want...)
		})
	}
}

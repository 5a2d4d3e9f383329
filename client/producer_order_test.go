package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func startProducer(t *testing.T, topics ...kafkatest.Option) *Producer {
	p, err := NewProducer(Properties{"bootstrap.servers": testnode.Start(t, topics...).Addr()})
	mustSucceed(t, err)
	t.Cleanup(func() { _ = p.Close() }) // a test may have closed it with an error
	return p
}

func TestFlushCoversUnfinishedRecordsOfEveryAge(t *testing.T) {
	d := cohorts{timeout: time.Hour, all: t.Context()}
	now := time.Now()
	flushed := d.join(now)
	d.seal()
	older := d.join(now)
	finished := d.join(now.Add(time.Minute))
	newest := d.join(now.Add(2 * time.Minute))
	finished.release()
	if got := d.seal(); !slices.Equal(got, []*cohort{flushed, older, newest}) {
		t.Errorf("Flush waits for %d cohorts, want the 3 unfinished ones", len(got))
	}
}

// Without consistency, franz-go takes the number as an index into the partitions that have a leader.
func TestARecordKeepsItsPartitionWhileOthersHaveNoLeader(t *testing.T) {
	partitioner := chosenPartitions{otherwise: kgo.StickyKeyPartitioner(nil)}.ForTopic("a")
	for _, key := range [][]byte{nil, []byte("key")} {
		r := &kgo.Record{Key: key, Partition: 2, Context: &cohort{Context: t.Context()}}
		if !partitioner.RequiresConsistency(r) || partitioner.Partition(r, 4) != 2 {
			t.Errorf("a record with the key %q can leave its partition", key)
		}
	}
}

func TestRecordsHeldForARecreatedTopicKeepTheirOrder(t *testing.T) {
	p := startProducer(t, kafkatest.Topic("a", 1))
	_, err := p.PartitionsFor(t.Context(), "a")
	mustSucceed(t, err)
	topic := p.topic("a")
	topic.mu.Lock()
	topic.resetting = true
	topic.mu.Unlock()
	for i := range int64(4) {
		p.Send(t.Context(), ProducerRecord{Topic: "a"}, func(where RecordMetadata, err error) {
			if err != nil || where.Offset != i {
				t.Errorf("record %d is at offset %d: %v", i, where.Offset, err)
			}
		})
	}
	topic.mu.Lock()
	q := p.queueOf("a", 0)
	q.returned = slices.Clone(q.waiting[:2]) // as if franz-go had failed them for the old topic id
	q.waiting = q.waiting[2:]
	topic.mu.Unlock()
	topic.reset()
	mustSucceed(t, p.Flush(t.Context()))
}

func TestARecordThatExpiredInTheQueueEndsAfterEarlierOnes(t *testing.T) {
	node := testnode.Start(t, kafkatest.Topic("a", 1))
	p, err := NewProducer(Properties{"bootstrap.servers": node.Addr(), "linger.ms": "60000"})
	mustSucceed(t, err)
	defer func() { mustSucceed(t, p.Close()) }()
	var ended []string
	send := func(name string) {
		p.Send(t.Context(), ProducerRecord{Topic: "a"}, func(RecordMetadata, error) { ended = append(ended, name) })
	}
	send("lingering")
	p.cohorts.seal() // the next record gets a cohort of its own
	topic := p.topic("a")
	topic.mu.Lock()
	topic.resetting = true
	topic.mu.Unlock()
	send("expired")
	topic.mu.Lock()
	q := p.queueOf("a", 0)
	q.waiting[0].cohort.Context = cancelled
	topic.resetting = false
	topic.refillLocked(q)
	topic.mu.Unlock()
	mustSucceed(t, p.Flush(t.Context()))
	if want := []string{"lingering", "expired"}; !slices.Equal(ended, want) {
		t.Errorf("the callbacks ran in the order %v, want %v", ended, want)
	}
}

func TestTopicsOfOneProducerKeepTheirOwnPartitions(t *testing.T) {
	p := startProducer(t, kafkatest.Topic("a", 1), kafkatest.Topic("b", 2), kafkatest.Topic("ab", 3))
	counts := map[string]int{"a": 1, "b": 2, "ab": 3}
	for _, topic := range []string{"a", "a", "b", "b", "ab", "ab", "a", "ab", "b", "a"} {
		partitions, err := p.PartitionsFor(t.Context(), topic)
		if err != nil || len(partitions) != counts[topic] {
			t.Fatalf("topic %s has the partitions %v: %v", topic, partitions, err)
		}
	}
}

func TestARecordThatIsNotAcceptedHasNoOffset(t *testing.T) {
	p, err := NewProducer(Properties{"bootstrap.servers": "127.0.0.1:1", "max.request.size": "2000"})
	mustSucceed(t, err)
	defer func() { mustSucceed(t, p.Close()) }()
	for want, r := range map[error]ProducerRecord{
		ErrRecordTooLarge: {Topic: "a", Value: make([]byte, 3000)},
		ErrIllegalState:   {Topic: "a", Partition: new(int32(-2))},
	} {
		if where, err := p.SendSync(t.Context(), r); !errors.Is(err, want) || where.Offset != -1 {
			t.Errorf("offset %d and the error %v, want -1 and %v", where.Offset, err, want)
		}
	}
}

func TestCloseThatIsOutOfTimeStillWaitsForCallbacks(t *testing.T) {
	p := startProducer(t, kafkatest.Topic("a", 1))
	entered := make(chan error, 1)
	closed, noteClosed := context.WithCancel(t.Context())
	defer noteClosed()
	outlived := make(chan bool, 1)
	p.Send(t.Context(), ProducerRecord{Topic: "a"}, func(_ RecordMetadata, err error) {
		entered <- err
		select {
		case <-closed.Done():
		case <-time.After(300 * time.Millisecond): // a slow machine can hide a fault, but cannot fail the test
		}
		outlived <- closed.Err() != nil
	})
	mustSucceed(t, <-entered)
	_ = p.CloseContext(cancelled) // it fails unless the callback has already returned
	noteClosed()
	if <-outlived {
		t.Error("Close returned while a callback was running")
	}
}

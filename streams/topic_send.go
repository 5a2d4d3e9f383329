package streams

import (
	"context"
	"fmt"

	"barnabas/client"
	"barnabas/serde"
)

// Send encodes a record and passes it to Producer.Send, for programs that write an application's
// input. It uses the topic's serdes and its Partition function. The zero Time is now. An error
// means that the record was not passed on; delivered is then not called.
func (t Topic[K, V]) Send(ctx context.Context, producer *client.Producer, r Record[K, V], delivered func(client.RecordMetadata, error)) error {
	encoded, err := t.producerRecord(ctx, producer, r)
	if err != nil {
		return err
	}
	producer.Send(ctx, encoded, delivered)
	return nil
}

// SendSync is Send with Producer.SendSync.
func (t Topic[K, V]) SendSync(ctx context.Context, producer *client.Producer, r Record[K, V]) (client.RecordMetadata, error) {
	encoded, err := t.producerRecord(ctx, producer, r)
	if err != nil {
		return client.RecordMetadata{}, err
	}
	return producer.SendSync(ctx, encoded)
}

func (t Topic[K, V]) producerRecord(ctx context.Context, producer *client.Producer, r Record[K, V]) (out client.ProducerRecord, err error) {
	if t.Key == nil || t.Value == nil {
		return out, fmt.Errorf("a serde of topic %q is missing", t.Name)
	}
	out = client.ProducerRecord{Topic: t.Name, Headers: r.Headers, Timestamp: r.Time}
	if !r.NullKey {
		out.Key, err = encodeAt(&serde.Site{Context: ctx, Topic: t.Name, Key: true}, t.Key, r.Key)
	}
	if err == nil && !r.NullValue {
		out.Value, err = encodeAt(&serde.Site{Context: ctx, Topic: t.Name}, t.Value, r.Value)
	}
	partial, isPartial := t.Key.(partialKey)
	if err != nil || (t.Partition == nil && (!isPartial || r.NullKey)) {
		return out, err
	}
	n, err := producer.PartitionCount(ctx, t.Name)
	if err != nil {
		return out, err
	}
	if t.Partition == nil {
		out.Partition = new(partitionOfPart(partial, out.Key, n))
		return out, nil
	}
	out.Partition = new(t.Partition(r, n))
	return out, checkPartition(t.Name, *out.Partition, n)
}

// encodeAt returns bytes that are not nil, since nil is a null.
func encodeAt[T any](at *serde.Site, s serde.Serde[T], v T) ([]byte, error) {
	b, err := s.Append(at, nil, v)
	if err != nil {
		return nil, encodingError(at, err)
	}
	if b == nil {
		return []byte{}, nil
	}
	return b, nil
}

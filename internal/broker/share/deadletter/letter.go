package deadletter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"

	"barnabas/internal/broker/share/inflight"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

const (
	// maxLetterBytes limits a letter, and a decompressed original, whatever the topic allows (KAFKA-20723).
	maxLetterBytes = 16 << 20
	// maxBatchBytes limits a batch of more than one letter.
	maxBatchBytes = 1 << 20
	// A record needs at most recordOverhead bytes for its numbers and lengths, and a header headerOverhead.
	recordOverhead = 24
	headerOverhead = 4
)

// batch is the letters of one Produce request.
type batch struct {
	records   record.Batch
	notCopied int64
	rest      []inflight.Letter // the letters that it does not hold
}

// nextBatch builds a batch of the first letters. It holds at least one, and fits the topic's
// max.message.bytes unless the headers of one letter exceed that (KAFKA-20771).
func (d *delivery) nextBatch(ctx context.Context, originals *source) (batch, error) {
	now := kafka.TimestampMs(d.opts.Now().UnixMilli())
	builder := record.NewBuilder(record.BatchOptions{LeaderEpoch: kafka.NoLeaderEpoch})
	b := batch{rest: slices.Clone(d.letters)}
	for count := 0; len(b.rest) > 0; count++ {
		next := &b.rest[0]
		headers, size := d.headers(next)
		letter := record.Record{Timestamp: now, Headers: headers}
		copied := true
		if d.route.CopyRecord {
			var err error
			copied, err = d.copyRecord(ctx, originals, next.First, &letter, d.sizeLimit-record.HeaderSize-size)
			if err != nil {
				return batch{}, err
			}
		}
		if count > 0 && builder.Size()+size+len(letter.Key)+len(letter.Value) > min(d.sizeLimit, maxBatchBytes) {
			break
		}
		builder.Append(letter)
		if !copied {
			b.notCopied++
		}
		next.First++
		if next.First > next.Last {
			b.rest = b.rest[1:]
		}
	}
	var err error
	b.records, err = builder.Build()
	return b, err
}

// copyRecord gives a letter the key and value at offset, if they have at most limit bytes. It
// reports whether it did. After an error, another attempt may succeed.
func (d *delivery) copyRecord(ctx context.Context, originals *source, offset kafka.Offset, letter *record.Record, limit int) (bool, error) {
	original, err := originals.record(ctx, offset)
	if err == nil && len(original.Key)+len(original.Value) > limit {
		err = fmt.Errorf("%w: it has %d bytes, and the letter has space for %d", errNoCopy, len(original.Key)+len(original.Value), max(0, limit))
	}
	switch {
	case errors.Is(err, errNoCopy):
		d.log(slog.LevelWarn, "a dead letter has no key and value", "offset", offset, "error", err)
		return false, nil
	case err != nil:
		return false, fmt.Errorf("reading offset %d: %w", offset, err)
	}
	letter.Key = original.Key
	letter.Value = original.Value
	return true, nil
}

// headers returns the headers for the first offset of a letter, which are Apache Kafka's [4.4],
// and an upper bound for the size of a record that has only them.
func (d *delivery) headers(l *inflight.Letter) (record.Headers, int) {
	message := "Offset rejected by client."
	if l.Cause == inflight.DeliveryLimitReached {
		message = "Offset delivery count exceeded the threshold."
	}
	headers := []record.RecordHeader{
		{Key: []byte("__dlq.errors.topic"), Value: []byte(d.route.Source)},
		{Key: []byte("__dlq.errors.partition"), Value: strconv.AppendInt(nil, int64(d.key.Partition), 10)},
		{Key: []byte("__dlq.errors.offset"), Value: strconv.AppendInt(nil, int64(l.First), 10)},
		{Key: []byte("__dlq.errors.group"), Value: []byte(d.key.Group)},
		{Key: []byte("__dlq.errors.delivery.count"), Value: strconv.AppendInt(nil, int64(l.Count), 10)},
		{Key: []byte("__dlq.errors.message"), Value: []byte(message)},
	}
	size := recordOverhead
	for _, h := range headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return record.MakeHeaders(headers...), size
}

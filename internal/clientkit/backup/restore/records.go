package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/backup/inspect"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// planRecords checks the objects of a compacted topic. Its n-th record gets offset n, so a committed
// offset becomes the number of records before it.
func (p *Plan) planRecords(ctx context.Context, t *Topic) error {
	offsets := make([][]kafka.Offset, t.Partitions)
	var content []string
	expired := int64(0)
	expiry := p.expiry(t)
	for i, saved := range t.saved.Partitions {
		if saved.Records == nil {
			continue
		}
		content = append(content, strconv.Itoa(i), saved.Records.SHA256)
		t.Records += saved.Records.Count
		err := generation.ReadRecords(ctx, p.options.Source, p.Generation, *saved.Records, func(r *record.Record) error {
			offsets[i] = append(offsets[i], r.Offset)
			if r.Timestamp < expiry {
				expired++
			}
			return nil
		})
		if inspect.IsUnusable(err) {
			t.problem("The records of partition %s-%d cannot be read: %v. Choose an older backup with --generation, or use --exclude.", t.Source, i, err)
		} else if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
	}
	t.progress.Digest = digestOf(content)
	if t.exists && t.previous.Digest != t.progress.Digest {
		t.problem("Topic %s was partly restored from generation %d, which has other records. Use --generation %[2]d, or delete the topic.", t.Name, t.previous.Generation)
	}
	if t.saved.Secrets {
		t.warn("Topic %s has Connect's configurations, with any passwords in them. A worker that uses it starts their connectors.", t.Name)
	}
	t.warnOfExpiry(expired, t.Records, "records")
	p.planOffsets(t, func(partition int32, committed kafka.Offset) kafka.Offset {
		before, _ := slices.BinarySearch(offsets[partition], committed)
		return kafka.Offset(before)
	})
	return nil
}

// maxRestoredRecord is above the size of any record of a backup.
const maxRestoredRecord = generation.MaxTopicSize + 1<<20

// loadingOverrides let a topic accept each record with its timestamp. A record may have been
// compressed, or written under other limits.
func loadingOverrides() map[string]string {
	const unlimited = "9223372036854775807"
	return map[string]string{"message.timestamp.type": "CreateTime", "message.timestamp.before.max.ms": unlimited,
		"message.timestamp.after.max.ms": unlimited, "max.message.bytes": strconv.Itoa(maxRestoredRecord)}
}

// loadingConfigs returns the configuration with which the topic is created.
func (t *Topic) loadingConfigs() map[string]string {
	configs := maps.Clone(t.configs)
	if t.Records > 0 {
		maps.Copy(configs, loadingOverrides())
	}
	return configs
}

func (e *execution) loadRecords(ctx context.Context, t *Topic) error {
	if t.Records == 0 {
		return nil
	}
	var ranges map[client.TopicPartition]inspect.Range
	err := e.await(ctx, func() (err error) {
		ranges, err = e.options.Cluster.Ranges(ctx, inspect.Topic{Name: t.Name, Partitions: int32(t.Partitions)})
		return err
	})
	if err != nil {
		return err
	}
	defer e.loads.take()()
	e.options.Progress("writing the records of %s", t.Name)
	err = e.produce(ctx, func(s *sender) error {
		for i, saved := range t.saved.Partitions {
			if p := (client.TopicPartition{Topic: t.Name, Partition: int32(i)}); saved.Records != nil {
				if err := e.loadPartition(s, p, *saved.Records, ranges[p]); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	var changes []client.ConfigChange
	for key := range loadingOverrides() {
		if value, set := t.configs[key]; set {
			changes = append(changes, client.Set(key, value))
		} else {
			changes = append(changes, client.Unset(key))
		}
	}
	return e.options.Cluster.Admin.AlterConfigs(ctx, client.TopicConfigs(t.Name), changes...)
}

var errOtherWriter = errors.New("another client has written to it during the restore; stop that client, delete the topic, and restore again")

// loadPartition sends the records that the partition does not have yet.
func (e *execution) loadPartition(s *sender, p client.TopicPartition, saved generation.Records, present inspect.Range) error {
	// The last record that an earlier run has written must be the expected one, if it is still there.
	written := min(present.End, saved.Count)
	var last *client.Record
	err := e.options.Cluster.Read(s.ctx, map[client.TopicPartition]inspect.Range{p: {Start: max(present.Start, written-1), End: written}}, func(r *client.Record) error {
		last = r
		return nil
	})
	if err != nil {
		return err
	}
	offset := int64(-1)
	return generation.ReadRecords(s.ctx, e.options.Source, e.Generation, saved, func(r *record.Record) error {
		offset++
		if last != nil && last.Offset == offset && (!bytes.Equal(last.Key, r.Key) || !bytes.Equal(last.Value, r.Value)) {
			return errOtherWriter
		}
		if offset < written {
			return nil
		}
		next := client.ProducerRecord{Topic: p.Topic, Partition: &p.Partition, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value), Timestamp: time.UnixMilli(max(r.Timestamp, 0))}
		for key, value := range r.Headers.All() {
			next.Headers = append(next.Headers, client.Header{Key: string(key), Value: bytes.Clone(value)})
		}
		return s.send(next, kafka.Offset(offset))
	})
}

// sender is an idempotent producer that stops at its first failure.
type sender struct {
	ctx      context.Context
	fail     context.CancelCauseFunc
	producer *client.Producer
}

// produce returns when all that write has sent is acknowledged.
func (e *execution) produce(ctx context.Context, write func(*sender) error) error {
	size := strconv.Itoa(maxRestoredRecord)
	producer, err := e.options.Cluster.NewProducer(client.Properties{"enable.idempotence": "true", "acks": "all", "max.request.size": size, "buffer.memory": size})
	if err != nil {
		return err
	}
	s := &sender{producer: producer}
	s.ctx, s.fail = context.WithCancelCause(ctx)
	defer s.fail(nil)
	err = write(s)
	if err == nil {
		err = producer.Flush(s.ctx)
	}
	if err != nil {
		s.fail(err)
	}
	if err := producer.CloseContext(s.ctx); err != nil {
		s.fail(err)
	}
	return context.Cause(s.ctx)
}

// send fails the sender if the record does not get the offset, unless that is kafka.NoOffset.
func (s *sender) send(r client.ProducerRecord, offset kafka.Offset) error {
	s.producer.Send(s.ctx, r, func(m client.RecordMetadata, err error) {
		if err == nil && offset != kafka.NoOffset && m.Offset != int64(offset) {
			err = errOtherWriter
		}
		if err != nil {
			s.fail(fmt.Errorf("write to %s: %w", r.Topic, err))
		}
	})
	return context.Cause(s.ctx)
}

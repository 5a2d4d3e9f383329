package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

var (
	errTooLarge       = errors.New("too large")
	errConnectConfigs = errors.New("it holds Connect's configurations, which can contain passwords; --include-connect-configs includes them")
)

// recordOverhead is more than a record needs besides its key, value and headers.
const recordOverhead = 32

func (b *run) copyCompacted(ctx context.Context) error {
	var sizes map[string]int64
	for i := range b.Index.Topics {
		t := &b.Index.Topics[i]
		if t.Kind != generation.Copied {
			continue
		}
		if sizes == nil {
			sizes = b.logSizes(ctx)
		}
		b.Progress("copying the records of %s (topic %d of %d)", t.Name, i+1, len(b.Index.Topics))
		var writers []generation.RecordsWriter
		err := errTooLarge
		if sizes[t.Name] <= b.limit() {
			writers, err = b.readRecords(ctx, t)
		}
		if err != nil {
			b.leaveUnprotected(t, err)
			continue
		}
		for p := range writers {
			t.Partitions[p].Records, err = writers[p].Write(ctx, b.Bucket, b.Index.Number)
			if err != nil {
				return err
			}
		}
		if t.Secrets {
			b.warn("The backup has the records of %s: Connect's configurations, with any passwords in them.", t.Name)
		}
	}
	return nil
}

func (b *run) limit() int64 { return cmp.Or(b.MaxTopicSize, generation.MaxTopicSize) }

func (b *run) leaveUnprotected(t *generation.Topic, cause error) {
	t.Kind = generation.Unprotected
	t.Secrets = false
	t.Reason = cause.Error()
	clear(t.Partitions)
	switch {
	case errors.Is(cause, errTooLarge):
		t.Reason = fmt.Sprintf("it is compacted and larger than %d MiB", b.limit()>>20)
	case !errors.Is(cause, errConnectConfigs) && !errors.Is(cause, client.ErrUnknownTopic):
		b.lack("the records of topic "+t.Name, cause)
	}
}

// logSizes returns a lower bound of each topic's size. It only spares the reading of large topics,
// so it uses what the brokers report within a few seconds.
func (b *run) logSizes(ctx context.Context) map[string]int64 {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	dirs, _ := b.Cluster.Admin.DescribeLogDirs(ctx)
	smallest := map[client.TopicPartition]int64{}
	for _, dir := range dirs {
		for p, replica := range dir.Replicas {
			if size, seen := smallest[p]; !seen || replica.Size < size {
				smallest[p] = replica.Size
			}
		}
	}
	sizes := map[string]int64{}
	for p, size := range smallest {
		sizes[p.Topic] += size
	}
	return sizes
}

// readRecords reads a whole topic before any of it is stored, because any record may show that it
// must not be.
func (b *run) readRecords(ctx context.Context, t *generation.Topic) ([]generation.RecordsWriter, error) {
	ranges, err := b.Cluster.Ranges(ctx, b.topics[t.Name])
	if err != nil {
		return nil, err
	}
	for p, r := range ranges {
		t.Partitions[p.Partition] = generation.Partition{LogStart: kafka.Offset(r.Start), End: kafka.Offset(r.End)}
	}
	writers := make([]generation.RecordsWriter, len(t.Partitions))
	size := int64(0)
	return writers, b.Cluster.Read(ctx, ranges, func(r *client.Record) error {
		t.Secrets = t.Secrets || isConnectConfig(r)
		if t.Secrets && !b.ConnectConfigs {
			return errConnectConfigs
		}
		headers := make([]record.RecordHeader, len(r.Headers))
		for i, h := range r.Headers {
			headers[i] = record.RecordHeader{Key: []byte(h.Key), Value: h.Value}
			size += int64(len(h.Key) + len(h.Value) + 2)
		}
		size += int64(len(r.Key) + len(r.Value) + recordOverhead)
		if size > b.limit() {
			return errTooLarge
		}
		p := &t.Partitions[r.Partition]
		p.Newest = max(p.Newest, r.Timestamp.UnixMilli())
		return writers[r.Partition].Add(record.Record{Offset: kafka.Offset(r.Offset), Timestamp: r.Timestamp.UnixMilli(),
			Key: r.Key, Value: r.Value, Headers: record.MakeHeaders(headers...)})
	})
}

// isConnectConfig recognizes the records of a config.storage.topic, which may have any name.
func isConnectConfig(r *client.Record) bool {
	if string(r.Key) == "session-key" {
		return bytes.Contains(r.Value, []byte(`"algorithm"`))
	}
	ofConnector := bytes.HasPrefix(r.Key, []byte("connector-")) || bytes.HasPrefix(r.Key, []byte("task-"))
	return ofConnector && bytes.Contains(r.Value, []byte(`"properties"`))
}

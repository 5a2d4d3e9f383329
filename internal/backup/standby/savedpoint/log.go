package savedpoint

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"barnabas/client"
	"barnabas/internal/backup/apply"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/kafka"
)

const (
	// version is that of the records in kafka.StandbyPointsTopic.
	version = 1
	// partBytes is the largest value of a record.
	partBytes = 512 << 10
	// maxEntryBytes limits an entry, before and after its compression.
	maxEntryBytes = 1 << 30
	// minBytesBetweenFull keeps a small standby from writing a full entry in nearly every round.
	minBytesBetweenFull = 1 << 20
	// readAttempts is how often a reader begins again because a writer has deleted the records before a full entry.
	readAttempts = 3
)

// TopicConfigs returns the configuration that kafka.StandbyPointsTopic needs. Only the writer deletes its records.
func TopicConfigs() map[string]string {
	return map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", "compression.type": "producer",
		"segment.bytes": "2097152", "max.message.bytes": "2097152", "flush.messages": "1"}
}

// partKey is the key of a record, whose value is one part of an entry.
type partKey struct {
	Version int `json:"version"`
	// First is the offset that the writer expects for the entry's first part (invariant 3).
	First int64 `json:"first"`
	Parts int   `json:"parts"`
	Part  int   `json:"part"`
}

// Writer is what a Log needs to append.
type Writer struct {
	Producer *client.Producer
	// StillWriter returns an error if another process may have become the writer.
	StillWriter func() error
}

// Log is the content of kafka.StandbyPointsTopic.
type Log struct {
	cluster *inspect.Cluster
	writer  Writer
	contents
	// end is the offset after the last record that was read or written.
	end int64
	// fullBytes is the size of the last full entry, or zero if there is none. laterBytes is that of those after it.
	fullBytes, laterBytes int
	// parts has the beginning of an entry whose last part has not been read.
	parts  []byte
	next   partKey
	limits tailLimits
}

// Open reads the saved point. The Log is empty if the standby has none. A zero Writer suits one that is only read.
func Open(ctx context.Context, cluster *inspect.Cluster, writer Writer) (*Log, error) {
	l := &Log{cluster: cluster, writer: writer, contents: newContents(), limits: defaultTailLimits()}
	return l, l.Refresh(ctx)
}

// Refresh reads the entries that were appended since the last read.
func (l *Log) Refresh(ctx context.Context) error {
	topic, err := l.cluster.Topic(ctx, kafka.StandbyPointsTopic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil
	}
	if err != nil {
		return err
	}
	for attempt := 1; ; attempt++ {
		err := l.readRest(ctx, topic)
		if err == nil {
			return nil
		}
		if !errors.Is(err, client.ErrOffsetOutOfRange) || attempt == readAttempts {
			return fmt.Errorf("topic %s: %w", topic.Name, err)
		}
	}
}

func (l *Log) readRest(ctx context.Context, topic inspect.Topic) error {
	ranges, err := l.cluster.Ranges(ctx, topic)
	if err != nil {
		return err
	}
	partition := client.TopicPartition{Topic: topic.Name}
	rest := ranges[partition]
	if rest.Start > l.end {
		l.forget() // The entries that follow do not continue those that were read.
	}
	rest.Start = max(rest.Start, l.end)
	err = l.cluster.Read(ctx, map[client.TopicPartition]inspect.Range{partition: rest}, func(r *client.Record) error {
		if err := l.take(r.Offset, r.Key, r.Value); err != nil {
			return fmt.Errorf("offset %d: %w. If you delete this topic, the follower fills it again from the backup", r.Offset, err)
		}
		return nil
	})
	if err == nil {
		l.end = max(l.end, rest.End)
	}
	return err
}

// forget empties the contents, so that the next entry must be a full one.
func (l *Log) forget() {
	l.contents = newContents()
	l.fullBytes = 0
	l.laterBytes = 0
}

// take reads one record. It skips the parts of an entry that is incomplete, or not where its writer expected it.
func (l *Log) take(offset int64, key, value []byte) error {
	l.end = offset + 1
	var k partKey
	if err := json.Unmarshal(key, &k); err != nil {
		return err
	}
	if k.Version != version {
		return fmt.Errorf("it has version %d, and this release reads version %d", k.Version, version)
	}
	if k.First+int64(k.Part) != offset || (k.Part != 0 && k != l.next) {
		return nil
	}
	if k.Part == 0 {
		l.parts = nil
	}
	if len(l.parts)+len(value) > maxEntryBytes {
		return errEntryTooLarge
	}
	l.parts = append(l.parts, value...)
	l.next = k
	l.next.Part++
	if l.next.Part != k.Parts {
		return nil
	}
	data := l.parts
	l.parts = nil
	e, err := decodeEntry(data)
	if err != nil {
		return err
	}
	if e.Full || l.fullBytes > 0 {
		l.apply(e)
		l.count(e, len(data))
	}
	return nil
}

func (l *Log) count(e *entry, size int) {
	if e.Full {
		l.fullBytes = size
		l.laterBytes = 0
	} else {
		l.laterBytes += size
	}
}

var errEntryTooLarge = fmt.Errorf("an entry has more than %d bytes", maxEntryBytes)

func decodeEntry(data []byte) (*entry, error) {
	unzipped, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(io.LimitReader(unzipped, maxEntryBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxEntryBytes {
		return nil, errEntryTooLarge
	}
	e := &entry{}
	return e, json.Unmarshal(text, e)
}

func encodeEntry(e *entry) ([]byte, error) {
	text, err := json.Marshal(e)
	if err != nil {
		return nil, err
	}
	if len(text) > maxEntryBytes {
		return nil, errEntryTooLarge
	}
	var data bytes.Buffer
	zipped, err := gzip.NewWriterLevel(&data, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	_, err = zipped.Write(text)
	err = errors.Join(err, zipped.Close())
	return data.Bytes(), err
}

// save makes next the contents. It writes a full entry once the later ones are larger than the last, so that the
// topic stays at about twice the size of its contents.
func (l *Log) save(ctx context.Context, next contents) error {
	before := l.contents
	full := l.fullBytes == 0 || l.laterBytes > max(l.fullBytes, minBytesBetweenFull)
	if full {
		before = newContents()
	}
	e := entryBetween(before, next)
	e.Full = full
	data, err := encodeEntry(&e)
	if err != nil {
		return err
	}
	first := l.end
	if err := l.append(ctx, data); err != nil {
		return fmt.Errorf("write to topic %s: %w", kafka.StandbyPointsTopic, err)
	}
	l.contents = next
	l.count(&e, len(data))
	if !full || first == 0 {
		return nil
	}
	if err := apply.LogStarts(ctx, l.cluster, map[client.TopicPartition]int64{{Topic: kafka.StandbyPointsTopic}: first}); err != nil { // invariant 4
		return fmt.Errorf("delete the old records of topic %s: %w", kafka.StandbyPointsTopic, err)
	}
	return nil
}

var errOtherWriter = errors.New("another process has written to it")

func (l *Log) append(ctx context.Context, data []byte) error {
	if err := l.writer.StillWriter(); err != nil {
		return err
	}
	parts := slices.Collect(slices.Chunk(data, partBytes))
	results := make(chan error, len(parts))
	for i, part := range parts {
		key, err := json.Marshal(partKey{Version: version, First: l.end, Parts: len(parts), Part: i})
		if err != nil {
			return err
		}
		expected := l.end + int64(i)
		l.writer.Producer.Send(ctx, client.ProducerRecord{Topic: kafka.StandbyPointsTopic, Key: key, Value: part}, func(written client.RecordMetadata, err error) {
			if err == nil && written.Offset != expected {
				err = errOtherWriter
			}
			results <- err
		})
	}
	for range parts {
		select {
		case err := <-results:
			if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	l.end += int64(len(parts))
	return nil
}

package backend

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
)

const (
	// MaxSelectedRecords is the length of the console's list.
	MaxSelectedRecords = 2000
	// MaxSelectedBytes bounds the memory of the records that one request reads.
	MaxSelectedBytes = 64 << 20
	// headerOverhead is what a header costs in memory beyond its bytes.
	headerOverhead = 48
)

// Isolation is a value of the consumer's isolation.level.
type Isolation string

// ReadCommitted leaves out the records of aborted and open transactions, and ReadUncommitted includes them.
const (
	ReadCommitted   Isolation = "read_committed"
	ReadUncommitted Isolation = "read_uncommitted"
)

// Source is a record of the topic in a request's path.
type Source struct {
	Partition int32 `json:"partition"`
	Offset    int64 `json:"offset"`
	// TimestampMs, if given, must be the record's. It detects a topic that was created again.
	TimestampMs *int64 `json:"timestampMs,omitempty"`
}

// Selected is a source with the record at its offset.
type Selected struct {
	Source
	Record *client.Record // nil if the offset has none
}

// IsReplaced reports whether the offset has another record than the one that was selected.
func (s Selected) IsReplaced() bool {
	return s.Record != nil && s.TimestampMs != nil && *s.TimestampMs != s.Record.Timestamp.UnixMilli()
}

type position struct {
	partition int32
	offset    int64
}

// selection collects the records at given offsets.
type selection struct {
	// wanted holds the ascending offsets that reading has not passed yet.
	wanted map[client.TopicPartition][]int64
	found  map[position]*client.Record
	bytes  int
}

// ReadSelected returns each source once, with its whole record, in the order of partitions and offsets.
// It fails if the records have more than MaxSelectedBytes. The caller holds a slot from StartScan.
func (s *Session) ReadSelected(ctx context.Context, topic kmsg.MetadataResponseTopic, sources []Source, isolation Isolation) ([]Selected, error) {
	compare := func(a, b Source) int {
		return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	}
	sources = slices.CompactFunc(sorting.SortedFunc(slices.Values(sources), compare), func(a, b Source) bool { return compare(a, b) == 0 })
	found, err := s.readRecords(ctx, topic, sources, isolation)
	if err != nil {
		return nil, err
	}
	selected := make([]Selected, len(sources))
	for i, source := range sources {
		selected[i] = Selected{Source: source, Record: found[position{partition: source.Partition, offset: source.Offset}]}
	}
	return selected, nil
}

// readRecords returns the records of sorted sources. A source without one is left out.
func (s *Session) readRecords(ctx context.Context, topic kmsg.MetadataResponseTopic, sources []Source, isolation Isolation) (map[position]*client.Record, error) {
	sel := selection{wanted: map[client.TopicPartition][]int64{}, found: map[position]*client.Record{}}
	for _, source := range sources {
		p := client.TopicPartition{Topic: *topic.Topic, Partition: source.Partition}
		if err := CheckLeader(topic, p.Partition); err != nil {
			return nil, err
		}
		sel.wanted[p] = append(sel.wanted[p], source.Offset)
	}
	consumer, err := s.NewConsumer(client.Properties{"isolation.level": string(isolation), "max.partition.fetch.bytes": "131072", "fetch.max.wait.ms": "50"})
	if err != nil {
		return nil, err
	}
	defer func() {
		// The consumer has no group and no offsets, so it has nothing to wait for or to lose.
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = consumer.CloseContext(ended)
	}()
	// A poll for a deleted offset of an empty partition would wait until the next record is written.
	partitions := slices.Collect(maps.Keys(sel.wanted))
	starts, err := adminops.UnlessRestoring(ctx, s.Admin, *topic.Topic, func(ctx context.Context) (map[client.TopicPartition]int64, error) {
		return consumer.BeginningOffsets(ctx, partitions...)
	})
	if err != nil {
		return nil, err
	}
	ends, err := consumer.EndOffsets(ctx, partitions...)
	if err != nil {
		return nil, err
	}
	for p, offsets := range sel.wanted {
		sel.wanted[p] = slices.DeleteFunc(offsets, func(offset int64) bool { return offset < starts[p] || offset >= ends[p] })
	}
	maps.DeleteFunc(sel.wanted, func(_ client.TopicPartition, offsets []int64) bool { return len(offsets) == 0 })
	if len(sel.wanted) == 0 {
		return sel.found, nil
	}
	return sel.found, sel.read(ctx, consumer)
}

// CheckLeader fails if a topic lacks a partition, or that partition has no leader.
func CheckLeader(topic kmsg.MetadataResponseTopic, partition int32) error {
	i := slices.IndexFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == partition })
	switch {
	case i < 0:
		return httpd.Errorf(404, "The topic %q has no partition %d.", *topic.Topic, partition)
	case topic.Partitions[i].Leader < 0:
		return httpd.Errorf(503, "Partition %d of the topic %q has no leader.", partition, *topic.Topic)
	}
	return nil
}

func (sel *selection) read(ctx context.Context, consumer *client.Consumer) error {
	err := consumer.Assign(slices.Collect(maps.Keys(sel.wanted))...)
	for p, offsets := range sel.wanted {
		err = errors.Join(err, consumer.Seek(p, offsets[0]))
	}
	if err != nil {
		return err
	}
	for len(sel.wanted) > 0 {
		records, err := consumer.Poll(ctx)
		if err != nil {
			return err
		}
		for record := range records.All() {
			if err := sel.keep(record); err != nil {
				return err
			}
		}
		for p, next := range records.NextOffsets() {
			if err := sel.advance(consumer, p, next.Offset); err != nil {
				return err
			}
		}
	}
	return nil
}

// keep copies a wanted record, so that it does not hold its whole batch in memory.
func (sel *selection) keep(r *client.Record) error {
	if _, wanted := slices.BinarySearch(sel.wanted[client.TopicPartition{Topic: r.Topic, Partition: r.Partition}], r.Offset); !wanted {
		return nil
	}
	sel.bytes += RecordBytes(r.Key, r.Value, r.Headers) + headerOverhead*len(r.Headers)
	if sel.bytes > MaxSelectedBytes {
		return httpd.Errorf(400, "The selected records have more than %d MiB. Select fewer.", MaxSelectedBytes>>20)
	}
	kept := &client.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp,
		Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value),
	}
	for _, h := range r.Headers {
		kept.Headers = append(kept.Headers, client.Header{Key: h.Key, Value: bytes.Clone(h.Value)})
	}
	sel.found[position{partition: r.Partition, offset: r.Offset}] = kept
	return nil
}

// advance forgets the offsets below next, and moves the consumer to the first that remains.
func (sel *selection) advance(consumer *client.Consumer, p client.TopicPartition, next int64) error {
	passed, _ := slices.BinarySearch(sel.wanted[p], next)
	rest := sel.wanted[p][passed:]
	if len(rest) == 0 {
		delete(sel.wanted, p)
		return consumer.Pause(p)
	}
	sel.wanted[p] = rest
	if rest[0] > next {
		return consumer.Seek(p, rest[0])
	}
	return nil
}

// RecordBytes returns the size of a record's key, value and headers.
func RecordBytes(key, value []byte, headers []client.Header) int {
	size := len(key) + len(value)
	for _, h := range headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

type partition struct {
	topic string
	index int32
}

func (p partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

type record struct {
	partition         partition
	offset, timestamp int64
	key, value        string
	headers           string
}

func recordOf(r *kgo.Record) record {
	return record{partition: partition{topic: r.Topic, index: r.Partition}, offset: r.Offset, timestamp: r.Timestamp.UnixMilli(),
		key: string(r.Key), value: string(r.Value), headers: fmt.Sprint(r.Headers)}
}

func (r record) String() string { return fmt.Sprintf("offset %d of %s", r.offset, r.partition) }

// snapshot is what consumers with read_committed find in a cluster. It is one cut only if nothing writes.
type snapshot struct {
	// records are by topic, and within a partition in the order of their offsets.
	records map[string][]record
	ends    map[partition]int64
	// committed has the offsets of the groups.
	committed map[string]map[partition]int64
	// open has the partitions with an open transaction.
	open []partition
}

// readAll reads all topics of the applications.
func (s *site) readAll() (*snapshot, error) {
	return s.read(append(ledgerTopics(), schemasTopic, countsTopic, repartitionTopic, changelogTopic,
		plainConnector, exactConnector, offsetsTopic(plainConnector), offsetsTopic(exactConnector))...)
}

// read reads the groups' offsets and then the topics.
func (s *site) read(topics ...string) (*snapshot, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	admin := kadm.NewClient(s.client)
	found := &snapshot{records: map[string][]record{}, ends: map[partition]int64{}, committed: map[string]map[partition]int64{}}
	for _, group := range []string{copierGroup, streamsGroup} {
		offsets, err := admin.FetchOffsets(ctx, group)
		if err := errors.Join(err, offsets.Error()); err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
			return nil, fmt.Errorf("group %s: %w", group, err)
		}
		found.committed[group] = map[partition]int64{}
		offsets.Each(func(o kadm.OffsetResponse) {
			found.committed[group][partition{topic: o.Topic, index: o.Partition}] = o.At
		})
	}
	request := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	metadata, err := request.RequestWith(ctx, s.client)
	if err != nil {
		return nil, err
	}
	starts, err := admin.ListStartOffsets(ctx, topics...)
	if err := errors.Join(err, starts.Error()); err != nil {
		return nil, err
	}
	for _, t := range metadata.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, fmt.Errorf("topic %s: %w", *t.Topic, err)
		}
		for _, p := range t.Partitions {
			log := logReader{partition: partition{topic: *t.Topic, index: p.Partition}, topicID: t.TopicID, leader: s.client.Broker(int(p.Leader))}
			if err := log.read(ctx, starts[*t.Topic][p.Partition].Offset, found); err != nil {
				return nil, fmt.Errorf("%s: %w", log.partition, err)
			}
		}
	}
	return found, nil
}

// logReader sends its own fetches, because a consumer does not show that it has passed empty batches.
type logReader struct {
	partition partition
	topicID   [16]byte
	leader    *kgo.Broker
}

// read adds the records up to the last stable offset of the first response to a snapshot.
func (l logReader) read(ctx context.Context, offset int64, to *snapshot) error {
	response, err := l.fetch(ctx, offset)
	if err != nil {
		return err
	}
	end := response.LastStableOffset
	to.ends[l.partition] = response.HighWatermark
	if end < response.HighWatermark {
		to.open = append(to.open, l.partition)
	}
	for {
		options := kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted(), Topic: l.partition.topic, Partition: l.partition.index}
		fetched, next := kgo.ProcessFetchPartition(options, response, kgo.DefaultDecompressor(), nil)
		for _, r := range fetched.Records {
			to.records[r.Topic] = append(to.records[r.Topic], recordOf(r))
		}
		if fetched.Err != nil || next >= end {
			return fetched.Err
		}
		if next == offset {
			return fmt.Errorf("a fetch at %d makes no progress towards %d", offset, end)
		}
		offset = next
		response, err = l.fetch(ctx, offset)
		if err != nil {
			return err
		}
	}
}

func (l logReader) fetch(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	wanted := kmsg.NewFetchRequestTopicPartition()
	wanted.Partition = l.partition.index
	wanted.FetchOffset = offset
	wanted.PartitionMaxBytes = 4 << 20
	request := kmsg.NewPtrFetchRequest()
	request.IsolationLevel = 1
	request.Topics = []kmsg.FetchRequestTopic{{Topic: l.partition.topic, TopicID: l.topicID, Partitions: []kmsg.FetchRequestTopicPartition{wanted}}}
	response, err := request.RequestWith(ctx, l.leader)
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 || len(response.Topics[0].Partitions) != 1 {
		return nil, fmt.Errorf("the response has error code %d and lacks the partition", response.ErrorCode)
	}
	result := &response.Topics[0].Partitions[0]
	return result, kerr.ErrorForCode(result.ErrorCode)
}

// linesRead returns the number of lines before a connector's position in its file.
func (s *snapshot) linesRead(connector string) int64 {
	var offset struct{ Position int64 }
	if stored := s.records[offsetsTopic(connector)]; len(stored) > 0 {
		_ = json.Unmarshal([]byte(stored[len(stored)-1].value), &offset) // Without a position the connector starts again.
	}
	return offset.Position / lineBytes
}

// progress returns a number for each application that grows with its stored position.
func (s *snapshot) progress() map[string]int64 {
	progress := map[string]int64{}
	for _, name := range connectors() {
		progress["connector "+name] = s.linesRead(name)
	}
	for group, offsets := range s.committed {
		var sum int64
		for _, offset := range offsets {
			sum += offset
		}
		progress["group "+group] = sum
	}
	return progress
}

// consumed reports whether a group has committed an offset past a record.
func (s *snapshot) consumed(group string, r record) bool {
	return r.offset < s.committed[group][r.partition]
}

// offsetsFrom returns the offsets of a partition's records, from an offset on.
func (s *snapshot) offsetsFrom(p partition, first int64) (offsets []int64) {
	for _, r := range s.records[p.topic] {
		if r.partition == p && r.offset >= first {
			offsets = append(offsets, r.offset)
		}
	}
	return offsets
}

// topics returns the names of the topics that were read, in order.
func (s *snapshot) topics() (names []string) {
	for p := range s.ends {
		names = append(names, p.topic)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// snapshotOf returns a partition with records at some offsets, for the tests of the checks.
func snapshotOf(p partition, offsets ...int64) *snapshot {
	s := &snapshot{records: map[string][]record{}, ends: map[partition]int64{p: slices.Max(offsets) + 1}}
	for _, offset := range offsets {
		s.records[p.topic] = append(s.records[p.topic], record{partition: p, offset: offset})
	}
	return s
}

package backup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// latestGroup has auto.offset.reset=latest. It reads eventsTopic, and has committed only its partition 0.
	latestGroup = "alerts"
	eventsTopic = "events"
)

// writeOldEvents gives both partitions yesterday's records.
func (s *site) writeOldEvents() {
	check(s.t, s.cluster.CreateTopic(eventsTopic, 2, int16(s.nodes)))
	producer := s.newEventsProducer()
	defer producer.Close()
	var history []*kgo.Record
	for i := range int32(200) {
		history = append(history, &kgo.Record{Partition: i % 2, Value: []byte("history"), Timestamp: time.Now().Add(-24 * time.Hour)})
	}
	check(s.t, producer.ProduceSync(s.t.Context(), history...).FirstErr())
}

// startLatestGroup lets the group read a new record of partition 0, commit it, and stop. That partition then gets one
// more record, which the group has yet to read.
func (s *site) startLatestGroup() {
	producer := s.newEventsProducer()
	defer producer.Close()
	member := s.joinLatestGroup()
	defer member.Close()
	read := s.readNewEvents(member, producer, 0)
	check(s.t, member.CommitRecords(s.t.Context(), read...))
	check(s.t, producer.ProduceSync(s.t.Context(), &kgo.Record{Value: []byte("unread")}).FirstErr())
	committed, err := s.committedOffsets(latestGroup)
	if err != nil || len(committed) != 1 {
		s.t.Fatalf("the group has committed %v: %v", committed, err)
	}
}

// checkLatestGroup starts the group again. It must get the record that it has not read, and none of yesterday.
func (s *site) checkLatestGroup() {
	producer := s.newEventsProducer()
	defer producer.Close()
	member := s.joinLatestGroup()
	defer member.Close()
	var earlier []string
	for _, r := range append(s.readNewEvents(member, producer, 0), s.readNewEvents(member, producer, 1)...) {
		if string(r.Value) != s.newEvent() {
			earlier = append(earlier, string(r.Value))
		}
	}
	if !slices.Equal(earlier, []string{"unread"}) {
		s.t.Errorf("the group with auto.offset.reset=latest has read %d records of the source: %q", len(earlier), slices.Compact(earlier))
	}
}

func (s *site) newEventsProducer() *kgo.Client {
	client, err := s.newClient(s.t.Context(), kgo.DefaultProduceTopic(eventsTopic), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(s.t, err)
	return client
}

func (s *site) joinLatestGroup() *kgo.Client {
	client, err := s.newClient(s.t.Context(), kgo.ConsumerGroup(latestGroup), kgo.ConsumeTopics(eventsTopic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NoResetOffset().AtEnd()), kgo.FetchMaxWait(100*time.Millisecond))
	check(s.t, err)
	return client
}

func (s *site) newEvent() string { return "new in " + s.dir }

// readNewEvents writes to a partition until the member has read the last of those records, because a member does not
// show when it has looked up the end. It returns all that the member has read meanwhile.
func (s *site) readNewEvents(member, producer *kgo.Client, number int32) (read []*kgo.Record) {
	s.await("a new record for the group", func() error {
		written, err := producer.ProduceSync(s.t.Context(), &kgo.Record{Partition: number, Value: []byte(s.newEvent())}).First()
		check(s.t, err)
		ctx, cancel := context.WithTimeout(s.t.Context(), 300*time.Millisecond)
		defer cancel()
		for ctx.Err() == nil {
			read = append(read, member.PollFetches(ctx).Records()...)
			if slices.ContainsFunc(read, func(r *kgo.Record) bool { return r.Partition == number && r.Offset == written.Offset }) {
				return nil
			}
		}
		return fmt.Errorf("it has not read offset %d of partition %d", written.Offset, number)
	})
	return read
}

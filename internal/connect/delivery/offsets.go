package delivery

import (
	"maps"
	"slices"

	"barnabas/client"
	"barnabas/connect"
)

func partitionOf(r *client.Record) client.TopicPartition {
	return client.TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// noteUnconfirmed keeps the offsets of an unconfirmed write from being committed until a write for the same topic
// succeeds.
//
// Suppose that a sink points at the wrong table, and its first records are deletes. They find nothing and report no
// error. If their offsets were committed, the deletes would be lost when the user corrects the table. With a limit of
// zero, the queue does not wait for that evidence.
func (q *Queue) noteUnconfirmed(records []connect.Record) {
	if q.Limit.Count == 0 {
		return
	}
	for i := range records {
		r := &records[i]
		if q.unconfirmed[r.Topic] == nil {
			q.unconfirmed[r.Topic] = map[client.TopicPartition]int64{}
		}
		firsts := q.unconfirmed[r.Topic]
		if first, found := firsts[partitionOf(r.Origin)]; !found || r.Origin.Offset < first {
			firsts[partitionOf(r.Origin)] = r.Origin.Offset
		}
	}
}

// Progress returns how far a failed Put has come in its records: for each partition, the offset after its leading
// finished records. It leaves out a partition whose first record is not finished. The offsets may pass pending
// records, so they have to go through Committable.
func (q *Queue) Progress(records []connect.Record) client.Offsets {
	if q.finished.kept == nil {
		return nil
	}
	progress := client.Offsets{}
	stopped := map[client.TopicPartition]bool{}
	for i := range records {
		origin := records[i].Origin
		partition := partitionOf(origin)
		_, done := q.finished.kept[origin]
		_, begun := progress[partition]
		switch {
		case stopped[partition]:
		case done:
			progress[partition] = client.At(origin.Offset + 1)
		case begun:
			progress[partition] = client.At(origin.Offset)
			fallthrough
		default:
			stopped[partition] = true
		}
	}
	return progress
}

// Committable lowers offsets to the first record that is pending or, unless the limit is zero, had an unconfirmed
// write (invariant 4). The metadata of an offset then lists the pending records, so that a successor does not write the
// others again. An offset can also rise, past records that the earlier owner has settled. Committable does not change
// its argument.
func (q *Queue) Committable(offsets client.Offsets, topicID func(topic string) string) client.Offsets {
	if len(q.pending.entries) == 0 && len(q.unconfirmed) == 0 && len(q.inherited) == 0 {
		return offsets
	}
	pending := map[client.TopicPartition][]int64{}
	for _, e := range q.pending.entries {
		if !e.settled {
			partition := partitionOf(e.record.Origin)
			pending[partition] = append(pending[partition], e.record.Origin.Offset)
		}
	}
	committable := maps.Clone(offsets)
	for partition, offset := range offsets {
		left := q.remainderOf(partition, offset.Offset, pending[partition])
		if len(left.pending) > 0 {
			committable[partition] = client.OffsetAndMetadata{Offset: left.pending[0], Metadata: left.encode(topicID(partition.Topic))}
		} else if left.end != offset.Offset {
			committable[partition] = client.At(left.end)
		}
	}
	return committable
}

// remainderOf returns what is left to do in a partition whose records before next have reached the sink.
func (q *Queue) remainderOf(partition client.TopicPartition, next int64, pending []int64) remainder {
	left := remainder{end: next, pending: pending}
	if old, found := q.inherited[partition]; found && old.end > next {
		firstUnreadIndex, _ := slices.BinarySearch(old.pending, next)
		left = remainder{end: old.end, pending: append(pending, old.pending[firstUnreadIndex:]...)}
	}
	for _, firsts := range q.unconfirmed {
		if first, found := firsts[partition]; found {
			left.end = min(left.end, first)
		}
	}
	left.pending = slices.DeleteFunc(left.pending, func(offset int64) bool { return offset >= left.end })
	slices.Sort(left.pending)
	left.pending = slices.Compact(left.pending)
	return left
}

// Inherit reads the metadata of the committed offset at which a partition starts.
func (q *Queue) Inherit(partition client.TopicPartition, committed client.OffsetAndMetadata, topicID string) {
	if left, ok := decodeRemainder(committed, topicID); ok {
		q.inherited[partition] = left
	}
}

// IsSettledByEarlierOwner reports whether an earlier owner of its partition has written or skipped a record.
func (q *Queue) IsSettledByEarlierOwner(r *client.Record) bool {
	if len(q.inherited) == 0 {
		return false
	}
	left := q.inherited[partitionOf(r)]
	_, pending := slices.BinarySearch(left.pending, r.Offset)
	return r.Offset < left.end && !pending
}

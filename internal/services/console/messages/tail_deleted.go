package messages

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

// jump is a range of offsets that a poll has passed before its first record of a partition. They were
// deleted if the log starts after them. Otherwise they are markers, or were aborted or compacted.
type jump struct {
	partition client.TopicPartition
	from, to  int64
}

// noteJumps remembers the jumps of a poll whose offsets have not been counted yet.
func (f *follower) noteJumps(records client.Records) {
	firsts := map[client.TopicPartition]int64{}
	for p, next := range records.NextOffsets() {
		firsts[p] = next.Offset
	}
	for p, own := range records.Partitions() {
		if len(own) > 0 {
			firsts[p] = own[0].Offset
		}
	}
	for p, first := range firsts {
		if first > f.next[p] {
			f.jumps = append(f.jumps, jump{partition: p, from: f.next[p], to: first})
		}
	}
}

// explainJumps counts what was deleted in the partitions of these jumps. A jump whose leader does not
// respond is left for the next look at the partitions.
func (f *follower) explainJumps(r *backend.Request, jumps []jump) error {
	if len(jumps) == 0 {
		return nil
	}
	jumped := map[int32]bool{}
	for _, j := range jumps {
		jumped[j.partition.Partition] = true
	}
	t := f.metadata
	t.Partitions = slices.DeleteFunc(f.wanted(t), func(p kmsg.MetadataResponseTopicPartition) bool { return !jumped[p.Partition] })
	return f.countDeleted(logStarts(r, t))
}

// logStarts returns the log start offsets of the partitions whose leaders respond in time.
func logStarts(r *backend.Request, t kmsg.MetadataResponseTopic) map[client.TopicPartition]int64 {
	ctx, cancel := context.WithTimeout(r.Context(), checkTimeout)
	defer cancel()
	return r.LeaderOffsets(ctx, []kmsg.MetadataResponseTopic{t}, kafka.TimestampEarliest)
}

// countDeleted counts the offsets before these log starts that the tail has jumped over or has not reached.
func (f *follower) countDeleted(starts map[client.TopicPartition]int64) error {
	u := &f.progress
	var unexplained []jump
	for _, j := range f.jumps {
		start, known := starts[j.partition]
		if !known {
			unexplained = append(unexplained, j)
			continue
		}
		deleted := max(0, min(start, j.to)-j.from)
		u.Deleted += deleted
		u.Absent = max(0, u.Absent-deleted)
	}
	f.jumps = unexplained
	for p, next := range f.next {
		if starts[p] <= next {
			continue
		}
		if err := f.consumer.Seek(p, starts[p]); err != nil {
			return err
		}
		u.Deleted += starts[p] - next
		f.next[p] = starts[p]
	}
	return nil
}

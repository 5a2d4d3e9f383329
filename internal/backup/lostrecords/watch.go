package lostrecords

import (
	"context"
	"fmt"
	"maps"
	"time"

	"barnabas/internal/backup/ends"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Count is what the source's backup shows of the records that only the source has.
type Count struct {
	// UpTo is when the newest point began that was examined and has all of the source's records, or zero.
	UpTo time.Time
	// Topics has those with such records, in the order of their names.
	Topics []TopicCount
	// Unknown says in sentences what the point cannot show (invariant 2).
	Unknown []string
	// Err is why the last attempt has failed, or nil. The other fields are then those of an earlier one.
	Err error
}

// TopicCount is the records of one topic that only the source has.
type TopicCount struct {
	Name    string
	Records int64
	// Grew is the time of the last examined point that had more of them than the one before.
	Grew time.Time
}

// Records returns the sum over all topics.
func (c Count) Records() (sum int64) {
	for _, t := range c.Topics {
		sum += t.Records
	}
	return sum
}

// Watcher counts the records that only the source has, in one restore point after another. It reads each batch once,
// except those after an open transaction. The zero value is ready, and belongs to one goroutine.
type Watcher struct {
	partitions map[state.PartitionID]counted
	last       Count
}

// counted is how far a partition has been counted.
type counted struct {
	name string
	end  ends.Partition
	// copy is the backup's last copy of the partition. With another one, the count begins again.
	copy state.Copy
	// records counts those below next, where all transactions are finished. after counts the rest of the point.
	next           kafka.Offset
	records, after int64
	// hasSkipped is set if the backup had lost or dropped offsets before they were counted.
	hasSkipped bool
}

// Fail notes that no point could be examined, and returns the last result with that error.
func (w *Watcher) Fail(err error) Count {
	w.last.Err = err
	return w.last
}

// Examine counts the records of a point that the promoted cluster lacks.
func (w *Watcher) Examine(ctx context.Context, backup *journal.Reader, point state.Point, promoted ends.Promoted) Count {
	unknown := map[string]map[string]bool{}
	addUnknown := func(reason, topic string) {
		if unknown[reason] == nil {
			unknown[reason] = map[string]bool{}
		}
		unknown[reason][topic] = true
	}
	partitions := w.choosePartitions(point, promoted, addUnknown)
	if err := countBatches(ctx, backup, point, partitions); err != nil {
		return w.Fail(fmt.Errorf("read the backup: %w", err))
	}
	for _, c := range partitions {
		if c.hasSkipped {
			addUnknown("The backup no longer has some of the later offsets of these topics: %s.", c.name)
		}
	}
	result := Count{UpTo: w.last.UpTo, Topics: w.sumByTopic(partitions, point.Ended)}
	for _, reason := range sorting.Keys(unknown) {
		result.Unknown = append(result.Unknown, fmt.Sprintf(reason, listNames(sorting.Keys(unknown[reason]))))
	}
	if point.IsCut() {
		result.UpTo = point.Began
		for _, lack := range point.Lacks {
			result.Unknown = append(result.Unknown, "The backup's restore point lacks "+lack)
		}
	}
	w.partitions = partitions
	w.last = result
	return result
}

// choosePartitions returns the partitions of a point that can be counted, and passes the other topics to addUnknown.
func (w *Watcher) choosePartitions(point state.Point, promoted ends.Promoted, addUnknown func(reason, topic string)) map[state.PartitionID]counted {
	partitions := map[state.PartitionID]counted{}
	for topicID, t := range point.Topics {
		if !isClientTopic(t.Name) || !promoted.Takes(t.Name) {
			continue
		}
		if promoted.EndsUnknown(t.Name) {
			addUnknown("The promotion has not saved where these topics end, and its restore point has expired: %s.", t.Name)
			continue
		}
		for number := range t.Partitions {
			id := state.PartitionID{Topic: topicID, Partition: number}
			// What the promotion has reported as missing is no news.
			end := promoted.EndOf(t.Name, id)
			end.Uncopied = false
			end.Gaps = nil
			now := ends.Of(point, id)
			if now.Uncopied {
				if now.End > end.End {
					addUnknown("These topics have grown, by records or by markers, and the backup does not copy them: %s.", t.Name)
				}
				continue
			}
			if end.Copy != 0 && now.Copy != end.Copy && now.Start < end.End {
				addUnknown("The backup has copied these topics again, as after a truncation, so they may have other records below the promoted ends: %s.", t.Name)
			}
			c, known := w.partitions[id]
			if !known || c.copy != now.Copy {
				c = counted{name: t.Name, end: end, copy: now.Copy, next: end.FirstLacking()}
			}
			c.hasSkipped = c.hasSkipped || now.Start > c.next
			c.next = max(c.next, now.Start)
			c.after = 0
			partitions[id] = c
		}
	}
	return partitions
}

// countBatches adds what a point has after the counted offsets.
func countBatches(ctx context.Context, backup *journal.Reader, point state.Point, partitions map[state.PartitionID]counted) error {
	from := map[state.PartitionID]kafka.Offset{}
	until := map[state.PartitionID]kafka.Offset{}
	for id, c := range partitions {
		if saved := point.Partitions[id]; c.next < saved.End {
			from[id] = c.next
			until[id] = saved.End
			c.next = max(c.next, saved.FinishedEnd())
			partitions[id] = c
		}
	}
	if len(from) == 0 {
		return nil
	}
	skip := func(l journal.Loss) error {
		if c, found := partitions[l.PartitionID]; found {
			c.hasSkipped = true
			partitions[l.PartitionID] = c
		}
		return nil
	}
	for runs, err := range backup.ReadRecent(ctx, point, from, until, skip) {
		if err != nil {
			return err
		}
		for _, run := range runs {
			c := partitions[run.Partition]
			if err := c.add(run.Batches); err != nil {
				return err
			}
			partitions[run.Partition] = c
		}
	}
	return nil
}

// add counts committed batches.
func (c *counted) add(batches []byte) error {
	for len(batches) > 0 {
		h, err := record.ParseHeader(batches)
		if err != nil {
			return err
		}
		batches = batches[min(h.Size, len(batches)):]
		producer := kafka.NoProducerID
		if h.Attributes.IsTransactional() {
			producer = h.ProducerID
		}
		records := int64(h.Count)
		if h.Magic != record.MagicV2 {
			records = 1 // The header of an older format has no count.
		}
		switch {
		case !c.end.Lacks(h.LastOffset(), producer):
		case h.LastOffset() < c.next:
			c.records += records
		default:
			c.after += records
		}
	}
	return nil
}

func (w *Watcher) sumByTopic(partitions map[state.PartitionID]counted, now time.Time) (topics []TopicCount) {
	sums := map[string]int64{}
	for _, c := range partitions {
		sums[c.name] += c.records + c.after
	}
	maps.DeleteFunc(sums, func(_ string, records int64) bool { return records == 0 })
	before := map[string]TopicCount{}
	for _, t := range w.last.Topics {
		before[t.Name] = t
	}
	for _, name := range sorting.Keys(sums) {
		t := TopicCount{Name: name, Records: sums[name], Grew: before[name].Grew}
		if t.Records > before[name].Records {
			t.Grew = now
		}
		topics = append(topics, t)
	}
	return topics
}

package groups

import (
	"fmt"
	"math"
	"slices"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/protocol/kafka"
)

// resetUserTopics resets the offsets of the input and intermediate topics, and returns those that
// do not exist.
func (r *streamsReset) resetUserTopics() (missing []string, err error) {
	if r.set.Has("intermediate-topics") {
		r.o.Printf("WARN: `--intermediate-topics` is deprecated and will be removed in a future release\n")
	}
	if len(r.inputs)+len(r.intermediates) == 0 {
		r.o.Printf("No input or intermediate topics specified. Skipping seek.\n")
		return nil, nil
	}
	if len(r.inputs) > 0 {
		r.o.Printf("Reset-offsets for input topics %s\n", javaList(r.inputs))
	}
	if len(r.intermediates) > 0 {
		r.o.Printf("Seek-to-end for intermediate topics %s\n", javaList(r.intermediates))
	}
	missing = slices.Concat(r.reportMissing("input", "Topic: ", r.inputs), r.reportMissing("intermediate", "Topic:", r.intermediates))
	present := slices.DeleteFunc(slices.Concat(r.inputs, r.intermediates), func(name string) bool { return slices.Contains(missing, name) })
	if len(present) == 0 {
		return missing, nil
	}
	leaders, err := r.leadersOf(tool.Distinct(present))
	if err != nil {
		return nil, err
	}
	var inputs, intermediates []client.TopicPartition
	for _, p := range adminops.SortedPartitions(leaders) {
		if slices.Contains(r.inputs, p.Topic) {
			inputs = append(inputs, p)
		} else {
			intermediates = append(intermediates, p)
		}
	}
	offsets, err := r.planOffsets(inJavaOrder(inputs), inJavaOrder(intermediates))
	if err == nil && !r.set.Has("dry-run") {
		err = r.commitOffsets(r.id, offsets)
	}
	if err == nil {
		r.o.Printf("Done.\n")
	}
	return missing, err
}

func (r *streamsReset) reportMissing(kind, label string, topics []string) []string {
	missing := slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return slices.Contains(r.topics, name) })
	if len(missing) > 0 {
		r.o.Printf("Following %s topics are not found, skipping them\n", kind)
	}
	for _, name := range missing {
		r.o.Printf("%s%s\n", label, name)
	}
	return missing
}

// planOffsets prints and returns the new offsets.
func (r *streamsReset) planOffsets(inputs, intermediates []client.TopicPartition) (offsets []newOffset, err error) {
	if len(inputs) > 0 {
		r.o.Printf("Following input topics offsets will be reset to (for consumer group %s)\n", r.id)
		offsets, err = r.inputOffsets(inputs)
		if err != nil {
			return nil, err
		}
	}
	for _, n := range offsets {
		r.o.Printf("Topic: %s Partition: %d Offset: %d\n", n.partition.Topic, n.partition.Partition, n.offset)
	}
	if len(intermediates) > 0 {
		r.o.Printf("Following intermediate topics offsets will be reset to end (for consumer group %s)\n", r.id)
	}
	for _, p := range intermediates {
		r.o.Printf("Topic: %s\n", p.Topic)
	}
	ends, err := r.warnAdjusted(r.lister().OrLogEnd(intermediates, nil))
	return append(offsets, ends...), err
}

// inputOffsets follows the scenario of the command line, and keeps the order of the partitions.
func (r *streamsReset) inputOffsets(partitions []client.TopicPartition) ([]newOffset, error) {
	switch {
	case r.set.Has("to-latest"):
		return r.warnAdjusted(r.lister().OrLogEnd(partitions, nil))
	case r.set.HasAny("to-datetime", "by-duration"):
		at, err := r.resetTime()
		if err != nil {
			return nil, err
		}
		found, err := r.listOffsets(client.TimestampOffset(at), partitions)
		if err != nil {
			return nil, err
		}
		for _, p := range partitions {
			if _, ok := found[p]; !ok {
				r.o.Printf("Partition %d from topic %s is empty, without a committed record. Falling back to latest known offset.\n", p.Partition, p.Topic)
			}
		}
		return r.warnAdjusted(r.lister().OrLogEnd(partitions, found))
	case r.set.HasAny("to-offset", "shift-by", "from-file"):
		return r.withinLog(partitions)
	}
	return r.warnAdjusted(r.lister().LogStart(partitions))
}

// withinLog returns the offsets that the command line asks for, moved into the log.
func (r *streamsReset) withinLog(partitions []client.TopicPartition) ([]newOffset, error) {
	starts, err := r.listOffsets(client.EarliestOffset, partitions)
	if err != nil {
		return nil, err
	}
	ends, err := r.listOffsets(client.LatestOffset, partitions)
	if err != nil {
		return nil, err
	}
	wanted, err := r.wantedOffsets(partitions, ends)
	if err != nil {
		return nil, err
	}
	// The notes have the order of Apache Kafka's map of wanted offsets.
	buckets := tool.PowerOfTwo(len(partitions))
	if r.set.Has("from-file") {
		buckets = tool.SmallestTable
	}
	hash := func(p client.TopicPartition) int32 { return tool.PartitionHash(kafka.TopicPartition(p)) }
	for _, p := range tool.AsInHashMap(partitions, hash, buckets) {
		if offset := wanted[p]; offset >= ends[p] {
			r.o.Printf("New offset (%d) is higher than latest offset. Value will be set to %d\n", offset, ends[p])
			wanted[p] = ends[p]
		} else if offset <= starts[p] {
			r.o.Printf("New offset (%d) is lower than earliest offset. Value will be set to %d\n", offset, starts[p])
			wanted[p] = starts[p]
		}
	}
	return r.warnAdjusted(r.lister().OrLogEnd(partitions, wanted))
}

func (r *streamsReset) wantedOffsets(partitions []client.TopicPartition, ends map[client.TopicPartition]int64) (map[client.TopicPartition]int64, error) {
	if r.set.Has("from-file") {
		return r.plannedOffsets(partitions)
	}
	wanted := map[client.TopicPartition]int64{}
	if offset, given, _ := r.set.Int("to-offset", 64); given { // the numbers have been checked
		for _, p := range partitions {
			wanted[p] = offset
		}
		return wanted, nil
	}
	by, _, _ := r.set.Int("shift-by", 64)
	committed, err := r.committedOffsets(r.id)
	for _, p := range partitions {
		from := ends[p]
		if at, ok := committed[p]; ok {
			from = at.Offset
		}
		wanted[p] = from + min(by, math.MaxInt64-from)
	}
	return wanted, err
}

// plannedOffsets reads --from-file, which must list exactly the partitions of the input topics.
func (r *streamsReset) plannedOffsets(partitions []client.TopicPartition) (map[client.TopicPartition]int64, error) {
	path := r.set.Get("from-file")
	plan, err := readPlan(path, r.id)
	if err != nil {
		return nil, tool.WithHint(err, "Each line of --from-file is topic,partition,offset.")
	}
	wanted := map[client.TopicPartition]int64{}
	for _, n := range plan[r.id] {
		wanted[n.partition] = n.offset
		if !slices.Contains(partitions, n.partition) {
			return nil, fmt.Errorf("%s: %s is not a partition of the input topics", path, tool.Printable(n.partition.String()))
		}
	}
	for _, p := range partitions {
		if _, ok := wanted[p]; !ok {
			return nil, fmt.Errorf("%s has no offset for %s", path, p)
		}
	}
	return wanted, nil
}

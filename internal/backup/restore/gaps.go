package restore

import (
	"slices"

	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// maxListed is how many names a sentence about gaps has.
const maxListed = 10

// describeGaps says what the unused offsets at the ends of the logs, or their absence, mean for readers.
func (r *review) describeGaps() {
	topics := slices.DeleteFunc(slices.Clone(r.Topics), func(t *Topic) bool { return !t.pending() })
	r.describeMargins(topics)
	topics = slices.DeleteFunc(topics, func(t *Topic) bool { return t.method != byImport && t.Margin == 0 })
	r.describeLag(topics)
	topics = slices.DeleteFunc(topics, func(t *Topic) bool { return t.method != byImport })
	r.describeWriters(topics)
}

func (r *review) describeMargins(topics []*Topic) {
	var with, capped, without []string
	eligible := map[*Topic]bool{}
	for _, t := range r.topicsWithMargin() {
		eligible[t] = true
	}
	for _, t := range topics {
		switch {
		case t.Margin > 0:
			with = append(with, t.Name)
		case eligible[t]:
			without = append(without, t.Name)
		}
		if t.Margin == maxEstimatedMargin && r.options.estimatesMargin() {
			capped = append(capped, t.Name)
		}
	}
	if len(with) > 0 {
		r.note("New records begin above an offset margin, because the backup has not seen the last offsets that were issued. Each log ends with its restored records until it gets a new one. " +
			"The margin stops a reader that requires consecutive offsets, as Spark can. It also hides from a Streams application that the local state of its global and source tables is too new, so delete that state. " +
			"With --offset-margin 0, a reader that has stored its offsets outside Kafka, as Flink and the S3 sink do, could skip new records.")
	}
	if len(capped) > 0 {
		r.Warn("The offset margin of these topics is the largest that is estimated, and may be too small: %s. --offset-margin sets a larger one.", listNames(capped))
	}
	declined := r.options.OffsetMargin != nil && *r.options.OffsetMargin == 0
	if len(without) > 0 && !r.isRenamed() {
		report := r.Warn
		if declined {
			report = r.note
		}
		report("Offsets that were issued after the backup's last round are issued again in these topics: %s. "+
			"A reader that has stored such an offset outside Kafka, as Flink, Spark and the S3 and Elasticsearch sinks do, then skips new records or fails. Set it back to the restored end.", listNames(without))
	}
	if r.NewOffsets && r.options.OffsetMargin != nil && !declined {
		r.Warn("--offset-margin has no effect, because the records get new offsets.")
	}
}

// describeWriters adds a note if topics are set back to an older point in their own cluster. An application that
// wrote the removed records keeps its offsets in its input topics, so it will not write those records again.
func (r *review) describeWriters(topics []*Topic) {
	goesBack := slices.ContainsFunc(topics, func(t *Topic) bool { return t.lastPoint > r.Generation })
	replacesOriginals := r.inPlace && len(r.options.Topics) > 0 && !r.isRenamed()
	if goesBack && replacesOriginals {
		r.note("An application that writes these topics keeps its offsets in other topics, so it does not write the removed records again. "+
			"If it should, stop it, and use --group with its name and --generation %d.", r.Generation)
	}
}

// describeLag names the groups that have records to read before the unused offsets of a log.
func (r *review) describeLag(topics []*Topic) {
	behind := map[string]bool{}
	var largest kafka.Offset
	add := func(t *Topic, group string, partition int32, offset int64) {
		recordsEnd := t.extents[partition].RecordsEnd
		if unused := t.nextOffset(partition) - recordsEnd; kafka.Offset(offset) < recordsEnd && unused > 0 {
			behind[group] = true
			largest = max(largest, unused)
		}
	}
	for _, t := range topics {
		for group, offsets := range t.offsets {
			for partition, position := range offsets {
				add(t, group, partition.Partition, position.Offset)
			}
		}
		for group, starts := range t.shareOffsets {
			for partition, start := range starts {
				add(t, group, partition.Partition, start)
			}
		}
	}
	if len(behind) > 0 {
		r.note("Up to %d unused offsets follow the restored records of a partition. Monitors that subtract offsets count them as lag of the groups that are behind, "+
			"from its first new record until those have read a new record: %s.", largest, listNames(sorting.Keys(behind)))
	}
}

// listNames joins the first maxListed names, and counts the others.
func listNames(names []string) string { return phrase.FirstFew(names, maxListed, ", ") }

package offsetgap

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

const (
	version = "1"
	// maxText is the longest value that a configuration can have.
	maxText = 32767
)

// Restore is what a restore records about the offsets of a topic. The zero value is that of a topic
// which was never restored.
type Restore struct {
	Gaps Topic
	// Source is the id of the topic that the records came from, or zero if they may differ from those
	// that its consumers have read.
	Source kafka.UUID
	// Shared has, for each partition, an offset below which every record is the one that Source had
	// at that offset. No gap may begin above it.
	Shared map[int32]kafka.Offset
}

// entry is a range of a partition. It is empty if it only marks the end of the shared records.
type entry struct {
	Range
	partition int32
}

// Encode returns the value of kafka.RestoreGapsKey for the topic with an id, or "" if there is nothing
// to record. If not all gaps fit, it keeps the largest, and Shared may then be decoded too low.
func (r Restore) Encode(id kafka.UUID) string {
	entries := r.entries()
	if len(entries) == 0 {
		return ""
	}
	sorting.SortFunc(entries, func(a, b entry) int {
		return cmp.Or(cmp.Compare(b.length(), a.length()), cmp.Compare(a.partition, b.partition), cmp.Compare(a.First, b.First))
	})
	text := []byte(prefix(id) + r.Source.String())
	for _, e := range entries {
		longer := fmt.Appendf(text, " %d:%d+%d", e.partition, e.First, e.length())
		if len(longer) > maxText {
			break
		}
		text = longer
	}
	return string(text)
}

func (r Restore) entries() (all []entry) {
	for partition, gaps := range r.Gaps {
		for _, gap := range gaps {
			all = append(all, entry{Range: gap, partition: partition})
		}
	}
	for partition, end := range r.Shared {
		if end > 0 && r.Gaps[partition].Skip(end) == end {
			all = append(all, entry{First: end, End: end, partition: partition})
		}
	}
	return all
}

func prefix(id kafka.UUID) string { return version + " " + id.String() + " " }

// Decode reads a value of kafka.RestoreGapsKey. It returns the zero value if the text is malformed, has
// another version, or was copied from a topic with another id.
func Decode(id kafka.UUID, text string) Restore {
	if text == "" {
		return Restore{}
	}
	rest, isOfTopic := strings.CutPrefix(text, prefix(id))
	sourceText, entries, _ := strings.Cut(rest, " ")
	source, err := kafka.ParseUUID(sourceText)
	if !isOfTopic || err != nil {
		return Restore{}
	}
	r := Restore{Gaps: Topic{}, Source: source, Shared: map[int32]kafka.Offset{}}
	for word := range strings.FieldsSeq(entries) {
		e, ok := parseEntry(word)
		if !ok {
			return Restore{}
		}
		r.Gaps[e.partition] = append(r.Gaps[e.partition], e.Range)
		r.Shared[e.partition] = max(r.Shared[e.partition], e.First)
	}
	for partition, gaps := range r.Gaps {
		r.Gaps[partition] = gaps.With(Range{})
	}
	return r
}

// parseEntry reads PARTITION:FIRST+LENGTH. The sizes of the numbers keep their sum from overflowing.
func parseEntry(word string) (e entry, ok bool) {
	partitionText, rest, _ := strings.Cut(word, ":")
	firstText, lengthText, _ := strings.Cut(rest, "+")
	partition, partitionErr := strconv.ParseUint(partitionText, 10, 31)
	first, firstErr := strconv.ParseUint(firstText, 10, 62)
	length, lengthErr := strconv.ParseUint(lengthText, 10, 62)
	e = entry{First: kafka.Offset(first), End: kafka.Offset(first + length), partition: int32(partition)}
	return e, cmp.Or(partitionErr, firstErr, lengthErr) == nil
}

package deadletters

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
)

// objection is Superseded or Undecided with a reason. The zero value has no objection.
type objection struct {
	state  State
	reason string
}

func superseded(format string, args ...any) objection {
	return objection{state: Superseded, reason: fmt.Sprintf(format, args...)}
}

func undecided(format string, args ...any) objection {
	return objection{state: Undecided, reason: fmt.Sprintf(format, args...)}
}

// strongest returns the first objection that supersedes, or else the first that is not zero.
func strongest(objections ...objection) objection {
	for _, v := range objections {
		if v.state == Superseded {
			return v
		}
	}
	return cmp.Or(objections...)
}

// replacedBy is the objection about a record that replaces the letter's row if it is later.
func replacedBy(what string, o order, at originRecord) objection {
	switch o {
	case later:
		return superseded("%s at %s", what, at)
	case maybeLater:
		return undecided("%s at %s, unless that is older than the letter", what, at)
	default:
		return objection{}
	}
}

// judge has no objection only if it is established that nothing later in the origin affects a letter's row. newest is
// the last letter of that row, which is written after it.
func (t *target) judge(s, newest *Step) objection {
	h := t.history
	if found := h.originalOf(newest); found != nil && found.identity != string(identity(newest.letter.Key, newest.letter.Headers)) {
		return undecided("offset %d of partition %d has another key, so %s may have been created again", newest.age.offset, s.ToPartition, *t.Topic)
	}
	found := strongest(t.judgeKey(newest), h.judgeRow(s), h.judgeTable(newest), h.judgeTruncations(s))
	if h.err != nil {
		return cmp.Or(found, undecided("%s cannot be searched for newer records: %v", *t.Topic, h.err))
	}
	return strongest(found, t.judgeOriginal(newest), t.judgeOtherPartitions(newest))
}

func (h *history) originalOf(s *Step) *original {
	return h.originals[position{partition: s.ToPartition, offset: s.age.offset}]
}

// judgeKey looks at the records whose decoded key is the letter's.
func (t *target) judgeKey(s *Step) (found objection) {
	if s.record.Key == nil {
		return found
	}
	spellings := t.history.keys[s.key.text]
	for _, name := range sorting.Keys(spellings) {
		other := spellings[name]
		hasSameBytes := name == string(s.record.Key)
		areNamed := other.table != "" && s.change.table != ""
		if areNamed && other.table != s.change.table && !hasSameBytes {
			continue
		}
		o, at := other.records.latest(func(at originRecord) order {
			switch o := at.since(s); {
			case s.isRepeatedBy(at):
				return notLater
			case o == maybeLater && hasSameBytes:
				return t.orderByPlacement(s, at)
			default:
				return o
			}
		})
		v := replacedBy("its key has a newer record", o, at)
		isSameTable := other.table == s.change.table
		if !areNamed { // the schema of a key may be all that names its table
			isSameTable = other.identity == s.identity()
		}
		if o == later && !isSameTable {
			v = undecided("its key has a newer record at %s, which may be of another table", at)
		}
		found = strongest(found, v)
	}
	return found
}

// isRepeatedBy is true for the tombstone that follows a delete. A sink may ignore that, so it still needs the delete.
func (s *Step) isRepeatedBy(at originRecord) bool {
	return s.meaning == deletion && !s.Edited && at.isTombstone && at.partition == s.ToPartition
}

// orderByPlacement orders records with the same key in two partitions: the newer is where the key is written today.
func (t *target) orderByPlacement(s *Step, at originRecord) order {
	switch {
	case t.isHome(s.record.Key, at.partition):
		return later
	case t.isHome(s.record.Key, s.ToPartition), !s.mayChangeAnywhere():
		return notLater
	}
	return maybeLater
}

// judgeRow looks at the events that replace the row of a letter without a key.
func (h *history) judgeRow(s *Step) objection {
	o, at := h.rows[tableRow{table: s.change.table, row: s.change.after}].since(s)
	return replacedBy("its row was changed again", o, at)
}

func (h *history) judgeTruncations(s *Step) objection {
	if !s.change.mayBeChange() {
		return objection{}
	}
	o, at := h.tables[s.tableShape()].truncations.since(s)
	return replacedBy("its table was truncated", o, at)
}

// judgeTable looks at the changes that cannot be matched with the letter by their keys.
func (h *history) judgeTable(s *Step) objection {
	if !s.change.mayBeChange() {
		return objection{}
	}
	table := h.tables[s.tableShape()]
	suspects := []trace{table.unmatched}
	if s.change.op != "r" { // the rows of one snapshot are different ones
		suspects = append(suspects, table.snapshots)
	}
	if s.meaning == deletion { // only a row that is gone can be inserted again
		suspects = append(suspects, table.inserts)
	}
	for _, suspect := range suspects {
		if o, at := suspect.since(s); o != notLater {
			return undecided("the record at %s may change its row, and they have no keys that can be compared", at)
		}
	}
	return objection{}
}

// judgeOriginal says whether the letter's partition has all records that followed it.
func (t *target) judgeOriginal(s *Step) objection {
	h := t.history
	read := h.partitions[s.ToPartition]
	own := h.keys[s.key.text][string(s.record.Key)]
	switch {
	case h.originalOf(s) != nil, own != nil && s.isRepeatedBy(own.records[s.ToPartition]):
		return objection{}
	case s.age.offset < read.start-1:
		return undecided("the records that followed it in partition %d of %s have been deleted", s.ToPartition, *t.Topic)
	case s.age.offset < read.start:
		return objection{}
	case s.age.offset >= read.end || !t.isCompacted():
		return undecided("partition %d of %s has no committed record at its offset %d", s.ToPartition, *t.Topic, s.age.offset)
	case s.letter.Value == nil && s.record.Value == nil: // compaction removes a tombstone that is the newest state
		return objection{}
	}
	return superseded("compaction has removed its original, so its key was deleted later")
}

// judgeOtherPartitions says whether the other partitions have all records that followed a change event.
func (t *target) judgeOtherPartitions(s *Step) objection {
	if !s.change.mayBeChange() {
		return objection{}
	}
	var written time.Time
	if found := t.history.originalOf(s); found != nil {
		written = found.written
	}
	for partition := range int32(len(t.Partitions)) {
		read := t.history.partitions[partition]
		reachesBack := !read.oldest.IsZero() && read.oldest.Before(written)
		if partition != s.ToPartition && read.start > 0 && !reachesBack && !t.retains(written) {
			return undecided("partition %d of %s has deleted records that may have followed it", partition, *t.Topic)
		}
	}
	return objection{}
}

// retains reports whether retention cannot have deleted a record that was written since a time.
func (t *target) retains(written time.Time) bool {
	if !strings.Contains(t.config["cleanup.policy"], "delete") {
		return t.isCompacted()
	}
	millis, err := strconv.ParseInt(t.config["retention.ms"], 10, 64)
	return err == nil && t.config["retention.bytes"] == "-1" && (millis < 0 || time.Since(written).Milliseconds() < millis)
}

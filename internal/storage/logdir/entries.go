package logdir

import (
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// Entry is one line of a checkpoint.
type Entry struct {
	Partition kafka.TopicPartition
	Offset    kafka.Offset
}

// Entries is the content of a checkpoint, in order of topic and partition.
type Entries []Entry

// SortedEntries returns the entries of a map.
func SortedEntries(offsets map[kafka.TopicPartition]kafka.Offset) Entries {
	entries := make(Entries, 0, len(offsets))
	for tp, offset := range offsets {
		entries = append(entries, Entry{Partition: tp, Offset: offset})
	}
	sorting.SortFunc(entries, func(a, b Entry) int { return a.Partition.Compare(b.Partition) })
	return entries
}

// Map returns the offsets by partition.
func (e Entries) Map() map[kafka.TopicPartition]kafka.Offset {
	offsets := make(map[kafka.TopicPartition]kafka.Offset, len(e))
	for _, entry := range e {
		offsets[entry.Partition] = entry.Offset
	}
	return offsets
}

// Find returns the index at which a partition's entry is, or would be inserted.
func (e Entries) Find(tp kafka.TopicPartition) (i int, found bool) {
	return slices.BinarySearchFunc(e, tp, func(entry Entry, tp kafka.TopicPartition) int { return entry.Partition.Compare(tp) })
}

// Offset returns a partition's offset, or kafka.NoOffset if it has no entry.
func (e Entries) Offset(tp kafka.TopicPartition) kafka.Offset {
	if i, found := e.Find(tp); found {
		return e[i].Offset
	}
	return kafka.NoOffset
}

// With returns e after updates, of which those with kafka.NoOffset remove an entry. It changes
// neither list, and returns e itself if the updates change nothing.
func (e Entries) With(updates Entries) (next Entries, changed bool) {
	size := len(e)
	for _, u := range updates {
		i, found := e.Find(u.Partition)
		switch keep := u.Offset != kafka.NoOffset; {
		case keep && !found:
			size = size + 1
			changed = true
		case found && !keep:
			size = size - 1
			changed = true
		case found && e[i].Offset != u.Offset:
			changed = true
		}
	}
	if !changed {
		return e, false
	}
	next = make(Entries, 0, max(size, 0))
	for _, u := range updates {
		i, found := e.Find(u.Partition)
		next = append(next, e[:i]...)
		e = e[i:]
		if found {
			e = e[1:]
		}
		// The last of several updates of a partition counts.
		if n := len(next); n > 0 && next[n-1].Partition == u.Partition {
			next = next[:n-1]
		}
		if u.Offset != kafka.NoOffset {
			next = append(next, u)
		}
	}
	return append(next, e...), true
}

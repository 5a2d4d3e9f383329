package consume

import (
	"bytes"
	"slices"
	"strings"

	"barnabas/client"
)

// place is where a record is in the topic.
type place struct {
	partition int32
	offset    int64
}

// entry is a record that --last may print.
type entry struct {
	place
	// rank is the oldest timestamp of the record and the later matches of its partition. Timestamps need not grow
	// within a partition, and ranks do, so the newest by rank are the last ones of each partition.
	rank int64
	size int64
	// record is nil if it did not fit into lastMemory, and must be read again.
	record *client.Record
}

// keeper makes entries, and keeps their records within lastMemory (invariant 5).
type keeper struct{ used int64 }

// add returns the entry of a record, whose rank is its own timestamp so far.
func (k *keeper) add(r *client.Record) entry {
	e := entry{partition: r.Partition, offset: r.Offset, rank: r.Timestamp.UnixMilli(), size: memoryOf(r)}
	if k.used+e.size <= lastMemory {
		k.used += e.size
		e.record = detach(r)
	}
	return e
}

// trim returns the last count entries, and releases the records of the others.
func (k *keeper) trim(entries []entry, count int) []entry {
	dropped := entries[:max(0, len(entries)-count)]
	for _, e := range dropped {
		if e.record != nil {
			k.used -= e.size
		}
	}
	clear(dropped)
	return entries[len(dropped):]
}

// visitEntries visits the records of the entries in order, until visit returns false. Unless all were kept, it
// reads them again, in portions that fit into lastMemory. A record that was deleted meanwhile is left out.
func visitEntries(s *scanner, entries []entry, visit func(*client.Record) (more bool)) error {
	allKept := !slices.ContainsFunc(entries, func(e entry) bool { return e.record == nil })
	if !allKept {
		for i := range entries {
			entries[i].record = nil
		}
	}
	for len(entries) > 0 {
		portion := firstPortion(entries)
		if !allKept {
			if err := readAgain(s, portion); err != nil {
				return err
			}
		}
		for _, e := range portion {
			if e.record != nil && !visit(e.record) {
				return nil
			}
		}
		clear(portion)
		entries = entries[len(portion):]
	}
	return nil
}

// firstPortion returns the first entries whose records fit into lastMemory, and at least one.
func firstPortion(entries []entry) []entry {
	var size int64
	for i, e := range entries {
		size += e.size
		if size > lastMemory && i > 0 {
			return entries[:i]
		}
	}
	return entries
}

// readAgain sets the records of entries, which are in the order of their offsets within each partition.
func readAgain(s *scanner, entries []entry) error {
	wanted := make(map[place]*entry, len(entries))
	offsets := spans{}
	for i, e := range entries {
		wanted[e.place] = &entries[i]
		p := client.TopicPartition{Topic: s.topic, Partition: e.partition}
		sp, known := offsets[p]
		if !known {
			sp.from = e.offset
		}
		sp.to = e.offset + 1
		offsets[p] = sp
	}
	visit := func(r *client.Record) (more bool) {
		if e := wanted[place{partition: r.Partition, offset: r.Offset}]; e != nil {
			e.record = detach(r)
		}
		return true
	}
	return s.read(scan{spans: offsets, visit: visit})
}

// detach copies a record, which would otherwise keep its whole fetch in memory.
func detach(r *client.Record) *client.Record {
	own := &client.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: bytes.Clone(r.Key), Value: bytes.Clone(r.Value)}
	for _, h := range r.Headers {
		own.Headers = append(own.Headers, client.Header{Key: strings.Clone(h.Key), Value: bytes.Clone(h.Value)})
	}
	return own
}

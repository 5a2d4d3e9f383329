package clickhouse

import (
	"cmp"
	"hash/fnv"
	"slices"

	"barnabas/client"
	"barnabas/connect"
)

// lane holds records that may share an insert. Only with exactlyOnce are they all of its partition.
type lane struct {
	partition client.TopicPartition
	topicID   string
	// inherited is the predecessor's plan, until its window is opened.
	inherited *plan
	// waiting holds the records after the window.
	waiting []connect.Record

	// window backs groups, and ends before the offset end.
	window []connect.Record
	end    int64
	// groups holds what is left of the window, in the order of their ids. None is empty.
	groups []group
	// doubt is the insert whose outcome is not known, or nil. Between deliveries it covers exactly the first group.
	doubt *insertRange
}

// group is the records of a window that have the same topic and format, in their order.
type group struct {
	id      uint64
	records []connect.Record
}

// groupID is part of the plan's format.
func groupID(topic string, f format) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(append([]byte{byte(f)}, topic...))
	return h.Sum64()
}

// firstFrom returns the index of the first record at or after an offset.
func firstFrom(records []connect.Record, offset int64) int {
	i, _ := slices.BinarySearchFunc(records, offset, func(r connect.Record, offset int64) int { return cmp.Compare(r.Origin.Offset, offset) })
	return i
}

// openWindow turns waiting records into groups, and returns false if it cannot. The partition has been read up to read.
func (l *lane) openWindow(read int64, formatOf func(connect.Value) format) bool {
	if p := l.inherited; p != nil {
		if read < p.end {
			return false
		}
		n := firstFrom(l.waiting, p.end)
		l.window = l.waiting[:n]
		l.waiting = slices.Clone(l.waiting[n:])
		l.end = p.end
		l.groups = divide(l.window, formatOf)
		l.inherited = nil
		l.resume(p.insertRange)
		return true
	}
	if len(l.waiting) == 0 {
		return false
	}
	l.window = l.waiting
	l.waiting = nil
	l.end = l.window[len(l.window)-1].Origin.Offset + 1
	l.groups = divide(l.window, formatOf)
	return true
}

// divide returns the groups of a window. A single one shares its memory.
func divide(window []connect.Record, formatOf func(connect.Value) format) (groups []group) {
	index := map[uint64]int{}
	for len(window) > 0 {
		topic := window[0].Topic
		f := formatOf(window[0].Value)
		n := 1
		for n < len(window) && window[n].Topic == topic && formatOf(window[n].Value) == f {
			n++
		}
		id := groupID(topic, f)
		if at, found := index[id]; found {
			groups[at].records = append(groups[at].records, window[:n]...)
		} else {
			index[id] = len(groups)
			groups = append(groups, group{id: id, records: window[:n:n]})
		}
		window = window[n:]
	}
	slices.SortFunc(groups, func(a, b group) int { return cmp.Compare(a.id, b.id) })
	return groups
}

// resume removes the records that precede an insert, and makes its records a group of their own (invariant 3).
func (l *lane) resume(r insertRange) {
	l.groups = slices.DeleteFunc(l.groups, func(g group) bool { return g.id < r.group })
	l.doubt = nil
	if len(l.groups) == 0 || l.groups[0].id != r.group {
		return
	}
	records := l.groups[0].records
	repeated := records[firstFrom(records, r.first):firstFrom(records, r.stop)]
	l.setFirstGroup(records[firstFrom(records, r.stop):])
	if len(repeated) > 0 {
		l.groups = slices.Insert(l.groups, 0, group{id: r.group, records: repeated})
		l.doubt = &r
	}
}

// setFirstGroup replaces the records of the first group, and removes it if there are none.
func (l *lane) setFirstGroup(records []connect.Record) {
	l.groups[0].records = records
	if len(records) == 0 {
		l.groups = l.groups[1:]
		l.doubt = nil
	}
}

// position returns the offset and the plan from which a successor would continue the open window.
func (l *lane) position() client.OffsetAndMetadata {
	next := l.groups[0].records[0].Origin.Offset
	p := plan{end: l.end, group: l.groups[0].id, first: next, stop: next}
	if l.doubt != nil {
		p.insertRange = *l.doubt
	}
	offset := p.first
	for _, g := range l.groups[1:] {
		offset = min(offset, g.records[0].Origin.Offset)
	}
	return p.encode(offset, l.topicID)
}

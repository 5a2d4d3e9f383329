package messages

import (
	"cmp"
	"maps"
	"slices"
)

// selection holds the matches that a search returns: at most limit, the first in its direction.
//
// Timestamps order the partitions against each other, but need not grow within one. A partition
// therefore gives up only its last match in the order of offsets, which keeps what it holds
// contiguous, so that one offset per partition says where to continue.
type selection struct {
	limit    int
	backward bool
	// held has each partition's matches in the direction of the search.
	held  map[int32][]*match
	count int
	// dropped has, for each partition that has given up a match, the place of the first.
	dropped map[int32]place
	changed bool
}

// match is a record that has passed the filter.
type match struct {
	*message
	// before counts the records of its partition that precede it in the direction of the search.
	before tally
}

// place is a match without its text.
type place struct {
	offset int64
	before tally
}

func newSelection(limit int, backward bool) *selection {
	return &selection{limit: limit, backward: backward, held: map[int32][]*match{}, dropped: map[int32]place{}, changed: true}
}

// order compares two offsets or timestamps in the direction of the search.
func (s *selection) order(a, b int64) int {
	if s.backward {
		a, b = b, a
	}
	return cmp.Compare(a, b)
}

func (s *selection) compare(a, b *match) int {
	return cmp.Or(s.order(a.TimestampMs, b.TimestampMs), cmp.Compare(a.Partition, b.Partition))
}

// add takes a partition's next match in the direction of the search.
func (s *selection) add(m *match) {
	if _, closed := s.dropped[m.Partition]; closed {
		return
	}
	s.held[m.Partition] = append(s.held[m.Partition], m)
	s.changed = true
	s.count++
	if s.count <= s.limit {
		return
	}
	last := s.last()
	list := s.held[last.Partition]
	s.count = s.count - 1
	s.dropped[last.Partition] = place{offset: last.Offset, before: last.before}
	s.held[last.Partition] = slices.Delete(list, len(list)-1, len(list))
	if len(list) == 1 {
		delete(s.held, last.Partition)
	}
}

// last returns the match that would be given up next.
func (s *selection) last() (last *match) {
	for _, list := range s.held {
		if m := list[len(list)-1]; last == nil || s.compare(m, last) > 0 {
			last = m
		}
	}
	return last
}

// wants reports whether a partition that has been read up to a timestamp may still contribute.
func (s *selection) wants(partition int32, reachedMs int64) bool {
	_, closed := s.dropped[partition]
	return !closed && (s.count < s.limit || s.order(reachedMs, s.last().TimestampMs) < 0)
}

// merged returns the matches by timestamp, and those of each partition by offset.
func (s *selection) merged() []*message {
	lists := slices.Collect(maps.Values(s.held))
	result := make([]*message, 0, s.count)
	for len(lists) > 0 {
		first := 0
		for i := range lists {
			if s.compare(lists[i][0], lists[first][0]) < 0 {
				first = i
			}
		}
		result = append(result, lists[first][0].message)
		lists[first] = lists[first][1:]
		if len(lists[first]) == 0 {
			lists = slices.Delete(lists, first, first+1)
		}
	}
	return result
}

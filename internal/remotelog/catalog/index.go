package catalog

import (
	"iter"
	"slices"
	"sort"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// index has the finished segments of all histories of a partition, ordered by compareEntries.
// Adding at the end and removing at the front take constant time. Other changes cost as much as
// the entries after them.
type index []*entry

func (x *index) insert(e *entry) {
	at := len(*x)
	if at > 0 && compareEntries((*x)[at-1], e) > 0 {
		at, _ = slices.BinarySearchFunc(*x, e, compareEntries)
	}
	*x = slices.Insert(*x, at, e)
	x.relink(at)
}

func (x *index) remove(e *entry) {
	if (*x)[0] == e {
		(*x)[0] = nil
		*x = (*x)[1:]
		return
	}
	at, _ := slices.BinarySearchFunc(*x, e, compareEntries)
	*x = slices.Delete(*x, at, at+1)
	x.relink(at)
}

// relink derives reach, bytesBefore and chain from a position on.
func (x index) relink(from int) {
	for i := from; i < len(x); i++ {
		e := x[i]
		if i == 0 {
			e.reach = e.end
			continue
		}
		previous := x[i-1]
		e.reach = max(previous.reach, e.end)
		e.bytesBefore = previous.bytesBefore + int64(previous.size)
		e.chain = previous.chain
		if !e.continues(previous) {
			e.chain++
		}
	}
}

// reaching returns a position before which every entry ends at or before offset.
func (x index) reaching(offset kafka.Offset) int {
	return sort.Search(len(x), func(i int) bool { return x[i].reach > offset })
}

// startingAfter returns the position of the first entry that starts after offset.
func (x index) startingAfter(offset kafka.Offset) int {
	return sort.Search(len(x), func(i int) bool { return x[i].start > offset })
}

// holders yields the entries whose range includes offset.
func (x index) holders(offset kafka.Offset) iter.Seq[*entry] {
	return func(yield func(*entry) bool) {
		for i := x.reaching(offset); i < len(x) && x[i].start <= offset; i++ {
			if x[i].end > offset && !yield(x[i]) {
				return
			}
		}
	}
}

// chainEnd returns the position after the chain of entry i.
func (x index) chainEnd(i int) int {
	return i + sort.Search(len(x)-i, func(n int) bool { return x[i+n].chain > x[i].chain })
}

// chainStart returns the first position of the chain of entry i.
func (x index) chainStart(i int) int {
	return sort.Search(i, func(n int) bool { return x[n].chain == x[i].chain })
}

// wholeEnd returns the first position from i on, within one chain that ends at end, whose entry is
// not whole for h. In a chain the whole entries come first.
func (x index) wholeEnd(h remotelog.History, i, end int) int {
	return i + sort.Search(end-i, func(n int) bool { return !x[i+n].isWhole(h) })
}

// amount sums the entries from one position up to another.
func (x index) amount(from, to int) Amount {
	if from >= to {
		return Amount{}
	}
	last := x[to-1]
	return Amount{Segments: to - from, Bytes: last.bytesBefore + int64(last.size) - x[from].bytesBefore}
}

// wholeRunEnd returns the end of the gapless run of whole segments from an offset on. It is that
// offset if no whole segment holds it.
func (x index) wholeRunEnd(h remotelog.History, from kafka.Offset) kafka.Offset {
	end := from
	for i := x.reaching(from); i < len(x) && x[i].start <= end; {
		whole := x.wholeEnd(h, i, x.chainEnd(i))
		if whole > i {
			end = max(end, x[whole-1].end)
		}
		i = x.chainEnd(i)
	}
	return end
}

// best returns the segment that holds an offset for h, or nil. It prefers a whole segment, and
// then the one that reaches furthest.
func (x index) best(h remotelog.History, offset kafka.Offset) *entry {
	var whole, partial *entry
	partialEnd := offset
	for e := range x.holders(offset) {
		shared := e.sharedEnd(h)
		switch {
		case shared == e.end:
			if whole == nil || e.end > whole.end {
				whole = e
			}
		case shared > partialEnd:
			partial = e
			partialEnd = shared
		}
	}
	if whole != nil {
		return whole
	}
	return partial
}

// highestWhole returns the whole segment with the highest end that starts before an offset, or nil.
func (x index) highestWhole(h remotelog.History, before kafka.Offset) *entry {
	var highest *entry
	for end := x.startingAfter(before - 1); end > 0; {
		if highest != nil && x[end-1].reach <= highest.end {
			break
		}
		start := x.chainStart(end - 1)
		whole := x.wholeEnd(h, start, end)
		if whole > start && (highest == nil || x[whole-1].end > highest.end) {
			highest = x[whole-1]
		}
		end = start
	}
	return highest
}

// firstWholeAfter returns the first whole segment that reaches a newer leader epoch, or nil.
func (x index) firstWholeAfter(h remotelog.History, epoch kafka.LeaderEpoch) *entry {
	for i := 0; i < len(x); i = x.chainEnd(i) {
		if x[i].lastEpoch > epoch && x[i].isWhole(h) {
			return x[i]
		}
	}
	return nil
}

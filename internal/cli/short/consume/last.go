package consume

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"barnabas/client"
	"barnabas/internal/base/sorting"
)

// windowGrowth is how much longer each window is than the one after it.
const windowGrowth = 4

// backlog is what has not been read of a partition.
type backlog struct {
	span
	rank int64 // of the earliest match that has been read
}

// lastSearch is the state of findLast.
type lastSearch struct {
	scanner  *scanner
	count    int
	matches  func(*client.Record) bool
	backlogs map[client.TopicPartition]*backlog
	newest   []entry // at most count, oldest first
	kept     keeper
}

// findLast returns the newest count records of the spans that match, oldest first. Kafka reads only forwards,
// and offsets say nothing of how many records they have, so it reads growing windows, each before the last.
func findLast(s *scanner, all spans, count int, matches func(*client.Record) bool) ([]entry, error) {
	l := &lastSearch{scanner: s, count: count, matches: matches, backlogs: map[client.TopicPartition]*backlog{}}
	for p, sp := range all {
		l.backlogs[p] = &backlog{span: sp, rank: math.MaxInt64}
	}
	for length := int64(count/len(all) + 2); count > 0; length = min(length, math.MaxInt64/windowGrowth) * windowGrowth {
		open := slices.DeleteFunc(slices.Collect(maps.Keys(l.backlogs)), l.isExhausted)
		if len(open) == 0 {
			break
		}
		// A window yields up to count entries, so long windows are read in a few partitions at a time.
		for partitions := range slices.Chunk(open, maxCandidates/int(min(length, int64(count)))) {
			if err := l.readWindows(partitions, length); err != nil {
				return nil, err
			}
		}
	}
	return l.newest, nil
}

// isExhausted reports whether the backlog of a partition cannot have one of the newest records.
func (l *lastSearch) isExhausted(p client.TopicPartition) bool {
	b := l.backlogs[p]
	return b.from >= b.to || (len(l.newest) == l.count && b.rank <= l.newest[0].rank)
}

// readWindows reads the last length offsets of the partitions' backlogs, and merges their matches into newest.
func (l *lastSearch) readWindows(partitions []client.TopicPartition, length int64) error {
	windows := spans{}
	for _, p := range partitions {
		b := l.backlogs[p]
		windows[p] = span{from: max(b.from, b.to-length), to: b.to}
	}
	found := map[int32][]entry{}
	visit := func(r *client.Record) (more bool) {
		if l.matches(r) {
			found[r.Partition] = append(l.kept.trim(found[r.Partition], l.count-1), l.kept.add(r))
		}
		return true
	}
	if err := l.scanner.read(scan{spans: windows, visit: visit}); err != nil {
		return err
	}
	for p, window := range windows {
		b := l.backlogs[p]
		b.to = window.from
		for _, e := range slices.Backward(found[p.Partition]) {
			b.rank = min(b.rank, e.rank)
			e.rank = b.rank
			l.newest = append(l.newest, e)
		}
	}
	sorting.SortFunc(l.newest, func(a, b entry) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.partition, b.partition), cmp.Compare(a.offset, b.offset))
	})
	l.newest = l.kept.trim(l.newest, l.count)
	return nil
}

package catalog

import (
	"cmp"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// Find implements remotelog.Catalog.
func (c *Catalog) Find(h remotelog.History, offset kafka.Offset) (remotelog.Segment, error) {
	p := c.partition(h.Partition)
	e := p.finished.best(h, offset)
	if e == nil {
		return remotelog.Segment{}, remotelog.ErrNoSegment
	}
	return e.segment(p.id), nil
}

// Segments implements remotelog.Catalog.
func (c *Catalog) Segments(h remotelog.History, from kafka.Offset) ([]remotelog.Segment, error) {
	p := c.partition(h.Partition)
	var shared []*entry
	for _, e := range p.finished[p.finished.reaching(from):] {
		if e.sharedEnd(h) > max(from, e.start) {
			shared = append(shared, e)
		}
	}
	return p.segments(shared), nil
}

// Covered implements remotelog.Catalog. Local segments are deleted on its word, so it fails with
// ErrDoubted (invariant 2). A partial segment bridges a gap between whole ones but ends no run.
func (c *Catalog) Covered(h remotelog.History, from kafka.Offset) (kafka.Offset, error) {
	if err := c.Doubt(h.Partition); err != nil {
		return from, err
	}
	finished := c.partition(h.Partition).finished
	end := finished.wholeRunEnd(h, from)
	for partial := finished.best(h, end); partial != nil; partial = finished.best(h, end) {
		end = finished.wholeRunEnd(h, partial.sharedEnd(h))
	}
	if last := finished.highestWhole(h, end); last != nil {
		return max(from, last.end), nil
	}
	return from, nil
}

// Highest implements remotelog.Catalog.
func (c *Catalog) Highest(h remotelog.History) (kafka.Offset, kafka.LeaderEpoch, error) {
	p := c.partition(h.Partition)
	e := p.finished.highestWhole(h, h.LogEnd)
	if e == nil && p.deletedEnd > 0 && p.deletedEnd <= h.LogStart {
		return p.deletedEnd - 1, kafka.NoLeaderEpoch, nil
	}
	if e == nil {
		return kafka.NoOffset, kafka.NoLeaderEpoch, nil
	}
	return e.end - 1, e.epochAt(e.end - 1), nil
}

// Holding returns a finished segment that has an offset in a leader epoch, for a replica that has no
// history yet. Such a segment can continue into another history than the leader's. So Holding prefers
// one that ends at the offset, then one that reaches a newer epoch, then the one that ends first.
func (c *Catalog) Holding(id kafka.TopicIDPartition, epoch kafka.LeaderEpoch, offset kafka.Offset) (remotelog.Segment, error) {
	p := c.partition(id)
	var best *entry
	for e := range p.finished.holders(offset) {
		if e.epochAt(offset) != epoch {
			continue
		}
		if e.end == offset+1 {
			return e.segment(p.id), nil
		}
		if best == nil || cmp.Or(cmp.Compare(e.lastEpoch, best.lastEpoch), cmp.Compare(best.end, e.end)) > 0 {
			best = e
		}
	}
	if best == nil {
		return remotelog.Segment{}, remotelog.ErrNoSegment
	}
	return best.segment(p.id), nil
}

// Newest returns the last finished segment of the highest leader epoch. It fails with ErrDoubted
// if a record that could not be read may describe a later one.
func (c *Catalog) Newest(id kafka.TopicIDPartition) (remotelog.Segment, error) {
	if err := c.Doubt(id); err != nil {
		return remotelog.Segment{}, err
	}
	p := c.partition(id)
	var newest *entry
	for i := 0; i < len(p.finished); {
		i = p.finished.chainEnd(i)
		e := p.finished[i-1]
		if newest == nil || cmp.Or(cmp.Compare(e.lastEpoch, newest.lastEpoch), cmp.Compare(e.end, newest.end)) > 0 {
			newest = e
		}
	}
	if newest == nil {
		return remotelog.Segment{}, remotelog.ErrNoSegment
	}
	return newest.segment(p.id), nil
}

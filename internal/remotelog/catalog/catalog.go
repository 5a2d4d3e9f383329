package catalog

import (
	"bytes"
	"cmp"
	"errors"
	"maps"

	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

// ErrDoubted is wrapped by every error that comes from a record that could not be understood.
var ErrDoubted = errors.New("a record of " + remotelog.MetadataTopic + " cannot be read, so no segment is deleted")

// Catalog is the state of one partition of the metadata topic.
type Catalog struct {
	partitions map[partitionKey]*partition
	// doubt is the first error of a record whose partition is unknown.
	doubt     error
	abandoned abandonedIDs
}

var _ remotelog.Catalog = (*Catalog)(nil)

type partitionKey struct {
	topic     kafka.UUID
	partition int32
}

func keyOf(p kafka.TopicIDPartition) partitionKey {
	return partitionKey{topic: p.ID, partition: p.Partition}
}

// partition has the remote segments of one topic partition.
type partition struct {
	id kafka.TopicIDPartition
	// byID has every segment whose deletion has not finished. Each is also in either finished or
	// pending, which has the unfinished copies and deletions.
	byID     map[kafka.UUID]*entry
	finished index
	pending  map[kafka.UUID]*entry
	// newestEpoch is the highest leader epoch of any segment so far.
	newestEpoch kafka.LeaderEpoch
	// deletedEnd is the highest end, exclusive, of a finished segment whose deletion has begun.
	deletedEnd kafka.Offset
	deletion   PartitionState
	doubt      error
}

// New returns an empty catalog.
func New() *Catalog {
	return &Catalog{partitions: map[partitionKey]*partition{}}
}

// partition returns the state of p for reading. It is empty if no record names p.
func (c *Catalog) partition(id kafka.TopicIDPartition) *partition {
	if p := c.partitions[keyOf(id)]; p != nil {
		return p
	}
	return newPartition(id)
}

func newPartition(id kafka.TopicIDPartition) *partition {
	return &partition{id: id, newestEpoch: kafka.NoLeaderEpoch, deletion: PartitionLive}
}

// Doubt returns the error of the first record that may concern p and could not be understood.
func (c *Catalog) Doubt(p kafka.TopicIDPartition) error {
	return cmp.Or(c.doubt, c.partition(p).doubt)
}

// Partitions returns every partition that a record has named, ordered by topic id and number.
func (c *Catalog) Partitions() []kafka.TopicIDPartition {
	ids := make([]kafka.TopicIDPartition, 0, len(c.partitions))
	for _, p := range c.partitions {
		ids = append(ids, p.id)
	}
	sorting.SortFunc(ids, func(a, b kafka.TopicIDPartition) int {
		return cmp.Or(bytes.Compare(a.ID[:], b.ID[:]), cmp.Compare(a.Partition, b.Partition))
	})
	return ids
}

// Deletion returns how far the deletion of a partition has been recorded.
func (c *Catalog) Deletion(p kafka.TopicIDPartition) PartitionState {
	return c.partition(p).deletion
}

// Get returns a segment in any state but DeleteFinished.
func (c *Catalog) Get(id kafka.TopicIDPartition, segment kafka.UUID) (remotelog.Segment, bool) {
	p := c.partition(id)
	e := p.byID[segment]
	if e == nil {
		return remotelog.Segment{}, false
	}
	return e.segment(p.id), true
}

// AbandonedAt returns when the deletion of an upload that never finished was begun. It reports
// false for any other segment, and once that deletion has finished.
func (c *Catalog) AbandonedAt(id kafka.TopicIDPartition, segment kafka.UUID) (kafka.TimestampMs, bool) {
	e := c.partition(id).byID[segment]
	if e == nil || !e.abandoned {
		return 0, false
	}
	return e.eventTime, true
}

// All returns the segments of every history and in any state but DeleteFinished, ordered by offset.
func (c *Catalog) All(id kafka.TopicIDPartition) []remotelog.Segment {
	p := c.partition(id)
	return p.segments(sorting.SortedFunc(maps.Values(p.byID), compareEntries))
}

// Amount is a number of segments and their size.
type Amount struct {
	Segments int
	Bytes    int64
}

func (a *Amount) add(size int64) {
	a.Segments++
	a.Bytes += size
}

// Size returns the finished segments of all histories of a partition.
func (c *Catalog) Size(p kafka.TopicIDPartition) Amount {
	finished := c.partition(p).finished
	return finished.amount(0, len(finished))
}

func (p *partition) segments(entries []*entry) []remotelog.Segment {
	if len(entries) == 0 {
		return nil
	}
	segments := make([]remotelog.Segment, len(entries))
	for i, e := range entries {
		segments[i] = e.segment(p.id)
	}
	return segments
}

func (p *partition) sortedPending() []*entry {
	return sorting.SortedFunc(maps.Values(p.pending), compareEntries)
}

package task

import (
	"errors"
	"sync"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/remoterec"
)

// Catalogs has the shards that a broker follows. It implements remotelog.Catalog, and any goroutine
// may call its methods. The zero value knows no metadata topic.
type Catalogs struct {
	mu       sync.RWMutex
	topicID  kafka.UUID                            // guarded by mu
	shards   []*Shard                              // guarded by mu; nil where a partition is not followed
	replicas map[kafka.TopicIDPartition]*Partition // guarded by mu
	held     error                                 // guarded by mu
}

// ErrTopicChanged means that records in the metadata topic would not be found again.
var ErrTopicChanged = errors.New(remotelog.MetadataTopic + " has changed")

var _ remotelog.Catalog = (*Catalogs)(nil)

// SetTopic names the metadata topic and its number of partitions, and drops all shards.
func (c *Catalogs) SetTopic(id kafka.UUID, partitions int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.topicID = id
	c.shards = make([]*Shard, partitions)
}

// Hold stops uploads and all deletions with a reason (invariant 8). Reads continue. Nil ends it.
func (c *Catalogs) Hold(reason error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = reason
}

// checkCurrent fails while work is held, and for a shard from before the last SetTopic.
func (c *Catalogs) checkCurrent(s *Shard) error {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if s.topicID != c.topicID || s.partitions != len(c.shards) {
		return errStaleShard
	}
	return c.held
}

var errStaleShard = errors.New(remotelog.MetadataTopic + " was replaced during the round")

// Number returns the partition of the metadata topic that has the records of p. It reports false
// while there is no such topic.
func (c *Catalogs) Number(p kafka.TopicIDPartition) (int32, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if len(c.shards) == 0 {
		return 0, false
	}
	return remoterec.Partition(p, int32(len(c.shards))), true
}

// Follow installs an empty shard for a partition of the metadata topic. The caller feeds it.
func (c *Catalogs) Follow(number int32, o ShardOptions) *Shard {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[number] = newShard(c.topicID, number, o)
	c.shards[number].partitions = len(c.shards)
	return c.shards[number]
}

// Unfollow drops a shard.
func (c *Catalogs) Unfollow(number int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shards[number] = nil
}

// shard returns the shard of p, or nil.
func (c *Catalogs) shard(p kafka.TopicIDPartition) *Shard {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if len(c.shards) == 0 {
		return nil
	}
	return c.shards[remoterec.Partition(p, int32(len(c.shards)))]
}

// Find implements remotelog.Catalog.
func (c *Catalogs) Find(h remotelog.History, offset kafka.Offset) (remotelog.Segment, error) {
	shard := c.shard(h.Partition)
	if !shard.Ready() {
		return remotelog.Segment{}, remotelog.ErrNotReady
	}
	shard.mu.RLock()
	defer shard.mu.RUnlock()
	return shard.catalog.Find(h, offset)
}

// Segments implements remotelog.Catalog.
func (c *Catalogs) Segments(h remotelog.History, from kafka.Offset) ([]remotelog.Segment, error) {
	shard := c.shard(h.Partition)
	if !shard.Ready() {
		return nil, remotelog.ErrNotReady
	}
	shard.mu.RLock()
	defer shard.mu.RUnlock()
	return shard.catalog.Segments(h, from)
}

// Highest implements remotelog.Catalog.
func (c *Catalogs) Highest(h remotelog.History) (kafka.Offset, kafka.LeaderEpoch, error) {
	shard := c.shard(h.Partition)
	if !shard.Ready() {
		return kafka.NoOffset, kafka.NoLeaderEpoch, remotelog.ErrNotReady
	}
	shard.mu.RLock()
	defer shard.mu.RUnlock()
	return shard.catalog.Highest(h)
}

// Covered implements remotelog.Catalog. Local segments are deleted on its word, so the run ends
// before a segment with local offsets that this broker has not seen in its store (invariant 4),
// and it fails if records are lost (invariant 5).
func (c *Catalogs) Covered(h remotelog.History, from kafka.Offset) (kafka.Offset, error) {
	shard := c.shard(h.Partition)
	if !shard.Ready() {
		return from, remotelog.ErrNotReady
	}
	if err := c.checkCurrent(shard); err != nil {
		return from, err
	}
	end, segments, err := shard.covered(h, from)
	if err != nil {
		return from, err
	}
	c.mu.RLock()
	p := c.replicas[h.Partition]
	c.mu.RUnlock()
	for _, s := range segments {
		if s.Start < end && (p == nil || !p.isVerified(s)) {
			return max(from, s.Start), nil
		}
	}
	return end, nil
}

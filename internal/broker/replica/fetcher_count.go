package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/broker/replica/fetcher"
	"barnabas/internal/config"
)

const (
	// syncedFetchers is the number of fetchers for each leader's partitions with flush.messages=1, unless the
	// operator has set num.replica.fetchers or the disk is fast.
	//
	// A follower acknowledges records with its next fetch, so it cannot send that before it has synced them. Nor
	// can it fetch other partitions on the same connection meanwhile, because the acknowledgement would then wait
	// for that long poll. With one fetcher, most writes on a slow disk would wait for a sync of another partition
	// before their own.
	syncedFetchers = 8

	// A disk is fast if at least half of syncSample consecutive syncs take less than fastSync. Few fast syncs
	// prove nothing, because a sync also returns at once on a slow disk if the one before it wrote its records.
	fastSync   = time.Millisecond
	syncSample = 100
)

// fetcherCount decides how many fetchers a follower uses for each leader.
//
// On a fast disk, waiting for another partition's sync costs little, and one fetcher reaches a higher rate
// than several, because each of its syncs covers more batches. So a node begins with syncedFetchers, and changes
// to one when it has seen that its disk is fast. It does not change back before a restart: load makes the syncs
// of any disk slow, and that is when one fetcher gains most.
type fetcherCount struct {
	fastDisk atomic.Bool

	mu          sync.Mutex
	syncs, fast int // of the current sample; guarded by mu
}

// noteSync takes the duration of a sync of a partition with flush.messages=1. It returns true once, for the
// sync that shows the disk to be fast.
func (f *fetcherCount) noteSync(took time.Duration) bool {
	if f.fastDisk.Load() {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.syncs++
	if took < fastSync {
		f.fast++
	}
	if f.syncs < syncSample {
		return false
	}
	mostAreFast := 2*f.fast >= f.syncs
	f.syncs = 0
	f.fast = 0
	return mostAreFast && !f.fastDisk.Swap(true)
}

// shards returns the numbers of fetchers. Where the operator has set num.replica.fetchers, it applies to all partitions.
func (f *fetcherCount) shards(c *config.Broker) fetcher.Shards {
	shards := fetcher.Shards{Unsynced: c.Replication.Fetchers, Synced: syncedFetchers}
	if c.IsSet("num.replica.fetchers") || f.fastDisk.Load() {
		shards.Synced = c.Replication.Fetchers
	}
	return shards
}

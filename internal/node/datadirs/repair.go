package datadirs

import (
	"path/filepath"
	"sync"

	"barnabas/internal/broker/replica"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/node/metrics"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

// Kinds of repaired files, besides those of the metadata log.
const (
	kindMetaProperties metalog.Kind = "meta_properties"
	kindCheckpoint     metalog.Kind = "checkpoint"
)

// repairCounts counts repaired files by kind.
type repairCounts struct {
	mu     sync.Mutex
	byKind map[metalog.Kind]int
}

func (c *repairCounts) add(kind metalog.Kind) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byKind == nil {
		c.byKind = map[metalog.Kind]int{}
	}
	c.byKind[kind]++
}

// CountRepair counts a repair of a file of the metadata log.
func (d *Set) CountRepair(kind metalog.Kind) { d.repairs.add(kind) }

// CollectMetrics reports the repairs.
func (d *Set) CollectMetrics(s *metrics.Scrape) {
	c := &d.repairs
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, kind := range []metalog.Kind{metalog.KindLog, metalog.KindIndex, metalog.KindSnapshot, metalog.KindQuorumState, kindMetaProperties, kindCheckpoint} {
		s.Set(metrics.MetadataRepairs, float64(c.byKind[kind]), string(kind))
	}
}

func (d *Set) repaired(kind metalog.Kind, dir *Dir, name, how string) {
	d.log.Warn("repaired a damaged file", "kind", string(kind), "file", filepath.Join(dir.path, name), "how", how)
	d.repairs.add(kind)
}

// restoreFiles undoes damage to a directory's own files before anything reads them.
func (d *Set) restoreFiles(dir *Dir, node kafka.BrokerID) error {
	const how = "restored from its seal"
	changed, err := logdir.RevokeCleanShutdown(dir.fs, dir.path)
	if err != nil {
		return err
	}
	if changed != "" {
		d.log.Warn("a file has changed since the last shutdown, which therefore counts as unclean", "file", filepath.Join(dir.path, changed))
	}
	restored, err := logdir.RestoreMeta(dir.fs, dir.path, node)
	if err != nil {
		return err
	}
	if restored {
		d.repaired(kindMetaProperties, dir, logdir.MetaFile, how)
	}
	for _, c := range logdir.Checkpoints() {
		switch status, err := logdir.RestoreCheckpoint(dir.fs, dir.path, c); {
		case err != nil:
			return err
		case status == logdir.Restored:
			d.repaired(kindCheckpoint, dir, string(c), how)
		case status == logdir.Damaged:
			d.repaired(kindCheckpoint, dir, string(c), "emptied; its offsets are found again from the logs")
		}
	}
	return nil
}

// Scrub rewrites meta.properties, and the checkpoints of the directories that the broker uses,
// from memory where they differ. It calls failed for each directory that it cannot check.
func (d *Set) Scrub(used []*replica.Dir, failed func(path string, err error)) {
	const how = "rewritten from memory"
	offline := map[*Dir]bool{}
	for _, replicas := range used {
		dir := d.Find(replicas.Path())
		offline[dir] = !replicas.Online()
		if offline[dir] {
			continue
		}
		repaired, err := replicas.ScrubCheckpoints()
		for _, c := range repaired {
			d.repaired(kindCheckpoint, dir, string(c), how)
		}
		if err != nil {
			failed(dir.path, err)
		}
	}
	d.metaMu.Lock()
	defer d.metaMu.Unlock()
	for _, dir := range d.all {
		if offline[dir] || dir.failed {
			continue
		}
		rewritten, err := logdir.ScrubMeta(dir.fs, dir.path, dir.meta, d.now())
		if err != nil {
			failed(dir.path, err)
		} else if rewritten {
			d.repaired(kindMetaProperties, dir, logdir.MetaFile, how)
		}
	}
}

package metalog

import (
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// Kind is a kind of file that is repaired.
type Kind string

// The kinds.
const (
	KindLog         Kind = "metadata_log"
	KindIndex       Kind = "metadata_index" // any file that is derived from the batches
	KindSnapshot    Kind = "metadata_snapshot"
	KindQuorumState Kind = "quorum_state"
)

func (o *Options) repaired(kind Kind, path, how string) {
	o.Logger.Warn("repaired a damaged file", "kind", string(kind), "file", path, "how", how)
	if o.Repaired != nil {
		o.Repaired(kind)
	}
}

// repair acts on the findings of a scrub. The metadata in memory is the healthy copy of the log and
// the snapshots: a new snapshot of it makes the damaged files needless, and purge removes them.
// No record that was acknowledged leaves the disk before that snapshot is durable.
func (l *Log) repair(p *scrubPass) error {
	if err := l.repairSmallFiles(p); err != nil {
		l.opts.Loop.LogLimited(slog.LevelError, "a file of the metadata log cannot be checked or repaired", "", "error", err)
	}
	roll := false
	for _, path := range sorting.Keys(p.found) {
		d := p.found[path]
		if _, known := l.damaged[path]; !known {
			l.opts.Logger.Error("a file of the metadata log is damaged; it is replaced with a snapshot of the metadata in memory", "file", path, "reason", d.reason)
		}
		roll = roll || (d.snapshot == nil && d.segment == l.segments.SealedEnd())
	}
	l.mu.Lock()
	l.damaged = p.found
	l.mu.Unlock()
	if len(p.found) == 0 {
		return nil
	}
	if roll {
		if err := l.Roll(); err != nil && (!vfs.IsFull(err) || !l.segments.Usable()) {
			return fmt.Errorf("rolling a damaged segment: %w", err)
		}
	}
	if err := l.purge(); err != nil || len(l.damaged) == 0 {
		return err
	}
	if l.opts.WantSnapshot != nil && l.opts.Loop.Delivered() != kafka.NoOffset {
		l.opts.WantSnapshot()
	}
	l.wantScrub()
	return nil
}

// purge removes the log below the latest snapshot, and all other snapshots, while files are
// damaged. A node that needs those records gets the snapshot instead.
func (l *Log) purge() error {
	latest, ok := l.LatestSnapshot()
	if _, bad := l.damaged[l.snapshots.path(latest)]; !ok || bad || len(l.damaged) == 0 || l.opts.Loop.Delivered() < latest.EndOffset {
		return nil
	}
	// Older snapshots and the log stay until the new one includes every damaged record.
	for _, d := range l.damaged {
		if d.kind == KindLog && d.offset >= latest.EndOffset {
			return nil
		}
	}
	if err := l.DropBelow(latest.EndOffset); err != nil {
		return err
	}
	first := l.segments.Snapshot().SegmentBase(latest.EndOffset)
	for _, path := range sorting.Keys(l.damaged) {
		if d := l.damaged[path]; d.snapshot != nil || d.segment < first {
			l.resolve(path, fmt.Sprintf("%s; replaced with snapshot %s", d.reason, latest))
		}
	}
	return nil
}

// resolve reports a damaged file as repaired, if it is one.
func (l *Log) resolve(path, how string) {
	l.mu.Lock()
	d, known := l.damaged[path]
	delete(l.damaged, path)
	l.mu.Unlock()
	if known {
		l.opts.repaired(d.kind, path, how)
	}
}

// repairSmallFiles checks the files that only the loop writes, against memory.
func (l *Log) repairSmallFiles(p *scrubPass) error {
	errs := []error{l.voter.repairElection(), l.nameTopic()}
	if len(p.scan.flaws) == 0 {
		errs = append(errs, l.repairEpochFile(&p.scan))
	}
	remove := func(kind Kind, path, how string) {
		err := l.opts.FS.Remove(path)
		errs = append(errs, err)
		if err == nil {
			l.opts.repaired(kind, path, how)
		}
	}
	paths, err := l.damagedProducerSnapshots()
	for _, path := range paths {
		remove(KindIndex, path, "removed; the metadata log has no producers")
	}
	if p.badBootstrap != nil && l.opts.Bootstrapped != nil && l.opts.Bootstrapped() {
		remove(KindSnapshot, filepath.Join(l.opts.Dir, legacyBootstrapName), "removed; its records are committed")
	}
	return errors.Join(append(errs, err)...)
}

func (l *Log) repairEpochFile(scan *logScan) error {
	entries, valid, err := l.readEpochFile()
	if err != nil || (valid && scan.agrees(entries)) {
		return err
	}
	// The file may only be outdated by a truncation.
	if err := l.Checkpoint(); err != nil {
		return err
	}
	entries, valid, err = l.readEpochFile()
	if err != nil || (valid && scan.agrees(entries)) {
		return err
	}
	return l.rebuildEpochFile(scan)
}

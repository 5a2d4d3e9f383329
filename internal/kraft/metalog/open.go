package metalog

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// Names in the folder of the metadata log.
const (
	// TopicName is the topic of the metadata log. Its only partition is 0.
	TopicName = "__cluster_metadata"

	// DirName is the directory of the log in metadata.log.dir.
	DirName = TopicName + "-0"

	metadataIndexBytes     = 10 << 20
	metadataIndexInterval  = 4096
	openSegmentDescriptors = 16
	readChunk              = 1 << 20
)

// Open recovers the metadata log in o.Dir, which it creates if it is not there.
// Nothing is written by others meanwhile: the caller holds the lock of the directory.
func Open(o Options) (*Log, error) {
	l := &Log{opts: o, dir: filepath.Join(o.Dir, DirName), scrubWanted: make(chan struct{}, 1), cleanDue: true}
	l.voter = &VoterState{opts: &l.opts, dir: l.dir}
	if o.KeepReserve {
		l.reserveFile = &reserveFile{fsys: o.FS, path: filepath.Join(l.dir, reserveFileName)}
		l.opts.FS = reserveFS{FS: o.FS, reserve: l.reserveFile}
	}
	if err := l.open(); err != nil {
		if l.segments != nil {
			l.segments.Abandon()
		}
		return nil, fmt.Errorf("metadata log %s: %w", l.dir, err)
	}
	return l, nil
}

func (l *Log) open() error {
	o := l.opts
	if err := MakeDir(o.FS, l.dir); err != nil {
		return err
	}
	// A killed process may have renamed quorum-state or a snapshot without syncing the name.
	if err := o.FS.SyncDir(l.dir); err != nil {
		return err
	}
	snapshots, err := scanSnapshots(o.FS, l.dir)
	if err != nil {
		return err
	}
	l.snapshots = snapshots
	if err := l.voter.readRecovery(); err != nil {
		return err
	}
	stored, err := l.voter.loadElection()
	if err != nil {
		return err
	}
	if err := l.salvage(stored); err != nil {
		return err
	}
	if err := l.openLog(); err != nil {
		return err
	}
	if err := l.matchSnapshots(); err != nil {
		return err
	}
	if err := l.nameTopic(); err != nil {
		return err
	}
	if err := l.learn(); err != nil {
		return err
	}
	l.voter.judgeElection(stored, logView{l}.End(), l.history.membership(), len(l.snapshots.ids))
	return nil
}

// openLog recovers the log. Apache Kafka scans this log at every start, however it
// was closed, and so do we: its recovery point is kept nowhere.
func (l *Log) openLog() error {
	config := commitlog.DefaultConfig()
	config.SegmentBytes = l.opts.SegmentBytes
	config.SegmentMs = l.opts.SegmentAge.Milliseconds()
	config.IndexBytes = metadataIndexBytes
	config.IndexIntervalBytes = metadataIndexInterval
	config.ReserveAhead = reserve
	config.SyncBeforeRoll = true
	closeFailed := func(err error) { l.opts.Logger.Error("closing a segment of the metadata log failed", "error", err) }
	log, report, err := commitlog.Open(commitlog.Options{
		Env:    &commitlog.Env{FS: l.opts.FS, Files: vfs.NewCache(openSegmentDescriptors, closeFailed)},
		Dir:    l.dir,
		Config: config,
		Now:    l.opts.Now().UnixMilli(),
	})
	if err != nil {
		return err
	}
	l.segments = log
	l.tell(report)
	return l.findCuts(report)
}

// tell logs what recovery has found.
func (l *Log) tell(report commitlog.OpenReport) {
	for _, cut := range report.Cuts {
		say := l.opts.Logger.Warn
		if len(cut.Kept) > 0 {
			say = l.opts.Logger.Error
		}
		say("the end of the metadata log was cut off", "offset", cut.Offset, "bytes", cut.Bytes, "reason", cut.Reason, "kept", cut.Kept)
	}
	for _, d := range report.Damages {
		l.opts.Logger.Error("records of the metadata log cannot be read", "segment", d.Segment, "first_lost", d.FirstLost, "last_lost", d.LastLost, "reason", d.Reason)
	}
	if report.BadEpochs != nil {
		l.opts.Logger.Warn("leader-epoch-checkpoint of the metadata log was rebuilt from the batches", "reason", report.BadEpochs)
	}
}

// findCuts notes where bytes were cut off, by this recovery or, as the files that it
// has kept show, by an earlier one.
func (l *Log) findCuts(report commitlog.OpenReport) error {
	for _, cut := range report.Cuts {
		l.cut = append(l.cut, fmt.Sprintf("at offset %d (%s)", cut.Offset, cut.Reason))
	}
	if len(l.cut) > 0 {
		return nil
	}
	entries, err := l.opts.FS.ReadDir(l.dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name, commitlog.CutSuffix) {
			l.cut = append(l.cut, "see "+filepath.Join(l.dir, e.Name))
		}
	}
	return nil
}

// Cuts says where bytes were cut off the end of the log, "" for none. What was cut may
// have been committed: only the rest of the node can tell, by what it finds on its
// disks.
func (l *Log) Cuts() string { return strings.Join(l.cut, ", ") }

// matchSnapshots brings log and snapshots together after a crash: a snapshot from
// elsewhere may be ahead of the log, and old ones may be left below its start.
func (l *Log) matchSnapshots() error {
	latest, ok := l.snapshots.latest()
	if ok && l.aheadOfLog(latest) {
		garbage, err := l.segments.TruncateFullyAndStartAt(latest.EndOffset, l.opts.nowMs())
		if err != nil {
			return err
		}
		if err := l.discard(garbage); err != nil {
			return err
		}
	}
	if err := l.snapshots.clearInstallMarks(); err != nil {
		return err
	}
	return l.snapshots.remove(l.snapshots.dropBelow(l.segments.LogStart()))
}

// aheadOfLog reports whether the log does not continue the snapshot. That is so after a
// crash between storing a fetched snapshot and emptying the log.
func (l *Log) aheadOfLog(id SnapshotID) bool {
	log := l.segments.Snapshot()
	if id.EndOffset <= log.LogStart() {
		return false
	}
	epoch := log.EpochOf(id.EndOffset - 1)
	return id.EndOffset > log.LogEnd() || epoch != kafka.NoLeaderEpoch && epoch != id.Epoch
}

// nameTopic writes the file that names the topic, unless it is there and right.
func (l *Log) nameTopic() error {
	id, found, err := commitlog.ReadPartitionMetadata(l.opts.FS, l.dir)
	if errors.As(err, new(*fs.PathError)) || err == nil && id == kafka.MetadataTopicID {
		return err
	}
	damaged := found || err != nil
	if err = commitlog.WritePartitionMetadata(l.opts.FS, l.dir, kafka.MetadataTopicID); err == nil && damaged {
		l.opts.repaired(KindIndex, filepath.Join(l.dir, "partition.metadata"), "rewritten with the topic id of the metadata log")
	}
	return err
}

// learn collects what the latest snapshot and the log behind it say of
// kraft.version and the voters.
func (l *Log) learn() error {
	l.history = history{static: l.opts.StaticVoters}
	from := l.segments.LogStart()
	if n := len(l.snapshots.ids); n > 0 {
		id := l.snapshots.ids[n-1]
		// The first leader copies the voters of the snapshot 0-0 into the log.
		err := l.snapshots.withSnapshot(id, l.history.learnSnapshot)
		if needless := id == bootstrapID() && l.segments.LogEnd() > 0 && errors.Is(err, ErrBadSnapshot); err != nil && !needless {
			return err
		}
		from = id.EndOffset
	}
	if from > l.segments.LogEnd() {
		return fmt.Errorf("it ends at offset %d, below its latest snapshot's end %d", l.segments.LogEnd(), from)
	}
	end, err := l.Read(from, l.segments.LogEnd(), func(batches []record.Batch) error {
		for _, b := range batches {
			if err := l.history.learnBatch(b); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	if end != l.segments.LogEnd() {
		return fmt.Errorf("offsets %d to %d are missing", end, l.segments.LogEnd()-1)
	}
	return nil
}

// discard removes files that the log no longer knows. Nobody reads the metadata
// log but this package, and whoever has a file open keeps it.
func (l *Log) discard(g commitlog.Garbage) error {
	defer l.filesVersion.Add(1)
	return g.Remove(l.opts.FS)
}

// retention is what the options say of it.
func (o *Options) retention() retention {
	return retention{bytes: o.MaxRetentionBytes, age: o.MaxRetention}
}

// nowMs is the wall clock as record timestamps have it.
func (o *Options) nowMs() kafka.TimestampMs { return o.Now().UnixMilli() }

package metalog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"barnabas/internal/base/chans"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
	"barnabas/internal/storage/commitlog"
)

// damage is a file that a scrub has found damaged.
type damage struct {
	kind   Kind
	reason string
	// Either snapshot is set, or segment is the base offset of the file's segment.
	snapshot *SnapshotID
	segment  kafka.Offset
	// offset is the first offset that cannot be read, or kafka.NoOffset.
	offset kafka.Offset
}

// scrubPass is one reading of all files.
type scrubPass struct {
	l     *Log
	pace  func(bytes int) error
	log   *commitlog.Snapshot
	scan  logScan
	found map[string]damage // by path
	// badBootstrap says why bootstrap.checkpoint cannot be read.
	badBootstrap error
}

// Scrub reads all files of the metadata log and has the loop repair those that are damaged. It
// calls pace with the size of what it has read, and ends if that returns an error. Calls must
// not overlap; a repair may need further ones, which ScrubWanted asks for.
func (l *Log) Scrub(pace func(bytes int) error) error {
	version := l.filesVersion.Load()
	ids := l.Snapshots()
	p := &scrubPass{l: l, pace: pace, log: l.segments.Snapshot(), found: map[string]damage{}}
	if err := p.run(ids); err != nil && version == l.filesVersion.Load() {
		return err
	}
	l.opts.Loop.Submit(func() error {
		if version != l.filesVersion.Load() {
			l.wantScrub() // files were replaced or removed meanwhile, which looks like damage
			return nil
		}
		return l.repair(p)
	})
	return nil
}

// ScrubWanted receives when a read has met damage or a repair is incomplete.
func (l *Log) ScrubWanted() <-chan struct{} { return l.scrubWanted }

func (l *Log) wantScrub() {
	chans.Wake(l.scrubWanted)
}

func (p *scrubPass) run(snapshots []SnapshotID) error {
	l := p.l
	p.scan = logScan{fsys: l.opts.FS, dir: l.dir, pace: p.pace, uncached: new(vfs.Uncached)}
	active := segmentFile{base: p.log.SegmentBase(p.log.LogEnd()), size: p.log.Size()}
	var segments []segmentFile
	p.log.SealedSizes(func(base, _ kafka.Offset, size int64) {
		segments = append(segments, segmentFile{base: base, size: size})
		active.size = active.size - size
	})
	for _, seg := range append(segments, active) {
		if err := p.segment(seg, seg == active); err != nil {
			return err
		}
	}
	for _, f := range p.scan.flaws {
		d := damage{kind: KindLog, reason: fmt.Sprintf("position %d: %s", f.pos, f.reason), segment: f.segment, offset: f.offset}
		p.found[segmentPath(l.dir, f.segment, ".log")] = d
	}
	for _, id := range snapshots {
		err := l.snapshots.withSnapshot(id, func(r *SnapshotReader) error {
			if err := r.rereadUncached(p.scan.uncached); err != nil {
				return err
			}
			return r.skim(func(b record.Batch) error { return errors.Join(r.checkEpoch(b), p.pace(b.Size())) })
		})
		if errors.Is(err, ErrBadSnapshot) || errors.Is(err, fs.ErrNotExist) {
			p.found[l.snapshots.path(id)] = damage{kind: KindSnapshot, reason: err.Error(), snapshot: &id}
		} else if err != nil {
			return err
		}
	}
	if _, err := readFrames(l.opts.FS, filepath.Join(l.opts.Dir, legacyBootstrapName)); errors.Is(err, ErrBadSnapshot) {
		p.badBootstrap = err
	}
	return nil
}

// segment checks a segment's batches, also against the epochs in memory, and its indexes.
func (p *scrubPass) segment(seg segmentFile, active bool) error {
	var indexes [2][]byte
	suffixes := [2]string{".index", ".timeindex"}
	for i, suffix := range suffixes {
		var err error
		indexes[i], err = readIfThere(p.l.opts.FS, segmentPath(p.l.dir, seg.base, suffix))
		if err != nil {
			return err
		}
	}
	flaws := len(p.scan.flaws)
	latest := kafka.TimestampMs(-1)
	p.scan.visit = func(at place, b record.Batch) {
		if at.offset >= p.log.LogStart() && b.LeaderEpoch() != p.log.EpochOf(at.offset) {
			p.scan.flaws = append(p.scan.flaws, flaw{place: at, reason: fmt.Sprintf("leader epoch %d, want %d", b.LeaderEpoch(), p.log.EpochOf(at.offset))})
		}
		// An entry is consumed by the batch that it describes, so a wrong one stays.
		var entry [12]byte
		last := uint32(b.LastOffset() - seg.base)
		indexes[0] = bytes.TrimPrefix(indexes[0], binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(entry[:0], last), uint32(at.pos)))
		if b.MaxTimestamp() > latest {
			latest = b.MaxTimestamp()
			indexes[1] = bytes.TrimPrefix(indexes[1], binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(entry[:0], uint64(b.MaxTimestamp())), last))
		}
	}
	err := p.scan.segment(seg)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		p.scan.flaws = append(p.scan.flaws, flaw{
			segment: seg.base,
			pos:     0,
			offset:  seg.base, reason: "the file is missing or too short"})
		p.scan.joined = false
		err = nil
	}
	if err != nil || len(p.scan.flaws) > flaws {
		return err
	}
	for i, rest := range indexes {
		// The view is older than the files, so the active segment may have further entries.
		relative := rest[min(8*i, len(rest)):]
		if len(rest) == 0 || (active && p.log.LogEnd() < p.l.segments.Snapshot().LogEnd() &&
			(len(relative) < 4 || seg.base+kafka.Offset(binary.BigEndian.Uint32(relative)) >= p.log.LogEnd())) {
			continue
		}
		p.found[segmentPath(p.l.dir, seg.base, suffixes[i])] = damage{kind: KindIndex, reason: "an entry matches no batch", segment: seg.base, offset: kafka.NoOffset}
	}
	return nil
}

// damagedProducerSnapshots lists the producer snapshots with a wrong checksum. The metadata log
// has no producers, so nothing depends on them.
func (l *Log) damagedProducerSnapshots() (paths []string, err error) {
	entries, err := l.opts.FS.ReadDir(l.dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name, ".snapshot") {
			continue
		}
		path := filepath.Join(l.dir, e.Name)
		b, err := vfs.ReadFile(l.opts.FS, path)
		if err != nil {
			return nil, err
		}
		if len(b) < 6 || binary.BigEndian.Uint16(b) != 1 || binary.BigEndian.Uint32(b[2:]) != crc32.Checksum(b[6:], crc32.MakeTable(crc32.Castagnoli)) {
			paths = append(paths, path)
		}
	}
	return paths, nil
}

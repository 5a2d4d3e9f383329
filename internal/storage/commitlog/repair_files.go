package commitlog

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"math/bits"
	"slices"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/producerstate"
	"barnabas/internal/storage/scrub"
)

// SnapshotOffsets returns the offsets of the producer snapshots.
func (l *Log) SnapshotOffsets() []kafka.Offset { return slices.Clone(l.snapshots) }

// SnapshotDamaged reports whether a producer snapshot fails its checksum. Without the lock the
// result may be out of date; PutSnapshot looks again.
func (s *Snapshot) SnapshotDamaged(o kafka.Offset) (bool, error) {
	data, err := vfs.ReadFile(s.log.env.FS, filePath(s.dir, o, snapshotSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil && !isLost(err) {
		return false, err
	}
	return err != nil || !producerstate.IsSnapshot(data), nil
}

// RebuiltSnapshot is the content for a damaged producer snapshot.
type RebuiltSnapshot struct {
	File string

	offset kafka.Offset
	data   []byte
	from   *segment // the last one that was replayed
}

// RebuildSnapshot computes a producer snapshot, without the lock, from the newest good one among
// offsets that is older, and the batches between them. The log must have no damage.
func (s *Snapshot) RebuildSnapshot(o kafka.Offset, offsets []kafka.Offset) (RebuiltSnapshot, error) {
	scratch := &Log{env: s.log.env, dir: s.dir, segments: s.segments, start: s.start, end: s.end}
	scratch.act = active{size: s.position, indexFile: s.indexFile, index: s.index}
	ps := &scratch.producers
	from := s.segments[0].base
	for _, older := range slices.Backward(offsets) {
		if older >= o || older < from {
			continue
		}
		data, err := vfs.ReadFile(s.log.env.FS, filePath(s.dir, older, snapshotSuffix))
		if err == nil && ps.Import(data) == nil {
			from = older
			break
		}
	}
	if from == s.segments[0].base && ps.Len() == 0 {
		if err := s.importRemoteProducers(ps); err != nil {
			return RebuiltSnapshot{}, err
		}
	}
	out := RebuiltSnapshot{File: fileName(o, snapshotSuffix), offset: o, from: s.segments[max(0, floorSegment(s.segments, o-1))]}
	for i := floorSegment(s.segments, from); i < len(s.segments) && s.segments[i].base < o; i++ {
		if err := scratch.replaySegment(i, max(from, s.segments[i].base), o); err != nil {
			return out, err
		}
		ps.ForgetEnded(math.MaxInt64)
	}
	out.data = ps.EncodeSnapshot()
	return out, nil
}

// PutSnapshot writes a rebuilt producer snapshot if the file is still there and damaged.
func (l *Log) PutSnapshot(r RebuiltSnapshot) (written bool, err error) {
	if err := l.usable(); err != nil {
		return false, err
	}
	if r.from.gone.Load() || !l.snapshots.has(r.offset) {
		return false, nil
	}
	if damaged, err := l.Snapshot().SnapshotDamaged(r.offset); !damaged {
		return false, err
	}
	if r.offset == l.end {
		r.data = l.producers.EncodeSnapshot()
	}
	return true, vfs.WriteFileAtomic(l.env.FS, joinPath(l.dir, r.File), r.data)
}

// ReloadProducers builds the producer state again after batches from an offset on were repaired,
// if Open or a truncation may have read it from their damaged bytes. It reports whether it did.
func (l *Log) ReloadProducers(d *scrub.Damage, now kafka.TimestampMs) (bool, error) {
	if !l.replayed.touches(d) {
		return false, nil
	}
	if err := l.change(); err != nil {
		return false, err
	}
	err := l.removeSnapshots(func(o kafka.Offset) bool { return o > d.FirstLost })
	if err == nil {
		l.producers.Clear()
		l.producers.MapEnd = kafka.NoOffset
		_, err = l.rebuildProducers(now)
	}
	if err != nil {
		return false, l.fail(err)
	}
	l.publish()
	return true, nil
}

// RepairPartitionMetadata writes partition.metadata again unless it names the topic.
func (l *Log) RepairPartitionMetadata(topicID kafka.UUID) (repaired bool, err error) {
	if err := l.usable(); err != nil {
		return false, err
	}
	text, err := vfs.ReadFile(l.env.FS, joinPath(l.dir, partitionMetadataName))
	switch {
	case errors.Is(err, fs.ErrNotExist) && l.end == 0:
		return false, nil // it is written before the first append
	case err != nil && !isLost(err):
		return false, err
	}
	if id, err := parsePartitionMetadata(string(text)); err == nil && id == topicID {
		return false, nil
	}
	return true, WritePartitionMetadata(l.env.FS, l.dir, topicID)
}

// maxFlippedBits is how many bits of partition.metadata may differ for the file to count as a
// damaged copy. The files of two random topic ids differ in about 60.
const maxFlippedBits = 8

// RestorePartitionMetadata writes the partition.metadata of a log that is not open again if it is
// the file of topicID with a few flipped bits. A file that differs more may be another topic's.
func RestorePartitionMetadata(fsys vfs.FS, dir string, topicID kafka.UUID) (restored bool, err error) {
	text, err := vfs.ReadFile(fsys, joinPath(dir, partitionMetadataName))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	want := fmt.Appendf(nil, "version: 0\ntopic_id: %s", topicID)
	if err != nil || len(text) != len(want) {
		return false, err
	}
	flipped := 0
	for i := range text {
		flipped += bits.OnesCount8(text[i] ^ want[i])
	}
	if flipped == 0 || flipped > maxFlippedBits {
		return false, nil
	}
	return true, WritePartitionMetadata(fsys, dir, topicID)
}

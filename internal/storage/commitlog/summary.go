package commitlog

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io/fs"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Opening a closed log reads a few bytes from each of five files, and with a cold page cache each is a
// read from the disk. A summary has those bytes and the stamps of the files, so that Open needs only their
// inodes. A summary records no conclusion: Open checks its bytes as it would check the files (invariant 18).

// Summary is what Open reads from the files of a closed log, for the owner to store. The empty one is none.
// docs/formats/checkpoints.md has the layout.
type Summary string

// maxCopyBytes limits the files that a summary has a copy of. Open reads longer ones.
const maxCopyBytes = 512

// summary is a decoded Summary. The zero value knows nothing.
type summary struct {
	summaryHead
	epochFile, snapshotFile []byte // empty: not copied
}

// summaryHead is the part of fixed size. Its fields are exported for package binary.
type summaryHead struct {
	Stamp      uint64 // of all files; 0: at most the topic id is known
	IDStamp    uint64 // of partition.metadata
	TopicID    kafka.UUID
	Last       record.Identity // the batch with which the active segment's file ends, or zero
	Active     activeFacts
	EpochBytes uint16
}

func (s *summary) encode() Summary {
	s.EpochBytes = uint16(len(s.epochFile))
	b, err := binary.Append(nil, binary.BigEndian, &s.summaryHead)
	if err != nil {
		panic("BUG: commitlog: " + err.Error())
	}
	return Summary(b) + Summary(s.epochFile) + Summary(s.snapshotFile)
}

func (s Summary) decode() (out summary) {
	b := []byte(s)
	n, err := binary.Decode(b, binary.BigEndian, &out.summaryHead)
	if err != nil || int(out.EpochBytes) > len(b)-n {
		return summary{}
	}
	out.epochFile = b[n:][:out.EpochBytes]
	out.snapshotFile = b[n:][out.EpochBytes:]
	return out
}

// describesLog reports whether the summary has more than a topic id.
func (s Summary) describesLog() bool {
	return len(s) >= 8 && binary.BigEndian.Uint64([]byte(s[:8])) != 0 // summaryHead.Stamp
}

// ReadTopicID is ReadPartitionMetadata. It does not read a file that is unchanged since the summary. After
// it has read the file, it replaces the summary with one that has only the topic id. Given as
// Options.Summary, that saves the close from reading the file again.
func (s *Summary) ReadTopicID(fsys vfs.FS, dir string) (topicID kafka.UUID, found bool, err error) {
	info, statErr := fsys.Stat(joinPath(dir, partitionMetadataName))
	stamped := statErr == nil && info.Stamp != 0
	if known := s.decode(); stamped && info.Stamp == known.IDStamp {
		return known.TopicID, true, nil
	}
	topicID, found, err = ReadPartitionMetadata(fsys, dir)
	if stamped && found {
		onlyID := summary{IDStamp: info.Stamp, TopicID: topicID}
		*s = onlyID.encode()
	}
	return topicID, found, err
}

// Summarize returns the summary of a log that has been closed. It does no I/O if the log is as Open or
// StepClose has summarized it. A log with damage in its active segment has none, so that the next Open reads it.
func (l *Log) Summarize() Summary {
	switch {
	case l.broken.Load() || l.failed != ErrClosed || len(l.active().marks()) > 0:
		return ""
	case !l.dirty && l.summary.describesLog():
		return l.summary
	}
	return l.summarizedFiles().summarize()
}

func (l *Log) summarizedFiles() summarizedFiles {
	return summarizedFiles{env: l.env, dir: l.dir, base: l.active().base, snapshot: l.snapshots.newest(0), earlier: l.summary}
}

// summarize gives the planner a summary that describes the files, if the options ask for one.
// Otherwise it keeps only one that has nothing but the topic id.
func (pl *planner) summarize() error {
	if !pl.o.Summary.describesLog() {
		pl.encoded = pl.o.Summary
	}
	if !pl.o.Summarize || !pl.o.Clean || len(pl.segments) == 0 || len(pl.garbage)+len(pl.swaps) > 0 {
		return nil
	}
	files := summarizedFiles{env: pl.o.Env, dir: pl.o.Dir, base: pl.segments[len(pl.segments)-1].base, snapshot: pl.report.NewestSnapshot}
	files.earlier = pl.o.Summary
	pl.encoded = pl.o.Summary
	pl.summary = pl.encoded.decode()
	if now, ok := files.stat(); !ok || now.stamp != pl.summary.Stamp {
		pl.encoded = files.summarize()
		pl.summary = pl.encoded.decode()
	}
	return nil
}

// summarizedFiles names the files of a summary: partition.metadata, the leader epochs, a producer
// snapshot, and the log and both indexes of the active segment.
type summarizedFiles struct {
	env      *Env
	dir      string
	base     kafka.Offset // of the active segment
	snapshot kafka.Offset // the newest, or 0

	// What is known of the files is not read again.
	earlier                        Summary // has the topic id, if the stamp of its file is the same
	writtenEpochs, writtenSnapshot []byte  // the content of a file that has just been written, or nil
	finished                       *Log    // the log, if it has just finished its active segment, or nil
}

// summarizedInodes is what the inodes of those files say. The Info of a missing file is zero.
type summarizedInodes struct {
	stamp                                       uint64 // of all
	id, log, index, timeIndex, epochs, snapshot vfs.Info
}

// stat returns false if a file lacks a stamp, or if one is missing that every closed log has.
func (f summarizedFiles) stat() (in summarizedInodes, ok bool) {
	b := make([]byte, 0, 128)
	b = binary.BigEndian.AppendUint64(b, uint64(f.base))
	b = binary.BigEndian.AppendUint64(b, uint64(f.snapshot))
	for _, file := range [...]struct {
		name     string
		info     *vfs.Info
		optional bool
	}{
		{name: partitionMetadataName, info: &in.id},
		{name: fileName(f.base, logSuffix), info: &in.log},
		{name: fileName(f.base, indexSuffix), info: &in.index},
		{name: fileName(f.base, timeIndexSuffix), info: &in.timeIndex},
		{name: epochFileName, info: &in.epochs, optional: true},
		{name: fileName(f.snapshot, snapshotSuffix), info: &in.snapshot, optional: true},
	} {
		info, err := f.env.FS.Stat(joinPath(f.dir, file.name))
		absent := file.optional && errors.Is(err, fs.ErrNotExist)
		if !absent && (err != nil || info.Stamp == 0) {
			return in, false
		}
		*file.info = info
		b = binary.BigEndian.AppendUint64(b, info.Stamp)
		b = binary.BigEndian.AppendUint64(b, uint64(info.Size))
	}
	hash := fnv.New64a()
	_, _ = hash.Write(b) // it cannot fail
	in.stamp = hash.Sum64()
	return in, true
}

// summarize reads the files after it has taken their stamps, so that a change in between makes the summary
// outdated. After an error there is none, and Open meets the error when it reads the files itself.
func (f summarizedFiles) summarize() Summary {
	in, ok := f.stat()
	if !ok {
		return ""
	}
	s, err := f.read(&in)
	if err != nil {
		return ""
	}
	return s.encode()
}

func (f summarizedFiles) read(in *summarizedInodes) (s summary, err error) {
	s.Stamp = in.stamp
	s.IDStamp = in.id.Stamp
	s.TopicID, err = f.topicID(in.id.Stamp)
	if err != nil {
		return s, err
	}
	s.epochFile, err = f.copyIfSmall(epochFileName, in.epochs.Size, f.writtenEpochs)
	if err != nil {
		return s, err
	}
	s.snapshotFile, err = f.copyIfSmall(fileName(f.snapshot, snapshotSuffix), in.snapshot.Size, f.writtenSnapshot)
	if err != nil {
		return s, err
	}
	if l := f.finished; l != nil && l.act.hasSizesOf(in) {
		s.Active = l.act.facts()
		s.Last, err = l.lastBatch(in.log.Stamp)
		return s, err
	}
	active := newSegment(f.base)
	active.size = in.log.Size
	// The size alone gives the length of an index with at most one entry (validEntries).
	if n := in.index.Size / offsetEntrySize; n <= 1 {
		active.indexEntries.Store(int32(n))
	}
	if n := in.timeIndex.Size / timeEntrySize; n <= 1 {
		active.timeEntries.Store(int32(n))
	}
	defer active.retire()
	v := sealedView(f.env, f.dir, active, max(f.base, f.snapshot))
	s.Last, err = v.lastBatch()
	if err != nil {
		return s, err
	}
	s.Active, err = v.readActiveFacts()
	return s, err
}

// hasSizesOf reports whether the files of a finished segment are as long as the log has made them.
func (a *active) hasSizesOf(in *summarizedInodes) bool {
	return in.log.Size == a.size &&
		in.index.Size == int64(a.indexFile)*offsetEntrySize &&
		in.timeIndex.Size == int64(a.timeFile)*timeEntrySize
}

// facts is readActiveFacts from memory, for a finished segment. It saves reading the first batch, which
// has often left the page cache.
func (a *active) facts() activeFacts {
	facts := activeFacts{IndexEntries: a.indexFile, TimeEntries: a.timeFile, FirstTimestamp: a.firstTimestamp}
	if a.timeFile > 0 {
		facts.LastTimestamp = a.lastTime.timestamp
		facts.LastRelativeOffset = a.lastTime.rel
	}
	return facts
}

// stampedBatch is the batch with which a segment's file ends while it has this stamp.
type stampedBatch struct {
	stamp uint64
	batch record.Identity
}

// lastBatch is view.lastBatch for the active segment, whose file has this stamp. It does not read a file
// that is unchanged since recovery.
func (l *Log) lastBatch(stamp uint64) (record.Identity, error) {
	if known := l.recoveredEnd; known != nil && known.stamp == stamp && known.batch.End == l.end {
		return known.batch, nil
	}
	v := l.activeView()
	return v.lastBatch()
}

// lastBatch reads the identity of the batch with which the segment's file ends. It is zero if there is none.
func (v *view) lastBatch() (record.Identity, error) {
	t, err := v.tail()
	if err != nil || !t.whole {
		return record.Identity{}, err
	}
	return t.last.Identity(), nil
}

func (f summarizedFiles) topicID(stamp uint64) (kafka.UUID, error) {
	if known := f.earlier.decode(); known.IDStamp == stamp {
		return known.TopicID, nil
	}
	text, err := vfs.ReadFile(f.env.FS, joinPath(f.dir, partitionMetadataName))
	if err != nil {
		return kafka.UUID{}, err
	}
	return parsePartitionMetadata(string(text))
}

func (f summarizedFiles) copyIfSmall(name string, size int64, written []byte) ([]byte, error) {
	if size == 0 || size > maxCopyBytes {
		return nil, nil
	}
	if int64(len(written)) == size {
		return written, nil
	}
	return vfs.ReadFile(f.env.FS, joinPath(f.dir, name))
}

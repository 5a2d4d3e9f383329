package commitlog

import (
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"syscall"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// PartialSuffix follows the name of a kept file while it is being written. Such a file is a
// leftover after a crash, and the log still has its bytes.
const PartialSuffix = ".tmp"

// copyHeadroom is the space that stays free after a copy, for the rest of the truncation.
const copyHeadroom = 1 << 20

// Keeper saves the batches that one truncation removes. Each is durable in a kept file before
// it is durably gone from the log. Whole segments are renamed, and only the rest of a segment
// that is cut in the middle is copied. A nil Keeper saves nothing.
type Keeper struct {
	// Path returns an unused name for the file whose records begin at an offset. Batches below
	// the log start may precede them in it.
	Path func(first kafka.Offset) string
	// From, if above the log start, takes its place: the records below it have another copy.
	From kafka.Offset
	// Kept lists the files that were made, also after an error.
	Kept []KeptFile

	start, end kafka.Offset // of the log before the truncation
	activeSize int64        // of its last segment, whose file may be preallocated
}

// KeptFile is a file of batches in the format of a segment.
type KeptFile struct {
	Path  string
	Bytes int64
}

// begin notes the state of the log that the truncation changes before it removes segments.
func (k *Keeper) begin(l *Log) {
	if k == nil {
		return
	}
	k.start = max(l.start, k.From)
	k.end = l.end
	k.activeSize = l.act.size
}

// keepCutSegment prepares a truncation at o, and returns how many segments stay. If no batch of
// o's segment would, the segment goes as a whole and needs no copy. Otherwise its rest is copied.
// An error leaves the log as it was.
func (l *Log) keepCutSegment(k *Keeper, o kafka.Offset) (stay int, err error) {
	i := floorSegment(l.segments, o)
	if k == nil {
		return i + 1, nil
	}
	v := l.viewOf(i)
	at, found, _, err := v.seekCut(o)
	if err != nil || !found || at.pos == v.size {
		return i + 1, err
	}
	// A gap that is marked at the end of a segment must not end up in the active one.
	// The first segment of a log with remote records stays, because it holds the local start.
	if at.pos == 0 && ((i == 0 && l.start >= v.segment.base) || (i > 0 && len(l.segments[i-1].marks()) == 0)) {
		return i, nil
	}
	if v.end() <= k.start {
		return i + 1, nil
	}
	f, err := v.hold(logSuffix)
	if err != nil {
		return 0, err
	}
	defer f.Release()
	return i + 1, k.copyFrom(l.env.FS, io.NewSectionReader(f, at.pos, v.size-at.pos), max(o, k.start))
}

// copyFrom makes a kept file of a copy. It fails with ENOSPC before it would fill the volume.
func (k *Keeper) copyFrom(fsys vfs.FS, src *io.SectionReader, first kafka.Offset) error {
	path := k.Path(first)
	total, usable, err := fsys.Space(filepath.Dir(path))
	if err != nil {
		return err
	}
	if usable >= 0 && usable < src.Size()+min(copyHeadroom, total/100) {
		return &fs.PathError{Op: "keep truncated records in", Path: path, Err: syscall.ENOSPC}
	}
	err = writeCopy(fsys, path+PartialSuffix, src)
	if err == nil {
		err = fsys.Rename(path+PartialSuffix, path)
	}
	if err != nil {
		if removeErr := fsys.Remove(path + PartialSuffix); !errors.Is(removeErr, fs.ErrNotExist) {
			err = errors.Join(err, removeErr)
		}
		return err
	}
	k.Kept = append(k.Kept, KeptFile{Path: path, Bytes: src.Size()})
	return fsys.SyncDir(filepath.Dir(path))
}

// keepSegment moves the log file of the i-th of the last segments, which have left the log,
// unless it has no record at or above the log start.
func (l *Log) keepSegment(k *Keeper, removed []*segment, i int) (err error) {
	if k == nil {
		return nil
	}
	s := removed[i]
	size := k.activeSize
	next := k.end
	if i+1 < len(removed) {
		size = s.size
		next = removed[i+1].base
	}
	if size == 0 || next <= k.start {
		return nil
	}
	s.retire()
	fsys := l.env.FS
	from := filePath(l.dir, s.base, logSuffix)
	first := max(s.base, k.start)
	f, err := fsys.Open(from, vfs.ReadWrite)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := f.Truncate(size); err != nil {
		return err
	}
	if err := f.Sync(); err != nil {
		return err
	}
	to := k.Path(first)
	err = fsys.Rename(from, to)
	if errors.Is(err, syscall.EXDEV) {
		// The replica's directory is a link to another volume.
		return k.copyFrom(fsys, io.NewSectionReader(f, 0, size), first)
	}
	if err != nil {
		return err
	}
	k.Kept = append(k.Kept, KeptFile{Path: to, Bytes: size})
	return fsys.SyncDir(filepath.Dir(to))
}

// writeCopy creates or replaces a file with the bytes of src, and syncs it.
func writeCopy(fsys vfs.FS, path string, src *io.SectionReader) error {
	f, err := fsys.Open(path, vfs.CreateEmpty)
	if err != nil {
		return err
	}
	buf := make([]byte, max(1, min(verifyChunk, src.Size())))
	n, err := io.CopyBuffer(io.NewOffsetWriter(f, 0), src, buf)
	if err == nil && n < src.Size() {
		err = io.ErrUnexpectedEOF
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

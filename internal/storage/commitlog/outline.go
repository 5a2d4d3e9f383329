package commitlog

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// Outline is what the batch headers show of a log that is not open. Reading it changes no file.
type Outline struct {
	Start, End kafka.Offset
	// Last is the header of the last batch. It is valid unless the log is Empty.
	Last record.Header

	env   *Env
	dir   string
	bases []kafka.Offset // of the segments, ascending
}

// ReadOutline reads the headers of the last segment that has batches. logStart is the checkpointed
// log start. Bytes that are no whole batch are an error, because they may hide records.
func ReadOutline(env *Env, dir string, logStart kafka.Offset) (Outline, error) {
	o := Outline{env: env, dir: dir}
	entries, err := env.FS.ReadDir(dir)
	if err != nil {
		return o, err
	}
	for _, e := range entries {
		if base, suffix, ok := parseName(e.Name); ok && suffix == logSuffix {
			o.bases = append(o.bases, base)
		}
	}
	if len(o.bases) == 0 {
		return o, nil
	}
	sorting.Sort(o.bases)
	o.End = o.bases[len(o.bases)-1]
	for _, base := range slices.Backward(o.bases) {
		err := o.scan(base, func(h record.Header) bool {
			o.Last = h
			return true
		})
		if err != nil {
			return o, err
		}
		if o.Last.Size > 0 {
			o.End = max(o.End, o.Last.BaseOffset+kafka.Offset(o.Last.LastOffsetDelta)+1)
			break
		}
	}
	o.Start = min(max(o.bases[0], logStart), o.End)
	return o, nil
}

// Empty reports whether the log has no records.
func (o Outline) Empty() bool { return o.Last.Size == 0 || o.Start == o.End }

// Continues reports whether the log is the other one or a later state of it: it ends no earlier, and
// has the other's last batch with the same offset, leader epoch and checksum.
func (o Outline) Continues(other Outline) (bool, error) {
	if o.End < other.End || other.Empty() {
		return o.End >= other.End, nil
	}
	after, _ := slices.BinarySearch(o.bases, other.Last.BaseOffset+1)
	if after == 0 {
		return false, nil
	}
	found := false
	err := o.scan(o.bases[after-1], func(h record.Header) bool {
		found = h == other.Last
		return h.BaseOffset < other.Last.BaseOffset
	})
	return found, err
}

// scan visits the headers of a segment while visit returns true.
func (o Outline) scan(base kafka.Offset, visit func(record.Header) bool) (err error) {
	path := filePath(o.dir, base, logSuffix)
	info, err := o.env.FS.Stat(path)
	if err != nil {
		return err
	}
	f, err := o.env.FS.Open(path, vfs.Read)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	sc := scanner{f: f, size: info.Size, env: o.env}
	defer sc.close()
	for sc.next() {
		if !visit(sc.header) {
			return nil
		}
	}
	if sc.err != nil {
		return fmt.Errorf("%s: %w", path, sc.err)
	}
	if sc.pos < info.Size {
		return fmt.Errorf("%s: no whole batch at position %d", path, sc.pos)
	}
	return nil
}

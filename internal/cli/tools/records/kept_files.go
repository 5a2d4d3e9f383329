package records

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"sync"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// batchFile is a file in the format of a log segment.
type batchFile struct {
	path string
	// from is the first offset that counts. The records before it had been deleted.
	from  kafka.Offset
	first record.Header // of its first batch
	// origin is the partition that the file was cut from, or zero if its name does not say.
	origin client.TopicPartition
}

// keptOffset finds the first offset in the name of a file that a truncation has kept.
var keptOffset = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\.(\d{20})\.(?:committed|unconfirmed)\.cut$`)
})

// keptPartition finds the topic and the partition in such a name.
var keptPartition = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(.+)-(\d{1,9})\.\d{8}T[\d.]+Z\.\d{20}\.\w+\.cut$`)
})

// findBatchFiles returns the files that match the patterns, in the order of the log.
func findBatchFiles(patterns []string) (files []batchFile, _ error) {
	for _, pattern := range patterns {
		paths, err := filepath.Glob(pattern)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", pattern, err)
		}
		if len(paths) == 0 {
			return nil, fmt.Errorf("no file matches %s", pattern)
		}
		for _, path := range paths {
			f, err := newBatchFile(path)
			if err != nil {
				return nil, err
			}
			files = append(files, f)
		}
	}
	sorting.SortStableFunc(files, func(a, b batchFile) int {
		return cmp.Or(cmp.Compare(a.first.LeaderEpoch, b.first.LeaderEpoch), cmp.Compare(a.first.BaseOffset, b.first.BaseOffset))
	})
	return files, nil
}

func newBatchFile(path string) (f batchFile, err error) {
	f.path = path
	if m := keptOffset().FindStringSubmatch(path); m != nil {
		from, err := strconv.ParseInt(m[1], 10, 64)
		if err != nil {
			return f, fmt.Errorf("%s: %w", path, err)
		}
		f.from = kafka.Offset(from)
	}
	if m := keptPartition().FindStringSubmatch(filepath.Base(path)); m != nil {
		partition, _ := strconv.Atoi(m[2]) // nine digits always fit
		f.origin = client.TopicPartition{Topic: m[1], Partition: int32(partition)}
	}
	file, err := os.Open(path)
	if err != nil {
		return f, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	head := make([]byte, record.HeaderSize)
	n, err := file.ReadAt(head, 0)
	if err != nil && err != io.EOF {
		return f, err
	}
	f.first, _ = record.ParseHeader(head[:n]) // the scan reports a bad header
	return f, nil
}

// batchVisitor receives what a scan finds.
type batchVisitor struct {
	// batch is called for each valid batch. Its bytes are valid during the call.
	batch func(f *batchFile, h *record.Header, raw []byte) error
	// damage is called for bytes that are skipped.
	damage func(error)
}

// scanBatches visits the batches of all files. Leader epoch and offset identify a batch, so one
// that several files have is visited once.
func scanBatches(files []batchFile, v batchVisitor) error {
	next := map[kafka.LeaderEpoch]kafka.Offset{}
	once := batchVisitor{damage: v.damage, batch: func(f *batchFile, h *record.Header, raw []byte) error {
		if h.LastOffset() < max(next[h.LeaderEpoch], f.from) {
			return nil
		}
		next[h.LeaderEpoch] = h.NextOffset()
		return v.batch(f, h, raw)
	}}
	for i := range files {
		if err := files[i].scan(once); err != nil {
			return err
		}
	}
	return nil
}

func (f *batchFile) scan(v batchVisitor) (err error) {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return f.scanBytes(bufio.NewReader(file), info.Size(), v)
}

func (f *batchFile) scanBytes(in *bufio.Reader, size int64, v batchVisitor) error {
	var raw []byte
	for pos := int64(0); pos < size; pos += int64(len(raw)) {
		head, err := in.Peek(int(min(record.HeaderSize, size-pos)))
		if err != nil {
			return err
		}
		h, err := record.ParseHeader(head)
		if err == nil && int64(h.Size) > size-pos {
			err = io.ErrUnexpectedEOF
		}
		if err != nil {
			v.damage(fmt.Errorf("%s is skipped from position %d on: %w", f.path, pos, err))
			return nil
		}
		raw = slices.Grow(raw[:0], h.Size)[:h.Size]
		if _, err := io.ReadFull(in, raw); err != nil {
			return err
		}
		if err := record.Verify(raw); err != nil {
			v.damage(fmt.Errorf("the batch at position %d of %s is skipped: %w", pos, f.path, err))
		} else if err := v.batch(f, &h, raw); err != nil {
			return err
		}
	}
	return nil
}

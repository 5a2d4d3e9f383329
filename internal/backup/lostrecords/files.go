package lostrecords

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/clientkit/recordtext/lookup"
)

// A topic's name has at most 249 characters, so a file's name with either suffix has at most 255.
const (
	finalSuffix   = ".jsonl"
	partialSuffix = ".part"
)

// directory gets the files of one run (invariant 3). Only their owner may read them, because the topics' ACLs do not
// apply to files.
type directory struct {
	path string
	root *os.Root
	// isNew is set if this run has created the directory, and created has the names of the files that it has created.
	isNew   bool
	created []string
}

// openDirectory refuses a directory with files, since those of an earlier run would pass for a part of this one.
func openDirectory(path string) (*directory, error) {
	entries, err := os.ReadDir(path)
	d := &directory{path: path, isNew: errors.Is(err, fs.ErrNotExist)}
	if d.isNew {
		err = os.MkdirAll(path, 0o700)
	}
	if err != nil {
		return nil, fmt.Errorf("--to: %w", err)
	}
	if len(entries) > 0 {
		return nil, fmt.Errorf("the directory %s is not empty, and no file is overwritten; name a new one with --to", path)
	}
	d.root, err = os.OpenRoot(path)
	return d, err
}

// close returns the error of the run with its own. It leaves nothing behind after a failure, and no new directory
// without a file.
func (d *directory) close(failure error) error {
	failures := []error{failure}
	if failure != nil {
		for _, name := range d.created {
			if err := d.root.Remove(name); !errors.Is(err, fs.ErrNotExist) {
				failures = append(failures, err)
			}
		}
		d.created = nil
	}
	failures = append(failures, d.root.Close())
	if d.isNew && len(d.created) == 0 {
		failures = append(failures, os.Remove(d.path))
	}
	return errors.Join(failures...)
}

func (d *directory) create(name string) (*os.File, error) {
	file, err := d.root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return nil, fmt.Errorf("%w; if two topics differ only in case, save one of them with --topic into another directory", err)
	}
	if err == nil {
		d.created = append(d.created, name)
	}
	return file, err
}

// write makes the file of a topic from the records that read passes to add. It makes none if there is no record.
func (d *directory) write(ctx context.Context, topic string, read func(add func(*client.Record) error) error) (path string, count int64, err error) {
	// Without a registry, data with a schema id is written as its bytes.
	decoder, err := recordtext.NewDecoder(lookup.New(nil, nil, time.Now), recordtext.Part{}, recordtext.Part{})
	if err != nil {
		return "", 0, err
	}
	var file *os.File
	var buffer *bufio.Writer
	var lines recordline.Writer
	err = read(func(r *client.Record) (err error) {
		if file == nil {
			file, err = d.create(topic + partialSuffix)
			if err != nil {
				return err
			}
			buffer = bufio.NewWriterSize(file, 256<<10)
		}
		count++
		candidate := decoder.Candidate(ctx, r)
		_, err = buffer.Write(append(lines.Append(buffer.AvailableBuffer(), &candidate), '\n'))
		return err
	})
	if file == nil {
		return "", 0, err
	}
	// The user may empty the old cluster next, so the file must be on the disk.
	if err := errors.Join(err, buffer.Flush(), file.Sync(), file.Close()); err != nil {
		return "", 0, err
	}
	return filepath.Join(d.path, topic+finalSuffix), count, d.rename(topic+partialSuffix, topic+finalSuffix)
}

// rename first creates the new name, because a rename alone would replace another file.
func (d *directory) rename(from, to string) error {
	reserved, err := d.create(to)
	if err != nil {
		return err
	}
	if err := reserved.Close(); err != nil {
		return err
	}
	return d.root.Rename(from, to)
}

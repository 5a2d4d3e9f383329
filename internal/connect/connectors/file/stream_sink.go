package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/convert/textvalue"
	"barnabas/internal/connect/localfs"
)

type streamSinkConnector struct {
	path string
	files
	// syncDirectory makes the names in a directory durable. Tests replace it.
	syncDirectory func(path string) error
}

func (c *streamSinkConnector) Define(k *connect.Keys) {
	c.defineFile(k, &c.path, "File to which each value is appended as a line. Without one the task writes to standard output.").Importance("HIGH")
}

func (c *streamSinkConnector) OpenSink(_ context.Context, task connect.SinkTask) (connect.Sink, error) {
	if c.path == "" {
		return &streamSink{task: task, file: os.Stdout}, nil
	}
	// Without O_NONBLOCK, opening a named pipe that has no reader would block the task.
	file, err := c.access.OpenFile(c.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND|syscall.O_NONBLOCK, 0o666)
	if err != nil {
		return nil, err
	}
	s := &streamSink{task: task, file: file}
	info, err := file.Stat()
	if err == nil && info.Mode().IsRegular() {
		s.regular = true
		err = c.syncDirectory(filepath.Dir(c.access.Absolute(c.path)))
		// With several tasks, an unfinished line may be one that another is writing.
		_, tasks := task.ID()
		s.torn = tasks == 1 && endsWithinLine(c.access, c.path)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return s, nil
}

// endsWithinLine reports whether a failed write or a crash has left a part of a line.
func endsWithinLine(access localfs.Access, path string) bool {
	file, info, err := openRegular(access, path)
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }() // nothing was written
	var last [1]byte
	_, err = file.ReadAt(last[:], info.Size()-1)
	return err == nil && last[0] != '\n'
}

// streamSink writes whole lines with each call, so that several tasks can share a file.
type streamSink struct {
	task connect.SinkTask
	file *os.File
	// torn is set while the file ends within a line.
	torn bool
	// regular is set for a file that can be synced. dirty is set from a write until a sync has
	// succeeded, and Flush returns no offset before that.
	regular, dirty bool
	// buffer holds the whole lines of the current Put that are not written yet.
	buffer []byte
}

func (s *streamSink) Put(ctx context.Context, records []connect.Record) error {
	s.buffer = s.buffer[:0]
	if s.torn {
		s.buffer = append(s.buffer, '\n')
	}
	for i := range records {
		if v := records[i].Value; v.Type() == connect.Bytes && v.Logical() == connect.NoLogical && !v.IsNull() {
			s.buffer = append(s.buffer, v.Bytes()...)
		} else {
			s.buffer = textvalue.Append(s.buffer, v)
		}
		s.buffer = append(s.buffer, '\n')
		if len(s.buffer) >= readSize || i == len(records)-1 {
			if err := s.write(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *streamSink) write(ctx context.Context) error {
	if err := s.task.Confirm(ctx); err != nil {
		return err
	}
	if _, err := s.file.Write(s.buffer); err != nil {
		return err
	}
	s.buffer = s.buffer[:0]
	s.torn = false
	s.dirty = true
	return nil
}

func (s *streamSink) Flush(_ context.Context, read client.Offsets) (client.Offsets, error) {
	if s.regular && s.dirty {
		if err := s.file.Sync(); err != nil {
			return nil, fmt.Errorf("the lines since the last commit may not be on disk and will be written again: %w", err)
		}
		s.dirty = false
	}
	return read, nil
}

func (s *streamSink) Close() error {
	if s.file == os.Stdout {
		return nil
	}
	return s.file.Close()
}

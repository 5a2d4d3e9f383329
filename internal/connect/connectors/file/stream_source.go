package file

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"
	"unicode/utf8"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/textfile"
)

// streamIdleWait is the time between two reads at the end of the file.
const streamIdleWait = 100 * time.Millisecond

type streamSourceConnector struct {
	path, topic        string
	batchSize, maxLine int
	files
}

func (c *streamSourceConnector) Define(k *connect.Keys) {
	c.defineFile(k, &c.path, "File to read and follow. Without one the task reads standard input and keeps no offset.").Importance("HIGH")
	k.String(&c.topic, "topic", "", "Topic that receives one record for each line.").Required()
	k.Int(&c.batchSize, "batch.size", 2000, "Greatest number of lines between two offsets that can be committed.").Min(1).Importance("LOW")
	k.Int(&c.maxLine, "max.line.bytes", 16<<20, "Length of the longest line. A longer one is a bad record under errors.tolerance.").Min(1).Max(lineLimit).Importance("LOW")
}

func (c *streamSourceConnector) ExactlyOnce() bool { return c.path != "" }

func (c *streamSourceConnector) OpenSource(ctx context.Context, task connect.SourceTask) (connect.Source, error) {
	s := &streamSource{streamSourceConnector: c, task: task, buffer: make([]byte, readSize)}
	if c.path == "" {
		s.input = readInBackground(ctx, os.Stdin)
		return s, nil
	}
	s.partition = connect.Position{"filename": c.path}
	if stored := task.Committed(s.partition)["position"]; stored != nil {
		var ok bool
		s.position, ok = stored.(int64)
		if !ok || s.position < 0 {
			return nil, connect.Fatal(fmt.Errorf("the offset of %s has the position %v, which is not a count of bytes; alter or reset the connector's offsets", c.path, stored))
		}
	}
	var err error
	s.identity, err = parseIdentity(task.Committed(s.partition)[identityKey])
	if err != nil {
		return nil, connect.Fatal(fmt.Errorf("the offset of %s has %w; alter or reset the connector's offsets", c.path, err))
	}
	return s, nil
}

// streamSource follows one file. Its offset is the number of bytes before the next line.
type streamSource struct {
	*streamSourceConnector
	task      connect.SourceTask
	partition connect.Position // nil for standard input

	input io.Reader // nil until the file exists
	file  *os.File
	// position is where the next line starts, and is the offset that is marked. The input has been read
	// up to position + skipped + len(pending).
	position int64
	skipped  int64  // bytes of a line over the limit that have been discarded
	pending  []byte // read and not yet added; a part of buffer
	buffer   []byte
	record   connect.Record

	// identity is that of the last mark. rewritten is set once the open file does not match it, and no more is read then.
	identity  identity
	rewritten bool
	scratch   [identitySize]byte
}

func (s *streamSource) Poll(ctx context.Context, batch connect.Batch) error {
	if s.input == nil {
		if err := s.open(batch); err != nil {
			return err
		}
	} else if err := s.checkIdentity(); err != nil {
		return err
	}
	lines, err := s.addLines(ctx, batch)
	switch {
	case err != nil:
		return err
	case s.partition == nil:
		return nil
	case lines > 0:
		return s.mark(batch)
	}
	if err := s.followRotation(batch); err != nil {
		return err
	}
	retry.Sleep(ctx, streamIdleWait)
	return nil
}

// checkIdentity finds a file that was overwritten in place, which can be longer than the position.
func (s *streamSource) checkIdentity() error {
	if s.file == nil || s.rewritten {
		return nil
	}
	same, err := s.identity.matches(s.file, &s.scratch)
	s.rewritten = !same
	return err
}

// mark marks the position. If the file has changed under it, the earlier identity stays, which the file does not match.
func (s *streamSource) mark(batch connect.Batch) error {
	if s.file != nil && !s.rewritten {
		id, complete, err := readIdentity(s.file, s.position, &s.scratch)
		if err == nil {
			err = s.checkIdentity()
		}
		if err != nil {
			return err
		}
		if complete && !s.rewritten {
			s.identity = id
		}
	}
	return batch.Mark(s.partition, connect.Position{"position": s.position, identityKey: s.identity.String()})
}

// addLines adds lines until the batch is full or the input has no complete one.
func (s *streamSource) addLines(ctx context.Context, batch connect.Batch) (lines int, err error) {
	now := time.Now()
	schema := connect.Primitive(connect.String, false)
	for s.input != nil && lines < s.batchSize && ctx.Err() == nil {
		if more, err := s.fillLine(); err != nil || !more {
			return lines, err
		}
		for ; lines < s.batchSize; lines++ {
			end := s.lineEnd()
			if end < 0 {
				break
			}
			line := s.pending[:end]
			next := afterLineEnd(s.pending, end)
			if s.position == 0 {
				line = bytes.TrimPrefix(line, []byte(textfile.Mark))
			}
			if s.skipped > 0 || end > s.maxLine {
				err = s.task.Reject(ctx, nil, fmt.Errorf("%s: the line at byte %d is longer than max.line.bytes (%d)", s.name(), s.position, s.maxLine))
			} else if !utf8.Valid(line) {
				err = s.task.Reject(ctx, nil, fmt.Errorf("%s: the line at byte %d is not valid UTF-8; DirectorySource reads other encodings with its key encoding", s.name(), s.position))
			} else {
				s.record = connect.Record{Topic: s.topic, Value: connect.TextValue(line).As(schema), Timestamp: now}
				err = batch.Add(&s.record)
			}
			if err != nil {
				return lines, err
			}
			s.position = s.position + s.skipped + int64(next)
			s.skipped = 0
			s.pending = s.pending[next:]
		}
		if s.partition == nil {
			break // a slow pipe must not keep Poll from returning
		}
	}
	return lines, nil
}

// lineEnd returns the length of the first pending line, or -1. A CR ends a line only when
// the next byte is known, so that no offset lies within a CRLF.
func (s *streamSource) lineEnd() int {
	end := indexLineEnd(s.pending)
	if end >= 0 && end == len(s.pending)-1 && s.pending[end] == '\r' {
		return -1
	}
	return end
}

// fillLine reads until a complete line is pending, and returns false if the input ends before.
func (s *streamSource) fillLine() (bool, error) {
	for s.lineEnd() < 0 {
		if s.rewritten {
			return false, nil
		}
		if n := len(s.pending) - 1; n > s.maxLine {
			s.skipped = s.skipped + int64(n)
			s.pending = s.pending[n:]
		}
		if len(s.pending) > len(s.buffer)/2 {
			s.buffer = make([]byte, 2*len(s.buffer))
		}
		kept := copy(s.buffer, s.pending)
		n, err := s.input.Read(s.buffer[kept:])
		s.pending = s.buffer[:kept+n]
		if n == 0 && (err == nil || errors.Is(err, io.EOF)) {
			return false, nil
		}
		if n == 0 {
			return false, fmt.Errorf("reading %s: %w", s.name(), err)
		}
	}
	return true, nil
}

func (s *streamSource) name() string {
	if s.path == "" {
		return "standard input"
	}
	return s.path
}

// open opens the file at the position, if it exists, or at its start if the position is that of another file.
func (s *streamSource) open(batch connect.Batch) error {
	file, info, err := openRegular(s.access, s.path)
	if errors.Is(err, fs.ErrNotExist) {
		s.task.WarnOnce("the file does not exist; waiting for it", "file", s.path)
		s.task.SetNotice("the file " + s.path + " does not exist; waiting for it")
		return nil
	}
	if err != nil {
		return err
	}
	s.task.SetNotice("")
	s.file = file
	s.input = file
	s.pending = nil
	s.skipped = 0
	s.rewritten = false
	if err := s.checkIdentity(); err != nil {
		return err
	}
	if info.Size() < s.position || s.rewritten {
		s.task.Log().Warn("the file is not the one that the offset belongs to; reading it from the start", "file", s.path, "position", s.position)
		s.startOver()
	}
	if err := s.alignPosition(); err != nil {
		return fmt.Errorf("reading %s: %w", s.path, err)
	}
	if _, err := file.Seek(s.position, io.SeekStart); err != nil || s.identity.end == s.position {
		return err
	}
	return s.mark(batch) // An offset without an identity adopts that of the present file.
}

func (s *streamSource) startOver() {
	s.position = 0
	s.identity = identity{}
	s.rewritten = false
}

// alignPosition repairs an offset of Apache Kafka's connector, which counts characters and resumes by
// bytes. After the line "Grüße" and its line feed, that connector stores 6, although it has read 8 bytes.
// Such an offset is too small, and may point into a line. Reading that line from its start avoids a
// fragment.
func (s *streamSource) alignPosition() error {
	if s.position == 0 {
		return nil
	}
	if _, err := s.file.ReadAt(s.buffer[:1], s.position-1); err != nil || indexLineEnd(s.buffer[:1]) == 0 {
		return err
	}
	lineStart := int64(0)
	ascii := true
	for at := int64(0); at < s.position; at += int64(len(s.buffer)) {
		b := s.buffer[:min(int64(len(s.buffer)), s.position-at)]
		if _, err := s.file.ReadAt(b, at); err != nil {
			return err
		}
		ascii = ascii && !slices.ContainsFunc(b, func(c byte) bool { return c >= utf8.RuneSelf })
		if i := max(bytes.LastIndexByte(b, '\n'), bytes.LastIndexByte(b, '\r')); i >= 0 {
			lineStart = at + int64(i) + 1
		}
	}
	if !ascii {
		s.task.Log().Warn("the offset points into a line, as Apache Kafka's do after text that is not ASCII; some lines may be sent again", "file", s.path)
		s.position = lineStart
	}
	return nil
}

// followRotation runs at the end of the file. It starts over if the file was truncated, or
// if another file has taken its name and does not continue it.
func (s *streamSource) followRotation(batch connect.Batch) error {
	if s.file == nil {
		return nil
	}
	current, err := s.file.Stat()
	if err != nil {
		return err
	}
	read := s.position + s.skipped + int64(len(s.pending))
	named, err := os.Stat(s.access.Absolute(s.path))
	// An empty successor is not followed yet, because the writer may still have the old file.
	replaced := err == nil && !os.SameFile(current, named) && named.Size() > 0
	truncated := s.rewritten || current.Size() < read
	if !truncated && (current.Size() > read || !replaced) {
		return nil
	}
	if truncated || !s.isContinued() {
		s.task.Log().Warn("the file was truncated or replaced; reading it from the start", "file", s.path)
		if read > s.position {
			s.task.NoteDropped(&connect.Record{Topic: s.topic}, fmt.Errorf("the last %d bytes of the earlier file had no line ending", read-s.position))
		}
		s.startOver()
	}
	if err := s.Close(); err != nil {
		return err
	}
	return s.mark(batch)
}

// isContinued reports whether the file at the path has the same bytes before the position
// as the open one. An editor that saves appended lines makes such a file.
func (s *streamSource) isContinued() bool {
	next, _, err := openRegular(s.access, s.path)
	if err != nil {
		return false
	}
	defer func() { _ = next.Close() }() // nothing was written
	n := min(s.position, 4096)
	was := make([]byte, n)
	is := make([]byte, n)
	_, errWas := s.file.ReadAt(was, s.position-n)
	_, errIs := next.ReadAt(is, s.position-n)
	return errWas == nil && errIs == nil && bytes.Equal(was, is)
}

func (s *streamSource) Close() error {
	file := s.file
	s.file = nil
	s.input = nil
	if file == nil {
		return nil
	}
	return file.Close()
}

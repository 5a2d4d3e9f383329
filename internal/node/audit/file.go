package audit

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
)

// Stdout is the path that stands for the standard output of the process.
const Stdout = "stdout"

// rotatedFiles is how many earlier files are kept, as PATH.1 (the newest) to PATH.9.
const rotatedFiles = 9

func openOutput(path string, maxBytes int64) (io.WriteCloser, error) {
	if path == Stdout {
		return stdout{}, nil
	}
	f := &file{path: path, maxBytes: maxBytes}
	return f, f.open()
}

type stdout struct{}

func (stdout) Write(lines []byte) (int, error) { return os.Stdout.Write(lines) }
func (stdout) Close() error                    { return nil }

// file appends lines to a path. It follows the path when another program moves or removes the file.
type file struct {
	path     string
	maxBytes int64
	current  *os.File // nil if opening it again has failed
	midLine  bool     // the last write failed inside a line, whose rest comes first in the next one
}

// open also ends a line that a crash or a full disk has cut off, so that the next one can be parsed.
func (f *file) open() error {
	opened, err := os.OpenFile(f.path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		return err
	}
	if err := endLastLine(opened); err != nil {
		return errors.Join(err, opened.Close())
	}
	f.current = opened
	return nil
}

func endLastLine(f *os.File) error {
	info, err := f.Stat()
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file; the value %q selects the standard output", f.Name(), Stdout)
	case info.Size() == 0:
		return nil
	}
	last := []byte{0}
	if _, err := f.ReadAt(last, info.Size()-1); err != nil || last[0] == '\n' {
		return err
	}
	_, err = f.WriteString("\n")
	return err
}

// Write appends lines and syncs them. Files change only between lines.
func (f *file) Write(lines []byte) (int, error) {
	written := 0
	if f.midLine {
		n, err := f.append(lines[:bytes.IndexByte(lines, '\n')+1])
		if err != nil {
			return n, err
		}
		written = n
	}
	if err := f.prepare(); err != nil {
		return written, err
	}
	n, err := f.append(lines[written:])
	if err != nil {
		return written + n, err
	}
	return len(lines), f.current.Sync()
}

func (f *file) append(data []byte) (int, error) {
	n, err := f.current.Write(data)
	if n > 0 {
		f.midLine = data[n-1] != '\n'
	}
	return n, err
}

// prepare makes current the file at the path, and rotates that if it is full.
func (f *file) prepare() error {
	if f.current == nil {
		return f.open()
	}
	own, err := f.current.Stat()
	if err != nil {
		return err
	}
	atPath, err := os.Stat(f.path)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	case err != nil || !os.SameFile(own, atPath):
	case f.maxBytes < 0 || own.Size() < f.maxBytes:
		return nil
	default:
		if err := f.rotate(); err != nil {
			return err
		}
	}
	if err := f.Close(); err != nil {
		return err
	}
	return f.open()
}

// rotate moves files up only as far as the first free number, so a rotation that failed half way
// removes no further file when it is repeated.
func (f *file) rotate() error {
	free := 1
	for ; free < rotatedFiles; free++ {
		if _, err := os.Lstat(f.numbered(free)); errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	for n := free; n > 0; n-- {
		if err := os.Rename(f.numbered(n-1), f.numbered(n)); err != nil {
			return err
		}
	}
	return nil
}

func (f *file) numbered(n int) string {
	if n == 0 {
		return f.path
	}
	return f.path + "." + strconv.Itoa(n)
}

func (f *file) Close() error {
	closing := f.current
	f.current = nil
	if closing == nil {
		return nil
	}
	return closing.Close()
}

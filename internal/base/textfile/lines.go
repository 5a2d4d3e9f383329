package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// Lines decodes a stream of any length line by line. A line ends with LF, CRLF or CR, and is returned as soon
// as its end has arrived. It may have NUL bytes.
type Lines struct {
	source   *bufio.Reader
	encoding Encoding
	scanner  *bufio.Scanner // nil until the first byte has arrived
	number   int64
	// searched is how many bytes of the next line are known to have no line end.
	searched int
	afterCR  bool
}

// NewLines returns the lines of r, each of which may have MaxSize bytes. A byte-order mark overrides unmarked.
func NewLines(r io.Reader, unmarked Encoding) *Lines {
	return &Lines{source: bufio.NewReader(r), encoding: unmarked}
}

// Number returns that of the last line that Next has read, from 1.
func (l *Lines) Number() int64 { return l.number }

// Next returns the next line without its end, or io.EOF. The line is valid until the next call. Reading can
// continue after a *LineError, and after no other error.
func (l *Lines) Next() ([]byte, error) {
	if l.scanner == nil {
		if err := l.start(); err != nil {
			return nil, err
		}
	}
	if !l.scanner.Scan() {
		switch err := l.scanner.Err(); {
		case errors.Is(err, bufio.ErrTooLong):
			return nil, fmt.Errorf("line %d is longer than %d MiB", l.number+1, MaxSize>>20)
		case err != nil:
			return nil, err
		}
		return nil, io.EOF
	}
	l.number++
	line := bytes.TrimLeft(l.scanner.Bytes(), Mark) // concatenated files have it on any line
	if _, reason := l.encoding.check(line); reason != "" {
		return nil, &LineError{Line: l.number, Reason: reason}
	}
	return bytes.TrimRight(line, "\r\n"), nil
}

func (l *Lines) start() error {
	head, err := l.source.Peek(1)
	if err != nil {
		return err
	}
	// Someone who types a short line must not have to wait for the four bytes of the longest mark.
	if head[0] == 0 || head[0] >= Mark[0] {
		head, err = l.source.Peek(4)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	l.encoding, err = EncodingOf(head, l.encoding)
	l.scanner = bufio.NewScanner(l.encoding.decoder().Reader(l.source))
	l.scanner.Buffer(make([]byte, 64<<10), MaxSize)
	l.scanner.Split(l.split)
	return err
}

// split returns a line with the first character of its end.
func (l *Lines) split(data []byte, atEOF bool) (advance int, line []byte, err error) {
	start := 0
	if l.afterCR && len(data) > 0 && data[0] == '\n' {
		start = 1
	}
	l.searched = max(l.searched, start)
	if i := bytes.IndexAny(data[l.searched:], "\r\n"); i >= 0 {
		end := l.searched + i + 1
		l.searched = 0
		l.afterCR = data[end-1] == '\r'
		return end, data[start:end], nil
	}
	// A failed read is not the end of a line, although the scanner passes both on as the end.
	if atEOF && l.scanner.Err() == nil && len(data) > start {
		l.searched = 0
		return len(data), data[start:], nil
	}
	l.searched = len(data)
	return 0, nil, nil
}

package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// MaxSize is the size of the largest file that Read accepts, in bytes.
const MaxSize = 64 << 20

// Read returns the decoded content of the file at path, which may be a pipe.
// Errors name the path.
func Read(path string) ([]byte, error) {
	data, err := ReadBytes(path)
	if err != nil {
		return nil, err
	}
	text, err := Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// ReadBytes is like Read, but does not decode.
func ReadBytes(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	data, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return nil, err
	}
	if len(data) > MaxSize {
		return nil, fmt.Errorf("%s: the file is larger than %d MiB", path, MaxSize>>20)
	}
	return data, nil
}

// Decode returns the text of a file that is UTF-8, or UTF-16 with a byte-order mark. It removes the
// mark from the start of every line, because concatenated files have it there.
func Decode(data []byte) ([]byte, error) {
	text, err := Convert(data)
	if err != nil {
		return nil, err
	}
	if before, _, ok := bytes.Cut(text, []byte{0}); ok {
		return nil, errorAfter(before, HasNUL)
	}
	if err := CheckUTF8(text); err != nil {
		return nil, err
	}
	unmarked := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		unmarked = append(unmarked, bytes.TrimLeft(line, Mark)...)
	}
	return unmarked, nil
}

// CheckUTF8 returns an error that names the first byte of text that is not UTF-8, and its line.
func CheckUTF8(text []byte) error {
	if at, reason := UTF8.check(text); reason != "" {
		return errorAfter(text[:at], reason)
	}
	return nil
}

// HasNUL is the reason to refuse a line with a NUL byte.
const HasNUL = "the line contains a NUL byte: the file is not text, or is UTF-16 without a byte-order mark; save it as UTF-8"

// Convert only obeys and removes a byte-order mark, and returns data without one as it is. It serves
// the formats that allow other bytes than UTF-8.
func Convert(data []byte) ([]byte, error) {
	e, err := EncodingOf(data, UTF8)
	if err != nil {
		return nil, errorAfter(nil, err.Error())
	}
	if e != UTF8 {
		data, err = e.decoder().Bytes(data)
		if at, reason := e.check(data); reason != "" {
			return nil, errorAfter(data[:at], reason)
		}
	}
	return bytes.TrimLeft(data, Mark), err
}

// errorAfter returns an error for the line on which the text before ends.
func errorAfter(before []byte, reason string) error {
	line := 1 + bytes.Count(before, []byte("\n")) + bytes.Count(before, []byte("\r")) - bytes.Count(before, []byte("\r\n"))
	return &LineError{Line: int64(line), Reason: reason}
}

// LineError says why a line cannot be decoded.
type LineError struct {
	Line   int64 // from 1
	Reason string
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

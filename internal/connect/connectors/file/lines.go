package file

import (
	"bytes"
)

const (
	// readSize is the size of a read buffer until a longer line makes it grow.
	readSize = 64 << 10
	// lineLimit is the greatest value of max.line.bytes.
	lineLimit = 256 << 20
)

// indexLineEnd returns the index of the first CR or LF, or -1. It searches in windows, so
// that a file with only one of the two is not searched to its end for each line.
func indexLineEnd(b []byte) int {
	for start := 0; start < len(b); start += 1024 {
		window := b[start:min(start+1024, len(b))]
		lf := bytes.IndexByte(window, '\n')
		if lf >= 0 {
			window = window[:lf]
		}
		if cr := bytes.IndexByte(window, '\r'); cr >= 0 {
			return start + cr
		}
		if lf >= 0 {
			return start + lf
		}
	}
	return -1
}

// afterLineEnd returns the index that follows the CR, LF or CRLF at b[end].
func afterLineEnd(b []byte, end int) int {
	if b[end] == '\r' && end+1 < len(b) && b[end+1] == '\n' {
		return end + 2
	}
	return end + 1
}

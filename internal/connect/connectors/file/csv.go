package file

import (
	"bytes"
	"errors"

	"barnabas/internal/base/textfile"
)

var (
	// errIncomplete means that more text is needed.
	errIncomplete    = errors.New("the record is incomplete")
	errUnclosedQuote = errors.New("a quoted field is not closed")
	errAfterQuote    = errors.New(`text follows the closing quote of a field; write a quote within a field as ""`)
)

// rowSplitter splits rows as RFC 4180 says. It also accepts CR or LF alone, spaces around a
// quoted field, and quotes within a field that does not start with one.
//
// encoding/csv would change values: it turns CRLF within a quoted field into LF, and accepts such quotes only with
// LazyQuotes, under which a stray one joins the following rows to its field.
type rowSplitter struct {
	// fields refers to the text or to unquoted, until the next call.
	fields   [][]byte
	unquoted []byte
	// spaced removes the spaces at the start of fields that are not quoted.
	spaced bool
}

// split reads the first row of text and returns its length without the line ending. Unless
// final is set, more text may follow.
func (s *rowSplitter) split(text []byte, delimiter byte, final bool) (end int, err error) {
	s.fields = s.fields[:0]
	s.unquoted = s.unquoted[:0]
	isEnd := func(i int) bool { return i == len(text) || text[i] == delimiter || text[i] == '\n' || text[i] == '\r' }
	skipSpaces := func(i int) int {
		for !isEnd(i) && text[i] == ' ' {
			i++
		}
		return i
	}
	for start := 0; ; start = end + 1 {
		end = skipSpaces(start)
		if end < len(text) && text[end] == '"' {
			n, closed := s.unquote(text[end+1:])
			end = skipSpaces(end + 1 + n)
			switch {
			case !closed && final:
				return 0, errUnclosedQuote
			case !isEnd(end):
				return 0, errAfterQuote
			}
		} else {
			if s.spaced {
				start = end
			}
			for !isEnd(end) {
				end++
			}
			s.fields = append(s.fields, text[start:end])
		}
		if end == len(text) && !final {
			return 0, errIncomplete
		}
		if end == len(text) || text[end] != delimiter {
			return end, nil
		}
	}
}

// unquote adds the field that follows an opening quote, and returns the bytes that it took.
func (s *rowSplitter) unquote(text []byte) (n int, closed bool) {
	for start := len(s.unquoted); ; n++ {
		quote := bytes.IndexByte(text[n:], '"')
		if quote < 0 {
			return len(text), false
		}
		s.unquoted = append(s.unquoted, text[n:n+quote]...)
		n += quote + 1
		if n == len(text) || text[n] != '"' {
			s.fields = append(s.fields, s.unquoted[start:])
			return n, true
		}
		s.unquoted = append(s.unquoted, '"')
	}
}

// filled returns the number of fields that are not blank.
func (s *rowSplitter) filled() (n int) {
	for _, field := range s.fields {
		if !isBlank(field) {
			n++
		}
	}
	return n
}

func isBlank(text []byte) bool { return len(bytes.TrimSpace(text)) == 0 }

// countLines returns the number of line endings in text.
func countLines(text []byte) (n int64) {
	for end := indexLineEnd(text); end >= 0; end = indexLineEnd(text) {
		text = text[afterLineEnd(text, end):]
		n = n + 1
	}
	return n
}

// skipPadding returns the length of what may precede a record without being part of it:
// byte-order marks, which concatenated files have on any line, zero bytes, which a truncated
// file has if its writer does not append, and the end-of-file character of DOS.
func skipPadding(text []byte) (n int) {
	for n < len(text) {
		switch {
		case text[n] == 0, text[n] == 0x1A:
			n++
		case text[n] == textfile.Mark[0] && bytes.HasPrefix(text[n:], []byte(textfile.Mark)):
			n += len(textfile.Mark)
		default:
			return n
		}
	}
	return n
}

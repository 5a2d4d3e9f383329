// Package jsonscan reads the tokens of JSON without allocating. The parsers on top of it, jsontree
// and Connect's jsonvalue, decide what the tokens become and how deep and how many they may be.
// An Outline serves callers that only validate a text, or read a few of its values.
//
// Errors give a position and never contain the text, which may be a user's record.
//
// Files:
//
//	scan.go      Scanner
//	escape.go    reading the escapes of strings
//	outline.go   validating a whole text, and finding its members
//	verbatim.go  text that need not be parsed, because it would be written back unchanged
package jsonscan

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"barnabas/internal/base/jsonstring"
)

// Scanner reads tokens from Text[Pos:]. The caller may set Pos to read a value again.
type Scanner struct {
	Text string
	Pos  int
	// LeadingZeros accepts numbers such as 007, as Apache Kafka's JsonConverter does.
	LeadingZeros bool
}

// Expected returns the error for a text that lacks what at Pos.
func (s *Scanner) Expected(what string) error {
	if s.Pos >= len(s.Text) {
		return fmt.Errorf("invalid JSON: the text ends where %s should be", what)
	}
	return fmt.Errorf("invalid JSON at byte %d: expected %s", s.Pos, what)
}

// Peek skips white space and returns the next byte, or 0 at the end.
func (s *Scanner) Peek() byte {
	for ; s.Pos < len(s.Text); s.Pos++ {
		if c := s.Text[s.Pos]; c > ' ' || (c != ' ' && c != '\n' && c != '\t' && c != '\r') {
			return c
		}
	}
	return 0
}

// Accept reads c if it is the next token.
func (s *Scanner) Accept(c byte) bool {
	if s.Peek() != c {
		return false
	}
	s.Pos++
	return true
}

// Literal reads word if it is the next token.
func (s *Scanner) Literal(word string) bool {
	if s.Peek() != word[0] || !strings.HasPrefix(s.Text[s.Pos:], word) {
		return false
	}
	s.Pos += len(word)
	return true
}

// MissingUTF8 is what Quoted misses in a string that is not UTF-8. Another call continues after
// the invalid byte.
const MissingUTF8 = "UTF-8"

// Quoted reads the string whose quote is at Pos, and returns what is between the quotes. If escaped
// is true, that needs Unescape. If the string is invalid, missing is the argument for Expected.
func (s *Scanner) Quoted() (content string, escaped bool, missing string) {
	text := s.Text
	start := s.Pos + 1
	for i := start; ; {
		i += jsonstring.PlainPrefix(text[i:])
		s.Pos = i
		if i == len(text) {
			return "", false, "a closing quote"
		}
		switch c := text[i]; {
		case c == '"':
			s.Pos = i + 1
			return text[start:i], escaped, ""
		case c == '\\':
			escaped = true
			_, size := utf8.DecodeRuneInString(text[i+1:])
			i += 1 + size
		case c < ' ':
			return "", false, "an escape for the control character"
		default:
			size := multibytePrefix(text[i:], utf8.MaxRune)
			if size == 0 {
				return "", false, MissingUTF8
			}
			i += size
		}
	}
}

// Number reads the number at Pos, or returns "" and stays there. whole is false if the number has
// a fraction or an exponent.
func (s *Scanner) Number() (number string, whole bool) {
	text := s.Text
	digits := s.Pos // the start of the last run of digits, which must not be empty
	if hasByte(text, digits, '-') {
		digits++
	}
	end := DigitsEnd(text, digits)
	if !s.LeadingZeros && hasByte(text, digits, '0') {
		end = digits + 1
	}
	point := end
	if end > digits && hasByte(text, end, '.') {
		digits = end + 1
		end = DigitsEnd(text, digits)
	}
	if end > digits && (hasByte(text, end, 'e') || hasByte(text, end, 'E')) {
		digits = end + 1
		if hasByte(text, digits, '+') || hasByte(text, digits, '-') {
			digits++
		}
		end = DigitsEnd(text, digits)
	}
	if end == digits {
		return "", false
	}
	number = text[s.Pos:end]
	s.Pos = end
	return number, end == point
}

// Unchecked reads the next value or name and returns its text. It checks nothing, so it also serves a reader that
// accepts more than JSON, such as nan and bytes that are not UTF-8.
func (s *Scanner) Unchecked() string {
	s.Peek()
	start := s.Pos
	for depth := 0; s.Pos < len(s.Text); s.Pos++ {
		switch c := s.Text[s.Pos]; {
		case c == '"':
			s.skipToClosingQuote()
		case c == '[', c == '{':
			depth++
		case depth == 0 && (c == ',' || c == ':' || c == ']' || c == '}'):
			return strings.TrimRight(s.Text[start:s.Pos], " \t\r\n")
		case c == ']', c == '}':
			depth--
		}
	}
	return s.Text[start:]
}

// skipToClosingQuote stops at the last byte if the string is not closed. On short strings it is faster than Quoted.
func (s *Scanner) skipToClosingQuote() {
	i := s.Pos + 1
	for i < len(s.Text) && s.Text[i] != '"' {
		if s.Text[i] == '\\' {
			i++
		}
		i++
	}
	s.Pos = min(i, len(s.Text)-1)
}

// DigitsEnd returns the end of the digits at text[i:].
func DigitsEnd(text string, i int) int {
	for i < len(text) && text[i]-'0' <= 9 {
		i++
	}
	return i
}

// hasByte reports whether text[i] exists and is c. i may be negative.
func hasByte(text string, i int, c byte) bool { return uint(i) < uint(len(text)) && text[i] == c }

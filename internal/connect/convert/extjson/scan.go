package extjson

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"barnabas/internal/base/java"
)

// scanner reads the tokens of a text. It keeps the first error and then behaves as if the text had
// ended, so a sequence of reads needs one check at its end.
type scanner struct {
	text string
	pos  int
	// problem is the first error, and problemPos is where it was found.
	problem    string
	problemPos int
}

func (s *scanner) fail(problem string) {
	if s.problem == "" {
		s.problem = problem
		s.problemPos = s.pos
	}
	s.pos = len(s.text)
}

func (s *scanner) failed() bool { return s.problem != "" }

func (s *scanner) err() error {
	if !s.failed() {
		return nil
	}
	return fmt.Errorf("invalid JSON at byte %d: %s", s.problemPos, s.problem)
}

// isSpace is Java's Character.isWhitespace.
func isSpace(r rune) bool {
	switch r {
	case 0x1c, 0x1d, 0x1e, 0x1f:
		return true
	case 0x85, 0xa0, 0x2007, 0x202f:
		return false
	}
	return unicode.IsSpace(r)
}

// peek skips white space and returns the next byte, or 0 at the end.
func (s *scanner) peek() byte {
	for s.pos < len(s.text) {
		c := s.text[s.pos]
		if c > ' ' && c < utf8.RuneSelf {
			return c
		}
		if c == ' ' {
			s.pos++
			continue
		}
		r, size := utf8.DecodeRuneInString(s.text[s.pos:])
		if !isSpace(r) {
			return c
		}
		s.pos += size
	}
	return 0
}

// skip consumes c if it is the next token.
func (s *scanner) skip(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.pos++
	return true
}

func (s *scanner) expect(c byte) {
	if !s.skip(c) {
		s.fail("expected '" + string(rune(c)) + "'")
	}
}

func (s *scanner) atString() bool {
	c := s.peek()
	return c == '"' || c == '\''
}

// word reads an unquoted name. It returns "" if none is next.
func (s *scanner) word() string {
	s.peek()
	start := s.pos
	for s.pos < len(s.text) {
		r, size := utf8.DecodeRuneInString(s.text[s.pos:])
		if r != '$' && r != '_' && !unicode.IsLetter(r) && (s.pos == start || !unicode.IsDigit(r)) {
			break
		}
		s.pos += size
	}
	return s.text[start:s.pos]
}

// name reads a string or a word.
func (s *scanner) name() string {
	if s.atString() {
		return s.quoted()
	}
	word := s.word()
	if word == "" {
		s.fail("expected a name")
	}
	return word
}

// quoted reads a string. It allocates only if the string has escapes or is not ASCII.
func (s *scanner) quoted() string {
	if s.atString() {
		start := s.pos + 1
		quote := s.text[s.pos]
		end := start
		for end < len(s.text) && plain[s.text[end]] && s.text[end] != quote {
			end++
		}
		if end < len(s.text) && s.text[end] == quote {
			s.pos = end + 1
			return s.text[start:end]
		}
	}
	return string(s.appendQuoted(nil))
}

// appendQuoted reads a string and appends its content as valid UTF-8.
func (s *scanner) appendQuoted(dst []byte) []byte {
	if !s.atString() {
		s.fail("expected a string")
		return dst
	}
	quote := s.text[s.pos]
	s.pos++
	for {
		rest := s.text[s.pos:]
		var seen byte
		n := 0
		for n < len(rest) && rest[n] != quote && rest[n] != '\\' {
			seen |= rest[n]
			n++
		}
		if seen < utf8.RuneSelf {
			dst = append(dst, rest[:n]...)
		} else {
			dst = appendValid(dst, rest[:n])
		}
		if n == len(rest) {
			s.fail("a string has no closing quote")
			return dst
		}
		s.pos += n + 1
		if rest[n] == quote {
			return dst
		}
		dst = utf8.AppendRune(dst, s.escape())
	}
}

func appendValid(dst []byte, text string) []byte {
	if utf8.ValidString(text) {
		return append(dst, text...)
	}
	return java.AppendUTF8(dst, []byte(text))
}

// escape reads what follows a backslash.
func (s *scanner) escape() rune {
	rest := s.text[s.pos:]
	if rest != "" {
		if i := strings.IndexByte(`'"\/bfnrt`, rest[0]); i >= 0 {
			s.pos++
			return rune("'\"\\/\b\f\n\r\t"[i])
		}
	}
	first := codeUnit(rest, "u")
	if first < 0 {
		s.fail("invalid escape in a string")
		return utf8.RuneError
	}
	s.pos += len("u0000")
	if pair := utf16.DecodeRune(first, codeUnit(s.text[s.pos:], `\u`)); pair != utf8.RuneError {
		s.pos += len(`\u0000`)
		return pair
	}
	return first
}

// codeUnit returns the value of the four hexadecimal digits after prefix, or -1.
func codeUnit(text, prefix string) rune {
	digits, found := strings.CutPrefix(text, prefix)
	if !found || len(digits) < 4 {
		return -1
	}
	n, err := strconv.ParseUint(digits[:4], 16, 16)
	if err != nil {
		return -1
	}
	return rune(n)
}

func countDigits(text string) int {
	n := 0
	for n < len(text) && text[n]-'0' <= 9 {
		n++
	}
	return n
}

func (s *scanner) skipDigits() {
	n := countDigits(s.text[s.pos:])
	if n == 0 {
		s.fail("expected a digit")
	}
	s.pos += n
}

// skipAdjacent consumes the very next byte if it is a or b.
func (s *scanner) skipAdjacent(a, b byte) bool {
	if s.pos == len(s.text) || (s.text[s.pos] != a && s.text[s.pos] != b) {
		return false
	}
	s.pos++
	return true
}

// number reads a numeric literal and tells whether it is an integer.
func (s *scanner) number() (literal string, integral bool) {
	s.peek()
	start := s.pos
	if strings.HasPrefix(s.text[start:], "-Infinity") {
		s.pos += len("-Infinity")
	} else {
		s.skip('-')
		s.skipDigits()
		integerEnd := s.pos
		if s.skipAdjacent('.', '.') {
			s.skipDigits()
		}
		if s.skipAdjacent('e', 'E') {
			s.skipAdjacent('+', '-')
			s.skipDigits()
		}
		integral = s.pos == integerEnd
	}
	s.expectDelimiter()
	return s.text[start:s.pos], integral
}

// expectDelimiter checks that a literal without a closing mark ends here.
func (s *scanner) expectDelimiter() {
	r, size := utf8.DecodeRuneInString(s.text[s.pos:])
	if size > 0 && r != ',' && r != '}' && r != ']' && r != ')' && !isSpace(r) {
		s.fail("unexpected character after a value")
	}
}

// integer reads an integer literal between low and high.
func (s *scanner) integer(low, high int64) int64 {
	literal, _ := s.number()
	return s.toInteger(literal, low, high)
}

func (s *scanner) toInteger(text string, low, high int64) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < low || n > high {
		s.fail(fmt.Sprintf("expected an integer from %d to %d", low, high))
	}
	return n
}

// toDouble is Java's Double.parseDouble, which allows spaces around the number and a type suffix.
func (s *scanner) toDouble(text string) float64 {
	text = strings.TrimFunc(text, func(r rune) bool { return r <= ' ' })
	switch text {
	case "NaN", "+NaN", "-NaN":
		return math.Float64frombits(0x7ff8 << 48)
	case "Infinity", "+Infinity":
		return math.Inf(1)
	case "-Infinity":
		return math.Inf(-1)
	}
	if text != "" && strings.IndexByte("dDfF", text[len(text)-1]) >= 0 {
		text = text[:len(text)-1]
	}
	v, err := strconv.ParseFloat(text, 64)
	if (err != nil && !math.IsInf(v, 0)) || strings.ContainsAny(text, "_nN") {
		s.fail("expected a floating-point number")
	}
	return v
}

// regexLiteral reads /pattern/options. The pattern keeps its backslashes.
func (s *scanner) regexLiteral() (pattern, options string) {
	start := s.pos + 1
	end := start
	for end < len(s.text) && s.text[end] != '/' {
		if s.text[end] == '\\' {
			end++
		}
		end++
	}
	if end >= len(s.text) {
		s.fail("a regular expression has no closing slash")
		return "", ""
	}
	s.pos = len(s.text) - len(strings.TrimLeft(s.text[end+1:], "imsx"))
	options = s.text[end+1 : s.pos]
	s.expectDelimiter()
	return s.text[start:end], options
}

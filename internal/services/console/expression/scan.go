package expression

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf16"
	"unicode/utf8"
)

// maxJSONDepth bounds the recursion of the scanner.
const maxJSONDepth = 1000

// span is a range of a JSON text.
type span struct{ start, end int32 }

// scanner validates JSON in one pass, and notes where the members of the outermost object or array
// are. It accepts what encoding/json accepts, which builds or skips values several times slower.
//
// Its methods take the index where something starts. They return the index after it, or -1.
type scanner struct {
	text []byte
	// members gets the elements of an array, or the names and values of an object in turn.
	members []span
	meter   *meter
}

// scan reports whether the whole text is one JSON value.
func (s *scanner) scan() bool {
	end := s.value(skipSpace(s.text, 0), 0)
	return end >= 0 && skipSpace(s.text, end) == len(s.text)
}

func skipSpace(text []byte, i int) int {
	for i < len(text) && text[i] <= ' ' && (text[i] == ' ' || text[i] == '\n' || text[i] == '\t' || text[i] == '\r') {
		i++
	}
	return i
}

func (s *scanner) value(i, depth int) int {
	if i >= len(s.text) {
		return -1
	}
	switch s.text[i] {
	case '"':
		return skipString(s.text, i)
	case '{':
		return s.container(i, depth, '}')
	case '[':
		return s.container(i, depth, ']')
	case 't':
		return skipWord(s.text, i, "true")
	case 'f':
		return skipWord(s.text, i, "false")
	case 'n':
		return skipWord(s.text, i, "null")
	}
	return skipNumber(s.text, i)
}

func (s *scanner) container(i, depth int, closer byte) int {
	text := s.text
	i = skipSpace(text, i+1)
	if i >= len(text) || depth >= maxJSONDepth {
		return -1
	}
	if text[i] == closer {
		return i + 1
	}
	for {
		if closer == '}' {
			if i >= len(text) || text[i] != '"' {
				return -1
			}
			end := skipString(text, i)
			if end < 0 {
				return -1
			}
			if depth == 0 {
				s.note(i, end)
			}
			i = skipSpace(text, end)
			if i >= len(text) || text[i] != ':' {
				return -1
			}
			i = skipSpace(text, i+1)
		}
		end := s.value(i, depth+1)
		if end < 0 {
			return -1
		}
		if depth == 0 {
			s.note(i, end)
		}
		i = skipSpace(text, end)
		if i < len(text) && text[i] == closer {
			return i + 1
		}
		if i >= len(text) || text[i] != ',' {
			return -1
		}
		i = skipSpace(text, i+1)
	}
}

func (s *scanner) note(start, end int) {
	s.meter.charge(memberCost)
	s.members = append(s.members, span{start: int32(start), end: int32(end)})
}

func skipWord(text []byte, i int, word string) int {
	if len(text)-i < len(word) || string(text[i:i+len(word)]) != word {
		return -1
	}
	return i + len(word)
}

func skipString(text []byte, i int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for i++; i < len(text); {
		if i+8 <= len(text) {
			// The lowest bit of special is in the first of eight bytes that is a quote, a backslash or a control character.
			word := binary.LittleEndian.Uint64(text[i:])
			special := (((word ^ (ones * '"')) - ones) | ((word ^ (ones * '\\')) - ones) | (word - ones*' ')) &^ word & highs
			if special == 0 {
				i += 8
				continue
			}
			i += bits.TrailingZeros64(special) / 8
		}
		switch c := text[i]; {
		case c == '"':
			return i + 1
		case c == '\\':
			_, size := readEscape(text[i:])
			if size == 0 {
				return -1
			}
			i += size
		case c < ' ':
			return -1
		default:
			i++
		}
	}
	return -1
}

func skipNumber[T string | []byte](text T, i int) int {
	if i < len(text) && text[i] == '-' {
		i++
	}
	if i < len(text) && text[i] == '0' {
		i++
	} else {
		i = skipDigits(text, i)
	}
	if i >= 0 && i < len(text) && text[i] == '.' {
		i = skipDigits(text, i+1)
	}
	if i >= 0 && i < len(text) && (text[i] == 'e' || text[i] == 'E') {
		i++
		if i < len(text) && (text[i] == '+' || text[i] == '-') {
			i++
		}
		i = skipDigits(text, i)
	}
	return i
}

func skipDigits[T string | []byte](text T, start int) int {
	i := start
	for i < len(text) && text[i]-'0' <= 9 {
		i++
	}
	if i == start {
		return -1
	}
	return i
}

// readEscape decodes the escape at the start of text. The size is 0 if it is invalid.
func readEscape(text []byte) (r rune, size int) {
	if len(text) < 2 || text[0] != '\\' {
		return 0, 0
	}
	switch text[1] {
	case '"', '\\', '/':
		return rune(text[1]), 2
	case 'b':
		return '\b', 2
	case 'f':
		return '\f', 2
	case 'n':
		return '\n', 2
	case 'r':
		return '\r', 2
	case 't':
		return '\t', 2
	}
	if text[1] != 'u' || len(text) < 6 {
		return 0, 0
	}
	for _, c := range text[2:6] {
		switch lower := c | 0x20; {
		case '0' <= c && c <= '9':
			r = r<<4 | rune(c-'0')
		case 'a' <= lower && lower <= 'f':
			r = r<<4 | rune(lower-'a'+10)
		default:
			return 0, 0
		}
	}
	return r, 6
}

// AppendUnescaped appends text with its JSON escapes replaced by the characters that they stand for.
// A backslash that starts no escape stays.
func AppendUnescaped(to, text []byte) []byte {
	for i := 0; i < len(text); {
		r, size := readEscape(text[i:])
		if size == 0 {
			to = append(to, text[i])
			i++
			continue
		}
		i += size
		if utf16.IsSurrogate(r) {
			second, size := readEscape(text[i:])
			r = utf16.DecodeRune(r, second)
			if r != utf8.RuneError {
				i += size
			}
		}
		to = utf8.AppendRune(to, r)
	}
	return to
}

package jsonscan

import (
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// multibytePrefix returns how many bytes at the start of s are valid UTF-8 from DEL up to limit.
func multibytePrefix(s string, limit rune) int {
	for i, r := range s {
		if r <= '~' || r > limit || (r == utf8.RuneError && !strings.HasPrefix(s[i:], "\uFFFD")) {
			return i
		}
	}
	return len(s)
}

// Unescape decodes the content of a string that Quoted has read. The result takes over the memory of
// buffer, for which len(content) bytes are enough. A lone surrogate becomes U+FFFD.
func Unescape(buffer []byte, content string) (text string, ok bool) {
	out, ok := appendUnescaped(buffer[:0], content)
	if !ok {
		return "", false
	}
	return view(out), true
}

// AppendUnescaped appends text with its JSON escapes replaced by the characters that they stand for.
// A backslash that starts no escape stays.
func AppendUnescaped(out, text []byte) []byte {
	out, _ = appendUnescaped(out, view(text))
	return out
}

// appendUnescaped also reports whether every backslash starts an escape.
func appendUnescaped(out []byte, text string) (_ []byte, valid bool) {
	valid = true
	for {
		i := strings.IndexByte(text, '\\')
		if i < 0 {
			return append(out, text...), valid
		}
		out = append(out, text[:i]...)
		r, size := readEscape(text[i:])
		if size == 0 {
			r = '\\'
			size = 1
			valid = false
		}
		text = text[i+size:]
		if utf16.IsSurrogate(r) {
			second, size := readEscape(text)
			r = utf16.DecodeRune(r, second)
			if r != utf8.RuneError {
				text = text[size:]
			}
		}
		out = utf8.AppendRune(out, r)
	}
}

// readEscape decodes the escape at the start of text. The size is 0 if it is invalid.
func readEscape(text string) (r rune, size int) {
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
	for _, c := range []byte(text[2:6]) {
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

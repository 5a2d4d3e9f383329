// Package jsonstring writes the strings of JSON with the escapes that Java's Jackson uses.
//
// It takes the place of jsontext.AppendQuote, which writes \u001b where Jackson writes \u001B. Such strings are
// parts of keys, so another spelling would move records to other partitions.
package jsonstring

import (
	"math/bits"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
	"unsafe"
)

// del is the last character of ASCII. It is a control character, but JSON needs no escape for it.
const del = 0x7f

// Append appends s in quotes. It escapes only what JSON requires, and writes U+FFFD for each byte that is not UTF-8.
func Append(dst []byte, s string) []byte {
	dst, _ = write(dst, s, nil, replaceInvalid)
	return dst
}

// AppendBytes is Append for bytes.
func AppendBytes(dst, s []byte) []byte { return Append(dst, view(s)) }

// AppendUnchecked is AppendBytes that copies the bytes that are not UTF-8, so that a later step can report them.
func AppendUnchecked(dst, s []byte) []byte {
	dst, _ = write(dst, view(s), nil, keepInvalid)
	return dst
}

// AppendEscaping is Append that also escapes the characters from DEL up for which escapes returns true.
// It reports whether s is UTF-8.
func AppendEscaping(dst []byte, s string, escapes func(rune) bool) (_ []byte, valid bool) {
	return write(dst, s, escapes, replaceInvalid)
}

// onInvalid says what becomes of a byte that is not UTF-8.
type onInvalid uint8

const (
	replaceInvalid onInvalid = iota
	keepInvalid
)

func write(dst []byte, s string, escapes func(rune) bool, invalid onInvalid) (_ []byte, valid bool) {
	valid = true
	dst = append(dst, '"')
	copied := 0
	for i := PlainPrefix(s); i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			valid = false
			if invalid == replaceInvalid {
				dst = utf8.AppendRune(append(dst, s[copied:i]...), r)
				copied = i + size
			}
		case r < del, escapes != nil && escapes(r):
			dst = AppendEscape(append(dst, s[copied:i]...), r)
			copied = i + size
		}
		i += size
		if i < len(s) && s[i] < del {
			i += PlainPrefix(s[i:])
		}
	}
	return append(append(dst, s[copied:]...), '"'), valid
}

// AppendEscape appends the shortest escape of a character. Above U+FFFF, that is a surrogate pair.
func AppendEscape(dst []byte, r rune) []byte {
	if r > 0xFFFF {
		high, low := utf16.EncodeRune(r)
		return AppendEscape(AppendEscape(dst, high), low)
	}
	if i := strings.IndexByte("\"\\\b\f\n\r\t", byte(r)); i >= 0 && r < del {
		return append(dst, '\\', `"\bfnrt`[i])
	}
	const hex = "0123456789ABCDEF"
	return append(dst, '\\', 'u', hex[r>>12], hex[r>>8&15], hex[r>>4&15], hex[r&15])
}

// PlainPrefix returns how many bytes at the start of s are printable ASCII that needs no escape. It tests
// eight at a time.
func PlainPrefix(s string) (n int) {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; len(s)-n >= 8; n += 8 {
		t := s[n : n+8]
		w := uint64(t[0]) | uint64(t[1])<<8 | uint64(t[2])<<16 | uint64(t[3])<<24 |
			uint64(t[4])<<32 | uint64(t[5])<<40 | uint64(t[6])<<48 | uint64(t[7])<<56
		// Adding one marks DEL to 0xFE, and subtracting a space marks 0xFF and the control characters. A carry or a
		// borrow marks only bytes after one that is marked already.
		if marks := ((w + ones) | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & highs; marks != 0 {
			return n + bits.TrailingZeros64(marks)/8
		}
	}
	for n < len(s) && s[n]-' ' < del-' ' && s[n] != '"' && s[n] != '\\' {
		n++
	}
	return n
}

// view returns text as a string that is valid while text does not change.
func view(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) }

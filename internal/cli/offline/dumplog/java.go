package dumplog

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// parseLong reads a number in the name of a file.
func parseLong(s string) (int64, error) {
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q in the file name is not a number; files must keep the names that the broker gave them", s)
	}
	return n, nil
}

// optionalLong is OptionalLong.toString.
func optionalLong(n int64, ok bool) string {
	if !ok {
		return "OptionalLong.empty"
	}
	return "OptionalLong[" + strconv.FormatInt(n, 10) + "]"
}

// text is new String(b, UTF_8): a broken sequence becomes one replacement
// character up to the byte that breaks it.
func text(b []byte) string {
	if utf8.Valid(b) {
		return string(b)
	}
	var s strings.Builder
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		if r == utf8.RuneError && n <= 1 {
			s.WriteRune(utf8.RuneError)
			b = b[brokenPrefix(b):]
			continue
		}
		s.WriteRune(r)
		b = b[n:]
	}
	return s.String()
}

// brokenPrefix is the length of the longest start of b that could begin a
// character, at least 1. Half of a surrogate pair is one for Java, up to its end.
func brokenPrefix(b []byte) int {
	lo, hi, size := byte(0x80), byte(0xbf), 0
	switch c := b[0]; {
	case c >= 0xc2 && c <= 0xdf:
		size = 2
	case c >= 0xe0 && c <= 0xef:
		size = 3
		if c == 0xe0 {
			lo = 0xa0
		}
	case c >= 0xf0 && c <= 0xf4:
		size = 4
		if c == 0xf0 {
			lo = 0x90
		}
		if c == 0xf4 {
			hi = 0x8f
		}
	}
	n := 1
	for n < size && n < len(b) && b[n] >= lo && b[n] <= hi {
		lo, hi = 0x80, 0xbf
		n++
	}
	return n
}

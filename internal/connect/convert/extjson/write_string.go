package extjson

import (
	"encoding/binary"
	"sync"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"

	"barnabas/internal/base/java"
)

// plain tells which bytes are ASCII characters that need no escape.
var plain = func() (table [256]bool) {
	for c := ' '; c <= '~'; c++ {
		table[c] = c != '"' && c != '\\'
	}
	return table
}()

// javaUnicodeVersion is that of Java 21, which escapes every character that was added later. Go's own
// tables grow with its releases. Following them would change the bytes of keys, and so their partitions.
const javaUnicodeVersion = "15.0.0"

// unescaped has a bit for each character below U+10000 that Java writes as it is: letters other
// than modifiers, numbers, spaces, punctuation and symbols.
var unescaped = sync.OnceValue(func() *[1 << 13]byte {
	var bitmap [1 << 13]byte
	known := rangetable.Assigned(javaUnicodeVersion)
	for _, table := range []*unicode.RangeTable{unicode.Lu, unicode.Ll, unicode.Lt, unicode.Lo, unicode.N, unicode.Zs, unicode.P, unicode.S} {
		for _, span := range table.R16 {
			for r := int(span.Lo); r <= int(span.Hi); r += int(span.Stride) {
				if unicode.Is(known, rune(r)) {
					bitmap[r>>3] |= 1 << (r & 7)
				}
			}
		}
	}
	return &bitmap
})

// AppendString appends s in quotes. Control characters, combining marks and all characters above
// U+FFFF are escaped. Invalid UTF-8 becomes U+FFFD.
func AppendString(dst, s []byte) []byte {
	dst = append(dst, '"')
	n := plainPrefix(s)
	dst = append(dst, s[:n]...)
	if n < len(s) {
		dst = appendEscaped(dst, s[n:])
	}
	return append(dst, '"')
}

// plainPrefix counts the plain bytes at the start of s, eight at a time where it can.
func plainPrefix(s []byte) int {
	const ones = 0x0101010101010101
	n := 0
	for ; n+8 <= len(s); n += 8 {
		w := binary.LittleEndian.Uint64(s[n:])
		// The terms set a high bit for a byte above 0x7f, 0x7f itself, a control character, a quote
		// and a backslash.
		if (w|(w+ones)|(w-ones*' ')|((w^(ones*'"'))-ones)|((w^(ones*'\\'))-ones))&(ones*0x80) != 0 {
			break
		}
	}
	for n < len(s) && plain[s[n]] {
		n++
	}
	return n
}

func appendEscaped(dst, s []byte) []byte {
	bitmap := unescaped()
	written := 0
	for i := 0; i < len(s); {
		if plain[s[i]] {
			i += plainPrefix(s[i:])
			continue
		}
		r, size := utf8.DecodeRune(s[i:])
		if r == utf8.RuneError && size == 1 {
			dst = append(dst, s[written:i]...)
			return appendEscaped(dst, java.AppendUTF8(nil, s[i:]))
		}
		if size == 1 || r > 0xffff || bitmap[r>>3]&(1<<(r&7)) == 0 {
			dst = append(dst, s[written:i]...)
			dst = appendEscape(dst, r)
			written = i + size
		}
		i += size
	}
	return append(dst, s[written:]...)
}

func appendEscape(dst []byte, r rune) []byte {
	switch r {
	case '"', '\\':
		return append(dst, '\\', byte(r))
	case '\b', '\t', '\n', '\f', '\r':
		return append(dst, '\\', "btn fr"[r-'\b'])
	}
	if r > 0xffff {
		high, low := utf16.EncodeRune(r)
		return appendEscape(appendEscape(dst, high), low)
	}
	const digits = "0123456789abcdef"
	return append(dst, '\\', 'u', digits[r>>12], digits[r>>8&15], digits[r>>4&15], digits[r&15])
}

package java

import (
	"crypto/rand"
	"fmt"
	"unicode/utf8"
)

// AppendUTF8 appends b as Java decodes it: each invalid or truncated sequence becomes one U+FFFD.
func AppendUTF8(dst, b []byte) []byte {
	if utf8.Valid(b) {
		return append(dst, b...)
	}
	for len(b) > 0 {
		r, size := utf8.DecodeRune(b)
		for r == utf8.RuneError && size < len(b) && !utf8.FullRune(b[:size+1]) {
			size++
		}
		dst = utf8.AppendRune(dst, r)
		b = b[size:]
	}
	return dst
}

// RandomUUID returns a random id as java.util.UUID writes it.
func RandomUUID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

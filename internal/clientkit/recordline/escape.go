package recordline

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"unicode/utf8"
	"unsafe"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/base/textfile"
	"barnabas/internal/clientkit/recordtext"
)

// AppendText appends a key, value or header for people to read, on one line. JSON stays valid JSON.
func AppendText(dst []byte, d recordtext.Decoded) []byte {
	switch {
	case d.Format == "null":
		return append(dst, "null"...)
	case asciiPrefix(d.Text) == len(d.Text):
		return append(dst, d.Text...)
	case d.Format != "text" || isContainer(d.Text):
		return appendJSON(dst, d.Text)
	}
	for i, part := range bytes.Split(d.Text, []byte("\t")) {
		if i > 0 {
			dst = append(dst, '\t')
		}
		dst = appendEscaped(dst, part)
	}
	return dst
}

// appendJSON appends valid JSON on one line. It keeps the spacing unless that has line ends or tabs.
func appendJSON(dst, text []byte) []byte {
	if n := asciiPrefix(text); n == len(text) {
		return append(dst, text...)
	} else if bytes.ContainsAny(text[n:], "\n\r\t") {
		var compact bytes.Buffer
		if json.Compact(&compact, text) == nil {
			text = compact.Bytes()
		}
	}
	return appendEscaped(dst, text)
}

// appendEscaped writes unprintable characters as JSON's escapes, and invalid bytes as U+FFFD (invariant 1).
func appendEscaped(dst, text []byte) []byte {
	for {
		n := asciiPrefix(text)
		dst = append(dst, text[:n]...)
		if n == len(text) {
			return dst
		}
		r, size := utf8.DecodeRune(text[n:])
		dst = appendRune(dst, r)
		text = text[n+size:]
	}
}

func appendRune(dst []byte, r rune) []byte {
	if textfile.IsUnprintable(r) {
		return jsonstring.AppendEscape(dst, r)
	}
	return utf8.AppendRune(dst, r)
}

// appendQuoted appends text as a JSON string, with the replacements of appendEscaped.
func appendQuoted(dst []byte, text string) []byte {
	dst, _ = jsonstring.AppendEscaping(dst, text, textfile.IsUnprintable)
	return dst
}

// asciiPrefix returns how many bytes at the start of text are printable ASCII. It tests sixteen at a time.
func asciiPrefix(text []byte) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	rest := text
	for ; len(rest) >= 16; rest = rest[16:] {
		a := binary.LittleEndian.Uint64(rest)
		b := binary.LittleEndian.Uint64(rest[8:])
		// Subtracting a space sets the high bit of a smaller byte, and adding one sets that of DEL and above.
		if ((a-ones*' ')|(a+ones)|(b-ones*' ')|(b+ones))&highs != 0 {
			break
		}
	}
	for len(rest) > 0 && rest[0] >= ' ' && rest[0] <= '~' {
		rest = rest[1:]
	}
	return len(text) - len(rest)
}

// view returns data as a string that is valid while data does not change.
func view(data []byte) string { return unsafe.String(unsafe.SliceData(data), len(data)) }

package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"
)

// Encoding is the name of a character encoding, as users write it.
type Encoding string

const (
	UTF8        Encoding = "UTF-8"
	UTF16LE     Encoding = "UTF-16LE"
	UTF16BE     Encoding = "UTF-16BE"
	Windows1252 Encoding = "windows-1252"
)

// EncodingNames returns the encodings that a user can name.
func EncodingNames() []string {
	return []string{string(UTF8), string(UTF16LE), string(UTF16BE), string(Windows1252)}
}

// Mark is the byte-order mark in UTF-8.
const Mark = "\uFEFF"

// EncodingOf returns the encoding that a byte-order mark at the start of head names, or else unmarked.
//
// unicode.BOMOverride does not fit: it takes UTF-32 for UTF-16, and does not say what it has chosen,
// which is needed to tell its replacements from text.
func EncodingOf(head []byte, unmarked Encoding) (Encoding, error) {
	switch has := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }; {
	case has("\xff\xfe\x00\x00"), has("\x00\x00\xfe\xff"):
		return unmarked, errors.New("the file is UTF-32, which is not supported; save it as UTF-8")
	case has("\xff\xfe"):
		return UTF16LE, nil
	case has("\xfe\xff"):
		return UTF16BE, nil
	case has(Mark):
		return UTF8, nil
	}
	return unmarked, nil
}

// decoder passes UTF-8 on unchecked. It writes U+FFFD for what is invalid in the other encodings.
func (e Encoding) decoder() *encoding.Decoder {
	switch e {
	case UTF16LE:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()
	case UTF16BE:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder()
	case Windows1252:
		return charmap.Windows1252.NewDecoder()
	}
	return encoding.Nop.NewDecoder()
}

// check returns the position and the cause of the first fault in what the decoder has written, or "".
func (e Encoding) check(text []byte) (at int, reason string) {
	if e == UTF8 && utf8.Valid(text) {
		return 0, ""
	}
	for at, r := range string(text) {
		switch {
		case r != utf8.RuneError:
		case e != UTF8:
			return at, fmt.Sprintf("the text is not valid %s, or has the replacement character U+FFFD; save the file as UTF-8", e)
		case !bytes.HasPrefix(text[at:], []byte("\uFFFD")):
			return at, fmt.Sprintf("byte 0x%02X is not valid UTF-8; save the file as UTF-8", text[at])
		}
	}
	if start := bytes.LastIndexAny(text, "\r\n") + 1; e == UTF16LE && isASCIIPairs(text[start:]) {
		return start, "8-bit text follows UTF-16 text; save the file as UTF-8"
	}
	return 0, ""
}

// isASCIIPairs reports whether text is what lines of ASCII give if they are read as UTF-16LE. A shell's >>
// appends such lines to a file that PowerShell has written, and they would pass for Chinese.
func isASCIIPairs(text []byte) bool {
	last, _ := utf8.DecodeLastRune(text)
	return last>>8 == '\n' && !bytes.ContainsFunc(text, func(r rune) bool { return r <= 0xFF || r&^0x7F7F != 0 })
}

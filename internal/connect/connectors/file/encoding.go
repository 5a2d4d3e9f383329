package file

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"barnabas/internal/base/textfile"
)

// invalidUnit stands in decoded text for a code unit that is no character. No UTF-8 has this byte.
const invalidUnit = 0xFF

// encoding converts the windows of a file to UTF-8. The decoders of x/text cannot: a cursor is a position in
// bytes, and they replace invalid text without saying how many bytes it had.
type encoding textfile.Encoding

const (
	asUTF8        = encoding(textfile.UTF8)
	asUTF16LE     = encoding(textfile.UTF16LE)
	asUTF16BE     = encoding(textfile.UTF16BE)
	asWindows1252 = encoding(textfile.Windows1252)
)

// encodingOf returns the encoding of a file that starts with head. With an error, no line of the file may be read.
func (c *directoryConnector) encodingOf(head []byte) (encoding, error) {
	isAuto := c.encodingName == "auto"
	unmarked := textfile.Encoding(c.encodingName)
	if isAuto {
		unmarked = textfile.UTF8
	}
	name, err := textfile.EncodingOf(head, unmarked)
	// Zeros may precede and follow a line, so short lines of UTF-16 would pass as UTF-8.
	if err == nil && isAuto && isWide(head) {
		err = errors.New("the file starts with a NUL byte beside text, as UTF-16 without a byte-order mark does; set the key encoding")
	}
	return encoding(name), cmp.Or(err, checkIsText(head))
}

// isWide reports whether a file starts with a Latin letter in UTF-16 or UTF-32.
func isWide(head []byte) bool {
	if len(head) >= 4 && string(head[:3]) == "\x00\x00\x00" {
		return head[3] != 0
	}
	return len(head) >= 2 && (head[0] == 0) != (head[1] == 0)
}

// width is the size of a code unit.
func (e encoding) width() int {
	if e == asUTF16LE || e == asUTF16BE {
		return 2
	}
	return 1
}

// decode returns raw if it is to be UTF-8. Otherwise it converts all complete characters in buffer.
func (e encoding) decode(buffer *[]byte, raw []byte) []byte {
	if e == asUTF8 {
		return raw
	}
	text := (*buffer)[:0]
	for r, size := e.first(raw); size > 0; r, size = e.first(raw) {
		raw = raw[size:]
		if utf8.ValidRune(r) {
			text = utf8.AppendRune(text, r)
		} else {
			text = append(text, invalidUnit)
		}
	}
	*buffer = text
	return text
}

// first returns the first character of raw, which may be invalid, and its size, which is 0 if it is incomplete.
func (e encoding) first(raw []byte) (r rune, size int) {
	if len(raw) < e.width() {
		return 0, 0
	}
	if e == asWindows1252 {
		r = charmap.Windows1252.DecodeByte(raw[0])
		if r == utf8.RuneError {
			return -1, 1
		}
		return r, 1
	}
	unit := binary.LittleEndian.Uint16
	if e == asUTF16BE {
		unit = binary.BigEndian.Uint16
	}
	r = rune(unit(raw))
	if !utf16.IsSurrogate(r) {
		return r, 2
	}
	if len(raw) < 4 {
		return 0, 0
	}
	if pair := utf16.DecodeRune(r, rune(unit(raw[2:]))); pair != utf8.RuneError {
		return pair, 4
	}
	return r, 2
}

// rawLength returns the number of bytes from which decode has made text.
func (e encoding) rawLength(text []byte) (n int) {
	if e == asUTF8 {
		return len(text)
	}
	for _, r := range string(text) {
		n += e.width() * utf16.RuneLen(r)
	}
	return n
}

// signed returns the text from which the signature of a file that starts with head is made. Offsets
// store signatures, and those of 8-bit files are made of their bytes.
func (e encoding) signed(buffer *[]byte, head []byte) []byte {
	if e.width() == 1 {
		return head
	}
	return e.decode(buffer, head)
}

// isNarrowLine reports whether the last bytes of a wide file are lines of 8-bit text, as a
// shell's >> appends them. They would pass for Chinese.
func (e encoding) isNarrowLine(raw []byte) bool {
	return e.width() > 1 && len(raw) > 1 && raw[len(raw)-1] == '\n' && bytes.IndexByte(raw, 0) < 0 && utf8.Valid(raw)
}

// check says why a decoded record is not text.
func (e encoding) check(record []byte) error {
	switch {
	case bytes.IndexByte(record, 0) >= 0:
		return errors.New("the line contains a NUL byte: the file is not text, or the key encoding is wrong")
	case !utf8.Valid(record):
		return fmt.Errorf("the line is not valid %s; save the file as UTF-8 or change the key encoding", e)
	}
	return nil
}

// checkIsText refuses the binary formats that turn up beside logs and exports.
func checkIsText(head []byte) error {
	for _, format := range [...]struct{ magic, what string }{
		{"\x1f\x8b", "compressed with gzip"}, {"\x28\xb5\x2f\xfd", "compressed with zstd"}, {"\xfd7zXZ", "compressed with xz"},
		{"PK\x03\x04", "a ZIP archive or a workbook (.xlsx, .ods)"}, {"\xd0\xcf\x11\xe0", "a workbook (.xls)"}, {"PAR1\x15", "a Parquet file"},
	} {
		if bytes.HasPrefix(head, []byte(format.magic)) {
			return fmt.Errorf("the file is %s; save it as text, or list it in file.exclude", format.what)
		}
	}
	return nil
}

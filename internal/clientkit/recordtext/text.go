package recordtext

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	escape = 0x1b
	bell   = 0x07

	// textCodes are the control codes that occur in text by themselves: the bell, backspace, vertical tab, form
	// feed and escape, and the field separators, among which FIX and Hive count SOH.
	textCodes = "\x01\a\b\v\f\x1b\x1c\x1d\x1e\x1f"
	// bytesPerCode is the least length of a text for each of its textCodes.
	bytesPerCode = 5
	// maxIntegerBytes is the size of the largest binary integer.
	maxIntegerBytes = 8
)

// isText reports whether data is UTF-8 with no control characters but tabs and line ends.
func isText(data []byte) bool {
	const spaces, highBits = 0x2020202020202020, 0x8080808080808080
	var all uint64
	rest := data
	for ; len(rest) >= 16; rest = rest[16:] {
		a := binary.LittleEndian.Uint64(rest)
		b := binary.LittleEndian.Uint64(rest[8:])
		all |= a | b
		// Subtracting sets a high bit that was clear only if some byte is less than a space.
		if (((a-spaces)&^a)|((b-spaces)&^b))&highBits != 0 && hasControl(rest[:16]) {
			return false
		}
	}
	if hasControl(rest) {
		return false
	}
	if all&highBits == 0 {
		return utf8.Valid(rest)
	}
	return utf8.Valid(data)
}

func hasControl(data []byte) bool {
	return slices.ContainsFunc(data, isControl)
}

func isControl(c byte) bool { return c < ' ' && c != '\n' && c != '\r' && c != '\t' }

// isTextWithCodes reports whether data that has control codes is text nevertheless, such as a colored log line.
//
// Much binary data is valid UTF-8 too, because its lengths, tags and small numbers are bytes below a space. A
// terminal's escape sequence hardly arises that way, so a text may have any number of them. A single code is
// weak evidence: it must be one that texts use, it must be rare, and it must not be the first byte, where binary
// formats have a tag, a length or a version.
func isTextWithCodes(data []byte) bool {
	single := 0
	for i := 0; i < len(data); i++ {
		if !isControl(data[i]) {
			continue
		}
		if size := sequenceSize(data[i:]); size > 0 {
			i += size - 1
			continue
		}
		if i == 0 || strings.IndexByte(textCodes, data[i]) < 0 {
			return false
		}
		single++
	}
	if single > 0 && (len(data) <= maxIntegerBytes || len(data) < single*bytesPerCode) {
		return false
	}
	// The tag of a string in field 1 is a line feed, and that string may be a colored line. But a colored line
	// that begins with a letter is not examined, since some of them are well-formed messages by chance.
	mayBeProtobuf := single > 0 || (len(data) > 0 && data[0] < ' ')
	return utf8.Valid(data) && (!mayBeProtobuf || !isProtobuf(data))
}

// sequenceSize returns the length of the terminal's escape sequence (ECMA-48) at the start of data, or 0.
func sequenceSize(data []byte) int {
	if len(data) < 3 || data[0] != escape {
		return 0
	}
	body := data[2:]
	switch data[1] {
	case '[': // colors and movements: parameters, and then a letter
		rest := bytes.TrimLeft(body, "0123456789:;<=>?")
		if len(rest) > 0 && rest[0] >= '@' && rest[0] <= '~' {
			return len(data) - len(rest) + 1
		}
	case ']': // links and titles: text up to a terminator
		end := bytes.IndexFunc(body, func(r rune) bool { return r < ' ' })
		if end > 0 && body[end] == bell {
			return 2 + end + 1
		}
		if end > 0 && bytes.HasPrefix(body[end:], []byte{escape, '\\'}) {
			return 2 + end + 2
		}
	case '(': // the character set, which tput resets together with the colors
		if body[0] == 'B' || body[0] == '0' {
			return 3
		}
	}
	return 0
}

// isProtobuf reports whether data consists of well-formed Protobuf fields.
func isProtobuf(data []byte) bool {
	for len(data) > 0 {
		_, _, size := protowire.ConsumeField(data)
		if size < 0 {
			return false
		}
		data = data[size:]
	}
	return true
}

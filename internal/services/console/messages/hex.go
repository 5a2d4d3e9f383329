package messages

import (
	"encoding/hex"
	"errors"
	"strings"
)

// parseHex reads typed bytes. It ignores white space, and 0x at the start of each word. The result is never nil.
func parseHex(text string) ([]byte, error) {
	var digits []byte
	for word := range strings.FieldsSeq(strings.ToLower(text)) {
		word, prefixed := strings.CutPrefix(word, "0x")
		// Joined, 0x1 0x2 would be one byte.
		if prefixed && (word == "" || len(word)%2 != 0) {
			return nil, errNotHex
		}
		digits = append(digits, word...)
	}
	data, err := hex.AppendDecode([]byte{}, digits)
	if err != nil {
		return nil, errNotHex
	}
	return data, nil
}

var errNotHex = errors.New("hex has two of the digits 0-9 and a-f for each byte")

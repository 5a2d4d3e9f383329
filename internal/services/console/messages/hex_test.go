package messages

import (
	"bytes"
	"testing"
)

func TestTypedHex(t *testing.T) {
	for text, want := range map[string][]byte{
		"0xff": {0xff}, "0XFF00": {0xff, 0}, "0x01 0x02\n03": {1, 2, 3}, "f f": {0xff}, "": {},
		"0x1 0x2": nil, "0x": nil, "f": nil, "fg": nil, "ff0x00": nil,
	} {
		got, err := parseHex(text)
		if !bytes.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("%q: %x, %v", text, got, err)
		}
	}
}

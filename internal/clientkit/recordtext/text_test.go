package recordtext

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
)

// expectFormat checks the detection for a value and for a header.
func expectFormat(t *testing.T, d *Decoder, data []byte, want string) {
	t.Helper()
	value := d.Value(t.Context(), &client.Record{Value: data}).Format
	header := d.Header(client.Header{Value: data}).Format
	if value != want || header != want {
		t.Fatalf("%q is %s as a value and %s as a header, want %s", data, value, header, want)
	}
}

func TestTextWithControlCodesIsText(t *testing.T) {
	d := decoderWithoutRegistry()
	for _, text := range []string{
		"\x1b[31merror",
		"\x1b[1;38;5;196mE\x1b[0m",
		"\n\x1b[33mwarning\x1b[m für Müller\n",
		"\x1b[1mbold\x1b(B\x1b[m",
		"\x1b[?25l\x1b[2K50%",
		"\x1b]8;;https://example.com\x1b\\link\x1b]8;;\x1b\\",
		"\x1b]0;title\a",
		"a line that was cut \x1b[3",
		"the job is done\a",
		"page one\fpage two",
		"4711\x1fAda Lovelace\x1fLondon\x1e",
		"8=FIX.4.2\x019=65\x0135=A\x0149=SERVER\x0156=CLIENT\x01",
	} {
		expectFormat(t, d, []byte(text), "text")
	}
	// Some of these are well-formed Protobuf.
	for length := range 200 {
		expectFormat(t, d, fmt.Appendf(nil, "job \x1b[32m%s\x1b[0m", strings.Repeat("x", length)), "text")
	}
}

func TestBinaryDataThatIsValidUTF8StaysHex(t *testing.T) {
	d := decoderWithoutRegistry()
	for _, data := range []string{
		"ab\x01c", "abc\x1bdefg", // integers without a zero byte
		"\x00\x00\x00\x00\x01\x1b[31merror", "\x01a schema's GUID.and its payload", // a schema's prefix
		"\n\x05hello", "\b\x01\x12\x05hello", "\n\fAda Lovelace", "\"\fAda Lovelace(\x01", // Protobuf
		"\n\x1b[main] a line of 27 letters", "\n$\x1b[31ma colored line in a message\x1b[0m", // the same, with escape sequences
		"\fLondon\fLisbon", "H550e8400-e29b-41d4-a716-446655440000\x04", // Avro without a prefix
		"\x07", "\x1b", // MessagePack's small numbers
		"h\x00e\x00l\x00l\x00o\x00", "a\x01b\x01c\x01d\x01e\x01f", "\x1b[31m\xff",
	} {
		expectFormat(t, d, []byte(data), "hex")
	}
	for n := range uint32(1 << 16) {
		data := binary.BigEndian.AppendUint32(nil, n)
		expectFormat(t, d, data, "hex")
		if !isText(data[2:]) {
			expectFormat(t, d, data[2:], "hex")
		}
	}
}

func FuzzTextWithCodesIsUTF8WithoutZeros(f *testing.F) {
	for _, text := range []string{"", "\x1b[", "\x1b[31", "\x1b]0;\x00\a", "\x1b]0;\x1b", "\x1b]0;\xff\a", "\x1b(", "a long text\x00"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if isTextWithCodes([]byte(text)) && (strings.Contains(text, "\x00") || strings.ToValidUTF8(text, "") != text) {
			t.Errorf("%q is text", text)
		}
	})
}

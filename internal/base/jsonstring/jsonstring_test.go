package jsonstring

import (
	"encoding/json/jsontext"
	"strings"
	"testing"
	"unicode/utf8"
)

// These bytes are parts of keys and of stored offsets, so they must not change.
func TestSpellings(t *testing.T) {
	all := func(rune) bool { return true }
	for _, c := range []struct{ text, plain, unchecked, escaped string }{
		{"", "", "", ""},
		{"a/<&>~", "a/<&>~", "a/<&>~", "a/<&>~"},
		{"\"\\\b\f\n\r\t", `\"\\\b\f\n\r\t`, `\"\\\b\f\n\r\t`, `\"\\\b\f\n\r\t`},
		{"\x00\x0b\x1b\x1f", `\u0000\u000B\u001B\u001F`, `\u0000\u000B\u001B\u001F`, `\u0000\u000B\u001B\u001F`},
		{"\x7f\u0085\u2028", "\x7f\u0085\u2028", "\x7f\u0085\u2028", `\u007F\u0085\u2028`},
		{"\u010a😀\ufffd", "\u010a😀\ufffd", "\u010a😀\ufffd", `\u010A\uD83D\uDE00\uFFFD`},
		{"\xff\xe2\x82", "\ufffd\ufffd\ufffd", "\xff\xe2\x82", "\ufffd\ufffd\ufffd"},
	} {
		// The padding puts the text at each position of a word of PlainPrefix, and after its last word.
		for n := range 9 {
			pad := strings.Repeat("x", n)
			text := pad + c.text + pad
			expect := func(name string, got []byte, want string) {
				want = `["` + pad + want + pad + `"`
				if string(got) != want {
					t.Errorf("%s(%q) = %q, want %q", name, text, got, want)
				}
			}
			expect("AppendBytes", AppendBytes([]byte("["), []byte(text)), c.plain)
			expect("AppendUnchecked", AppendUnchecked([]byte("["), []byte(text)), c.unchecked)
			escaped, valid := AppendEscaping([]byte("["), text, all)
			expect("AppendEscaping", escaped, c.escaped)
			if valid != utf8.ValidString(text) {
				t.Errorf("%q: valid is %v", text, valid)
			}
		}
	}
}

func FuzzAppendDiffersFromJSONTextOnlyInCase(f *testing.F) {
	for b := range 256 {
		f.Add("eight by" + string([]byte{byte(b)}) + "tes and more")
	}
	f.Fuzz(func(t *testing.T, text string) {
		want, _ := jsontext.AppendQuote(nil, text) // It also replaces what it reports as invalid.
		if got := Append(nil, text); !strings.EqualFold(string(got), string(want)) || !utf8.Valid(got) {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	})
}

package messages

import (
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func FuzzTextIsFoundAmongAnyBytes(f *testing.F) {
	f.Add([]byte("\xff\xfe"), "@AZ[`az{ 0123456", []byte("\xc3"))
	f.Add([]byte(`{"a":"\`), "Grüße ΣΑΣ", []byte(`\ud83d`))
	f.Fuzz(func(t *testing.T, before []byte, text string, after []byte) {
		if text == "" || len(text) > maxPatternBytes/4 || !utf8.ValidString(text) {
			t.Skip()
		}
		want := strings.ReplaceAll(strings.Map(func(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }, text), "ß", "ss")
		if got := string(appendFolded(nil, []byte(text))); got != want {
			t.Fatalf("%q is folded to %q, want %q", text, got, want)
		}
		c, err := newCondition(query{}, "value", text)
		if err != nil {
			t.Fatal(err)
		}
		if data := string(before) + " " + text + " " + string(after); !c.holdsForBytes(nil, []byte(data)) {
			t.Fatalf("%q is not found in %q", text, data)
		}
	})
}

package jsonscan

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

// A string or a number is accepted exactly if encoding/json accepts it, and a string has the same content.
func FuzzTokensAgreeWithStandardLibrary(f *testing.F) {
	for _, text := range []string{`""`, `"longer than eight bytes"`, `"é\"\\\/\b\f\n\r\t"`, `"\u00e9\ud83d\ude00"`, `"\ud83d\n"`, `"\ude00"`,
		`"`, `"\`, `"\é"`, `"\u12"`, "\"\n\"", "\"\xff\"", `0`, `-0.5E+10`, `1e-3`, `01`, `-`, `1.`, `1.e3`, `1e`, `1e+`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if text == "" || text != strings.TrimSpace(text) || !strings.Contains(`"-0123456789`, text[:1]) {
			return
		}
		s := Scanner{Text: text}
		var got, want string
		ok := false
		if text[0] == '"' {
			if content, _, missing := s.Quoted(); missing == "" {
				got, ok = Unescape(nil, content)
			}
		} else {
			number, _ := s.Number()
			ok = number != ""
		}
		ok = ok && s.Pos == len(text)
		if ok != (json.Valid([]byte(text)) && utf8.ValidString(text)) {
			t.Fatalf("%q: accepted is %v", text, ok)
		}
		if ok && text[0] == '"' && (json.Unmarshal([]byte(text), &want) != nil || got != want) {
			t.Fatalf("%q: got %q, want %q", text, got, want)
		}
	})
}

func TestLeadingZerosAreReadOnlyOnRequest(t *testing.T) {
	for leadingZeros, want := range map[bool]string{false: "-0", true: "-007.5"} {
		s := Scanner{Text: "-007.5,", LeadingZeros: leadingZeros}
		if got, _ := s.Number(); got != want {
			t.Errorf("LeadingZeros %v: got %q, want %q", leadingZeros, got, want)
		}
	}
}

func TestUncheckedReadsOneValueOfAnyKind(t *testing.T) {
	for text, want := range map[string]string{
		` nan , 1`: `nan`, `"a,\"]": 1`: `"a,\"]"`, `[{"a":"}"},2]}`: `[{"a":"}"},2]`, "\"\xff\n\"]": "\"\xff\n\"", `"open\`: `"open\`,
	} {
		s := Scanner{Text: text}
		if got := s.Unchecked(); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

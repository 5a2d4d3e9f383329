package java

import "testing"

// The expected texts are those of new String(bytes, UTF_8) in Java 17.
func TestInvalidUTF8IsReplacedAsInJava(t *testing.T) {
	for in, want := range map[string]string{
		"\xed\xa0\x80A":    "\ufffdA",
		"\xed\xa0A":        "\ufffdA",
		"\xed\xa0":         "\ufffd",
		"\xed\xbf\xbf\x80": "\ufffd\ufffd",
		"\xed\xa0é":        "\ufffdé",
		"\xe2\x82A":        "\ufffdA",
		"\xf0\x9f\x98A":    "\ufffdA",
		"\xe0\x80\x80":     "\ufffd\ufffd\ufffd",
		"\xf4\x90\x80\x80": "\ufffd\ufffd\ufffd\ufffd",
		"\xc0\x80":         "\ufffd\ufffd",
		"\ufffd\x80":       "\ufffd\ufffd",
	} {
		if got := string(AppendUTF8(nil, []byte(in))); got != want {
			t.Errorf("%q: got %q, want %q", in, got, want)
		}
	}
}

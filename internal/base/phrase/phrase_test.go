package phrase

import "testing"

func TestPhrasesAtAndBeyondTheirLimits(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{got: Counted(0, "topic"), want: "0 topics"},
		{got: Counted(1, "topic"), want: "1 topic"},
		{got: FirstFew([]string{"a", "b"}, 2, ", "), want: "a, b"},
		{got: FirstFew([]string{"a", "b", "c"}, 2, ","), want: "a,b and 1 more"},
		{got: Shorten("abc", 3), want: "abc"},
		{got: Shorten("abcd", 3), want: "abc..."},
		{got: Shorten("abé", 3), want: "ab..."},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

func TestATimeoutIsSaidOnceInPlainWords(t *testing.T) {
	for text, want := range map[string]string{
		"refused": "refused",
		"Not checked (context deadline exceeded).":                   "Not checked (no response in time).",
		"list: context deadline exceeded: context deadline exceeded": "list: no response in time",
	} {
		if got := PlainTimeout(text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

package tool

import "testing"

func TestCellsAreEscapedAndPaddedAsInJava(t *testing.T) {
	for text, want := range map[string]string{
		"g":            "g       ",
		`größe\'`:      `größe\' `,
		"😀":            "😀      ",
		"a\u200cb":     "a\u200cb     ",
		"a\nb":         `a\nb    `,
		"\x1b[2J":      `\x1b[2J `,
		"g\xff":        `g\xff   `,
		"\u009b\u202e": `\u009b\u202e`,
	} {
		if got := Pad(text, 8); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

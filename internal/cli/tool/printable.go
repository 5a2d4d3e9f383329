package tool

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"barnabas/internal/base/textfile"
)

// Printable replaces control characters, line separators, overrides of the text direction and
// invalid UTF-8 with Go escapes. Any client of a cluster can put them into group ids, client ids
// and the like, from where they would forge lines or reach the operator's terminal.
func Printable(text string) string {
	var out strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `\x%02x`, text[0])
		case textfile.IsUnprintable(r):
			out.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		default:
			out.WriteRune(r)
		}
		text = text[size:]
	}
	return out.String()
}

// PrintableJSON escapes the control characters and the overrides of the text direction that encoding/json leaves in
// a document's strings.
func PrintableJSON(document string) string {
	var out strings.Builder
	for _, r := range document {
		if r > '~' && textfile.IsUnprintable(r) {
			fmt.Fprintf(&out, `\u%04x`, r)
		} else {
			out.WriteRune(r)
		}
	}
	return out.String()
}

// Width returns the length of a text's Printable form in UTF-16 units, by which Apache Kafka's
// tools align columns.
func Width(text string) (units int) {
	for _, r := range Printable(text) {
		units += utf16.RuneLen(r)
	}
	return units
}

// Pad returns the Printable form of a text, filled with spaces to at least the given Width.
func Pad(text string, width int) string {
	return Printable(text) + strings.Repeat(" ", max(0, width-Width(text)))
}

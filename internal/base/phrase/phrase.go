// Package phrase writes the parts of a message that have the same form everywhere.
package phrase

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

// Counted returns a number with its noun, which is in the plural unless the number is 1.
func Counted[N int | int64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// FirstFew joins the first items with a separator, and counts the others.
func FirstFew(items []string, shown int, separator string) string {
	if len(items) <= shown {
		return strings.Join(items, separator)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(items[:shown], separator), len(items)-shown)
}

// Shorten cuts a user's text to at most n bytes and an ellipsis, without splitting a character.
func Shorten(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	return text[:n] + "..."
}

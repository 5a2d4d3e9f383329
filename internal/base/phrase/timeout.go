package phrase

import "strings"

// deadlineText is the text of context.DeadlineExceeded.
const deadlineText = "context deadline exceeded"

// PlainTimeout rewrites an error's text for users: it says in plain words, and once, that a deadline has passed.
func PlainTimeout(text string) string {
	before, after, found := strings.Cut(text, deadlineText)
	if !found {
		return text
	}
	return before + "no response in time" + WithoutTimeout(after)
}

// WithoutTimeout removes Go's words for a passed deadline from an error's text, for a sentence that already says so.
func WithoutTimeout(text string) string {
	return strings.NewReplacer(": "+deadlineText, "", " ("+deadlineText+")", "", "\n"+deadlineText, "", deadlineText, "").Replace(text)
}

package textfile

import "unicode"

// IsUnprintable reports whether a character could forge a line or control a terminal: a control character, a line
// separator, or an override of the text direction.
func IsUnprintable(r rune) bool {
	return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp, unicode.Bidi_Control)
}

package consume

import (
	"bytes"
	"encoding/json"

	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
)

// standIns finds the first text that is printed in place of stored bytes (invariant 3). A program that reads the
// output, such as produce, cannot tell the word null from a tombstone, or hex digits from the bytes they show.
type standIns struct {
	// searching is false for a terminal.
	searching bool
	// refuses is set unless an option has chosen the text.
	refuses bool
	// mayBeStored reports whether the reader may be produce.
	mayBeStored func() bool
	// placeholder describes a stand-in that is refused. Decoded data is none, since it still says what is stored.
	placeholder string
	// found completes a sentence about the record with the first other stand-in. The printer clears it.
	found    string
	hasNoted bool
}

// appendText appends the text of stored bytes, and notes if it differs from them. part names them for the user.
func (s *standIns) appendText(dst []byte, part string, d recordtext.Decoded, stored []byte) []byte {
	start := len(dst)
	dst = recordline.AppendText(dst, d)
	switch {
	case !s.searching, d.Format != "null" && bytes.Equal(dst[start:], stored):
	case s.refuses && s.isPlaceholder(d.Format, stored):
		s.placeholder = describeStandIn(d.Format)
	case !s.hasNoted:
		s.note("has " + part + " that is " + describeStandIn(d.Format))
	}
	return dst
}

// isPlaceholder is for text that differs from the stored bytes. JSON means the same on one line, and escapes
// harm only a reader that stores them.
func (s *standIns) isPlaceholder(format string, stored []byte) bool {
	return format == "null" || format == "hex" || (format == "text" && !json.Valid(stored) && s.mayBeStored())
}

// checkLine notes a blank line, which produce skips, or with -Z takes for a tombstone if it is empty.
func (s *standIns) checkLine(line []byte) {
	if s.searching && !s.hasNoted && len(bytes.TrimSpace(line)) == 0 {
		s.note("is printed as a blank line, which produce skips")
	}
}

func (s *standIns) note(what string) {
	s.found = what
	s.hasNoted = true
}

func describeStandIn(format string) string {
	switch format {
	case "null":
		return "null, and printed as the word null"
	case "hex":
		return "printed as hex digits"
	case "text":
		return "printed with its line ends or control codes replaced"
	case "integer":
		return "printed as a decimal number"
	}
	return "decoded from " + format + ", and printed as JSON"
}

package recordline

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"barnabas/internal/formats/schemas/jsonscan"
)

const (
	// safeDigits is how many digits every number keeps as a double.
	safeDigits = 15
	// maxNames bounds the members of the open objects that are searched for a repeated name. JSON with more counts
	// as respelled.
	maxNames = 1024
)

// toolRules describes the JSON that jq and JavaScript write as they have read it.
var toolRules = jsonscan.Rules{Depth: maxDepth, MaxRune: utf8.MaxRune, UniqueNames: maxNames, NumberEnd: keptNumberEnd}

// keptNumberEnd returns the end of the number at text[i], or -1 if a tool that holds numbers as doubles may round it or
// write it in another way.
func keptNumberEnd(text string, i int) int {
	s := jsonscan.Scanner{Text: text, Pos: i}
	number, whole := s.Number()
	digits := strings.TrimPrefix(number, "-")
	switch {
	case number == "", number == "-0":
		return -1
	case !whole && (strings.IndexByte(digits, 'e') >= 0 || strings.IndexByte(digits, 'E') >= 0 || strings.HasSuffix(digits, "0") || strings.HasPrefix(digits, "0.0000")):
		return -1
	case len(digits) > safeDigits && !isShortestDouble(number):
		return -1
	}
	return s.Pos
}

// isShortestDouble reports whether a number without an exponent is how its double is printed, and in the range in which
// doubles have every integer.
func isShortestDouble(number string) bool {
	f, err := strconv.ParseFloat(number, 64)
	var buffer [32]byte
	return err == nil && math.Abs(f) < 1<<53 && string(strconv.AppendFloat(buffer[:0], f, 'f', -1, 64)) == number
}

// survivesTools reports whether a key or value is shown in a way that JSON tools pass on unchanged (invariant 5).
// Some tools add spaces or sort members. That is harmless in a value, but makes a key another key.
func (w *Writer) survivesTools(shown []byte, isKey bool) bool {
	if isKey && jsonscan.StartsContainer(shown) {
		return false
	}
	return w.verbatim.End(view(shown), 0, toolRules) == len(shown)
}

// isKeptContainer reports whether data is a JSON object or array in ASCII that a line has as it is, without stored bytes.
func (w *Writer) isKeptContainer(data []byte, isKey bool) bool {
	return jsonscan.StartsContainer(data) && w.survivesTools(data, isKey) && asciiPrefix(data) == len(data)
}

// replaceLoneSurrogates changes each escape of half a character in valid JSON to that of U+FFFD. jq stops at a lone
// surrogate, which a producer writes when it cuts a string within an emoji.
func replaceLoneSurrogates(text []byte) {
	const escapeBytes = len(`\u0000`)
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 {
			return
		}
		text = text[i:]
		switch unit := escapedUnit(text); {
		case !utf16.IsSurrogate(unit):
			text = text[len(`\n`):]
		case utf16.DecodeRune(unit, escapedUnit(text[escapeBytes:])) != utf8.RuneError:
			text = text[2*escapeBytes:]
		default:
			text = text[copy(text, `\ufffd`):]
		}
	}
}

// escapedUnit returns the UTF-16 code unit of the escape \uXXXX at the start of valid JSON text, or 0 if there is none.
func escapedUnit(text []byte) rune {
	digits, found := bytes.CutPrefix(text, []byte(`\u`))
	if !found {
		return 0
	}
	unit, _ := strconv.ParseUint(view(digits[:4]), 16, 16) // valid JSON has four hex digits
	return rune(unit)
}

package recordline

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
)

// comparison is the result of the one rule for a key or value that has stored bytes:
//
//  1. If it equals them as JSON, it is not edited. Spacing, escapes, the order of members and the spelling of a
//     number do not count.
//  2. A number is rounded if it is the double of a stored number that is no longer shown. It gets its digits back if
//     only one stored number has that double, and is an error otherwise.
//  3. Anything else stays as it is shown.
type comparison struct {
	restored []byte // what is shown, after step 2
	edited   bool
	// doubt describes a change of a number that is undone although a user may have meant it, or is empty.
	doubt string
}

// compare compares the JSON that a line shows with that of its stored bytes.
func compare(shown, original []byte) (*comparison, error) {
	c := &comparison{restored: shown}
	if bytes.Equal(shown, original) {
		return c, nil
	}
	if err := c.restoreDigits(shown, original); err != nil {
		return nil, err
	}
	var before, after any
	if err := errors.Join(numberDecoder(original).Decode(&before), numberDecoder(c.restored).Decode(&after)); err != nil {
		return nil, err
	}
	rounding := c.doubt
	c.edited = !c.isEqual(before, after)
	if c.edited || rounding != "" {
		c.doubt = rounding
	}
	return c, nil
}

func numberDecoder(text []byte) *json.Decoder {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder
}

// isEqual reports whether two trees are the same JSON value.
func (c *comparison) isEqual(before, after any) bool {
	switch before := before.(type) {
	case map[string]any:
		members, ok := after.(map[string]any)
		return ok && maps.EqualFunc(before, members, c.isEqual)
	case []any:
		elements, ok := after.([]any)
		return ok && slices.EqualFunc(before, elements, c.isEqual)
	case json.Number:
		number, ok := after.(json.Number)
		if ok && isInteger(before) != isInteger(number) {
			c.noteDoubt(before, number)
		}
		return ok && exactValue(before) == exactValue(number)
	}
	return before == after
}

func (c *comparison) noteDoubt(original, shown json.Number) {
	if c.doubt == "" {
		c.doubt = fmt.Sprintf("%.40s to %.40s", original, shown)
	}
}

// token is a number in JSON text, with the offset after it.
type token struct {
	number json.Number
	end    int
}

func numbersOf(text []byte) (numbers []token, err error) {
	decoder := numberDecoder(text)
	for {
		next, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return numbers, nil
		}
		if err != nil {
			return nil, err
		}
		if number, isNumber := next.(json.Number); isNumber {
			numbers = append(numbers, token{number: number, end: int(decoder.InputOffset())})
		}
	}
}

// origins describes the stored numbers that have one double.
type origins struct {
	first, other json.Number // other is empty if all have the value of first
	missing      bool        // one of them is no longer shown
}

func originsOf(stored, shown []token) map[float64]origins {
	isShown := map[decimal]bool{}
	for _, t := range shown {
		isShown[exactValue(t.number)] = true
	}
	byDouble := map[float64]origins{}
	for _, t := range stored {
		value := exactValue(t.number)
		o := byDouble[double(t.number)]
		if o.first == "" {
			o.first = t.number
		} else if value != exactValue(o.first) {
			o.other = t.number
		}
		o.missing = o.missing || !isShown[value]
		byDouble[double(t.number)] = o
	}
	return byDouble
}

// restoreDigits is step 2.
func (c *comparison) restoreDigits(shown, original []byte) error {
	stored, storedErr := numbersOf(original)
	numbers, err := numbersOf(shown)
	if err := errors.Join(storedErr, err); err != nil {
		return err
	}
	byDouble := originsOf(stored, numbers)
	var restored []byte
	copied := 0
	for _, t := range numbers {
		o := byDouble[double(t.number)]
		rounded := o.missing && isPrintedDouble(t.number)
		switch {
		case rounded && o.other != "":
			return ambiguityError{shown: t.number, origins: o}
		case rounded:
			c.noteDoubt(o.first, t.number)
		case isLongInteger(o.first) && exactValue(o.first) == exactValue(t.number): // only its zeros are gone, as in 1e+18
		default:
			continue
		}
		restored = append(restored, shown[copied:t.end-len(t.number)]...)
		restored = append(restored, o.first...)
		copied = t.end
	}
	c.restored = slices.Concat(restored, shown[copied:])
	return nil
}

// ambiguityError is a number to which several stored ones round.
type ambiguityError struct {
	shown json.Number
	origins
}

func (e ambiguityError) Error() string {
	return fmt.Sprintf("%.40s may be the stored %.40s or %.40s after rounding; use a tool that keeps all digits, such as jq 1.7 or Python", e.shown, e.first, e.other)
}

package recordline

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/clientkit/expression"
)

// comparison tells a user's edit of a key or value from what a JSON tool has done to it on the way: other spacing,
// escapes and order of members, and numbers that have passed through a double.
type comparison struct {
	shown   []byte
	decoder *json.Decoder // of shown
	// numbers has the distinct numbers of the original, by their doubles.
	numbers map[float64][]json.Number
	// missing counts the original's numbers of each double that have not been seen in their places, and guessed has the
	// rounded numbers that stand for several and were restored by their places.
	missing map[float64]int
	guessed []json.Number

	// restored is shown up to the offset copied, with the original's numbers in place of the respelled ones.
	restored []byte
	copied   int
	edited   bool
	// exactTool is true if shown has white space. jq and JavaScript write none within a line, and the tools that do, such
	// as Python, keep integers as they are.
	exactTool bool
	// doubt describes the first replacement that may have undone an edit, or is empty.
	doubt string
}

// compare compares the JSON that a line shows with that of its stored bytes.
func compare(shown, original []byte) (*comparison, error) {
	if bytes.Equal(shown, original) {
		return &comparison{restored: shown}, nil
	}
	before, err := decodeTree(original)
	if err != nil {
		return nil, err
	}
	c := &comparison{shown: shown, decoder: numberDecoder(shown), numbers: map[float64][]json.Number{}, missing: map[float64]int{}}
	c.collectNumbers(before)
	var compact bytes.Buffer
	c.exactTool = json.Compact(&compact, shown) == nil && compact.Len() < len(shown)
	now, err := decodeTree(shown)
	if err == nil {
		err = c.restoreNumbers(before, now)
	}
	if err != nil {
		return nil, err
	}
	for _, number := range c.guessed {
		if c.missing[double(number)] > 0 { // it may have taken the place of another
			return nil, c.ambiguity(number)
		}
	}
	c.restored = append(c.restored, shown[c.copied:]...)
	after, err := decodeTree(c.restored)
	c.edited = !reflect.DeepEqual(before, after)
	return c, err
}

func numberDecoder(text []byte) *json.Decoder {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder
}

// decodeTree keeps the last of the members with one name, as JSON tools do.
func decodeTree(text []byte) (tree any, err error) {
	err = numberDecoder(text).Decode(&tree)
	return tree, err
}

func (c *comparison) collectNumbers(tree any) {
	switch v := tree.(type) {
	case map[string]any:
		for _, member := range v {
			c.collectNumbers(member)
		}
	case []any:
		for _, element := range v {
			c.collectNumbers(element)
		}
	case json.Number:
		c.missing[double(v)]++
		// Two are enough to know that a double stands for several.
		known := c.numbers[double(v)]
		if len(known) == 0 || (len(known) == 1 && !isSameNumber(known[0], v)) {
			c.numbers[double(v)] = append(known, v)
		}
	}
}

// restoreNumbers reads the next value of shown, which has decoded as now. before is what the original has in its
// place, or nil.
func (c *comparison) restoreNumbers(before, now any) error {
	token, err := c.decoder.Token()
	if number, isNumber := token.(json.Number); isNumber {
		return c.restoreNumber(number, before)
	}
	if _, opens := token.(json.Delim); !opens || err != nil {
		return err
	}
	if token == json.Delim('[') && !isSameAsDoubles(before, now) {
		before = nil // the elements may have moved
	}
	for i := 0; c.decoder.More(); i++ {
		var place any = i
		if token == json.Delim('{') {
			place, err = c.decoder.Token()
		}
		if err == nil {
			err = c.restoreNumbers(childrenAt(place, before, now))
		}
		if err != nil {
			return err
		}
	}
	_, err = c.decoder.Token()
	return err
}

// childrenAt returns the members of a name, or the elements at an index.
func childrenAt(place, before, now any) (childBefore, childNow any) {
	if name, isName := place.(string); isName {
		membersBefore, _ := before.(map[string]any)
		membersNow, _ := now.(map[string]any)
		return membersBefore[name], membersNow[name]
	}
	i, _ := place.(int)
	elementsBefore, _ := before.([]any)
	elementsNow, _ := now.([]any)
	switch {
	case i >= len(elementsNow): // in a member that a later one of its name replaces
		return nil, nil
	case i >= len(elementsBefore):
		return nil, elementsNow[i]
	}
	return elementsBefore[i], elementsNow[i]
}

// isSameAsDoubles reports whether two trees are equal for a tool that holds numbers as doubles.
func isSameAsDoubles(a, b any) bool {
	switch a := a.(type) {
	case map[string]any:
		members, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, members, isSameAsDoubles)
	case []any:
		elements, ok := b.([]any)
		return ok && slices.EqualFunc(a, elements, isSameAsDoubles)
	case json.Number:
		number, ok := b.(json.Number)
		return ok && double(a) == double(number)
	}
	return a == b
}

// restoreNumber replaces the number that was just read if it is the original's as a tool writes it. One that has
// moved is recognized by its double.
func (c *comparison) restoreNumber(number json.Number, before any) error {
	if c.exactTool && isInteger(number) && number != "0" { // such a tool drops the sign of -0
		return nil
	}
	original, inPlace := before.(json.Number)
	if inPlace && double(original) == double(number) {
		c.missing[double(number)]--
	} else {
		candidates := c.numbers[double(number)]
		switch {
		case len(candidates) == 0 || !isPrintedDouble(number):
			return nil
		case len(candidates) > 1:
			return c.ambiguity(number)
		case isSameNumber(candidates[0], number):
			return nil
		}
		original = candidates[0]
	}
	rounded := !isSameNumber(original, number)
	gainedFraction := isInteger(original) && strings.HasSuffix(string(number), ".0") // no tool does that
	if gainedFraction || (rounded && !isPrintedDouble(number)) {
		return nil
	}
	if rounded && len(c.numbers[double(number)]) > 1 {
		c.guessed = append(c.guessed, number)
	}
	if c.doubt == "" && (rounded || isInteger(number) != isInteger(original)) {
		c.doubt = fmt.Sprintf("%.40s to %.40s", original, number)
	}
	end := int(c.decoder.InputOffset())
	c.restored = append(append(c.restored, c.shown[c.copied:end-len(number)]...), original...)
	c.copied = end
	return nil
}

func isInteger(number json.Number) bool { return !strings.ContainsAny(string(number), ".eE") }

func (c *comparison) ambiguity(number json.Number) error {
	candidates := c.numbers[double(number)]
	return fmt.Errorf("%.40s may be %.40s or %.40s after rounding; edit the line with a tool that keeps all digits, such as jq 1.7 or Python",
		number, candidates[0], candidates[1])
}

// double returns the nearest double that is finite, as jq does.
func double(number json.Number) float64 {
	f, _ := number.Float64() // the only error is for an infinite result
	return max(min(f, math.MaxFloat64), -math.MaxFloat64)
}

// isPrintedDouble reports whether a number is its double with the fewest digits, with 17, or with all.
func isPrintedDouble(number json.Number) bool {
	f := double(number)
	printed := []string{strconv.FormatFloat(f, 'e', -1, 64), strconv.FormatFloat(f, 'e', 16, 64)}
	if f == math.Trunc(f) {
		printed = append(printed, strconv.FormatFloat(f, 'f', 0, 64))
	}
	return slices.ContainsFunc(printed, func(text string) bool { return isSameNumber(json.Number(text), number) })
}

func isSameNumber(a, b json.Number) bool {
	if a == b {
		return true
	}
	constant, err := expression.NewConstant([]byte(a))
	if err != nil {
		return false
	}
	equal, err := constant.Equals([]byte(b))
	return equal && err == nil
}

package generator

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"barnabas/internal/formats/schemas/jsontree"
)

const annotationsKey = "arg.properties"

// annotations reads the arg.properties of one type. It keeps the first mistake, after which the
// results are meaningless, and which annotations were read.
type annotations struct {
	json jsontree.Value
	read []string
	err  error
}

func newAnnotations(name string, json jsontree.Value) *annotations {
	a := &annotations{json: json}
	if json != nil && json.Kind() != jsontree.Object {
		a.fail("%s must be an object", name)
	}
	return a
}

func (a *annotations) fail(format string, args ...any) {
	if a.err == nil {
		a.err = fmt.Errorf(format, args...)
	}
}

// get returns an annotation, or nil if it is absent or null.
func (a *annotations) get(name string) jsontree.Value {
	a.read = append(a.read, name)
	return member(a.json, name)
}

func member(object jsontree.Value, name string) jsontree.Value {
	if v := object.Get(name); v.Kind() != jsontree.Null {
		return v
	}
	return nil
}

// unread names the annotations that nothing has read. It does not repeat an unknown name.
func (a *annotations) unread() (names []string) {
	known := []string{"options", "iteration", "range", "length", "regex", "prefix", "suffix", "odds", "keys"}
	for name := range a.json.Members() {
		switch {
		case slices.Contains(a.read, name):
		case slices.Contains(known, name):
			names = append(names, name)
		default:
			names = append(names, "an unknown annotation")
		}
	}
	return names
}

// exclude refuses other annotations beside the named one.
func (a *annotations) exclude(name string, others ...string) {
	for _, other := range others {
		if a.get(other) != nil {
			a.fail("%s and %s exclude each other", name, other)
		}
	}
}

func (a *annotations) object(name string) jsontree.Value {
	v := a.get(name)
	if v != nil && v.Kind() != jsontree.Object {
		a.fail("%s must be an object", name)
	}
	return v
}

func (a *annotations) text(name string) string {
	v := a.get(name)
	if v != nil && v.Kind() != jsontree.String {
		a.fail("%s must be a string", name)
	}
	return jsontree.StringOf(v)
}

// integer returns the member key of the annotation name. It must fit into a signed number of width bits.
func (a *annotations) integer(name, key string, width int, fallback int64) int64 {
	v := member(a.object(name), key)
	if v == nil {
		return fallback
	}
	n, ok := integerOf(v, width)
	if !ok {
		a.fail("%s.%s must be a whole number of %d bits", name, key, width)
	}
	return n
}

// float is integer for a floating-point number.
func (a *annotations) float(name, key string, width int, fallback float64) float64 {
	v := member(a.object(name), key)
	if v == nil {
		return fallback
	}
	f, ok := floatOf(v, width)
	if !ok {
		a.fail("%s.%s must be a floating-point number of %d bits", name, key, width)
	}
	return f
}

func integerOf(v jsontree.Value, width int) (int64, bool) {
	if v.Kind() != jsontree.Number {
		return 0, false
	}
	n, ok := v.Int64()
	return n, ok && (width == 64 || n == int64(int32(n)))
}

func floatOf(v jsontree.Value, width int) (float64, bool) {
	if v.Kind() != jsontree.Number {
		return 0, false
	}
	f, err := strconv.ParseFloat(v.Text(), 64)
	if width == 32 {
		f = float64(float32(f))
	}
	return f, err == nil && !math.IsInf(f, 0)
}

// span is a range of lengths that includes both ends.
type span struct{ least, most int }

func (s span) draw(r *Random) int { return r.between(s.least, s.most) }

// length returns the annotation length, whose max is exclusive.
func (a *annotations) length() span {
	const openEnded = 16
	v := a.get("length")
	if v == nil {
		return span{least: 8, most: 15}
	}
	least, exact := integerOf(v, 32)
	most := least
	if !exact {
		if member(v, "min") == nil && member(v, "max") == nil {
			a.fail("length must be a whole number, or an object with min or max")
		}
		least = a.integer("length", "min", 32, 0)
		most = a.integer("length", "max", 32, least+openEnded) - 1
	}
	switch {
	case least < 0 || most > maxLength:
		a.fail("length must be from 0 to %d", maxLength)
	case most < least:
		a.fail("length.max must be greater than length.min")
	default:
		return span{least: int(least), most: int(most)}
	}
	return span{}
}

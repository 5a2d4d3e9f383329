package jsonschema

import (
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/formats/schemas/jsontree"
)

// NewFault returns the first reason why Parse would refuse s that earlier does
// not have too, or nil. Both schemas come from ParseStored.
func (s *Schema) NewFault(earlier *Schema) error {
	known := map[string]bool{}
	for _, f := range earlier.faults {
		known[f.key] = true
	}
	if i := slices.IndexFunc(s.faults, func(f fault) bool { return !known[f.key] }); i >= 0 {
		return s.faults[i].err
	}
	return nil
}

// Matches reports whether Confluent stores the same text for both schemas. It
// writes each number anew, from its value and the digits after its point.
func (s *Schema) Matches(other *Schema, normalize bool) bool {
	return sameDocument(s.source, other.source, normalize)
}

func sameDocument(a, b jsontree.Value, anyOrder bool) bool {
	switch {
	case a.Kind() != b.Kind() || a.Len() != b.Len():
		return false
	case a.Kind() == jsontree.Number:
		return a.Decimal() == b.Decimal() && scale(a.Text()) == scale(b.Text())
	}
	return a.Text() == b.Text() && slices.EqualFunc(children(a, anyOrder), children(b, anyOrder), func(x, y jsontree.Member) bool {
		return x.Name == y.Name && sameDocument(x.Value, y.Value, anyOrder)
	})
}

// children returns the members of an object, or the items of an array without names.
func children(v jsontree.Value, sorted bool) (list []jsontree.Member) {
	if sorted && v.Kind() == jsontree.Object {
		return jsontree.SortedMembers(v)
	}
	for name, member := range v.Members() {
		list = append(list, jsontree.Member{Name: name, Value: member})
	}
	for _, item := range v.Items() {
		list = append(list, jsontree.Member{Value: item})
	}
	return list
}

// scale returns the decimal places to which a number is written.
func scale(number string) int64 {
	digits, exponent, _ := strings.Cut(strings.ToLower(number), "e")
	_, fraction, _ := strings.Cut(digits, ".")
	shift, _ := strconv.ParseInt(exponent, 10, 32) // 0 if there is none
	return int64(len(fraction)) - shift
}

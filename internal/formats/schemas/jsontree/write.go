package jsontree

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"barnabas/internal/base/jsonstring"
)

// Style selects how Append writes a value. The zero style keeps the order of
// members and the digits of numbers.
type Style uint8

const (
	// Sorted orders the members of each object by name.
	Sorted Style = 1 << iota
	// Doubles writes numbers with a fraction or an exponent as Java writes a double.
	Doubles
)

// Append writes v without white space.
func Append(dst []byte, v Value, style Style) []byte {
	if v.Kind() >= Array && v.Text() != "" { // from ParseOuter or ParseEnvelope
		return append(dst, v.Text()...)
	}
	switch v.Kind() {
	case String:
		return jsonstring.Append(dst, v.Text())
	case Array:
		dst = append(dst, '[')
		for i, item := range v.Items() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = Append(dst, item, style)
		}
		return append(dst, ']')
	case Object:
		dst = append(dst, '{')
		if style&Sorted != 0 {
			for _, m := range SortedMembers(v) {
				dst = Append(AppendKey(dst, m.Name), m.Value, style)
			}
		} else {
			for name, member := range v.Members() {
				dst = Append(AppendKey(dst, name), member, style)
			}
		}
		return append(dst, '}')
	case Number:
		if style&Doubles != 0 && strings.ContainsAny(v.Text(), ".eE") {
			if f, err := strconv.ParseFloat(v.Text(), 64); err == nil {
				return AppendFloat(dst, f, 64)
			}
		}
	}
	return append(dst, v.Text()...)
}

// Member is a name and its value.
type Member struct {
	Name  string
	Value Value
}

// SortedMembers returns the members of an object in the order of their names.
func SortedMembers(v Value) []Member {
	members := make([]Member, 0, v.Len())
	for name, member := range v.Members() {
		members = append(members, Member{Name: name, Value: member})
	}
	slices.SortStableFunc(members, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return members
}

// AppendKey starts a member of the object that is open at the end of dst.
func AppendKey(dst []byte, name string) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(jsonstring.Append(dst, name), ':')
}

// AppendLatin1 writes a string with one code point for each byte of data.
func AppendLatin1(dst, data []byte) []byte {
	dst = append(dst, '"')
	for _, c := range data {
		if c < ' ' || c == '"' || c == '\\' {
			dst = jsonstring.AppendEscape(dst, rune(c))
		} else {
			dst = utf8.AppendRune(dst, rune(c))
		}
	}
	return append(dst, '"')
}

// AppendFloat writes f as Java does: 1.0, 1.5E10, and NaN and the infinities
// as strings. bits is 32 or 64.
func AppendFloat(dst []byte, f float64, bits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	}
	var scratch [32]byte
	format := byte('f')
	if abs := math.Abs(f); abs != 0 && (abs < 1e-3 || abs >= 1e7) {
		format = 'e'
	}
	digits, exponent, scientific := bytes.Cut(strconv.AppendFloat(scratch[:0], f, format, -1, bits), []byte("e"))
	dst = append(dst, digits...)
	if bytes.IndexByte(digits, '.') < 0 {
		dst = append(dst, ".0"...)
	}
	if scientific {
		dst = append(dst, 'E')
		if exponent[0] == '-' {
			dst = append(dst, '-')
		}
		dst = append(dst, bytes.TrimLeft(exponent, "+-0")...)
	}
	return dst
}

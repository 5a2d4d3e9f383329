package avro

// This file has the rules of Confluent's normal form beyond sorting, and the comparison by which the
// registry finds a stored schema.

import (
	"crypto/sha256"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
)

// Normalized returns the schema as Confluent's registry stores it with normalize=true, except that
// it never drops a default or changes a name.
func (s *Schema) Normalized() string {
	return (&printer{sorted: true, normalize: true, external: s.referenced}).print(s.root)
}

// Matches reports whether a request with s finds stored. Both must have the same types, names, docs,
// defaults, aliases and properties, wherever they declare a type and in whatever order they list
// aliases and properties. So their binary encodings are the same.
//
// stored may also lack what Confluent's registry would have lost of s. That registry moves an alias
// without a namespace into that of its type. When it normalizes, it does the same to a nested type,
// and drops a default that does not suit the field's type or the first branch of its union.
func (s *Schema) Matches(stored *Schema, normalize bool) bool {
	own := s.plain
	other := stored.plain
	if normalize {
		own = s.normal
		other = stored.normal
	}
	return own.exact() == other.exact() || own.lossy() == other.exact()
}

// identity has the hashes that Matches compares. They are computed at their first use.
type identity struct{ exact, lossy func() [sha256.Size]byte }

func identityOf(root *Node, style printer) identity {
	hash := func(p printer) func() [sha256.Size]byte {
		return sync.OnceValue(func() [sha256.Size]byte { return sha256.Sum256([]byte(p.print(root))) })
	}
	style.sorted = true
	style.inline = true
	exact := hash(style)
	style.lossy = true
	return identity{exact: exact, lossy: hash(style)}
}

// logicalTypeFirst moves the properties of a valid logical type before the others.
func logicalTypeFirst(n *Node, members []jsontree.Member) []jsontree.Member {
	var first []string
	switch name := n.Property("logicalType"); {
	case name == "decimal" && !isValidDecimal(n):
	case name == "decimal" && meaningOf(n).scale != 0:
		first = []string{"logicalType", "precision", "scale"}
	case name == "decimal":
		first = []string{"logicalType", "precision"}
	case meaningOf(n) != meaning{}:
		first = []string{"logicalType"}
	}
	var ordered []jsontree.Member
	for _, name := range first {
		ordered = append(ordered, jsontree.Member{Name: name, Value: n.Source.Get(name)})
	}
	return append(ordered, slices.DeleteFunc(members, func(m jsontree.Member) bool { return slices.Contains(first, m.Name) })...)
}

// isValidDecimal applies the specification's conditions for precision and scale.
func isValidDecimal(n *Node) bool {
	integer := func(v jsontree.Value) int64 {
		x, err := strconv.ParseInt(v.Text(), 10, 32)
		if err != nil || v.Kind() != jsontree.Number {
			return -1
		}
		return x
	}
	precision := integer(n.Source.Get("precision"))
	var scale int64
	if v := n.Source.Get("scale"); v != nil {
		scale = integer(v)
	}
	fits := n.Kind == Bytes || (n.Kind == Fixed && float64(precision) <= math.Log10(2)*float64(8*int64(n.Size)-1))
	return fits && precision > 0 && scale >= 0 && scale <= precision
}

// defaultType returns the type by which Confluent reads a default of n.
func defaultType(n *Node) *Node {
	if n != nil && len(n.Branches) > 0 {
		return n.Branches[0]
	}
	return n
}

// appendNormalDefault writes a default with its members sorted, and its numbers and bytes as the type
// n holds them. n is nil where the type is unknown.
func appendNormalDefault(dst []byte, n *Node, v jsontree.Value) []byte {
	n = defaultType(n)
	switch {
	case n == nil:
	case v.Kind() == jsontree.Number && (n.Kind == Float || n.Kind == Double):
		x, err := strconv.ParseFloat(v.Text(), 64)
		if err == nil && n.Kind == Double {
			return jsontree.AppendFloat(dst, x, 64)
		}
		if err == nil && !math.IsInf(float64(float32(x)), 0) {
			return jsontree.AppendFloat(dst, float64(float32(x)), 32)
		}
	case v.Kind() == jsontree.String && (n.Kind == Bytes || n.Kind == Fixed):
		return jsonstring.Append(dst, toLatin1(v.Text()))
	case v.Kind() == jsontree.Array && n.Kind == Array:
		dst = append(dst, '[')
		for i, item := range v.Items() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendNormalDefault(dst, n.Element, item)
		}
		return append(dst, ']')
	case v.Kind() == jsontree.Object && (n.Kind == Map || n.Kind == Record):
		dst = append(dst, '{')
		for _, m := range jsontree.SortedMembers(v) {
			inner := n.Element
			if i, isField := n.index[m.Name]; isField {
				inner = n.Fields[i].Type
			}
			dst = appendNormalDefault(jsontree.AppendKey(dst, m.Name), inner, m.Value)
		}
		return append(dst, '}')
	}
	return jsontree.Append(dst, v, jsontree.Doubles|jsontree.Sorted)
}

// lostByConfluent reports whether the default of f is a string or a number that its type does not take.
func lostByConfluent(f *Field) bool {
	kind := defaultType(f.Type).Kind
	floating := kind == Float || kind == Double
	switch f.Default.Kind() {
	case jsontree.String:
		return kind == Union || (kind.jsonKind() != jsontree.String && (!floating || f.Type.Kind == Union))
	case jsontree.Number:
		if strings.ContainsAny(f.Default.Text(), ".eE") {
			return !floating
		}
		_, fits := f.Default.Int64()
		return !fits || kind.jsonKind() != jsontree.Number
	}
	return false
}

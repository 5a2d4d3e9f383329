package jsonschema

import (
	"iter"
	"math"
	"strings"

	"barnabas/internal/formats/schemas/jsonformat"
	"barnabas/internal/formats/schemas/jsontree"
)

// types is a set of JSON types. Numbers are split so that the members are disjoint.
type types uint8

const (
	typeNull types = 1 << iota
	typeBoolean
	typeInteger
	typeFraction
	typeString
	typeArray
	typeObject

	typeNumber = typeInteger | typeFraction
	typeAny    = typeObject<<1 - 1
)

func (t types) String() string {
	var names []string
	for i, name := range [...]string{"null", "boolean", "integer", "number", "string", "array", "object"} {
		if bit := types(1) << i; t&bit != 0 && (bit != typeInteger || t&typeFraction == 0) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

func typeOf(v jsontree.Value) types {
	switch v.Kind() {
	case jsontree.Bool:
		return typeBoolean
	case jsontree.Number:
		if !strings.ContainsAny(v.Text(), ".eE") || v.Decimal().IsInteger() {
			return typeInteger
		}
		return typeFraction
	case jsontree.String:
		return typeString
	case jsontree.Array:
		return typeArray
	case jsontree.Object:
		return typeObject
	}
	return typeNull
}

const unbounded = math.MaxInt

// span is an inclusive range of lengths or counts.
type span struct{ min, max int }

// bound is a minimum or a maximum of numbers.
type bound struct {
	value     jsontree.Decimal
	sign      int // 1 for a minimum, -1 for a maximum
	exclusive bool
}

func (b bound) admits(x jsontree.Decimal) bool {
	order := x.Compare(b.value) * b.sign
	return order > 0 || (order == 0 && !b.exclusive)
}

func (b bound) String() string {
	names := [2]string{"minimum ", "exclusiveMinimum "}
	if b.sign < 0 {
		names = [2]string{"maximum ", "exclusiveMaximum "}
	}
	if b.exclusive {
		return names[1] + b.value.String()
	}
	return names[0] + b.value.String()
}

type patternProperty struct {
	pattern *pattern
	schema  *node
}

// dependency is what the presence of one property demands of its object.
type dependency struct {
	name     string
	required []string
	schema   *node
}

// node is one compiled schema, in the terms of draft 2020-12. A nil subschema
// accepts everything.
type node struct {
	source jsontree.Value // for its annotations; nil in the nodes that a checker makes

	types types
	enums []enum // from enum and const

	plainInteger bool // a number must be written as an integer, if the rules have plainIntegers
	bounds       []bound
	multipleOf   *jsontree.Decimal

	length  span
	pattern *pattern
	// format is not in the signature, because only some comparisons assert it.
	format jsonformat.Format

	itemCount     span
	unique        bool
	prefix        []*node
	items         *node
	contains      *node
	containsCount span
	// containsEvaluates is set from draft 2020-12, where unevaluatedItems skips the matches of contains.
	containsEvaluates bool

	propertyCount span
	names         []string // of properties, sorted
	properties    map[string]*node
	patterns      []patternProperty
	additional    *node
	required      []string
	propertyNames *node
	dependencies  []dependency

	allOf                 []*node // and the targets of references
	anyOf, oneOf          []*node
	not                   *node
	when, then, otherwise *node

	unevaluatedItems, unevaluatedProperties *node

	// faults are the keywords that cannot be applied. A value that reaches them is neither valid nor invalid.
	faults []fault

	// Two nodes are the same schema if their signatures are equal and their
	// children are the same. Annotations are in neither.
	signature string
	children  []*node
}

// fault is a keyword that a registry has accepted or would, and that cannot be applied.
type fault struct {
	key string // equal for the same keyword with the same value
	err error
}

func (n *node) addFault(key string, err error) {
	n.faults = append(n.faults, fault{key: key, err: err})
	n.signature += " fault " + key
}

// enum is a set of values.
type enum struct {
	values []jsontree.Value
	keys   map[string]bool // by appendCanonical
}

func newNode() *node {
	all := span{min: 0, max: unbounded}
	return &node{types: typeAny, length: all, itemCount: all, propertyCount: all, containsCount: span{min: 1, max: unbounded}}
}

// inPlace yields the subschemas that apply to the same value as n.
func (n *node) inPlace(yield func(*node) bool) {
	for _, list := range [...][]*node{n.allOf, n.anyOf, n.oneOf, {n.not, n.when, n.then, n.otherwise}} {
		for _, sub := range list {
			if sub != nil && !yield(sub) {
				return
			}
		}
	}
	for _, d := range n.dependencies {
		if d.schema != nil && !yield(d.schema) {
			return
		}
	}
}

// target returns the schema that n stands for: n itself, unless it is a bare $ref.
func (n *node) target() *node {
	for n != nil && n.signature == " $ref" && n.format == jsonformat.None {
		n = n.allOf[0]
	}
	return n
}

// item returns the schema of an array's item i.
func (n *node) item(i int) *node {
	if i < len(n.prefix) {
		return n.prefix[i]
	}
	return n.items
}

// appendCanonical writes v so that equal values give equal bytes.
func appendCanonical(dst []byte, v jsontree.Value) []byte {
	switch v.Kind() {
	case jsontree.Number:
		return append(dst, v.Decimal().String()...)
	case jsontree.Array:
		dst = append(dst, '[')
		for _, item := range v.Items() {
			dst = append(appendCanonical(dst, item), ',')
		}
		return append(dst, ']')
	case jsontree.Object:
		dst = append(dst, '{')
		for _, m := range jsontree.SortedMembers(v) {
			dst = appendCanonical(jsontree.AppendKey(dst, m.Name), m.Value)
		}
		return append(dst, '}')
	}
	return jsontree.Append(dst, v, 0)
}

// Schema is a parsed JSON Schema. It is immutable.
type Schema struct {
	root   *node
	source jsontree.Value
	text   string
	faults []fault // that only ParseStored tolerates
}

// Parse parses text. A $ref resolves inside text and to references, which
// yields names and texts; nothing is ever loaded.
func Parse(text string, references iter.Seq2[string, string]) (*Schema, error) {
	return parse(text, references, refuseFaults)
}

// ParseStored is Parse for a schema that a registry has accepted. It tolerates
// keywords that cannot be applied, such as a $ref to a URL that the other
// registry fetched. Only a record that reaches one cannot be validated.
func ParseStored(text string, references iter.Seq2[string, string]) (*Schema, error) {
	return parse(text, references, tolerateFaults)
}

func parse(text string, references iter.Seq2[string, string], policy faultPolicy) (*Schema, error) {
	source, err := jsontree.ParseSchema(text)
	if err != nil {
		return nil, err
	}
	root, faults, err := compile(source, references, policy)
	if err != nil {
		return nil, err
	}
	return &Schema{root: root, faults: faults, source: source, text: string(jsontree.Append(nil, source, 0))}, nil
}

// Text returns the document without white space.
func (s *Schema) Text() string { return s.text }

// Normalized returns Text with the members of each object sorted.
func (s *Schema) Normalized() string { return string(jsontree.Append(nil, s.source, jsontree.Sorted)) }

// Formatted returns Text: JSON Schema has no other format.
func (s *Schema) Formatted(string) (string, error) { return s.text, nil }

// Name returns the title, or "".
func (s *Schema) Name() string {
	if title := s.source.Get("title"); title.Kind() == jsontree.String {
		return title.Text()
	}
	return ""
}

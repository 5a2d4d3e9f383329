package jsonschema

import (
	"slices"

	"barnabas/internal/formats/schemas/jsontree"
)

// construct is what a subschema is to Confluent, in the words of a message.
type construct string

const (
	anyValue    construct = "an empty schema"
	noValue     construct = "the schema false"
	nullType    construct = "the type null"
	booleanType construct = "the type boolean"
	numberType  construct = "a number type"
	stringType  construct = "the type string"
	arrayType   construct = "the type array"
	objectType  construct = "the type object"
	enumeration construct = "an enum"
	constant    construct = "a const"
	negation    construct = `a "not"`
	condition   construct = `an "if"`
	reference   construct = "a $ref to another $ref"
	allOfParts  construct = `allOf or several keywords, such as "type" with "enum"`
	anyOfParts  construct = "anyOf or a list of types"
	oneOfParts  construct = "oneOf"
	unknown     construct = "a keyword that cannot be applied"
)

// shape is a subschema as it is written. Confluent sees each subschema as one
// construct, and one with keywords of several constructs as an allOf of them.
type shape struct {
	construct construct
	n         *node
	integer   bool     // of numberType
	implied   bool     // an allOf that the schema does not spell out
	parts     []*shape // of a combination
	target    *node    // of a reference
}

func (s *shape) isCombination() bool {
	return s.construct == allOfParts || s.construct == anyOfParts || s.construct == oneOfParts
}

// shaper gives the shapes of one schema's nodes.
type shaper struct {
	*budget
	dialect draft
	shapes  map[*node]*shape
}

// of returns the shape of n, or nil for nil.
func (s *shaper) of(n *node) *shape {
	if known := s.shapes[n]; known != nil || n == nil {
		return known
	}
	s.spend(40 * (1 + n.source.Len()))
	whole := &shape{construct: allOfParts, n: n, implied: true}
	switch {
	case n.faults != nil:
		whole.construct = unknown
	case n.signature == "false":
		whole.construct = noValue
	default:
		whole.parts = s.parts(n)
		if len(whole.parts) == 0 {
			whole.construct = anyValue
		} else if len(whole.parts) == 1 {
			whole = whole.parts[0]
		}
	}
	s.shapes[n] = whole
	return whole
}

func (s *shaper) parts(n *node) (parts []*shape) {
	has := func(keywords ...string) bool {
		return slices.ContainsFunc(keywords, func(keyword string) bool { return n.source.Get(keyword) != nil })
	}
	if has("$ref") && len(n.allOf) > 0 && s.dialect <= draft7 {
		return []*shape{{construct: reference, n: n, target: n.allOf[0]}}
	}
	// The targets of references are before the schemas of allOf.
	references := max(len(n.allOf)-n.source.Get("allOf").Len(), 0)
	for _, target := range n.allOf[:references] {
		parts = append(parts, &shape{construct: reference, n: n, target: target})
	}
	for _, list := range [...]struct {
		keyword   string
		construct construct
		nodes     []*node
	}{{"allOf", allOfParts, n.allOf[references:]}, {"anyOf", anyOfParts, n.anyOf}, {"oneOf", oneOfParts, n.oneOf}} {
		if has(list.keyword) {
			parts = append(parts, &shape{construct: list.construct, n: n, parts: s.branches(list.nodes)})
		}
	}
	typed := typeShapes(n)
	if n.source.Get("type").Kind() == jsontree.Array {
		parts = append(parts, &shape{construct: anyOfParts, n: n, parts: typed})
	} else {
		parts = append(parts, typed...)
	}
	add := func(c construct, present bool) {
		if present && !slices.ContainsFunc(typed, func(t *shape) bool { return t.construct == c }) {
			parts = append(parts, &shape{construct: c, n: n})
		}
	}
	modern := s.dialect >= draft2019
	add(enumeration, has("enum"))
	add(constant, has("const") && s.dialect > draft4)
	add(negation, n.not != nil)
	add(condition, (has("if") && s.dialect >= draft7) || (has("then", "else") && s.dialect == draft7))
	add(numberType, has("minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf"))
	add(stringType, has("minLength", "maxLength", "pattern") || (has("format") && !modern))
	add(arrayType, has("items", "minItems", "maxItems", "uniqueItems") || n.contains != nil ||
		(has("additionalItems") && !modern) || (has("prefixItems", "unevaluatedItems") && modern))
	add(objectType, has("required", "minProperties", "maxProperties", "additionalProperties") || n.propertyNames != nil || n.names != nil || n.patterns != nil ||
		(has("properties", "patternProperties", "dependencies") && !modern) || (has("dependentRequired", "dependentSchemas", "unevaluatedProperties") && modern))
	return parts
}

// branches returns the parts of a combination, without those that are written twice.
func (s *shaper) branches(nodes []*node) (parts []*shape) {
	written := map[string]bool{}
	for _, n := range nodes {
		source := n.source
		if ref := source.Get("$ref"); ref != nil && s.dialect <= draft7 {
			source = ref
		}
		text := string(appendCanonical(nil, source))
		if !s.spend(len(text)/16) || written[text] {
			continue
		}
		written[text] = true
		// From draft 2019-09, Confluent dissolves an implied allOf in the combination around it.
		if part := s.of(n); part.construct == allOfParts && part.implied && s.dialect >= draft2019 {
			parts = append(parts, part.parts...)
		} else {
			parts = append(parts, part)
		}
	}
	return parts
}

// typeShapes returns a shape for each name in the keyword "type".
func typeShapes(n *node) (shapes []*shape) {
	keyword := n.source.Get("type")
	names := map[string]bool{jsontree.StringOf(keyword): true}
	for _, item := range keyword.Items() {
		names[item.Text()] = true
	}
	for _, t := range [...]struct {
		name      string
		construct construct
	}{{"null", nullType}, {"boolean", booleanType}, {"integer", numberType}, {"number", numberType}, {"string", stringType}, {"array", arrayType}, {"object", objectType}} {
		if names[t.name] {
			shapes = append(shapes, &shape{construct: t.construct, n: n, integer: t.name == "integer"})
		}
	}
	return shapes
}

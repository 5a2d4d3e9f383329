package jsonschema

import (
	"iter"
	"slices"

	"barnabas/internal/formats/schemas/jsontree"
)

const (
	exampleSteps = 5_000_000
	// exampleBytes bounds an example, and each value in it.
	exampleBytes = 64 << 10
	exampleDepth = 16
	// Optional properties and items are left out below optionalDepth, and after optionalValues of them.
	optionalDepth  = 6
	optionalValues = 300
	// exampleTerms is how many alternatives of anyOf and oneOf are tried for one value.
	exampleTerms = 8
)

// exampleWriter builds values by trial: it proposes candidates, and keeps the first that validates.
type exampleWriter struct {
	*checker
	open     [][]*node // the schemas of the enclosing values
	optional int       // the optional values written so far
}

// Example returns compact JSON of at most 64 KiB that shows the schema's
// properties. It prefers the schema's own examples and defaults. It is valid
// unless the schema demands more than a few trials can find.
func (s *Schema) Example() []byte {
	w := exampleWriter{checker: newChecker(exampleSteps)}
	w.rules = confluentRules
	text, _ := w.value([]*node{s.root})
	return text
}

// value returns JSON for a value that must match all of nodes, and whether it does.
func (w *exampleWriter) value(nodes []*node) ([]byte, bool) {
	if len(w.open) >= exampleDepth {
		return []byte("null"), false
	}
	w.open = append(w.open, nodes)
	defer func() { w.open = w.open[:len(w.open)-1] }()
	var first []byte
	tried := 0
	for t := range w.terms(term{types: typeAny &^ typeNull}, nodes...) {
		for text := range w.candidates(t) {
			if len(text) > exampleBytes {
				continue
			}
			if w.accepts(nodes, text) {
				return text, true
			}
			if first == nil {
				first = text
			}
		}
		tried++
		if tried == exampleTerms {
			break
		}
	}
	if null := []byte("null"); w.accepts(nodes, null) {
		return null, true
	}
	if first == nil {
		first = []byte("null")
	}
	return first, false
}

func (w *exampleWriter) accepts(nodes []*node, text []byte) bool {
	if !w.spend(1 + len(text)/4) {
		return false
	}
	var parser jsontree.Parser
	value, err := parser.Parse(text)
	return err == nil && !slices.ContainsFunc(nodes, func(n *node) bool { return !w.try(n, value, nil) })
}

// candidates yields values that may belong to t, the most telling first.
func (w *exampleWriter) candidates(t term) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for _, v := range statedValues(t) {
			if t.types&typeOf(v) == 0 {
				continue
			}
			text := jsontree.Append(nil, v, 0)
			if !w.spend(len(text)/4) || !yield(text) {
				return
			}
		}
		for _, kind := range exampleKinds(t) {
			for text := range w.ofKind(t, kind) {
				if !yield(text) || !w.spend(10) {
					return
				}
			}
		}
	}
}

// statedValues returns the first few values that the schemas of t name themselves.
// Null and empty values show nothing, so they count only in an enum.
func statedValues(t term) []jsontree.Value {
	var values []jsontree.Value
	for _, n := range t.nodes {
		for i, v := range n.source.Get("examples").Items() {
			if i == exampleTerms {
				break
			}
			values = append(values, v)
		}
		values = append(values, n.source.Get("default"))
	}
	values = slices.DeleteFunc(values, func(v jsontree.Value) bool {
		return v.Kind() <= jsontree.Null || (v.Kind() >= jsontree.Array && v.Len() == 0)
	})
	for _, n := range t.nodes {
		for _, e := range n.enums {
			values = append(values, e.values[:min(len(e.values), exampleTerms)]...)
		}
	}
	return values
}

// exampleKinds returns the types of t, first those that its keywords speak of.
func exampleKinds(t term) []types {
	var described types
	for _, n := range t.nodes {
		if n.names != nil || n.required != nil {
			described |= typeObject
		}
		if n.items != nil || n.prefix != nil {
			described |= typeArray
		}
		if n.bounds != nil {
			described |= typeNumber
		}
	}
	var kinds []types
	for _, set := range [...]types{t.types & described, t.types &^ described} {
		for _, kind := range [...]types{typeString, typeObject, typeArray, typeInteger, typeFraction, typeBoolean} {
			if set&kind != 0 {
				kinds = append(kinds, kind)
			}
		}
	}
	return kinds
}

func (w *exampleWriter) ofKind(t term, kind types) iter.Seq[[]byte] {
	switch kind {
	case typeObject:
		return w.objects(t)
	case typeArray:
		return w.arrays(t)
	case typeString:
		return slices.Values(exampleStrings(t))
	case typeBoolean:
		return slices.Values([][]byte{[]byte("false"), []byte("true")})
	}
	return slices.Values(exampleNumbers(t))
}

// optionalValue returns a valid value for nodes, or nil if the example is better without one.
func (w *exampleWriter) optionalValue(nodes []*node) []byte {
	if len(w.open) > optionalDepth || w.optional >= optionalValues || w.recurs(nodes) {
		return nil
	}
	w.optional++
	if text, valid := w.value(nodes); valid {
		return text
	}
	return nil
}

// recurs reports whether one of nodes is the schema of an enclosing value.
func (w *exampleWriter) recurs(nodes []*node) bool {
	for _, enclosing := range w.open {
		for _, outer := range enclosing {
			if slices.ContainsFunc(nodes, func(n *node) bool { return n.target() == outer.target() }) {
				return true
			}
		}
	}
	return false
}

// objects yields an object with the properties in the schema's order, and then one with only the required ones.
func (w *exampleWriter) objects(t term) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var names []string
		for _, n := range t.nodes {
			for name := range n.source.Get("properties").Members() {
				if n.properties[name] != nil {
					names = append(names, name)
				}
			}
			names = append(names, n.required...)
		}
		w.spend(len(names))
		full := []byte("{")
		least := []byte("{")
		seen := map[string]bool{}
		for _, name := range names {
			if seen[name] || len(least) > exampleBytes || !w.spend(1) {
				continue
			}
			seen[name] = true
			nodes := w.property(name, t.nodes...)
			if t.requires(name) {
				text, _ := w.value(nodes)
				full = append(jsontree.AppendKey(full, name), text...)
				least = append(jsontree.AppendKey(least, name), text...)
			} else if text := w.optionalValue(nodes); text != nil {
				full = append(jsontree.AppendKey(full, name), text...)
			}
		}
		if yield(append(full, '}')) {
			yield(append(least, '}'))
		}
	}
}

// arrays yields an array with its tuple, or one item, or as many as it must have; and then an empty one.
func (w *exampleWriter) arrays(t term) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		count := t.span(func(n *node) span { return n.itemCount })
		length := max(count.min, 1)
		for _, n := range t.nodes {
			length = max(length, len(n.prefix))
		}
		out := []byte("[")
		for i := 0; i < min(length, count.max) && len(out) <= exampleBytes && w.spend(1); i++ {
			nodes := t.collect(func(n *node) *node { return n.item(i) })
			if i == 0 {
				nodes = append(nodes, t.collect(func(n *node) *node { return n.contains })...)
			}
			var text []byte
			if i < count.min {
				text, _ = w.value(nodes)
			} else {
				text = w.optionalValue(nodes)
			}
			if text == nil {
				break
			}
			if i > 0 {
				out = append(out, ',')
			}
			out = append(out, text...)
		}
		if yield(append(out, ']')) {
			yield([]byte("[]"))
		}
	}
}

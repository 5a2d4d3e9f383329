package jsonschema

import (
	"iter"
	"slices"

	"barnabas/internal/formats/schemas/jsontree"
)

// term is one alternative of a schema: a choice for each of its anyOf and
// oneOf. Every value of the alternative has one of types, matches all of nodes
// and none of excluded. Whatever a term leaves out makes it describe more
// values, which is safe on the writer's side.
type term struct {
	types    types
	nodes    []*node
	excluded [][]*node
}

// choice is an anyOf or oneOf that a term has not decided yet.
type choice struct {
	branches  []*node
	exclusive bool
}

// terms yields the alternatives of the values in t that also match all of nodes.
func (c *checker) terms(t term, nodes ...*node) iter.Seq[term] {
	return func(yield func(term) bool) { c.expand(t, nodes, nil, yield) }
}

func (c *checker) expand(t term, pending []*node, choices []choice, yield func(term) bool) bool {
	if !c.enter() {
		return false
	}
	defer c.leave()
	t.nodes = slices.Clip(t.nodes)
	t.excluded = slices.Clip(t.excluded)
	choices = slices.Clip(choices)
	for pending = slices.Clip(pending); len(pending) > 0 && t.types != 0; pending = pending[1:] {
		n := pending[0]
		if !c.spend(2 + len(t.nodes)/4 + len(choices)) {
			return false
		}
		if n == nil || slices.Contains(t.nodes, n) {
			continue
		}
		t.types = t.types & n.types
		t.nodes = append(t.nodes, n)
		if n.multipleOf != nil && n.multipleOf.IsInteger() {
			t.types &^= typeFraction
		}
		if n.not != nil {
			t.excluded = append(t.excluded, []*node{n.not})
			if c.acceptsAll(n.not) {
				t.types = 0
			}
		}
		// A condition with one impossible outcome is decided.
		if n.when != nil && n.otherwise != nil && n.otherwise.types == 0 {
			pending = append(pending, n.when, n.then)
		} else if n.when != nil && n.then != nil && n.then.types == 0 {
			t.excluded = append(t.excluded, []*node{n.when})
			pending = append(pending, n.otherwise)
		}
		if n.anyOf != nil {
			choices = append(choices, choice{branches: n.anyOf, exclusive: false})
		}
		if n.oneOf != nil {
			choices = append(choices, choice{branches: n.oneOf, exclusive: true})
		}
		pending = append(append(pending, n.allOf...), c.unevaluated(n, asWriter))
	}
	if t.types == 0 {
		return true
	}
	if len(choices) == 0 {
		return yield(t)
	}
	for i, branch := range choices[0].branches {
		chosen := t
		if all := choices[0].branches; choices[0].exclusive {
			chosen.excluded = append(slices.Clip(t.excluded), all[:i], all[i+1:])
		}
		if !c.expand(chosen, []*node{branch}, choices[1:], yield) {
			return false
		}
	}
	return true
}

// inhabited reports whether a value may match all of nodes.
func (c *checker) inhabited(nodes []*node) bool {
	for range c.terms(term{types: typeAny}, nodes...) {
		return true
	}
	return false
}

// finite returns the values of t if they can be listed.
func (c *checker) finite(t term) ([]jsontree.Value, bool) {
	var candidates []jsontree.Value
	if i := slices.IndexFunc(t.nodes, func(n *node) bool { return n.enums != nil }); i >= 0 {
		candidates = t.nodes[i].enums[0].values
	} else if t.types&^(typeNull|typeBoolean) == 0 {
		candidates = []jsontree.Value{jsontree.Literal(jsontree.Null, "null"),
			jsontree.Literal(jsontree.Bool, "true"), jsontree.Literal(jsontree.Bool, "false")}
	} else {
		return nil, false
	}
	var values []jsontree.Value
	for _, v := range candidates {
		if c.spend(1) && t.types&typeOf(v) != 0 && !slices.ContainsFunc(t.nodes, func(n *node) bool { return !c.try(n, v, nil) }) &&
			!slices.ContainsFunc(t.excluded, func(list []*node) bool { return c.countMatches(list, v, nil, 1) > 0 }) {
			values = append(values, v)
		}
	}
	return values, true
}

// collect returns what pick selects from the nodes of t, without nils.
func (t term) collect(pick func(*node) *node) []*node {
	var all []*node
	for _, n := range t.nodes {
		if sub := pick(n); sub != nil {
			all = append(all, sub)
		}
	}
	return all
}

// span returns the range that all nodes of t allow.
func (t term) span(pick func(*node) span) span {
	s := span{min: 0, max: unbounded}
	for _, n := range t.nodes {
		s = span{min: max(s.min, pick(n).min), max: min(s.max, pick(n).max)}
	}
	return s
}

// strings returns a set that holds the strings of t.
func (t term) strings() stringSet {
	set := stringSet{length: t.span(func(n *node) span { return n.length })}
	for _, n := range t.nodes {
		if n.pattern != nil {
			set.matched = append(set.matched, n.pattern)
		}
	}
	return set
}

func (t term) requires(name string) bool {
	return slices.ContainsFunc(t.nodes, func(n *node) bool {
		_, ok := slices.BinarySearch(n.required, name)
		return ok
	})
}

// property returns the schemas that nodes apply to the property of that name.
func (c *checker) property(name string, nodes ...*node) []*node {
	var all []*node
	c.spend(len(nodes) * (1 + len(name)/64))
	for _, n := range nodes {
		before := len(all)
		if sub := n.properties[name]; sub != nil {
			all = append(all, sub)
		}
		for _, p := range n.patterns {
			if c.matches(p.pattern, name) {
				all = append(all, p.schema)
			}
		}
		if len(all) == before && n.additional != nil {
			all = append(all, n.additional)
		}
		if n.propertyNames != nil && !c.try(n.propertyNames, jsontree.Literal(jsontree.String, name), nil) {
			all = append(all, c.nothing)
		}
	}
	return all
}

type side bool

const (
	asReader side = true
	asWriter side = false
)

type sideKey struct {
	*node
	side side
}

// unevaluated restates unevaluatedProperties and unevaluatedItems of n with
// additionalProperties and items, or returns nil. What is evaluated depends on
// the value, so the result errs on the safe side: for a reader it counts only
// what is always evaluated, and for a writer all that may be.
func (c *checker) unevaluated(n *node, s side) *node {
	if n.unevaluatedProperties == nil && n.unevaluatedItems == nil {
		return nil
	}
	if known := c.restated[sideKey{node: n, side: s}]; known != nil {
		return known
	}
	out := newNode()
	out.additional = n.unevaluatedProperties
	out.items = n.unevaluatedItems
	out.properties = map[string]*node{}
	out.signature = derived
	visited := map[*node]bool{n: true}
	for queue := []*node{n}; len(queue) > 0; queue = queue[1:] {
		at := queue[0]
		if !c.spend(20 + 10*(len(at.children)+len(at.prefix))) {
			break
		}
		for _, name := range at.names {
			out.names = append(out.names, name)
			out.properties[name] = c.anything
		}
		for _, p := range at.patterns {
			out.patterns = append(out.patterns, patternProperty{pattern: p.pattern, schema: c.anything})
		}
		for len(out.prefix) < len(at.prefix) {
			out.prefix = append(out.prefix, c.anything)
		}
		if at.additional != nil || (at != n && at.unevaluatedProperties != nil) {
			out.additional = nil
		}
		if at.items != nil || (at != n && at.unevaluatedItems != nil) || (s == asWriter && at.containsEvaluates) {
			out.items = nil
		}
		subs := at.allOf
		if s == asWriter {
			subs = slices.Collect(at.inPlace)
		}
		for _, sub := range subs {
			if !visited[sub] {
				visited[sub] = true
				queue = append(queue, sub)
			}
		}
	}
	c.restated[sideKey{node: n, side: s}] = out
	return out
}

// disjoint reports whether no value of t matches n. False means "not proven".
func (c *checker) disjoint(t term, n *node) bool {
	if c.contradictory(t, []*node{n}, 0) {
		return true
	}
	for _, list := range t.excluded {
		if slices.ContainsFunc(list, func(x *node) bool { return c.same(x, n) }) {
			return true
		}
	}
	for _, list := range t.excluded {
		if slices.ContainsFunc(list, func(x *node) bool { return c.covers(x, []*node{n}) == nil }) {
			return true
		}
	}
	return c.sharesOnlyExcluded(t, n)
}

// sharesOnlyExcluded reports whether the values that t and n have in common all
// match one schema that t excludes, such as another branch of the writer's oneOf.
func (c *checker) sharesOnlyExcluded(t term, n *node) bool {
	if c.excluding >= maxExclusionDepth {
		return false
	}
	c.excluding++
	defer func() { c.excluding-- }()
	for shared := range c.terms(term{types: t.types, nodes: t.nodes}, n) {
		if !slices.ContainsFunc(t.excluded, func(list []*node) bool {
			return slices.ContainsFunc(list, func(x *node) bool { return c.spend(1) && x.types&shared.types != 0 && c.coversTerm(x, shared) == nil })
		}) && !c.contradictory(shared, nil, 0) {
			return false
		}
	}
	return true
}

// maxExclusionDepth is how many calls of sharesOnlyExcluded may be nested.
const maxExclusionDepth = 4

const (
	// maxDiscriminatorDepth is how deep contradictory looks into required properties and items.
	maxDiscriminatorDepth = 3
	// maxDiscriminatorItems is how many of the required items it looks at.
	maxDiscriminatorItems = 4
)

// contradictory reports whether no value of t matches all of nodes.
func (c *checker) contradictory(t term, nodes []*node, depth int) bool {
	for both := range c.terms(t, nodes...) {
		if values, ok := c.finite(both); ok {
			if len(values) > 0 {
				return false
			}
			continue
		}
		for kind := range both.types.each {
			if !c.impossible(both, kind, depth) {
				return false
			}
		}
	}
	return true
}

func (t types) each(yield func(types) bool) {
	for kind := typeNull; kind <= typeObject; kind <<= 1 {
		if t&kind != 0 && !yield(kind) {
			return
		}
	}
}

// impossible reports whether t has no value of one type.
func (c *checker) impossible(t term, kind types, depth int) bool {
	switch kind {
	case typeInteger, typeFraction:
		bounds := t.bounds(kind)
		return c.spend(len(bounds)*len(bounds)) && slices.ContainsFunc(bounds, func(a bound) bool {
			return slices.ContainsFunc(bounds, func(b bound) bool { return a.sign != b.sign && !a.admits(b.value) })
		})
	case typeString:
		set := t.strings()
		return set.length.min > set.length.max || (len(set.matched) > 1 && c.isEmpty(set))
	case typeArray:
		s := t.span(func(n *node) span { return n.itemCount })
		for i := 0; i < min(s.min, maxDiscriminatorItems) && depth < maxDiscriminatorDepth; i++ {
			if c.contradictory(term{types: typeAny}, t.collect(func(n *node) *node { return n.item(i) }), depth+1) {
				return true
			}
		}
		return s.min > s.max
	case typeObject:
		for _, n := range t.nodes {
			for _, name := range n.required {
				if depth < maxDiscriminatorDepth && c.spend(1) && c.contradictory(term{types: typeAny}, c.property(name, t.nodes...), depth+1) {
					return true
				}
			}
		}
	}
	return false
}

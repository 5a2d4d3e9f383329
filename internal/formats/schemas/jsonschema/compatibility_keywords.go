package jsonschema

import (
	"math"
	"slices"
	"strconv"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/jsonformat"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// bounds returns the bounds of t. For integers, "above 0" is "at least 1".
func (t term) bounds(kind types) []bound {
	var all []bound
	for _, n := range t.nodes {
		for _, b := range n.bounds {
			if x, ok := b.value.Int64(); ok && kind == typeInteger && b.exclusive && x > math.MinInt64 && x < math.MaxInt64 {
				b.value = jsontree.ParseDecimal(strconv.FormatInt(x+int64(b.sign), 10))
				b.exclusive = false
			}
			all = append(all, b)
		}
	}
	return all
}

func (c *checker) coversNumber(r *node, t term) *problem {
	var found problems
	for _, b := range r.bounds {
		if !slices.ContainsFunc(t.bounds(t.types), func(w bound) bool {
			return w.sign == b.sign && (b.admits(w.value) || (w.exclusive && w.value == b.value))
		}) {
			found.add(c.problem("the reader's %s excludes numbers that the writer allows", b))
		}
	}
	if step := r.multipleOf; step != nil && (t.types != typeInteger || !c.isMultiple(jsontree.ParseDecimal("1"), *step)) &&
		!slices.ContainsFunc(t.nodes, func(w *node) bool { return w.multipleOf != nil && c.isMultiple(*w.multipleOf, *step) }) {
		found.add(c.problem("the reader's multipleOf %s excludes numbers that the writer allows", step))
	}
	return found.all()
}

func (c *checker) coversSpan(r, w span, keyword string) *problem {
	var found problems
	if r.min > w.min {
		found.add(c.problem("the reader's min%s %d is above the writer's %d", keyword, r.min, w.min))
	}
	if r.max < w.max && w.max == unbounded {
		found.add(c.problem("the reader has max%s %d and the writer has none", keyword, r.max))
	} else if r.max < w.max {
		found.add(c.problem("the reader's max%s %d is below the writer's %d", keyword, r.max, w.max))
	}
	return found.all()
}

func (c *checker) coversString(r *node, t term) *problem {
	var found problems
	set := t.strings()
	if p := c.coversSpan(r.length, set.length, "Length"); p != nil && !c.patternsKeepLength(set, r.length) {
		found.add(p)
	}
	if r.pattern != nil && !c.isEmpty(stringSet{length: set.length, matched: set.matched, refused: []*pattern{r.pattern}}) {
		found.add(c.problem("the reader has the pattern %s and the writer does not", limits.Quote(r.pattern.text)))
	}
	if format := c.formatOf(r); !slices.ContainsFunc(t.nodes, func(w *node) bool { return format.Includes(w.format) }) && format != jsonformat.None {
		found.add(c.problem("the reader asserts the format %s and the writer does not", limits.Quote(r.source.Get("format").Text())))
	}
	return found.all()
}

// patternsKeepLength reports whether the patterns of set leave no string that is too short or too long.
func (c *checker) patternsKeepLength(set stringSet, allowed span) bool {
	short := stringSet{matched: set.matched, length: span{min: set.length.min, max: min(set.length.max, allowed.min-1)}}
	if set.matched == nil || !c.isEmpty(short) {
		return false
	}
	return allowed.max == unbounded || c.isEmpty(stringSet{matched: set.matched, length: span{min: max(set.length.min, allowed.max+1), max: set.length.max}})
}

func (c *checker) coversArray(r *node, t term) *problem {
	var found problems
	count := t.span(func(n *node) span { return n.itemCount })
	tuple := len(r.prefix)
	for _, w := range t.nodes {
		tuple = max(tuple, len(w.prefix))
	}
	// The position after the longest tuple stands for all further ones.
	for i := 0; i <= tuple && i < count.max && c.spend(len(t.nodes)); i++ {
		item := t.collect(func(n *node) *node { return n.item(i) })
		if !c.inhabited(item) {
			count.max = i
			break
		}
		step := "[]"
		if i < tuple {
			step = "[" + strconv.Itoa(i) + "]"
		}
		found.add(within(step, c.covers(r.item(i), item)))
	}
	found.add(c.coversSpan(r.itemCount, count, "Items"))
	if r.unique && count.max > 1 && !slices.ContainsFunc(t.nodes, func(w *node) bool { return w.unique }) {
		found.add(c.problem("the reader has uniqueItems and the writer does not"))
	}
	if r.contains != nil {
		matches := span{min: 0, max: count.max}
		for _, w := range t.nodes {
			if w.contains != nil && c.covers(r.contains, []*node{w.contains}) == nil {
				matches.min = max(matches.min, w.containsCount.min)
			}
			if w.contains != nil && c.covers(w.contains, []*node{r.contains}) == nil {
				matches.max = min(matches.max, w.containsCount.max)
			}
		}
		if c.coversSpan(r.containsCount, matches, "Contains") != nil {
			found.add(c.problem(`the writer's arrays may not satisfy the reader's "contains"`))
		}
	}
	return found.all()
}

func (c *checker) coversObject(r *node, t term) *problem {
	var found problems
	for _, name := range r.required {
		if c.spend(len(t.nodes)) && !t.requires(name) {
			found.add(within("."+name, c.problem("the reader requires it and the writer does not")))
		}
	}
	names := slices.Clone(r.names)
	count := t.span(func(n *node) span { return n.propertyCount })
	for _, w := range t.nodes {
		names = append(names, w.names...)
		count.min = max(count.min, len(w.required))
	}
	if !c.spend(4 * len(names)) {
		return nil
	}
	sorting.Sort(names)
	names = slices.Compact(names)
	for _, name := range names {
		found.add(within("."+name, c.coversProperty(r, t, name)))
	}
	found.add(c.coversUndeclared(r, t))
	closed := !c.inhabited(c.undeclared(t, nil, nil))
	if closed {
		count.max = min(count.max, len(names))
	}
	found.add(c.coversSpan(r.propertyCount, count, "Properties"))
	if r.propertyNames != nil && !closed &&
		c.coversAll(r.propertyNames, term{types: typeString}, t.collect(func(n *node) *node { return n.propertyNames })...) != nil {
		found.add(c.problem("the reader's propertyNames excludes names that the writer allows"))
	}
	for _, d := range r.dependencies {
		found.add(c.coversDependency(d, t))
	}
	return found.all()
}

func (c *checker) coversProperty(r *node, t term, name string) *problem {
	writer := c.property(name, t.nodes...)
	for _, sub := range c.property(name, r) {
		p := c.covers(sub, writer)
		if p != nil && len(writer) == 0 && sub.types != 0 {
			return c.problem("the reader restricts it, but the writer's object is open and allows any value under this name")
		}
		if p != nil {
			return p
		}
	}
	return nil
}

// coversUndeclared compares the properties that neither side names.
func (c *checker) coversUndeclared(r *node, t term) *problem {
	var found problems
	for _, p := range r.patterns {
		found.add(within("./"+p.pattern.text+"/", c.covers(p.schema, c.undeclared(t, p.pattern, nil))))
	}
	if r.additional != nil {
		p := c.covers(r.additional, c.undeclared(t, nil, r.patterns))
		if p != nil && r.additional.types == 0 {
			found.add(c.problem("the reader allows no additional properties and the writer does"))
		} else {
			found.add(within(".*", p))
		}
	}
	return found.all()
}

// undeclared returns the schemas that t applies to a property that it does not
// name, if the name matches matching (unless nil) and none of others.
func (c *checker) undeclared(t term, matching *pattern, others []patternProperty) []*node {
	return t.collect(func(w *node) *node {
		var possible []*node
		if !c.spend(1 + len(w.patterns)*(1+len(others))) {
			return nil
		}
		names := stringSet{length: span{min: 0, max: unbounded}}
		if matching != nil {
			names.matched = []*pattern{matching}
		}
		for _, other := range others {
			names.refused = append(names.refused, other.pattern)
		}
		unmatched := names
		for _, p := range w.patterns {
			if matching != nil && (p.pattern.text == matching.text || c.isEmpty(names.without(p.pattern))) {
				return p.schema
			}
			if (matching == nil || !matching.excludes(p.pattern)) && !c.isEmpty(names.with(p.pattern)) {
				possible = append(possible, p.schema)
				unmatched = unmatched.without(p.pattern)
			}
		}
		if !c.isEmpty(unmatched) {
			if w.additional == nil || len(possible) == 0 {
				return w.additional
			}
			possible = append(possible, w.additional)
		} else if len(possible) == 0 {
			return c.nothing
		}
		key := c.key(possible...)
		if c.unions[key] == nil && c.spend(100) {
			union := newNode()
			union.anyOf = possible
			union.signature = derived
			c.unions[key] = union
		}
		return c.unions[key]
	})
}

func (c *checker) coversDependency(d dependency, t term) *problem {
	if !c.inhabited(c.property(d.name, t.nodes...)) {
		return nil
	}
	// Where the property is present, the writer's dependencies on it hold.
	present := newNode()
	present.required = []string{d.name}
	present.signature = derived
	nodes := []*node{present}
	for _, w := range t.nodes {
		for _, own := range w.dependencies {
			if c.spend(1) && own.name == d.name && c.spend(4*len(own.required)) {
				present.required = append(present.required, own.required...)
				nodes = append(nodes, own.schema)
			}
		}
	}
	sorting.Sort(present.required)
	present.required = slices.Compact(present.required)
	var found problems
	for alternative := range c.terms(t, nodes...) {
		for _, name := range d.required {
			if c.spend(len(t.nodes)) && !alternative.requires(name) {
				found.add(within("."+name, c.problem("the reader requires it beside %s and the writer does not", limits.Quote(d.name))))
			}
		}
		found.add(c.coversTerm(d.schema, alternative))
	}
	return found.all()
}

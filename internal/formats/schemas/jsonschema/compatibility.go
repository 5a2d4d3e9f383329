package jsonschema

import (
	"encoding/binary"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsonformat"
	"barnabas/internal/formats/schemas/limits"
)

// checker proves that a reader's schema accepts every value of a writer's. The
// proof is sound and incomplete: what it cannot prove is a problem.
//
// The writer is split into terms, and each term must satisfy each keyword of the
// reader. A comparison counts as proven while it is in progress, which ends
// recursion; this is induction on the size of the value, because every cycle
// passes through a property or an item. If the comparison then fails, the
// results reached meanwhile may rest on it, and are forgotten.
type checker struct {
	validator
	level             int
	excluding         int // the open calls of sharesOnlyExcluded
	anything, nothing *node

	ids      map[*node]uint32
	results  map[string]*problem
	assumed  []string // the keys that results holds as proven, oldest first
	equal    map[[2]*node]bool
	restated map[sideKey]*node
	unions   map[string]*node

	programs   map[*pattern]*syntax.Prog
	searchLeft int // the steps that are left for all searches in patterns
}

// problem is a reason, or a step of a path with the problems below it. nil is none.
type problem struct {
	step, reason string
	below        []*problem
}

func (c *checker) problem(format string, args ...any) *problem {
	c.spend(30)
	return &problem{reason: fmt.Sprintf(format, args...)}
}

// within places p under a property or an item.
func within(step string, p *problem) *problem {
	if p == nil {
		return nil
	}
	return &problem{step: step, below: []*problem{p}}
}

// problems collects the problems of several checks.
type problems []*problem

func (list *problems) add(p *problem) {
	if p != nil && len(*list) < limits.Messages {
		*list = append(*list, p)
	}
}

func (list problems) all() *problem {
	if len(list) == 0 {
		return nil
	}
	return &problem{below: list}
}

func newChecker(steps int) *checker {
	c := &checker{anything: newNode(), nothing: newNode(), ids: map[*node]uint32{}, results: map[string]*problem{},
		equal: map[[2]*node]bool{}, restated: map[sideKey]*node{}, unions: map[string]*node{}, programs: map[*pattern]*syntax.Prog{}}
	c.left = steps
	c.searchLeft = steps / 2
	c.rules = javaPatterns
	c.nothing.types = 0
	c.nothing.signature = "false"
	return c
}

// Incompatibilities returns the reasons why s may refuse a value that writer
// accepts, if neither asserts formats.
func (s *Schema) Incompatibilities(writer *Schema) []string {
	return s.incompatibilities(writer, javaPatterns)
}

// FormatIncompatibilities is Incompatibilities for validators that assert formats.
func (s *Schema) FormatIncompatibilities(writer *Schema) []string {
	return s.incompatibilities(writer, javaPatterns|assertFormats)
}

func (s *Schema) incompatibilities(writer *Schema, r rules) []string {
	c := newChecker(10 * limits.CompareSteps)
	c.rules = r
	p := c.covers(s.root, []*node{writer.root})
	if c.left < 0 {
		return []string{limits.TooComplex}
	}
	return p.messages(nil, "", map[*problem]bool{})
}

func (p *problem) messages(all []string, path string, visited map[*problem]bool) []string {
	if p == nil || visited[p] || len(all) >= limits.Messages {
		return all
	}
	visited[p] = true
	path = phrase.Shorten(path+phrase.Shorten(p.step, 100), 300)
	place := "the top-level value"
	if path != "" {
		place = "field " + limits.Quote(strings.TrimPrefix(path, "."))
	}
	if message := place + ": " + p.reason; p.reason != "" && !slices.Contains(all, message) {
		all = append(all, message)
	}
	for _, below := range p.below {
		all = below.messages(all, path, visited)
	}
	return all
}

// enter opens one level of recursion, if the limits allow it.
func (c *checker) enter() bool {
	if c.level > 4*limits.CompareDepth {
		c.left = -1
	}
	if !c.spend(2) {
		return false
	}
	c.level++
	return true
}

func (c *checker) leave() { c.level-- }

// key identifies a list of nodes.
func (c *checker) key(nodes ...*node) string {
	var key []byte
	for _, n := range nodes {
		if c.ids[n] == 0 {
			c.ids[n] = uint32(len(c.ids) + 1)
		}
		key = binary.LittleEndian.AppendUint32(key, c.ids[n])
	}
	c.spend(2 * len(nodes))
	return string(key)
}

// same reports whether two nodes are the same schema, apart from annotations.
func (c *checker) same(a, b *node) bool {
	if !c.spend(1+min(len(a.signature), len(b.signature))/64) || a.signature != b.signature {
		return false
	}
	first := [2]*node{a, b}
	if known, ok := c.equal[first]; ok || a == b {
		return known || a == b
	}
	visited := map[[2]*node]bool{first: true}
	for queue := [][2]*node{first}; len(queue) > 0; queue = queue[1:] {
		x := queue[0][0]
		y := queue[0][1]
		known, ok := c.equal[queue[0]]
		if known || x == y {
			continue
		}
		// The nodes that the checker makes have a signature that says nothing.
		if ok || x.signature != y.signature || c.formatOf(x) != c.formatOf(y) || x.signature == derived || len(x.children) != len(y.children) ||
			!c.spend(10*(1+len(x.children))+len(x.signature)/64) {
			c.equal[first] = false
			return false
		}
		for i := range x.children {
			if pair := [2]*node{x.children[i], y.children[i]}; !visited[pair] {
				visited[pair] = true
				queue = append(queue, pair)
			}
		}
	}
	for pair := range visited {
		c.equal[pair] = true
	}
	return true
}

// acceptsAll reports whether n has no keyword that counts.
func (c *checker) acceptsAll(n *node) bool {
	return n.signature == "" && c.formatOf(n) == jsonformat.None
}

// derived is the signature of the nodes that a checker makes.
const derived = "derived"

// covers proves that r accepts every value that matches all of writer.
func (c *checker) covers(r *node, writer []*node) *problem {
	r = r.target()
	writer = slices.Clone(writer)
	for i, w := range writer {
		writer[i] = w.target()
	}
	if r == nil || c.acceptsAll(r) || slices.ContainsFunc(writer, func(w *node) bool { return c.same(r, w) }) {
		return nil
	}
	key := c.key(append([]*node{r}, writer...)...)
	if p, ok := c.results[key]; ok || !c.spend(30) {
		return p
	}
	mark := len(c.assumed)
	c.results[key] = nil
	c.assumed = append(c.assumed, key)
	p := c.coversAll(r, term{types: typeAny}, writer...)
	if p != nil {
		for _, k := range c.assumed[mark:] {
			delete(c.results, k)
		}
		c.results[key] = p
		c.assumed = c.assumed[:mark]
	}
	return p
}

// coversAll proves that r accepts the values of t that match all of nodes.
func (c *checker) coversAll(r *node, t term, nodes ...*node) *problem {
	var found problems
	for alternative := range c.terms(t, nodes...) {
		found.add(c.coversTerm(r, alternative))
		if len(found) >= limits.Messages {
			break
		}
	}
	return found.all()
}

func (c *checker) coversTerm(r *node, t term) *problem {
	if r == nil || slices.ContainsFunc(t.nodes, func(w *node) bool { return c.same(r, w) }) || !c.enter() {
		return nil // a spent budget overrides every result
	}
	defer c.leave()
	var found problems
	for _, f := range r.faults {
		if !slices.ContainsFunc(t.nodes, func(w *node) bool {
			return slices.ContainsFunc(w.faults, func(own fault) bool { return own.key == f.key })
		}) {
			return c.problem("the reader has a keyword that the writer lacks, and that cannot be compared: %v", f.err)
		}
	}
	if values, ok := c.finite(t); ok {
		for _, v := range values {
			if len(found) < limits.Messages && !c.try(r, v, nil) && c.spend(len(v)+len(v.Text())/16) {
				found.add(c.problem("the writer allows the value %s and the reader does not", show(v)))
			}
		}
		return found.all()
	}
	var refused types
	for kind := range t.types.each {
		one := t
		one.types = kind
		switch {
		case r.types&kind == 0:
			if !c.contradictory(one, nil, 0) {
				refused |= kind
			}
		case kind <= typeBoolean:
			found.add(c.coversTerm(r, one))
		default:
			if p := c.coversKind(r, one); p != nil && !c.contradictory(one, nil, 0) {
				found.add(p)
			}
		}
	}
	if refused != 0 && r.types == 0 {
		return c.problem("the writer allows it and the reader does not")
	}
	if refused != 0 {
		return append(problems{c.problem("the writer allows the type %s and the reader only %s", refused, r.types)}, found...).all()
	}
	return found.all()
}

// coversKind compares a term of one type that r allows, with infinitely many values.
func (c *checker) coversKind(r *node, t term) *problem {
	if r.enums != nil {
		return c.problem("the reader allows only listed values and the writer allows others")
	}
	var found problems
	switch t.types {
	case typeString:
		found.add(c.coversString(r, t))
	case typeArray:
		found.add(c.coversArray(r, t))
	case typeObject:
		found.add(c.coversObject(r, t))
	default:
		found.add(c.coversNumber(r, t))
	}
	for _, sub := range r.allOf {
		found.add(c.coversTerm(sub, t))
	}
	found.add(c.coversTerm(c.unevaluated(r, asReader), t))
	if r.anyOf != nil {
		_, p := c.coveringBranch("anyOf", r.anyOf, t)
		found.add(p)
	}
	if r.oneOf != nil {
		found.add(c.coversOneOf(r, t))
	}
	if r.not != nil && !c.disjoint(t, r.not) {
		found.add(c.problem(`the reader's "not" may exclude values of the writer`))
	}
	if r.when != nil {
		found.add(c.coversCondition(r, t))
	}
	return found.all()
}

// coveringBranch returns the index of a branch that accepts all of t. Failing
// that, it returns the problems of the first branch that accepts some of t.
func (c *checker) coveringBranch(keyword string, branches []*node, t term) (int, *problem) {
	var nearest *problem
	for i, branch := range branches {
		if !c.spend(1) || branch.types&t.types == 0 || c.contradictory(t, []*node{branch}, 0) {
			continue
		}
		p := c.coversTerm(branch, t)
		if p == nil {
			return i, nil
		}
		if nearest == nil {
			nearest = p
		}
	}
	if nearest != nil {
		return 0, nearest
	}
	return 0, c.problem("no schema of the reader's %s accepts the writer's %s", keyword, t.types)
}

func (c *checker) coversOneOf(r *node, t term) *problem {
	for _, w := range t.nodes {
		if slices.EqualFunc(r.oneOf, w.oneOf, c.same) {
			return nil
		}
	}
	match, p := c.coveringBranch("oneOf", r.oneOf, t)
	if p != nil {
		return p
	}
	for i, branch := range r.oneOf {
		if i != match && branch.types&t.types != 0 && !c.disjoint(t, branch) {
			return c.problem("a value of the writer may match both schema %d and schema %d of the reader's oneOf; "+
				"use anyOf, or a required property that tells them apart", min(i, match), max(i, match))
		}
	}
	return nil
}

// coversCondition proves if, then and else, with the help of the writer's own for the same condition.
func (c *checker) coversCondition(r *node, t term) *problem {
	whenTrue := []*node{r.when}
	whenFalse := []*node(nil)
	for _, w := range t.nodes {
		if w.when != nil && c.same(w.when, r.when) {
			whenTrue = append(whenTrue, w.then)
			whenFalse = append(whenFalse, w.otherwise)
		}
	}
	var found problems
	if r.then != nil && !c.disjoint(t, r.when) {
		found.add(c.coversAll(r.then, t, whenTrue...))
	}
	if r.otherwise != nil && c.coversTerm(r.when, t) != nil {
		t.excluded = append(slices.Clip(t.excluded), []*node{r.when})
		found.add(c.coversAll(r.otherwise, t, whenFalse...))
	}
	return found.all()
}

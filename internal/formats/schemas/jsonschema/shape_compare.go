package jsonschema

import (
	"slices"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// shapeChecker predicts the result of Confluent's compatibility check, which compares how two schemas are
// written and not what they accept. The prediction proves nothing, and where shapeChecker cannot tell, it
// finds no problem.
type shapeChecker struct {
	*checker
	reader, writer shaper
	compared       map[[2]*shape]*problem // a comparison in progress counts as passed
}

// ConfluentObjections returns the reasons why Confluent's registry and
// serializers would say that s cannot read data of writer.
func (s *Schema) ConfluentObjections(writer *Schema) []string {
	c := shapeChecker{checker: newChecker(10 * limits.CompareSteps), compared: map[[2]*shape]*problem{}}
	c.reader = shaper{budget: &c.budget, dialect: s.dialect(), shapes: map[*node]*shape{}}
	c.writer = shaper{budget: &c.budget, dialect: writer.dialect(), shapes: map[*node]*shape{}}
	p := c.nodes(s.root, writer.root)
	if c.left < 0 {
		return nil
	}
	return p.messages(nil, "", map[*problem]bool{})
}

func (s *Schema) dialect() draft { return dialectOf(s.source.Get("$schema").Text()) }

// nodes compares two subschemas, either of which may be absent.
func (c *shapeChecker) nodes(r, w *node) *problem {
	switch {
	case r == nil:
		return nil
	case w == nil:
		return c.problem("the reader has a schema for it and the writer has none")
	}
	return c.shapes(c.reader.of(r), c.writer.of(w))
}

func (c *shapeChecker) shapes(r, w *shape) *problem {
	if r.construct == reference {
		r = c.reader.of(r.target)
	}
	if w.construct == reference {
		w = c.writer.of(w.target)
	}
	pair := [2]*shape{r, w}
	if p, ok := c.compared[pair]; ok || !c.spend(10) || !c.enter() {
		return p
	}
	defer c.leave()
	c.compared[pair] = nil
	p := c.constructs(r, w)
	c.compared[pair] = p
	return p
}

func (c *shapeChecker) constructs(r, w *shape) *problem {
	if r.construct == anyValue || r.construct == unknown || w.construct == noValue || w.construct == unknown {
		return nil
	}
	switch {
	case r.isCombination() && w.isCombination():
		return c.combinations(r, w)
	case r.construct == w.construct:
		return c.keywords(r, w)
	case r.isCombination() && (r.construct != allOfParts || len(r.parts) == 1):
		if slices.ContainsFunc(r.parts, func(part *shape) bool { return c.shapes(part, w) == nil }) {
			return nil
		}
	case w.isCombination() && (w.construct == allOfParts || len(w.parts) == 1):
		if slices.ContainsFunc(w.parts, func(part *shape) bool { return c.shapes(r, part) == nil }) {
			return nil
		}
	}
	if isConnectBytes(r.n) && isConnectBytes(w.n) {
		return nil
	}
	return c.otherConstruct(r, w)
}

func isConnectBytes(n *node) bool { return jsontree.StringOf(n.source.Get("connect.type")) == "bytes" }

func (c *shapeChecker) otherConstruct(r, w *shape) *problem {
	return c.problem("the writer has %s, and the reader %s", w.construct, r.construct)
}

// combinations needs a separate partner for each part of the shorter list.
func (c *shapeChecker) combinations(r, w *shape) *problem {
	widens := r.construct == anyOfParts || (len(w.parts) == 1 && (len(r.parts) == 1 || r.construct == oneOfParts)) ||
		(len(r.parts) == 1 && w.construct == allOfParts)
	switch {
	case r.construct != w.construct && !widens:
		return c.otherConstruct(r, w)
	case len(r.parts) > len(w.parts) && r.construct == allOfParts:
		return c.problem("the reader combines more keywords or schemas of allOf than the writer")
	case len(r.parts) < len(w.parts) && w.construct != allOfParts:
		return c.problem("the reader has fewer alternatives than the writer")
	}
	partners := make([]*shape, len(r.parts))
	var assign func(part *shape, tried []bool) bool
	assign = func(part *shape, tried []bool) bool {
		for i, candidate := range r.parts {
			if !c.spend(1) || tried[i] || c.shapes(candidate, part) != nil {
				continue
			}
			tried[i] = true
			if partners[i] == nil || assign(partners[i], tried) {
				partners[i] = part
				return true
			}
		}
		return false
	}
	var unmatched []*shape
	for _, part := range w.parts {
		if c.left >= 0 && !assign(part, make([]bool, len(r.parts))) {
			unmatched = append(unmatched, part)
		}
	}
	if len(w.parts)-len(unmatched) >= min(len(r.parts), len(w.parts)) {
		return nil
	}
	for i, candidate := range r.parts {
		if p := c.shapes(candidate, unmatched[0]); p != nil && partners[i] == nil && candidate.construct == unmatched[0].construct {
			return p
		}
	}
	return c.problem("each of the combined schemas needs a counterpart of its own that is written in the same way")
}

// keywords compares two shapes of the same construct.
func (c *shapeChecker) keywords(r, w *shape) *problem {
	switch r.construct {
	case enumeration, constant:
		// A node has the values of const before those of enum.
		readers := r.n.enums
		writers := w.n.enums
		if r.construct == enumeration {
			readers = readers[max(len(readers)-1, 0):]
			writers = writers[max(len(writers)-1, 0):]
		}
		if len(readers) > 0 && len(writers) > 0 && c.spend(len(writers[0].keys)) {
			for key := range writers[0].keys {
				if !readers[0].keys[key] {
					return c.problem("the reader lists fewer or other values than the writer")
				}
			}
		}
	case negation:
		if c.shapes(c.writer.of(w.n.not), c.reader.of(r.n.not)) != nil {
			return c.problem(`the reader's "not" is wider or written in another way`)
		}
	case numberType:
		if r.integer && !w.integer {
			return c.problem("the writer has the type number, and the reader integer")
		}
		if step := r.n.multipleOf; step != nil && (w.n.multipleOf == nil || !c.isMultiple(*w.n.multipleOf, *step)) {
			return c.tightened("multipleOf")
		}
		return c.limits(r.n, w.n, "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum")
	case stringType:
		if r.n.pattern != nil && (w.n.pattern == nil || w.n.pattern.text != r.n.pattern.text) {
			return c.problem("the reader has another pattern than the writer")
		}
		return c.limits(r.n, w.n, "minLength", "maxLength")
	case arrayType:
		return c.arrays(r.n, w.n)
	case objectType:
		return c.objects(r.n, w.n)
	}
	return nil
}

func (c *shapeChecker) tightened(keyword string) *problem {
	return c.problem("the reader adds or tightens %s", keyword)
}

// limits compares pairs of keywords, each a lower and an upper limit.
func (c *shapeChecker) limits(r, w *node, keywords ...string) *problem {
	c.spend(r.source.Len() + w.source.Len())
	for i, keyword := range keywords {
		readers := r.source.Get(keyword)
		writers := w.source.Get(keyword)
		if readers.Kind() == jsontree.Number && (writers.Kind() != jsontree.Number || readers.Decimal().Compare(writers.Decimal()) == 1-2*(i%2)) {
			return c.tightened(keyword)
		}
	}
	return nil
}

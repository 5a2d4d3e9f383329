package jsonschema

import (
	"barnabas/internal/formats/schemas/jsontree"
)

// scope is the dynamic scope of a subschema: the resources on the way to it
// that bind a dynamic anchor. A subschema is compiled once for each scope that
// reaches it, so a dynamic reference is an ordinary edge of the graph.
type scope struct {
	outer *scope
	res   *resource // nil in the outermost scope
	inner map[*resource]*scope
}

// enter returns the scope inside res. That is s, unless res binds an anchor
// that s does not, and that several resources may declare.
func (c *compiler) enter(s *scope, res *resource) *scope {
	if len(res.dynamic) == 0 {
		return s
	}
	if inner := s.inner[res]; inner != nil {
		return inner
	}
	inner := s
	for name := range res.dynamic {
		// The metaschemas declare "" and "meta", and are counted only once they are referred to.
		if (c.dynamic[name] > 1 || name == "" || name == "meta") && c.binder(s, name) == nil {
			inner = &scope{outer: s, res: res}
		}
	}
	c.repeated += len(res.dynamic)
	if s.inner == nil {
		s.inner = map[*resource]*scope{}
	}
	s.inner[res] = inner
	return inner
}

// binder returns the outermost resource of s that declares a dynamic anchor, or nil.
func (c *compiler) binder(s *scope, name string) (res *resource) {
	for ; s.res != nil && c.repeated <= maxRepeated; s = s.outer {
		c.repeated++
		if s.res.dynamic[name] != nil {
			res = s.res
		}
	}
	return res
}

// rebind returns the target of a dynamic reference that statically resolves to target in res.
func (c *compiler) rebind(s *scope, anchor string, target jsontree.Value, res *resource) (jsontree.Value, *resource) {
	if declared := res.dynamic[anchor]; declared == nil || declared.ID() != target.ID() {
		return target, res
	}
	if binder := c.binder(s, anchor); binder != nil {
		return binder.dynamic[anchor], binder
	}
	return target, res
}

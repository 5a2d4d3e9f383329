package jsonschema

import (
	"cmp"
	"slices"
	"strconv"

	"barnabas/internal/formats/schemas/jsontree"
)

// remainder is how an object or a tuple treats what it does not list.
type remainder struct {
	additional  *node // nil if it is absent or true
	unevaluated *node
}

func remainderOf(additional, unevaluated *node) remainder {
	if additional != nil && additional.source.True() {
		additional = nil
	}
	return remainder{additional: additional, unevaluated: unevaluated}
}

// schema returns the schema for what is not listed, or nil if anything is allowed.
func (r remainder) schema() *node {
	if r.additional == nil && r.unevaluated != nil && r.unevaluated.signature != "" {
		return r.unevaluated
	}
	return r.additional
}

func (c *shapeChecker) remainders(r, w remainder) *problem {
	return cmp.Or(c.nodes(r.additional, w.additional), c.nodes(r.unevaluated, w.unevaluated))
}

// member compares the schemas of a property or an item that at least one side
// lists. The other side may have none, and then allows anything.
func (c *shapeChecker) member(r, w *node) *problem {
	if r != nil && c.reader.of(r).construct == anyValue {
		return nil
	}
	return c.nodes(r, w)
}

func (c *shapeChecker) arrays(r, w *node) *problem {
	var found problems
	readersAll, readers := c.reader.items(r)
	writersAll, writers := c.writer.items(w)
	found.add(within("[]", cmp.Or(c.nodes(readersAll, writersAll), c.remainders(readers, writers))))
	for i := range max(len(r.prefix), len(w.prefix)) {
		own := readers.schema()
		other := writers.schema()
		if i < len(r.prefix) {
			own = r.prefix[i]
		}
		if i < len(w.prefix) {
			other = w.prefix[i]
		}
		found.add(within("["+strconv.Itoa(i)+"]", c.member(own, other)))
	}
	if r.unique && !w.unique {
		found.add(c.tightened("uniqueItems"))
	}
	if r.contains != nil && w.contains == nil && c.reader.dialect >= draft2019 {
		found.add(c.tightened("contains"))
	}
	found.add(c.limits(r, w, "minItems", "maxItems"))
	return found.all()
}

// items returns the schema for all items of an array, or else how it treats those after its tuple.
func (s *shaper) items(n *node) (all *node, rest remainder) {
	if n.prefix == nil && n.items != nil && (s.dialect <= draft7 || n.items.source.Kind() != jsontree.Bool) {
		return n.items, remainderOf(nil, n.unevaluatedItems)
	}
	return nil, remainderOf(n.items, n.unevaluatedItems)
}

func (c *shapeChecker) objects(r, w *node) *problem {
	var found problems
	readers := remainderOf(r.additional, r.unevaluatedProperties)
	writers := remainderOf(w.additional, w.unevaluatedProperties)
	for _, name := range r.names {
		own := r.properties[name]
		other := c.propertySchema(w, name, writers)
		found.add(within("."+name, c.member(own, other)))
		// A new name in an open object has been judged by its schema, and a default excuses a required property.
		if other != nil && isRequired(r, name) && (w.properties[name] == nil || !isRequired(w, name)) && !hasDefault(own) {
			found.add(within("."+name, c.tightened("required")))
		}
	}
	for _, name := range w.names {
		if r.properties[name] == nil {
			found.add(within("."+name, c.nodes(c.propertySchema(r, name, readers), w.properties[name])))
		}
	}
	found.add(within(".*", c.remainders(readers, writers)))
	for _, d := range r.dependencies {
		if d.schema != nil || len(d.required) > 0 {
			found.add(within("."+d.name, c.dependency(d, w)))
		}
	}
	found.add(c.limits(r, w, "minProperties", "maxProperties"))
	return found.all()
}

func isRequired(n *node, name string) bool {
	_, found := slices.BinarySearch(n.required, name)
	return found
}

func hasDefault(n *node) bool {
	return n.source.Get("default") != nil || n.target().source.Get("default") != nil
}

// propertySchema returns the one schema that Confluent takes for a property, or nil if the object is open.
func (c *shapeChecker) propertySchema(n *node, name string, rest remainder) *node {
	if sub := n.properties[name]; !c.spend(2) || sub != nil {
		return sub
	}
	for _, p := range n.patterns {
		if c.matches(p.pattern, name) {
			return p.schema
		}
	}
	if n.patterns != nil && rest.schema() == nil { // Confluent takes an object with patterns for closed.
		return c.nothing
	}
	return rest.schema()
}

func (c *shapeChecker) dependency(d dependency, w *node) *problem {
	c.spend(len(w.dependencies) + len(d.required))
	for _, own := range w.dependencies {
		if own.name != d.name || (own.schema == nil) != (d.schema == nil) {
			continue
		}
		if !slices.ContainsFunc(d.required, func(name string) bool {
			_, found := slices.BinarySearch(own.required, name)
			return !found
		}) {
			return c.nodes(d.schema, own.schema)
		}
	}
	return c.tightened("its dependency")
}

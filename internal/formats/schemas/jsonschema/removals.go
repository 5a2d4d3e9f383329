package jsonschema

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// declared is what some subschemas, with their references and combinations, say about one value.
type declared struct {
	// properties and others have subschemas by their step in a path. others are those without a property's name.
	properties, others map[string][]*node
	// symbols are the keys of all enums.
	symbols map[string]bool
	// defaults are the JSON texts of the keyword default, which Java's serializer fills in.
	defaults []string
}

// removalChecker compares each pair of lists of subschemas once. The readers are the new ones.
type removalChecker struct {
	queue   []valuePair
	queued  map[string]bool
	steps   int
	reasons []string
}

// Removals names the properties, the defaults and the values of enums that earlier has and s lacks. Dropping a whole
// enum removes no value.
func (s *Schema) Removals(earlier *Schema) []string {
	c := removalChecker{queued: map[string]bool{}}
	c.enqueue("", []*node{s.root}, []*node{earlier.root})
	for i := 0; i < len(c.queue) && len(c.reasons) < limits.Messages; i++ {
		if c.steps > limits.CompareSteps {
			return []string{limits.TooComplex}
		}
		c.compare(c.queue[i])
	}
	return c.reasons
}

func (c *removalChecker) enqueue(path string, next, earlier []*node) {
	var key []byte
	for _, n := range slices.Concat(next, []*node{nil}, earlier) {
		key = fmt.Appendf(key, "%p", n)
	}
	if !c.queued[string(key)] {
		c.queued[string(key)] = true
		c.queue = append(c.queue, valuePair{readers: next, writers: earlier, path: phrase.Shorten(path, 200)})
	}
}

func (c *removalChecker) compare(p valuePair) {
	next := c.collect(p.readers)
	earlier := c.collect(p.writers)
	for _, symbol := range sorting.Keys(earlier.symbols) {
		if len(next.symbols) > 0 && !next.symbols[symbol] {
			c.reasons = append(c.reasons, "value "+phrase.Shorten(symbol, 200)+" of the enum at "+limits.Quote("$"+p.path))
		}
	}
	if len(earlier.defaults) > 0 && !slices.Equal(next.defaults, earlier.defaults) {
		c.reasons = append(c.reasons, "the default at "+limits.Quote("$"+p.path))
	}
	for _, step := range sorting.Keys(earlier.properties) {
		if kept := next.properties[step]; kept != nil {
			c.enqueue(p.path+step, kept, earlier.properties[step])
		} else {
			c.reasons = append(c.reasons, "property "+limits.Quote("$"+p.path+step))
		}
	}
	for _, step := range sorting.Keys(earlier.others) {
		c.enqueue(p.path+step, next.others[step], earlier.others[step])
	}
}

func (c *removalChecker) collect(nodes []*node) declared {
	d := declared{properties: map[string][]*node{}, others: map[string][]*node{}, symbols: map[string]bool{}}
	seen := map[*node]bool{nil: true}
	for pending := slices.Clone(nodes); len(pending) > 0; pending = pending[1:] {
		n := pending[0]
		c.steps++
		if seen[n] {
			continue
		}
		seen[n] = true
		c.steps += len(n.names) + len(n.prefix) + len(n.patterns)
		for sub := range n.inPlace {
			if sub != n.not && sub != n.when { // these test a value, and declare nothing
				pending = append(pending, sub)
			}
		}
		for _, e := range n.enums {
			c.steps += len(e.keys)
			maps.Copy(d.symbols, e.keys)
		}
		if value := n.source.Get("default"); value != nil {
			text := jsontree.Append(nil, value, jsontree.Sorted)
			c.steps += len(text) / 64
			d.defaults = append(d.defaults, string(text))
		}
		d.addParts(n)
	}
	slices.Sort(d.defaults)
	d.defaults = slices.Compact(d.defaults)
	return d
}

func (d declared) addParts(n *node) {
	for _, name := range n.names {
		d.properties["."+name] = append(d.properties["."+name], n.properties[name])
	}
	add := func(step string, sub *node) {
		if sub != nil {
			d.others[step] = append(d.others[step], sub)
		}
	}
	for i, item := range n.prefix {
		add("["+strconv.Itoa(i)+"]", item)
	}
	for _, p := range n.patterns {
		add(".*", p.schema)
	}
	add("[*]", n.items)
	add("[*]", n.unevaluatedItems)
	add(".*", n.additional)
	add(".*", n.unevaluatedProperties)
}

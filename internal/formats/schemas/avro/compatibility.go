package avro

import (
	"fmt"
	"slices"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/limits"
)

type pair struct{ reader, writer *Node }

// checker applies the specification's schema resolution to two schemas.
//
// A pair of named types counts as compatible while it is being compared, which
// ends recursion. If it then fails, the results reached meanwhile may rest on
// that assumption, and are forgotten.
type checker struct {
	results map[pair]bool // whether the reader of a pair can read its writer
	assumed []pair        // the pairs whose result is true, oldest first
	steps   int
	depth   int

	explained map[pair]bool
	messages  []string
}

// Incompatibilities returns the reasons why s cannot read data written with writer.
func (s *Schema) Incompatibilities(writer *Schema) []string {
	c := checker{results: map[pair]bool{}, explained: map[pair]bool{}}
	if c.reads(s.root, writer.root) {
		return nil
	}
	if !c.exhausted() {
		c.explain(s.root, writer.root, "")
	}
	if len(c.messages) == 0 {
		return []string{limits.TooComplex}
	}
	return c.messages
}

func (c *checker) exhausted() bool { return c.steps > 10*limits.CompareSteps }

// Promotes reports whether schema resolution reads the primitive writer as the primitive reader.
func Promotes(reader, writer Kind) bool {
	switch reader {
	case Long, Float, Double:
		return writer >= Int && writer < reader
	case Bytes, String:
		return writer == Bytes || writer == String
	}
	return false
}

// namesMatch ignores namespaces, except in aliases.
func (c *checker) namesMatch(r, w *Node) bool {
	c.steps += len(r.Aliases)
	return ShortName(r.Name) == ShortName(w.Name) || slices.Contains(r.Aliases, w.Name)
}

func (c *checker) reads(r, w *Node) bool {
	c.steps++
	if c.depth > limits.CompareDepth {
		c.steps = 10*limits.CompareSteps + 1
	}
	if c.exhausted() {
		return false
	}
	c.depth++
	defer func() { c.depth-- }()
	switch {
	case w.Kind == Union:
		return !slices.ContainsFunc(w.Branches, func(b *Node) bool { return !c.reads(r, b) })
	case r.Kind == Union:
		if i, ok := r.index[w.Name]; ok && c.reads(r.Branches[i], w) {
			return true
		}
		return slices.ContainsFunc(r.Branches, func(b *Node) bool { return b.Name != w.Name && c.reads(b, w) })
	case r.Kind != w.Kind:
		return Promotes(r.Kind, w.Kind)
	case r.Element != nil:
		return c.reads(r.Element, w.Element)
	case r.Named():
		return c.namesMatch(r, w) && c.readsNamed(r, w)
	}
	return true
}

func (c *checker) readsNamed(r, w *Node) bool {
	key := pair{reader: r, writer: w}
	if result, ok := c.results[key]; ok {
		return result
	}
	c.steps += 50 // bounds the memory of results
	mark := len(c.assumed)
	c.results[key] = true
	c.assumed = append(c.assumed, key)
	if r.Size == w.Size && len(c.missingSymbols(r, w)) == 0 &&
		!slices.ContainsFunc(r.Fields, func(f *Field) bool { return !c.readsField(f, w) }) {
		return true
	}
	for _, p := range c.assumed[mark:] {
		delete(c.results, p)
	}
	c.results[key] = false
	c.assumed = c.assumed[:mark]
	return false
}

func (c *checker) readsField(f *Field, w *Node) bool {
	matches := c.writerFields(f, w)
	if len(matches) == 0 {
		return f.Default != nil && f.defaultState != defaultUnusable
	}
	return len(matches) == 1 && c.reads(f.Type, matches[0].Type)
}

// writerFields returns the fields of w that f names, directly or by an alias.
func (c *checker) writerFields(f *Field, w *Node) []*Field {
	c.steps += 1 + len(f.Aliases)
	var matches []*Field
	if i, ok := w.index[f.Name]; ok {
		matches = append(matches, w.Fields[i])
	}
	for _, alias := range f.Aliases {
		if i, ok := w.index[alias]; ok && alias != f.Name {
			matches = append(matches, w.Fields[i])
		}
	}
	return matches
}

func (c *checker) missingSymbols(r, w *Node) []string {
	c.steps += len(w.Symbols)
	if r.Kind != Enum || r.hasEnumDefault() {
		return nil
	}
	var missing []string
	for _, symbol := range w.Symbols {
		if _, ok := r.index[symbol]; !ok {
			missing = append(missing, symbol)
		}
	}
	return missing
}

func (c *checker) report(path, format string, args ...any) {
	place := "the top-level type"
	if path != "" {
		place = "field " + limits.Quote(path)
	}
	if len(c.messages) < limits.Messages && !c.exhausted() {
		c.messages = append(c.messages, place+": "+fmt.Sprintf(format, args...))
	}
}

// explain reports why r does not read w, once for each pair of named types.
func (c *checker) explain(r, w *Node, path string) {
	if len(c.messages) >= limits.Messages || c.reads(r, w) || c.exhausted() {
		return
	}
	c.depth++
	defer func() { c.depth-- }()
	switch {
	case w.Kind == Union:
		for _, branch := range w.Branches {
			c.explain(r, branch, path)
		}
	case r.Kind == Union:
		c.steps += len(r.Branches)
		i := slices.IndexFunc(r.Branches, func(b *Node) bool { return b.Kind == w.Kind && c.namesMatch(b, w) })
		if i < 0 {
			c.report(path, "no branch of the reader's union can read the writer's %s", w.describe())
			return
		}
		c.explain(r.Branches[i], w, path)
	case r.Kind != w.Kind:
		c.report(path, "the reader's %s cannot read the writer's %s", r.describe(), w.describe())
	case r.Element != nil:
		c.explain(r.Element, w.Element, path+"[]")
	case !c.explained[pair{reader: r, writer: w}]:
		c.explained[pair{reader: r, writer: w}] = true
		c.explainNamed(r, w, path)
	}
}

func (c *checker) explainNamed(r, w *Node, path string) {
	if !c.namesMatch(r, w) {
		c.report(path, "the reader's %s has neither the name of the writer's %s nor an alias for it", r.describe(), w.describe())
	}
	if r.Size != w.Size {
		c.report(path, "%s has %d bytes for the reader and %d for the writer", r.describe(), r.Size, w.Size)
	}
	for _, symbol := range c.missingSymbols(r, w) {
		c.report(path, "the reader's %s lacks the writer's symbol %s and has no default", r.describe(), limits.Quote(symbol))
	}
	if path != "" {
		path = phrase.Shorten(path, 200) + "."
	}
	for _, f := range r.Fields {
		switch matches := c.writerFields(f, w); {
		case len(matches) == 1:
			c.explain(f.Type, matches[0].Type, path+f.Name)
		case len(matches) > 1:
			c.report(path+f.Name, "its name and aliases match %d fields of the writer", len(matches))
		case f.Default == nil:
			c.report(path+f.Name, "the writer lacks this field and the reader has no default for it")
		case f.defaultState == defaultUnusable:
			c.report(path+f.Name, "the writer lacks this field and the reader's default is not a value of its type")
		}
	}
}

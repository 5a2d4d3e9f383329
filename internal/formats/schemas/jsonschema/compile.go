package jsonschema

import (
	"errors"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsonformat"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// maxNodes bounds the subschemas of a schema and its references.
const maxNodes = 50_000

func tooManyNodes() error { return fmt.Errorf("more than %d subschemas", maxNodes) }

// maxRepeated bounds the work on parts of a schema that are compiled more than once.
const maxRepeated = 5 * limits.SchemaBytes

// faultPolicy says whether a keyword that cannot be applied fails the compilation.
type faultPolicy uint8

const (
	refuseFaults   faultPolicy = iota
	tolerateFaults             // and list them
	ignoreFaults               // below a keyword that Confluent does not read
)

// toleratedError is a fault that Confluent's registry does not refuse in a new schema.
type toleratedError struct{ error }

// compiler turns documents into nodes. It works from a queue, so a chain of
// references takes no stack. Definitions that nothing refers to are not compiled.
type compiler struct {
	resolver
	// dialect is the draft by which Confluent reads the schema and all its references.
	dialect     draft
	nodes       map[siteKey]*node
	queue       []*site
	patterns    map[string]*pattern
	patternSize int
	repeated    int
	faults      []fault
}

type siteKey struct {
	source jsontree.ID
	scope  *scope
}

// site is a subschema on its way to becoming a node.
type site struct {
	*node
	source jsontree.Value
	res    *resource
	scope  *scope
	policy faultPolicy
	parent *site
	step   string // from parent, for messages
}

func (s *site) errorAt(keyword string, err error) error {
	steps := []string{keyword}
	for at := s; at != nil && len(steps) < limits.Depth; at = at.parent {
		steps = append(steps, at.step)
	}
	slices.Reverse(steps)
	err = fmt.Errorf("at %s: %w", limits.Quote(strings.TrimSuffix(strings.Join(steps, "/"), "/")), err)
	if s.res.document != "" {
		return fmt.Errorf("reference %s: %w", limits.Quote(s.res.document), err)
	}
	return err
}

// compile returns the graph, and the faults that refuseFaults would not have tolerated.
func compile(source jsontree.Value, references iter.Seq2[string, string], policy faultPolicy) (*node, []fault, error) {
	if err := expectSchema(source); err != nil {
		return nil, nil, err
	}
	c := compiler{nodes: map[siteKey]*node{}, patterns: map[string]*pattern{}, resolver: newResolver()}
	c.dialect = dialectOf(source.Get("$schema").Text())
	main, err := c.addDocument("", source, &resource{uri: &url.URL{Scheme: "schema", Path: "/"}, draft: draft7})
	if err != nil {
		return nil, nil, err
	}
	for name, text := range references {
		document, err := jsontree.ParseSchema(text)
		if err == nil {
			c.byName[name], err = c.addDocument(name, document, main)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("reference %s: %w", limits.Quote(name), err)
		}
	}
	root := c.enqueue(&site{source: source, res: main, scope: &scope{}, policy: policy, step: "#"})
	for i := 0; i < len(c.queue); i++ {
		if len(c.queue) > maxNodes {
			return nil, nil, tooManyNodes()
		}
		if err := c.fill(c.queue[i]); err != nil {
			return nil, nil, err
		}
	}
	heights := map[*node]int{}
	for _, s := range c.queue {
		if _, err := height(s.node, heights, 0); err != nil {
			return nil, nil, s.errorAt("", err)
		}
	}
	if policy == refuseFaults && alwaysCycles(root, map[*node]bool{}) {
		return nil, nil, errCycle
	}
	return root, c.faults, nil
}

var errCycle = errors.New("references form a cycle that passes through no property or item")

// alwaysCycles reports whether every value reaches a cycle that was cut, so that none can be validated.
func alwaysCycles(n *node, seen map[*node]bool) bool {
	if seen[n] {
		return false
	}
	seen[n] = true
	return slices.ContainsFunc(n.faults, func(f fault) bool { return errors.Is(f.err, errCycle) }) ||
		slices.ContainsFunc(n.allOf, func(sub *node) bool { return alwaysCycles(sub, seen) })
}

func expectSchema(v jsontree.Value) error {
	if v.Kind() != jsontree.Object && v.Kind() != jsontree.Bool {
		return fmt.Errorf("a schema is an object or a boolean, not %s", v.Kind())
	}
	return nil
}

// height returns the longest chain of subschemas that apply to one value. A
// cycle among them would never finish validating, so it is cut by a fault.
func height(n *node, known map[*node]int, depth int) (int, error) {
	h, ok := known[n]
	if !ok && depth <= limits.Depth {
		known[n] = 0
		for sub := range n.inPlace {
			if below, ok := known[sub]; ok && below == 0 {
				n.cutCycle()
				break
			}
			below, err := height(sub, known, depth+1)
			if err != nil {
				return 0, err
			}
			h = max(h, below)
		}
		h++
		known[n] = h
	}
	if depth+h > limits.Depth {
		return 0, fmt.Errorf("references and combinations are %w", limits.TooDeep())
	}
	return h, nil
}

// cutCycle drops the subschemas that apply to the same value as n.
func (n *node) cutCycle() {
	n.allOf = nil
	n.anyOf = nil
	n.oneOf = nil
	n.dependencies = nil
	for _, keyword := range [...]string{"not", "if", "then", "else"} {
		*n.slot(keyword) = nil
	}
	n.addFault("cycle", errCycle)
}

func (c *compiler) enqueue(s *site) *node {
	if owner := c.owners[s.source.ID()]; owner != nil {
		s.res = owner
	}
	s.scope = c.enter(s.scope, s.res)
	id := siteKey{source: s.source.ID(), scope: s.scope}
	if n := c.nodes[id]; n != nil || len(c.queue) > maxNodes {
		return n // beyond the limit, compile fails before it uses the node
	}
	s.node = newNode()
	s.node.source = s.source
	c.nodes[id] = s.node
	c.queue = append(c.queue, s)
	return s.node
}

// sub compiles a subschema that takes part in validating s.
func (c *compiler) sub(s *site, step string, v jsontree.Value) *node {
	n := c.enqueue(&site{source: v, res: s.res, scope: s.scope, policy: s.policy, parent: s, step: step})
	s.children = append(s.children, n)
	return n
}

func (c *compiler) subs(s *site, keyword string, v jsontree.Value) ([]*node, error) {
	if v.Kind() != jsontree.Array {
		return nil, errors.New("expected an array of schemas")
	}
	if v.Len() > maxNodes {
		return nil, tooManyNodes()
	}
	list := make([]*node, v.Len())
	for i, item := range v.Items() {
		list[i] = c.sub(s, keyword+"/"+strconv.Itoa(i), item)
	}
	return list, nil
}

// role says how a keyword's value enters the signature of its node.
type role uint8

const (
	annotation role = iota // not at all
	assertion              // whole
	applicator             // only its shape: the subschemas are children
)

// keywordRole returns the role of a keyword, and the drafts that know it.
func keywordRole(keyword string) (r role, first, last draft) {
	switch keyword {
	case "type", "enum", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum", "multipleOf", "minLength", "maxLength",
		"pattern", "minItems", "maxItems", "uniqueItems", "minProperties", "maxProperties", "required":
		return assertion, draft4, draft2020
	case "const":
		return assertion, draft6, draft2020
	case "minContains", "maxContains", "dependentRequired":
		return assertion, draft2019, draft2020
	case "$ref", "allOf", "anyOf", "oneOf", "not", "items", "properties", "patternProperties", "additionalProperties", "dependencies":
		return applicator, draft4, draft2020
	case "additionalItems":
		return applicator, draft4, draft2019
	case "contains", "propertyNames":
		return applicator, draft6, draft2020
	case "if", "then", "else":
		return applicator, draft7, draft2020
	case "dependentSchemas", "unevaluatedItems", "unevaluatedProperties":
		return applicator, draft2019, draft2020
	case "$recursiveRef":
		return applicator, draft2019, draft2019
	case "prefixItems", "$dynamicRef":
		return applicator, draft2020, draft2020
	}
	return annotation, draft4, draft2020
}

func (c *compiler) fill(s *site) error {
	if s.source.Kind() == jsontree.Bool {
		if !s.source.True() {
			s.types = 0
			s.signature = "false"
		}
		return nil
	}
	if err := expectSchema(s.source); err != nil {
		return c.refuseOrTolerate(s, "", s.source, err)
	}
	onlyRef := s.res.draft <= draft7 && s.source.Get("$ref") != nil
	if !onlyRef {
		s.format = jsonformat.Lookup(jsontree.StringOf(s.source.Get("format")), int(c.dialect))
	}
	policy := s.policy
	var signature []byte
	for _, m := range jsontree.SortedMembers(s.source) {
		role, first, last := keywordRole(m.Name)
		if role == annotation || s.res.draft < first || s.res.draft > last || (onlyRef && m.Name != "$ref") {
			continue
		}
		s.policy = policy
		if c.confluentIgnores(s, m.Name) {
			s.policy = ignoreFaults
		}
		var err error
		signature = append(append(signature, ' '), m.Name...)
		if role == assertion {
			signature = appendCanonical(signature, m.Value)
			err = c.assertion(s, m.Name, m.Value)
		} else {
			signature = appendShape(signature, m.Name, m.Value)
			err = c.applicator(s, m.Name, m.Value)
		}
		if err := c.refuseOrTolerate(s, m.Name, m.Value, err); err != nil {
			return err
		}
	}
	if s.contains != nil && s.res.draft == draft2020 {
		signature = append(signature, " evaluating"...)
		s.containsEvaluates = true
	}
	// A pointer into an enum makes its values schemas, which may hold enums again.
	c.repeated += len(signature) + len(s.signature) + 4*s.source.Len()
	if c.repeated > maxRepeated {
		return s.errorAt("", errors.New("dynamic references, or references into enum and const values, repeat too much of the schema"))
	}
	s.signature = string(signature) + s.signature // after the keywords, the faults
	return nil
}

// refuseOrTolerate returns the error of a keyword, or records it as a fault.
func (c *compiler) refuseOrTolerate(s *site, keyword string, v jsontree.Value, err error) error {
	if err == nil {
		return nil
	}
	_, tolerated := errors.AsType[toleratedError](err)
	tolerated = tolerated || s.policy == ignoreFaults
	if !tolerated && s.policy == refuseFaults {
		return s.errorAt(keyword, err)
	}
	var key string
	if keyword == "patternProperties" { // Its subschemas are compared on their own.
		key = string(appendShape([]byte(keyword), keyword, v))
	} else {
		key = string(appendCanonical([]byte(keyword), v))
	}
	s.addFault(key, err)
	if !tolerated {
		c.faults = append(c.faults, fault{key: key, err: err})
	}
	return nil
}

// confluentIgnores reports whether Confluent does not read a keyword, and so accepts any value for it.
func (c *compiler) confluentIgnores(s *site, keyword string) bool {
	switch keyword {
	case "dependencies", "additionalItems", "$recursiveRef":
		return c.dialect >= draft2019
	case "then", "else":
		return c.dialect >= draft2019 && s.source.Get("if") == nil
	case "minContains", "maxContains":
		return s.source.Get("contains") == nil
	}
	return false
}

// appendShape writes an applicator's value without its subschemas.
func appendShape(dst []byte, keyword string, v jsontree.Value) []byte {
	switch keyword {
	case "properties", "patternProperties", "dependencies", "dependentSchemas":
		for _, m := range jsontree.SortedMembers(v) {
			dst = jsonstring.Append(dst, m.Name)
			if m.Value.Kind() == jsontree.Array {
				dst = appendCanonical(dst, m.Value)
			}
		}
	}
	if v.Kind() == jsontree.Array {
		dst = strconv.AppendInt(dst, int64(v.Len()), 10)
	}
	return dst
}

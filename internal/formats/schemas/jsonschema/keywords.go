package jsonschema

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

func expect(kind jsontree.Kind, v jsontree.Value) error {
	if v.Kind() != kind {
		return fmt.Errorf("expected %s, found %s", kind, v.Kind())
	}
	return nil
}

// assertion compiles a keyword that holds no subschema.
func (c *compiler) assertion(s *site, keyword string, v jsontree.Value) (err error) {
	switch keyword {
	case "type":
		s.types, err = parseTypes(v)
		if err != nil {
			s.types = typeAny
		}
		s.plainInteger = c.dialect <= draft7 && s.types&typeFraction == 0
	case "const":
		s.enums = append(s.enums, newEnum([]jsontree.Value{v}))
	case "enum":
		if v.Len() > maxEnumValues {
			return fmt.Errorf("more than %d values", maxEnumValues)
		}
		values := make([]jsontree.Value, 0, v.Len())
		for _, item := range v.Items() {
			values = append(values, item)
		}
		err = expect(jsontree.Array, v)
		if err == nil {
			s.enums = append(s.enums, newEnum(values))
		}
	case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum":
		err = s.addBound(keyword, v)
	case "multipleOf":
		err = c.multipleOf(s, v)
	case "pattern":
		err = expect(jsontree.String, v)
		if err == nil {
			s.pattern, err = c.compilePattern(v.Text())
		}
	case "uniqueItems":
		s.unique = v.True()
		err = expect(jsontree.Bool, v)
	case "required":
		s.required, err = parseNames(v)
	case "dependentRequired":
		err = c.dependencies(s, keyword, v)
	default:
		err = s.setCount(keyword, v)
	}
	return err
}

func (c *compiler) multipleOf(s *site, v jsontree.Value) error {
	if err := expect(jsontree.Number, v); err != nil {
		return err
	}
	step := jsontree.ParseDecimal(strings.TrimPrefix(v.Text(), "-"))
	err := errors.New("expected a number other than 0")
	switch {
	case step.Sign() != 0:
		s.multipleOf = &step
		return nil
	case c.dialect >= draft2019:
		return toleratedError{err}
	}
	return err
}

const maxEnumValues = 100_000

func newEnum(values []jsontree.Value) enum {
	e := enum{values: values, keys: map[string]bool{}}
	for _, v := range values {
		e.keys[string(appendCanonical(nil, v))] = true
	}
	return e
}

func parseTypes(v jsontree.Value) (types, error) {
	if v.Kind() == jsontree.Array {
		var all types
		for _, item := range v.Items() {
			t, err := parseType(item)
			if err != nil {
				return 0, err
			}
			all |= t
		}
		return all, nil
	}
	return parseType(v)
}

func parseType(v jsontree.Value) (types, error) {
	if err := expect(jsontree.String, v); err != nil {
		return 0, err
	}
	for _, t := range [...]types{typeNull, typeBoolean, typeInteger, typeNumber, typeString, typeArray, typeObject} {
		if t.String() == v.Text() {
			return t, nil
		}
	}
	return 0, fmt.Errorf("unknown type %s", limits.Quote(v.Text()))
}

// parseNames returns a list of property names, sorted and without repeats.
func parseNames(v jsontree.Value) ([]string, error) {
	var names []string
	for _, item := range v.Items() {
		if err := expect(jsontree.String, item); err != nil {
			return nil, err
		}
		names = append(names, item.Text())
	}
	sorting.Sort(names)
	return slices.Compact(names), expect(jsontree.Array, v)
}

func (s *site) addBound(keyword string, v jsontree.Value) error {
	b := bound{sign: 1, exclusive: strings.HasPrefix(keyword, "exclusive")}
	flag := "exclusiveMinimum"
	if strings.HasSuffix(keyword, "aximum") {
		b.sign = -1
		flag = "exclusiveMaximum"
	}
	if b.exclusive && v.Kind() == jsontree.Bool {
		return nil // draft-04: a flag on minimum or maximum
	}
	if err := expect(jsontree.Number, v); err != nil {
		return err
	}
	b.value = v.Decimal()
	b.exclusive = b.exclusive || s.source.Get(flag).True()
	s.bounds = append(s.bounds, b)
	return nil
}

// setCount compiles minLength, maxItems and their like.
func (s *site) setCount(keyword string, v jsontree.Value) error {
	if typeOf(v) != typeInteger && (v.Kind() != jsontree.Number || s.res.draft < draft2019) {
		return errors.New("expected an integer")
	}
	// Like Confluent, this drops a fraction and accepts a negative count.
	n := unbounded
	if x := approximate(v.Decimal()); x < 1<<31-1 {
		n = int(max(x, -1))
	}
	target := &s.length
	switch keyword[len("min"):] {
	case "Items":
		target = &s.itemCount
	case "Contains":
		target = &s.containsCount
	case "Properties":
		target = &s.propertyCount
	}
	if strings.HasPrefix(keyword, "min") {
		target.min = max(n, 0)
	} else {
		target.max = n
	}
	return nil
}

// applicator compiles a keyword that holds or refers to subschemas.
func (c *compiler) applicator(s *site, keyword string, v jsontree.Value) (err error) {
	switch keyword {
	case "$ref", "$dynamicRef", "$recursiveRef":
		return c.reference(s, keyword, v)
	case "allOf":
		all, err := c.subs(s, keyword, v)
		s.allOf = append(s.allOf, all...)
		return err
	case "anyOf":
		s.anyOf, err = c.subs(s, keyword, v)
	case "oneOf":
		s.oneOf, err = c.subs(s, keyword, v)
	case "prefixItems":
		s.prefix, err = c.subs(s, keyword, v)
	case "items":
		if v.Kind() == jsontree.Array && s.res.draft < draft2020 {
			s.prefix, err = c.subs(s, keyword, v)
		} else {
			s.items = c.sub(s, keyword, v)
		}
	case "additionalItems":
		if rest := c.sub(s, keyword, v); s.source.Get("items").Kind() == jsontree.Array {
			s.items = rest
		}
	case "properties", "patternProperties":
		return c.properties(s, keyword, v)
	case "dependencies", "dependentSchemas":
		return c.dependencies(s, keyword, v)
	default:
		*s.slot(keyword) = c.sub(s, keyword, v)
	}
	return err
}

// slot returns the field for a keyword whose value is one subschema.
func (n *node) slot(keyword string) **node {
	switch keyword {
	case "not":
		return &n.not
	case "if":
		return &n.when
	case "then":
		return &n.then
	case "else":
		return &n.otherwise
	case "contains":
		return &n.contains
	case "additionalProperties":
		return &n.additional
	case "propertyNames":
		return &n.propertyNames
	case "unevaluatedItems":
		return &n.unevaluatedItems
	case "unevaluatedProperties":
		return &n.unevaluatedProperties
	}
	panic("BUG: no subschema for keyword " + keyword)
}

func (c *compiler) reference(s *site, keyword string, v jsontree.Value) error {
	if err := expect(jsontree.String, v); err != nil {
		return err
	}
	target, res, err := c.resolve(s.res, v.Text())
	if err != nil {
		return err
	}
	if keyword != "$ref" {
		_, anchor, _ := strings.Cut(v.Text(), "#")
		target, res = c.rebind(s.scope, anchor, target, res)
	}
	n := c.enqueue(&site{source: target, res: res, scope: s.scope, policy: s.policy, step: v.Text()})
	s.allOf = append(s.allOf, n)
	s.children = append(s.children, n)
	return nil
}

func (c *compiler) properties(s *site, keyword string, v jsontree.Value) error {
	if keyword == "properties" {
		s.properties = map[string]*node{}
	}
	for _, m := range jsontree.SortedMembers(v) {
		sub := c.sub(s, keyword+"/"+m.Name, m.Value)
		if keyword == "properties" {
			s.names = append(s.names, m.Name)
			s.properties[m.Name] = sub
			continue
		}
		p, err := c.compilePattern(m.Name)
		if err != nil {
			return err
		}
		s.patterns = append(s.patterns, patternProperty{pattern: p, schema: sub})
	}
	return expect(jsontree.Object, v)
}

func (c *compiler) dependencies(s *site, keyword string, v jsontree.Value) (err error) {
	for _, m := range jsontree.SortedMembers(v) {
		d := dependency{name: m.Name}
		if keyword == "dependentRequired" || (keyword == "dependencies" && m.Value.Kind() == jsontree.Array) {
			d.required, err = parseNames(m.Value)
			if err != nil {
				return err
			}
		} else {
			d.schema = c.sub(s, keyword+"/"+m.Name, m.Value)
		}
		s.dependencies = append(s.dependencies, d)
	}
	return expect(jsontree.Object, v)
}

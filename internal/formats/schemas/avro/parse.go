package avro

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

const (
	// maxNameBytes bounds a full name. Types inherit their namespace, so without
	// it a short text could hold many copies of a long one.
	maxNameBytes = 500
	// maxDeclarations bounds the types, fields and aliases of a schema and its references.
	maxDeclarations = 100_000
)

type parser struct {
	types    map[string]*Node // by full name
	imported bool             // the current document is a reference
	lenient  bool

	recursive    string // the first record that was used inside itself
	declarations int
	declared     map[string]bool // the names of the current document
	records      []*Node         // of the current document
	defaults     encoder
}

func (p *parser) document(text string) (*Node, error) {
	v, err := jsontree.ParseSchema(text)
	if err != nil {
		return nil, err
	}
	p.declared = map[string]bool{}
	p.records = nil
	root, err := p.parse(v, "")
	if err != nil {
		return nil, err
	}
	// Defaults come last, because one may hold a record that encloses its field.
	for _, record := range p.records {
		for _, f := range record.Fields {
			if f.Default == nil {
				continue
			}
			if err := p.defaults.prepareDefault(f, 0); err != nil && !p.lenient {
				return nil, fmt.Errorf("invalid default for field %s of %s: %w", limits.Quote(f.Name), record.describe(), err)
			}
		}
	}
	return root, nil
}

func (p *parser) count() error {
	p.declarations++
	if p.declarations > maxDeclarations {
		return fmt.Errorf("more than %d types, fields and aliases", maxDeclarations)
	}
	return nil
}

func (p *parser) parse(v jsontree.Value, namespace string) (*Node, error) {
	if err := p.count(); err != nil {
		return nil, err
	}
	switch v.Kind() {
	case jsontree.String:
		return p.lookup(v.Text(), namespace)
	case jsontree.Array:
		return p.union(v, namespace)
	case jsontree.Object:
	default:
		return nil, fmt.Errorf("a type must be a name, an object or an array, not %s", v.Kind())
	}
	typ := v.Get("type")
	if typ.Kind() != jsontree.String {
		return nil, fmt.Errorf(`"type" must be a string, not %s`, typ.Kind())
	}
	switch typ.Text() {
	case "record", "error":
		return p.named(Record, v, namespace)
	case "enum":
		return p.named(Enum, v, namespace)
	case "fixed":
		return p.named(Fixed, v, namespace)
	case "array":
		return p.collection(Array, v, namespace)
	case "map":
		return p.collection(Map, v, namespace)
	}
	n, err := p.lookup(typ.Text(), namespace)
	if err == nil && !n.Named() {
		n.Source = v
	}
	return n, err
}

func (p *parser) lookup(name, namespace string) (*Node, error) {
	if k, ok := PrimitiveKind(name); ok {
		return &Node{Kind: k, Name: name}, nil
	}
	n := cmp.Or(p.types[fullName(name, namespace)], p.types[name])
	if n == nil {
		return nil, fmt.Errorf("unknown type %s: neither the schema nor a reference declares it before this use", limits.Quote(name))
	}
	if n.open && p.recursive == "" {
		p.recursive = n.Name
	}
	return n, nil
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return strings.TrimPrefix(name, ".")
	}
	return namespace + "." + name
}

func elementKey(k Kind) string {
	if k == Array {
		return "items"
	}
	return "values"
}

func (p *parser) collection(k Kind, v jsontree.Value, namespace string) (*Node, error) {
	declared := v.Get(elementKey(k))
	if declared == nil {
		return nil, fmt.Errorf("the %s has no %q", k, elementKey(k))
	}
	element, err := p.parse(declared, namespace)
	return &Node{Kind: k, Name: k.String(), Source: v, Element: element}, err
}

func (p *parser) union(v jsontree.Value, namespace string) (*Node, error) {
	n := &Node{Kind: Union, Name: "union", index: map[string]int{}}
	for i, item := range v.Items() {
		branch, err := p.parse(item, namespace)
		if err != nil {
			return nil, err
		}
		if branch.Kind == Union {
			return nil, errors.New("a union cannot directly contain a union")
		}
		if _, ok := n.index[branch.Name]; ok {
			return nil, fmt.Errorf("a union contains %s twice", branch.describe())
		}
		n.index[branch.Name] = i
		n.Branches = append(n.Branches, branch)
	}
	return n, nil
}

func (p *parser) checkName(what, name string) error {
	if name == "" || len(name) > maxNameBytes {
		return fmt.Errorf("a %s must be a string of 1 to %d bytes", what, maxNameBytes)
	}
	for i, r := range name {
		if !p.lenient && r != '_' && !unicode.IsLetter(r) && (i == 0 || !unicode.IsDigit(r)) {
			return fmt.Errorf("invalid %s %s: use letters, digits and underscores, and no digit first", what, limits.Quote(name))
		}
	}
	return nil
}

// declaredName returns the full name that the declaration v gives its type.
func (p *parser) declaredName(v jsontree.Value, namespace string) (string, error) {
	name := jsontree.StringOf(v.Get("name"))
	if own := v.Get("namespace"); own.Kind() == jsontree.String {
		namespace = own.Text()
	}
	full := fullName(name, namespace)
	if len(full) > maxNameBytes {
		return "", fmt.Errorf("the name %s is longer than %d bytes", limits.Quote(full), maxNameBytes)
	}
	if _, ok := PrimitiveKind(full); ok {
		return "", fmt.Errorf("a type cannot take the name of the primitive %s", full)
	}
	for part := range strings.SplitSeq(full, ".") {
		if err := p.checkName("type name", part); err != nil {
			return "", err
		}
	}
	return full, nil
}

func (p *parser) named(k Kind, v jsontree.Value, namespace string) (*Node, error) {
	name, err := p.declaredName(v, namespace)
	if err != nil {
		return nil, err
	}
	n := &Node{Kind: k, Name: name, Source: v, imported: p.imported, index: map[string]int{}}
	if p.declared[name] {
		return nil, fmt.Errorf("%s is declared twice", n.describe())
	}
	earlier := p.types[name]
	p.types[name] = n
	p.declared[name] = true
	namespace, _ = splitName(name)
	n.Aliases, err = p.aliases(v, namespace)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", n.describe(), err)
	}
	switch k {
	case Record:
		n.open = true
		err = p.record(n, namespace)
		n.open = false
	case Enum:
		err = p.enum(n)
	default:
		size, ok := v.Get("size").Int64()
		n.Size = int(size)
		if !ok || size < 0 || size > math.MaxInt32 {
			err = fmt.Errorf(`%s needs a "size" from 0 to %d`, n.describe(), math.MaxInt32)
		}
	}
	// Two references may each declare a type that they share.
	if err == nil && earlier != nil && outline(earlier) != outline(n) {
		err = fmt.Errorf("%s differs from its declaration in a reference", n.describe())
	}
	return n, err
}

func (p *parser) aliases(v jsontree.Value, namespace string) ([]string, error) {
	list := v.Get("aliases")
	if list == nil {
		return nil, nil
	}
	const invalid = `"aliases" must be an array of strings`
	if list.Kind() != jsontree.Array {
		return nil, errors.New(invalid)
	}
	var aliases []string
	seen := map[string]bool{}
	for _, item := range list.Items() {
		if item.Kind() != jsontree.String {
			return nil, errors.New(invalid)
		}
		if err := p.count(); err != nil {
			return nil, err
		}
		if alias := fullName(item.Text(), namespace); !seen[alias] {
			seen[alias] = true
			aliases = append(aliases, alias)
		}
	}
	return aliases, nil
}

func (p *parser) record(n *Node, namespace string) error {
	fields := n.Source.Get("fields")
	if fields.Kind() != jsontree.Array {
		return fmt.Errorf(`%s needs an array "fields"`, n.describe())
	}
	p.records = append(p.records, n)
	for i, v := range fields.Items() {
		f := &Field{Name: jsontree.StringOf(v.Get("name")), Source: v}
		if err := p.checkName("field name", f.Name); err != nil {
			return fmt.Errorf("%s: %w", n.describe(), err)
		}
		if _, ok := n.index[f.Name]; ok {
			return fmt.Errorf("%s has two fields named %s", n.describe(), limits.Quote(f.Name))
		}
		if err := p.field(f, namespace); err != nil {
			return limits.At(f.Name, err)
		}
		n.index[f.Name] = i
		n.Fields = append(n.Fields, f)
	}
	return nil
}

func (p *parser) field(f *Field, namespace string) (err error) {
	f.Type, err = p.parse(f.Source.Get("type"), namespace)
	if err != nil {
		return err
	}
	f.order = "ascending"
	if order := f.Source.Get("order"); order != nil {
		f.order = strings.ToLower(order.Text())
		if f.order != "ascending" && f.order != "descending" && f.order != "ignore" {
			return errors.New(`"order" must be ascending, descending or ignore`)
		}
	}
	f.Default = f.Source.Get("default")
	// Java accepts a floating-point default in quotes, and prints it as a number.
	if f.Type.Kind == Float || f.Type.Kind == Double {
		if x, err := strconv.ParseFloat(jsontree.StringOf(f.Default), 64); err == nil && !math.IsNaN(x) && !math.IsInf(x, 0) {
			f.Default = jsontree.Literal(jsontree.Number, string(jsontree.AppendFloat(nil, x, 64)))
		}
	}
	f.Aliases, err = p.aliases(f.Source, "")
	return err
}

func (p *parser) enum(n *Node) error {
	symbols := n.Source.Get("symbols")
	if symbols.Kind() != jsontree.Array {
		return fmt.Errorf(`%s needs an array "symbols"`, n.describe())
	}
	for i, v := range symbols.Items() {
		symbol := jsontree.StringOf(v)
		if err := p.checkName("symbol", symbol); err != nil {
			return fmt.Errorf("%s: %w", n.describe(), err)
		}
		if _, ok := n.index[symbol]; ok {
			return fmt.Errorf("%s has the symbol %s twice", n.describe(), limits.Quote(symbol))
		}
		n.index[symbol] = i
		n.Symbols = append(n.Symbols, symbol)
	}
	if fallback := n.Source.Get("default"); n.hasEnumDefault() {
		if _, ok := n.index[fallback.Text()]; !ok {
			return fmt.Errorf("the default %s of %s is not one of its symbols", limits.Quote(fallback.Text()), n.describe())
		}
	}
	return nil
}

package avro

import (
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/formats/schemas/jsontree"
)

// printer writes a schema as JSON. The order of members is part of the
// registry's interface: stored schemas are looked up by their text.
type printer struct {
	normalize bool // full names, sorted properties and aliases
	inline    bool // declare the types of references too
	outline   bool // declare only the first named type

	out     []byte
	printed map[string]bool
}

func (p *printer) print(n *Node) string {
	p.printed = map[string]bool{}
	p.node(n, "")
	return string(p.out)
}

// outline prints a named type with the named types inside it by name.
func outline(n *Node) string {
	return (&printer{normalize: true, inline: true, outline: true}).print(n)
}

func (p *printer) raw(s string)    { p.out = append(p.out, s...) }
func (p *printer) key(name string) { p.out = jsontree.AppendKey(p.out, name) }
func (p *printer) string(s string) { p.out = jsontree.AppendString(p.out, s) }

func (p *printer) member(name, value string) {
	p.key(name)
	p.string(value)
}

func (p *printer) value(name string, v jsontree.Value) {
	style := jsontree.Doubles
	if p.normalize {
		style |= jsontree.Sorted
	}
	p.key(name)
	p.out = jsontree.Append(p.out, v, style)
}

func (p *printer) list(n int, item func(i int)) {
	p.raw("[")
	for i := range n {
		if i > 0 {
			p.raw(",")
		}
		item(i)
	}
	p.raw("]")
}

func (p *printer) node(n *Node, namespace string) {
	switch {
	case n.Kind == Union:
		p.list(len(n.Branches), func(i int) { p.node(n.Branches[i], namespace) })
	case n.Named():
		p.named(n, namespace)
	case n.Element == nil && len(properties(n.Source, n.reserved)) == 0:
		p.string(n.Name)
	default:
		p.raw("{")
		p.member("type", n.Name)
		if n.Element != nil {
			p.key(elementKey(n.Kind))
			p.node(n.Element, namespace)
		}
		p.properties(n.Source, n.reserved)
		p.raw("}")
	}
}

// relative returns the shortest name that means full inside namespace.
func (p *printer) relative(full, namespace string) string {
	space, name := splitName(full)
	if _, primitive := PrimitiveKind(name); space == namespace && !primitive && !p.normalize {
		return name
	}
	return full
}

func (p *printer) named(n *Node, enclosing string) {
	if p.printed[n.Name] || (n.imported && !p.inline) || (p.outline && len(p.printed) > 0) {
		name := p.relative(n.Name, enclosing)
		if name == n.Name && p.printed[enclosing+"."+name] {
			name = "." + name // the bare name would mean the type of the enclosing namespace
		}
		p.string(name)
		return
	}
	p.printed[n.Name] = true
	namespace, name := splitName(n.Name)
	p.raw("{")
	if p.normalize {
		p.member("name", n.Name)
		p.member("type", n.Kind.String())
	} else {
		p.member("type", n.Source.Get("type").Text())
		p.member("name", name)
	}
	if namespace != enclosing && (!p.normalize || namespace == "") {
		p.member("namespace", namespace)
	}
	if p.normalize {
		p.body(n, namespace)
		if jsontree.StringOf(n.Source.Get("doc")) != "" {
			p.doc(n.Source)
		}
		p.typeAliases(n, namespace)
		p.enumDefault(n)
		p.properties(n.Source, n.reserved)
	} else {
		p.doc(n.Source)
		p.body(n, namespace)
		p.enumDefault(n)
		p.properties(n.Source, n.reserved)
		p.typeAliases(n, namespace)
	}
	p.raw("}")
}

func (p *printer) body(n *Node, namespace string) {
	switch n.Kind {
	case Record:
		p.key("fields")
		p.list(len(n.Fields), func(i int) { p.field(n.Fields[i], namespace) })
	case Enum:
		p.key("symbols")
		p.list(len(n.Symbols), func(i int) { p.string(n.Symbols[i]) })
	default:
		p.key("size")
		p.raw(strconv.Itoa(n.Size))
	}
}

func (p *printer) field(f *Field, namespace string) {
	p.raw("{")
	p.member("name", f.Name)
	p.key("type")
	p.node(f.Type, namespace)
	if p.normalize {
		p.member("order", strings.ToUpper(f.order))
	}
	p.doc(f.Source)
	if p.normalize {
		p.aliases(f.Aliases)
	}
	if f.Default != nil {
		p.value("default", f.Default)
	}
	if !p.normalize {
		if f.order != "ascending" {
			p.member("order", f.order)
		}
		p.aliases(f.Aliases)
	}
	p.properties(f.Source, reservedInField)
	p.raw("}")
}

func (p *printer) doc(source jsontree.Value) {
	if doc := source.Get("doc"); doc.Kind() == jsontree.String {
		p.value("doc", doc)
	}
}

func (p *printer) enumDefault(n *Node) {
	if n.Kind == Enum && n.hasEnumDefault() {
		p.value("default", n.Source.Get("default"))
	}
}

func (p *printer) typeAliases(n *Node, namespace string) {
	names := make([]string, len(n.Aliases))
	for i, alias := range n.Aliases {
		names[i] = p.relative(alias, namespace)
		if namespace != "" && !strings.Contains(alias, ".") {
			names[i] = "." + alias
		}
	}
	p.aliases(names)
}

func (p *printer) aliases(names []string) {
	if len(names) == 0 {
		return
	}
	if p.normalize {
		names = slices.Sorted(slices.Values(names))
	}
	p.key("aliases")
	p.list(len(names), func(i int) { p.string(names[i]) })
}

func (p *printer) properties(source jsontree.Value, reserved func(string) bool) {
	members := properties(source, reserved)
	if p.normalize {
		slices.SortFunc(members, func(a, b jsontree.Member) int { return strings.Compare(a.Name, b.Name) })
	}
	for _, m := range members {
		p.value(m.Name, m.Value)
	}
}

// properties returns the members of a declaration to which Avro gives no structural meaning.
func properties(source jsontree.Value, reserved func(string) bool) []jsontree.Member {
	var members []jsontree.Member
	for name, v := range source.Members() {
		if !reserved(name) {
			members = append(members, jsontree.Member{Name: name, Value: v})
		}
	}
	return members
}

func (n *Node) reserved(name string) bool {
	switch name {
	case "type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values":
		return true
	}
	return name == "default" && n.Kind == Enum
}

func reservedInField(name string) bool {
	switch name {
	case "name", "type", "doc", "default", "order", "aliases":
		return true
	}
	return false
}

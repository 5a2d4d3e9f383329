package avro

// Release 0.2 stored a normal form of its own, in which every field has an "order" in upper case.
// Other libraries refuse that. The stored text cannot change, because the GUID is its hash, so the
// registry recognizes it by FormerNormalized and serves it through RepairOrder.

import (
	"strconv"
	"strings"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
)

// FormerNormalized returns the text that release 0.2 stored for the schema with normalize=true.
func (s *Schema) FormerNormalized() string {
	p := formerPrinter{printer{sorted: true, printed: map[string]string{}}}
	p.node(s.root, "")
	return string(p.out)
}

type formerPrinter struct{ printer }

func (p *formerPrinter) node(n *Node, enclosing string) {
	_, printed := p.printed[n.Name]
	switch {
	case n.Kind == Union:
		p.list(len(n.Branches), func(i int) { p.node(n.Branches[i], enclosing) })
	case n.Element != nil:
		p.raw("{")
		p.member("type", n.Name)
		p.key(elementKey(n.Kind))
		p.node(n.Element, enclosing)
		p.typeProperties(n)
		p.raw("}")
	case !n.Named():
		p.printer.node(n, enclosing)
	case !printed && !n.imported:
		p.declaration(n, enclosing)
	case p.printed[enclosing+"."+n.Name] != "":
		p.string("." + n.Name)
	default:
		p.string(n.Name)
	}
}

func (p *formerPrinter) declaration(n *Node, enclosing string) {
	p.printed[n.Name] = n.Name
	namespace, _ := splitName(n.Name)
	p.raw("{")
	p.member("name", n.Name)
	p.member("type", n.Kind.String())
	if namespace == "" && enclosing != "" {
		p.member("namespace", "")
	}
	if n.Kind == Record {
		p.key("fields")
		p.list(len(n.Fields), func(i int) { p.field(n.Fields[i], namespace) })
	} else {
		p.body(n, namespace)
	}
	if jsontree.StringOf(n.Source.Get("doc")) != "" {
		p.doc(n.Source)
	}
	p.aliases(p.ordered(fullAliases(n, namespace)))
	p.enumDefault(n)
	p.typeProperties(n)
	p.raw("}")
}

func (p *formerPrinter) field(f *Field, namespace string) {
	p.raw("{")
	p.member("name", f.Name)
	p.key("type")
	p.node(f.Type, namespace)
	p.member("order", strings.ToUpper(f.order))
	p.doc(f.Source)
	p.aliases(p.ordered(f.Aliases))
	if f.Default != nil {
		p.value("default", f.Default)
	}
	p.members(p.properties(f.Source, reservedInField))
	p.raw("}")
}

// RepairOrder returns a text of FormerNormalized with each field's "order" as the specification spells
// it, and without it where it is the default. It returns any other text as it is.
func RepairOrder(text string) string {
	affected := false
	for _, order := range []string{"ASCENDING", "DESCENDING", "IGNORE"} {
		affected = affected || strings.Contains(text, `,"order":`+strconv.Quote(order))
	}
	if !affected {
		return text
	}
	v, err := jsontree.ParseSchema(text)
	if err != nil {
		return text
	}
	return string(appendRepaired(make([]byte, 0, len(text)), v, "type"))
}

// appendRepaired copies v, the value of the member role. It does not enter defaults and properties.
func appendRepaired(dst []byte, v jsontree.Value, role string) []byte {
	switch v.Kind() {
	case jsontree.Array:
		dst = append(dst, '[')
		for i, item := range v.Items() {
			if i > 0 {
				dst = append(dst, ',')
			}
			dst = appendRepaired(dst, item, role)
		}
		return append(dst, ']')
	case jsontree.Object:
		dst = append(dst, '{')
		for name, member := range v.Members() {
			switch {
			case role == "fields" && name == "order":
				if order := strings.ToLower(member.Text()); order != "ascending" {
					dst = jsonstring.Append(jsontree.AppendKey(dst, name), order)
				}
			case name == "type", role != "fields" && (name == "fields" || name == "items" || name == "values"):
				dst = appendRepaired(jsontree.AppendKey(dst, name), member, name)
			default:
				dst = jsontree.Append(jsontree.AppendKey(dst, name), member, 0)
			}
		}
		return append(dst, '}')
	}
	return jsontree.Append(dst, v, 0)
}

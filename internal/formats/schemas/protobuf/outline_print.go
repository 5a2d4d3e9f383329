package protobuf

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"
)

// outlinePrinter writes an outline in the layout of printer, with literals that
// both protoc and the Java client read.
type outlinePrinter struct {
	printer
	outline *outline
}

func (o *outline) print() (string, error) {
	p := outlinePrinter{outline: o}
	switch {
	case o.edition != "":
		p.line("edition = %s;", quote(o.edition))
	case o.syntax != "":
		p.line("syntax = %q;", o.syntax)
	}
	if o.name != "" {
		p.line("package %s;", o.name)
	}
	p.section()
	for _, e := range o.all(importElement) {
		p.line("import %s%s;", prefix(e.label), quote(e.name))
	}
	p.contents(&o.element)
	return string(p.out), p.err
}

// section asks for an empty line before the next one.
func (p *outlinePrinter) section() { p.gap = len(p.out) > 0 }

func prefix(word string) string {
	if word == "" {
		return ""
	}
	return word + " "
}

// contents prints the reserved numbers, options and other children of a block.
func (p *outlinePrinter) contents(e *element) {
	section := func() {
		if e.isScope() {
			p.section()
		}
	}
	for _, child := range e.all(reservedElement) {
		p.element(child)
	}
	section()
	for _, o := range e.options {
		if !o.is(groupFieldOption) {
			p.line("option %s;", o.String())
		}
	}
	section()
	lastField := -1
	for i, child := range e.children {
		if child.kind >= fieldElement && child.kind <= groupElement {
			lastField = i
		}
	}
	previous := fieldElement
	for i, child := range e.children {
		kind := child.kind
		switch {
		case kind == importElement || kind == reservedElement:
			continue
		case i <= lastField:
			kind = fieldElement
		case kind == enumElement:
			kind = messageElement
		}
		if kind != previous || child.kind == oneofElement {
			section()
		}
		previous = kind
		p.element(child)
	}
}

func (p *outlinePrinter) element(e *element) {
	block := func(head string) { p.braces(head, func() { p.contents(e) }) }
	var options []string
	for _, o := range e.options {
		if o.is(groupFieldOption) {
			options = append(options, option{path: o.path[1:], value: o.value}.String())
		} else if e.kind != groupElement {
			options = append(options, o.String())
		}
	}
	switch e.kind {
	case reservedElement:
		p.line("reserved %s;", p.reserved(e))
	case extensionsElement:
		p.line("extensions %s%s;", rangeText(e), bracketed(options))
	case fieldElement:
		typ := e.types[0].name
		if e.key != "" {
			typ = "map<" + e.key + ", " + typ + ">"
		}
		p.line("%s%s %s = %d%s;", prefix(e.label), typ, e.name, e.number, bracketed(options))
	case groupElement:
		block(fmt.Sprintf("%sgroup %s = %d%s", prefix(e.label), e.name, e.number, bracketed(options)))
	case valueElement:
		p.line("%s = %d%s;", e.name, e.number, bracketed(options))
	case oneofElement:
		block("oneof " + e.name)
	case messageElement:
		block("message " + e.name)
	case enumElement:
		block("enum " + e.name)
	case extendElement:
		block("extend " + e.types[0].name)
	case serviceElement:
		block("service " + e.name)
	case rpcElement:
		head := fmt.Sprintf("rpc %s (%s) returns (%s)", e.name, e.types[0], e.types[1])
		if len(e.options) == 0 {
			p.line("%s;", head)
		} else {
			block(head)
		}
	}
}

func (t typeRef) String() string {
	if t.stream {
		return "stream " + t.name
	}
	return t.name
}

func (p *outlinePrinter) reserved(e *element) string {
	switch {
	case e.name == "":
		return rangeText(e)
	case p.outline.edition != "" && isIdentifier(e.name):
		return e.name
	}
	return quote(e.name)
}

func rangeText(e *element) string {
	switch e.last {
	case e.number:
		return strconv.FormatInt(e.number, 10)
	case maxRangeEnd:
		return fmt.Sprintf("%d to max", e.number)
	}
	return fmt.Sprintf("%d to %d", e.number, e.last)
}

func (o option) String() string {
	return string(o.value.append([]byte(strings.Join(o.path, ".") + " = ")))
}

func (c constant) append(dst []byte) []byte {
	switch c.kind {
	case wordConstant:
		// The Java client cannot read the plus sign of an exponent.
		return append(dst, strings.ReplaceAll(strings.ReplaceAll(c.text, "e+", "e"), "E+", "E")...)
	case stringConstant, bytesConstant:
		return c.appendLiteral(dst)
	}
	brackets := [2]string{"{ ", " }"}
	if c.kind == listConstant {
		brackets = [2]string{"[", "]"}
	} else if len(c.members) == 0 {
		return append(dst, "{}"...)
	}
	dst = append(dst, brackets[0]...)
	for i, member := range c.members {
		if i > 0 {
			dst = append(dst, ", "...)
		}
		if member.path != nil {
			dst = append(dst, strings.Join(member.path, ".")+": "...)
		}
		dst = member.value.append(dst)
	}
	return append(dst, brackets[1]...)
}

// appendLiteral quotes a value. The Java client takes each octal escape for one
// character, so text outside ASCII has no escapes, and bytes have only escapes.
func (c constant) appendLiteral(dst []byte) []byte {
	dst = append(dst, '"')
	for text := c.text; text != ""; {
		r, size := utf8.DecodeRuneInString(text)
		switch i := strings.IndexRune("\"\\\n\r\t", r); {
		case i >= 0:
			dst = append(dst, '\\', `"\nrt`[i])
		case (r >= ' ' && r < 0x7f) || (size > 1 && c.kind == stringConstant):
			dst = append(dst, text[:size]...)
		default:
			size = 1
			dst = fmt.Appendf(dst, `\%03o`, text[0])
		}
		text = text[size:]
	}
	return append(dst, '"')
}

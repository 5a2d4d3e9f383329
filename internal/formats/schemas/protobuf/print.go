package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/formats/schemas/limits"
)

type form uint8

const (
	asDeclared form = iota // the declared order, and the shortest type names
	normalized             // sorted, and full type names
)

// printer writes a linked file as text. The text depends on the descriptor
// alone, and compiles to the same messages at the same indexes.
type printer struct {
	form       form
	file       protoreflect.FileDescriptor
	extensions extensionTypes
	taken      map[protoreflect.FullName]bool // packages and declarations that can hide a name

	out    []byte
	indent int
	gap    bool // an empty line is due before the next line of this block
	err    error
}

func (c *compiler) print(file protoreflect.FileDescriptor, f form) (string, error) {
	p := printer{form: f, file: file, extensions: extensionTypes{}, taken: map[protoreflect.FullName]bool{}}
	for _, other := range append(slices.Clip(c.imported), file) {
		p.take(other)
	}
	p.header()
	p.gap = true
	p.declarations(p.newBlock(file))
	p.gap = true
	for _, s := range items(file.Services()) {
		p.service(s)
	}
	return string(p.out), p.err
}

func (p *printer) take(file protoreflect.FileDescriptor) {
	for name := file.Package(); name != ""; name = name.Parent() {
		p.taken[name] = true
	}
	for _, s := range items(file.Services()) {
		p.taken[s.FullName()] = true
		for _, m := range items(s.Methods()) {
			p.taken[m.FullName()] = true
		}
	}
	eachScope(file, func(s scope) {
		p.taken[s.FullName()] = true
		for _, x := range items(s.Extensions()) {
			p.taken[x.FullName()] = true
			p.extensions[extensionKey{message: x.ContainingMessage().FullName(), number: x.Number()}] = x
		}
		for _, e := range items(s.Enums()) {
			p.taken[e.FullName()] = true
			for _, v := range items(e.Values()) {
				p.taken[v.FullName()] = true
			}
		}
		if m, ok := s.(protoreflect.MessageDescriptor); ok {
			for _, f := range items(m.Fields()) {
				p.taken[f.FullName()] = true
			}
			for _, o := range items(m.Oneofs()) {
				p.taken[o.FullName()] = true
			}
		}
	})
}

// typeName returns a name that means target inside the scope from: relative to
// their innermost common scope, unless a declaration on the way hides it.
func (p *printer) typeName(target protoreflect.Descriptor, from protoreflect.FullName) string {
	full := string(target.FullName())
	if p.form == normalized {
		return "." + full
	}
	common := from
	if target.ParentFile().Package() != p.file.Package() {
		common = ""
	}
	for common != "" && !strings.HasPrefix(full, string(common)+".") {
		common = common.Parent()
	}
	name := strings.TrimPrefix(full[len(common):], ".")
	first, _, _ := strings.Cut(name, ".")
	for inner := from; inner != common; inner = inner.Parent() {
		if p.taken[inner.Append(protoreflect.Name(first))] {
			return "." + full
		}
	}
	const keywords = " double float int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string bytes" +
		" map group message enum oneof option optional required repeated reserved extend extensions stream "
	if strings.Contains(keywords, " "+first+" ") {
		return "." + full
	}
	return name
}

func (p *printer) line(format string, args ...any) {
	if len(p.out) > 2*limits.SchemaBytes {
		p.err = fmt.Errorf("the schema's text is longer than %d bytes", limits.SchemaBytes)
		return
	}
	if p.gap && p.out[len(p.out)-2] != '{' {
		p.out = append(p.out, '\n')
	}
	p.gap = false
	p.out = append(p.out, strings.Repeat("  ", p.indent)...)
	p.out = append(fmt.Appendf(p.out, format, args...), '\n')
}

// braces writes "head {", the lines of body, and "}".
func (p *printer) braces(head string, body func()) {
	p.line("%s {", head)
	start := len(p.out)
	p.indent++
	body()
	p.indent--
	p.gap = false
	if len(p.out) == start {
		p.out = append(p.out[:start-1], "}\n"...)
		return
	}
	p.line("}")
}

// ordered returns the items of l, sorted in the normalized form.
func ordered[T any, K cmp.Ordered](p *printer, l list[T], key func(T) K) []T {
	all := items(l)
	if p.form == normalized {
		slices.SortStableFunc(all, func(a, b T) int { return cmp.Compare(key(a), key(b)) })
	}
	return all
}

func (p *printer) header() {
	if p.file.Syntax() == protoreflect.Editions {
		p.line(`edition = "2023";`) // the only one that compiles
	} else {
		p.line("syntax = %q;", p.file.Syntax())
	}
	if p.file.Package() != "" {
		p.line("package %s;", p.file.Package())
	}
	p.gap = true
	for _, i := range ordered(p, p.file.Imports(), protoreflect.FileImport.Path) {
		if i.IsPublic {
			p.line("import public %s;", quote(i.Path()))
		} else {
			p.line("import %s;", quote(i.Path()))
		}
	}
	p.gap = true
	p.optionLines(p.file)
}

// block is a file or message being printed. A map or group field declares a
// message at its own place, so the other messages are printed around such
// fields to keep their indexes.
type block struct {
	scope    scope
	implicit map[protoreflect.FullName]bool
	next     int // the index of the next message
}

func (p *printer) newBlock(s scope) *block {
	b := &block{scope: s, implicit: map[protoreflect.FullName]bool{}}
	fields := items(s.Extensions())
	if m, ok := s.(protoreflect.MessageDescriptor); ok {
		fields = append(fields, items(m.Fields())...)
	}
	for _, f := range fields {
		if !p.declaresMessage(f) {
			continue
		}
		// Printing follows these fields into their messages, which must form a tree.
		if name := f.Message().FullName(); name.Parent() != s.FullName() || b.implicit[name] {
			p.err = fmt.Errorf("the map or group %s must have a message of its own beside it", limits.Quote(string(f.FullName())))
		}
		b.implicit[f.Message().FullName()] = true
	}
	return b
}

func (p *printer) isGroup(f protoreflect.FieldDescriptor) bool {
	return f.Kind() == protoreflect.GroupKind && p.file.Syntax() == protoreflect.Proto2
}

func (p *printer) declaresMessage(f protoreflect.FieldDescriptor) bool {
	return f.IsMap() || p.isGroup(f)
}

// messagesBefore prints the messages that precede those that fields declare.
func (p *printer) messagesBefore(b *block, fields ...protoreflect.FieldDescriptor) {
	for _, f := range fields {
		if !p.declaresMessage(f) {
			continue
		}
		for messages := b.scope.Messages(); b.next < messages.Len(); {
			m := messages.Get(b.next)
			b.next++
			if b.implicit[m.FullName()] {
				break
			}
			p.message(m)
		}
	}
}

// declarations prints the extensions, remaining messages and enums of a block.
func (p *printer) declarations(b *block) {
	extensions := ordered(p, b.scope.Extensions(), func(x protoreflect.FieldDescriptor) string {
		return fmt.Sprintf("%s %10d", x.ContainingMessage().FullName(), x.Number())
	})
	extend := func() {
		for len(extensions) > 0 {
			target := extensions[0].ContainingMessage()
			n := 1
			for n < len(extensions) && extensions[n].ContainingMessage().FullName() == target.FullName() && !p.isGroup(extensions[n]) {
				n++
			}
			p.messagesBefore(b, extensions[0])
			p.braces("extend "+p.typeName(target, b.scope.FullName()), func() { p.fields(extensions[:n]) })
			extensions = extensions[n:]
		}
	}
	if slices.ContainsFunc(extensions, p.isGroup) {
		extend()
	}
	for _, m := range items(b.scope.Messages())[b.next:] {
		if !b.implicit[m.FullName()] {
			p.message(m)
		}
	}
	for _, e := range items(b.scope.Enums()) {
		p.enum(e)
	}
	p.gap = true
	extend()
}

func (p *printer) message(m protoreflect.MessageDescriptor) {
	p.braces("message "+string(m.Name()), func() { p.messageBody(m) })
}

// RealOneof returns the oneof that a schema declares around f, or nil. It ignores the one that stands for "optional".
func RealOneof(f protoreflect.FieldDescriptor) protoreflect.OneofDescriptor {
	if o := f.ContainingOneof(); o != nil && !o.IsSynthetic() {
		return o
	}
	return nil
}

func (p *printer) messageBody(m protoreflect.MessageDescriptor) {
	b := p.newBlock(m)
	if p.err != nil {
		return
	}
	start := func(r [2]protoreflect.FieldNumber) protoreflect.FieldNumber { return r[0] }
	for _, r := range ordered(p, m.ReservedRanges(), start) {
		p.line("reserved %s;", numberRange(int32(r[0]), int32(r[1]-1), int32(protowire.MaxValidNumber)))
	}
	p.reservedNames(m.ReservedNames())
	p.gap = true
	p.optionLines(m)
	p.gap = true
	printed := map[protoreflect.Name]bool{}
	for _, f := range ordered(p, m.Fields(), protoreflect.FieldDescriptor.Number) {
		if o := RealOneof(f); o == nil {
			p.messagesBefore(b, f)
			p.field(f)
		} else if !printed[o.Name()] {
			printed[o.Name()] = true
			p.gap = true
			members := ordered(p, o.Fields(), protoreflect.FieldDescriptor.Number)
			p.messagesBefore(b, members...)
			p.braces("oneof "+string(o.Name()), func() {
				p.optionLines(o)
				p.fields(members)
			})
		}
	}
	p.gap = true
	for i, r := range items(m.ExtensionRanges()) {
		p.line("extensions %s%s;", numberRange(int32(r[0]), int32(r[1]-1), int32(protowire.MaxValidNumber)),
			bracketed(p.options(m.ExtensionRangeOptions(i), m)))
	}
	p.gap = true
	p.declarations(b)
}

func numberRange(first, last, maximum int32) string {
	switch last {
	case first:
		return strconv.Itoa(int(first))
	case maximum:
		return fmt.Sprintf("%d to max", first)
	}
	return fmt.Sprintf("%d to %d", first, last)
}

func (p *printer) reservedNames(names protoreflect.Names) {
	for _, name := range ordered(p, names, func(n protoreflect.Name) protoreflect.Name { return n }) {
		if p.file.Syntax() == protoreflect.Editions && name.IsValid() {
			p.line("reserved %s;", name)
		} else {
			p.line("reserved %s;", quote(string(name)))
		}
	}
}

func (p *printer) fields(fields []protoreflect.FieldDescriptor) {
	for _, f := range fields {
		p.field(f)
	}
}

func (p *printer) fieldType(f protoreflect.FieldDescriptor, from protoreflect.FullName) string {
	switch {
	case f.IsMap():
		entry := f.Message()
		if f.MapKey() == nil || f.MapValue() == nil || f.MapKey().IsMap() || f.MapValue().IsMap() {
			p.err = fmt.Errorf("the map entry %s needs a key with number 1 and a value with number 2", limits.Quote(string(entry.FullName())))
			return ""
		}
		return "map<" + f.MapKey().Kind().String() + ", " + p.fieldType(f.MapValue(), entry.FullName()) + ">"
	case f.Message() != nil:
		return p.typeName(f.Message(), from)
	case f.Enum() != nil:
		return p.typeName(f.Enum(), from)
	}
	return f.Kind().String()
}

func (p *printer) field(f protoreflect.FieldDescriptor) {
	label := ""
	switch syntax := p.file.Syntax(); {
	case f.IsMap() || RealOneof(f) != nil:
	case f.IsList() || syntax == protoreflect.Proto2:
		label = f.Cardinality().String() + " "
	case syntax == protoreflect.Proto3 && f.HasOptionalKeyword():
		label = "optional "
	}
	var options []string
	if f.HasDefault() {
		options = append(options, "default = "+scalarText(f, f.Default()))
	}
	if !f.IsExtension() && f.JSONName() != camelCase(string(f.Name())) {
		options = append(options, "json_name = "+quote(f.JSONName()))
	}
	suffix := bracketed(append(options, p.options(f.Options(), f)...))
	if p.isGroup(f) {
		p.braces(fmt.Sprintf("%sgroup %s = %d%s", label, f.Message().Name(), f.Number(), suffix), func() { p.messageBody(f.Message()) })
		return
	}
	p.line("%s%s %s = %d%s;", label, p.fieldType(f, f.FullName().Parent()), f.Name(), f.Number(), suffix)
}

// camelCase returns the JSON name that a field has by default.
func camelCase(name string) string {
	out := make([]byte, 0, len(name))
	for i, c := range []byte(name) {
		if i > 0 && name[i-1] == '_' && c >= 'a' && c <= 'z' {
			c -= 'a' - 'A'
		}
		if c != '_' {
			out = append(out, c)
		}
	}
	return string(out)
}

func (p *printer) enum(e protoreflect.EnumDescriptor) {
	p.braces("enum "+string(e.Name()), func() {
		for _, r := range ordered(p, e.ReservedRanges(), func(r [2]protoreflect.EnumNumber) protoreflect.EnumNumber { return r[0] }) {
			p.line("reserved %s;", numberRange(int32(r[0]), int32(r[1]), math.MaxInt32))
		}
		p.reservedNames(e.ReservedNames())
		p.optionLines(e)
		// The first value is the default, and stays first.
		for _, v := range ordered(p, e.Values(), func(v protoreflect.EnumValueDescriptor) int64 {
			if v.Index() == 0 {
				return math.MinInt64
			}
			return int64(v.Number())
		}) {
			p.line("%s = %d%s;", v.Name(), v.Number(), bracketed(p.options(v.Options(), v)))
		}
	})
}

func (p *printer) service(s protoreflect.ServiceDescriptor) {
	p.braces("service "+string(s.Name()), func() {
		p.optionLines(s)
		for _, m := range items(s.Methods()) {
			input := p.typeName(m.Input(), s.FullName())
			output := p.typeName(m.Output(), s.FullName())
			if m.IsStreamingClient() {
				input = "stream " + input
			}
			if m.IsStreamingServer() {
				output = "stream " + output
			}
			head := fmt.Sprintf("rpc %s (%s) returns (%s)", m.Name(), input, output)
			if len(p.options(m.Options(), m)) == 0 {
				p.line("%s;", head)
			} else {
				p.braces(head, func() { p.optionLines(m) })
			}
		}
	})
}

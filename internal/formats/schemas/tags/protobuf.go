package tags

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/limits"
)

// protoFile is the text of a .proto file with the places in it.
type protoFile struct {
	*outline
	text   string
	tree   *ast.FileNode
	owners []*optionOwner
}

// optionOwner is a message or a field.
type optionOwner struct {
	place
	kind Kind
	// meta has the members of its meta option apart from the tags, as "name: value".
	meta []string
	// others has the text of the other options of a field.
	others []string
	// old has the text that is replaced, and at is where the new text goes.
	old []span
	at  int
}

// span is a range of bytes and the text that replaces it.
type span struct {
	from, to int
	text     string
}

func readProtobuf(o *outline, text string) error {
	tree, err := parser.Parse("", strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return errors.New("the text is not Protobuf: " + limits.Quote(err.Error()))
	}
	f := &protoFile{outline: o, text: text, tree: tree}
	for _, declaration := range tree.Decls {
		if message, ok := declaration.(*ast.MessageNode); ok {
			f.visitMessage(message.Name.Val, &message.MessageBody)
		}
	}
	o.print = f.edited
	return nil
}

func (f *protoFile) spanOf(n ast.Node) span {
	info := f.tree.NodeInfo(n)
	from := info.Start().Offset
	return span{from: from, to: from + len(info.RawText())}
}

func (f *protoFile) textOf(n ast.Node) string { return f.tree.NodeInfo(n).RawText() }

func (f *protoFile) visitMessage(path string, body *ast.MessageBody) {
	owner := &optionOwner{kind: Record}
	f.owners = append(f.owners, owner)
	f.add(Entity{Path: path, Kind: Record}, &owner.place)
	owner.at = f.offsetOf(body.OpenBrace) + 1
	var names []string
	for _, declaration := range body.Decls {
		if f.full() {
			return
		}
		switch d := declaration.(type) {
		case *ast.OptionNode:
			if f.readMeta(owner, d) {
				owner.old = append(owner.old, f.spanOf(d))
			}
		case *ast.FieldNode:
			f.visitField(path, d.Name.Val, d.Options, d.Tag)
			names = append(names, d.Name.Val)
		case *ast.MapFieldNode:
			f.visitField(path, d.Name.Val, d.Options, d.Tag)
			names = append(names, d.Name.Val)
		case *ast.OneofNode:
			for _, member := range d.Decls {
				if field, ok := member.(*ast.FieldNode); ok {
					f.alias(Entity{Path: path + "." + d.Name.Val + "." + field.Name.Val, Kind: Field}, f.visitField(path, field.Name.Val, field.Options, field.Tag))
				}
			}
		case *ast.MessageNode:
			f.visitMessage(path+"."+d.Name.Val, &d.MessageBody)
		}
	}
	if !strings.Contains(path, ".") {
		f.topLevel = append(f.topLevel, names...)
	}
}

func (f *protoFile) offsetOf(n ast.Node) int { return f.tree.NodeInfo(n).Start().Offset }

func (f *protoFile) visitField(message, name string, options *ast.CompactOptionsNode, number *ast.UintLiteralNode) *place {
	owner := &optionOwner{kind: Field}
	if number == nil || f.full() {
		return &owner.place
	}
	owner.at = f.spanOf(number).to
	if options != nil {
		owner.old = []span{f.spanOf(options)}
		for _, option := range options.Options {
			if !f.readMeta(owner, option) {
				owner.others = append(owner.others, f.textOf(option))
			}
		}
	}
	f.owners = append(f.owners, owner)
	f.add(Entity{Path: message + "." + name, Kind: Field}, &owner.place)
	return &owner.place
}

func (o *optionOwner) metaName() string {
	if o.kind == Record {
		return "confluent.message_meta"
	}
	return "confluent.field_meta"
}

// readMeta reads an option, and reports whether it is the meta option or one of its members.
func (f *protoFile) readMeta(owner *optionOwner, option *ast.OptionNode) bool {
	parts := option.Name.Parts
	if option.Val == nil || !parts[0].IsExtension() || strings.TrimPrefix(string(parts[0].Name.AsIdentifier()), ".") != owner.metaName() {
		return false
	}
	member := func(name string, value ast.ValueNode) {
		if name != "tags" {
			owner.meta = append(owner.meta, name+": "+f.textOf(value))
			return
		}
		items, isList := value.Value().([]ast.ValueNode)
		if !isList {
			items = []ast.ValueNode{value}
		}
		for _, item := range items {
			if tag, ok := item.Value().(string); ok {
				owner.tags = append(owner.tags, tag)
			}
		}
	}
	literal, isLiteral := option.Val.(*ast.MessageLiteralNode)
	switch {
	case len(parts) == 2:
		member(parts[1].Value(), option.Val)
	case len(parts) == 1 && isLiteral:
		for _, field := range literal.Elements {
			member(field.Name.Value(), field.Val)
		}
	default:
		return false
	}
	return true
}

// newText returns the options of a field, or the meta option of a message.
func (o *optionOwner) newText() string {
	members := slices.Clone(o.meta)
	if len(o.tags) > 0 {
		quoted := make([]string, len(o.tags))
		for i, tag := range o.tags {
			quoted[i] = quoteProtobuf(tag)
		}
		members = append(members, "tags: ["+strings.Join(quoted, ", ")+"]")
	}
	options := slices.Clone(o.others)
	if len(members) > 0 {
		options = append(options, "("+o.metaName()+") = { "+strings.Join(members, ", ")+" }")
	}
	switch {
	case len(options) == 0:
		return ""
	case o.kind == Record:
		return " option " + options[0] + ";"
	}
	return " [" + strings.Join(options, ", ") + "]"
}

func quoteProtobuf(text string) string {
	quoted := []byte{'"'}
	for _, c := range []byte(text) {
		if c < ' ' || c == '"' || c == '\\' {
			quoted = fmt.Appendf(quoted, `\%03o`, c)
		} else {
			quoted = append(quoted, c)
		}
	}
	return string(quoted) + `"`
}

func (f *protoFile) edited() string {
	var spans []span
	for _, owner := range f.owners {
		if owner.changed {
			spans = append(spans, span{from: owner.at, to: owner.at, text: owner.newText()})
			spans = append(spans, owner.old...)
		}
	}
	sorting.SortStableFunc(spans, func(a, b span) int { return a.from - b.from })
	var text strings.Builder
	done := 0
	for _, s := range spans {
		text.WriteString(f.text[done:s.from])
		text.WriteString(s.text)
		done = s.to
	}
	return text.String() + f.text[done:]
}

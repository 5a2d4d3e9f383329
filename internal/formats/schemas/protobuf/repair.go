package protobuf

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/limits"
)

// tolerance is how far a compiler departs from protoc. Confluent's registry
// checks little more than the syntax and the names of types, so a schema that
// protoc refuses is compiled again at each further level.
type tolerance uint8

const (
	asWritten tolerance = iota
	// repaired corrects the spelling of the main file, which protoc then accepts.
	repaired
	// reduced keeps the text, and compiles a copy without what protoc refuses.
	reduced
	// bare also leaves out that copy's extensions and services.
	bare
)

// fault is a declaration with which no client can read or write records. Only a
// stored schema may have one.
type fault struct{ error }

func faultAt(e *element, format string, args ...any) error {
	return fault{fmt.Errorf("line %d: %s", e.line, fmt.Sprintf(format, args...))}
}

// compileTolerantly compiles a text at a level above asWritten.
func (c *compiler) compileTolerantly(path, text string) (linker.File, error) {
	r, err := c.repair(text)
	if err != nil {
		return nil, err
	}
	if path == mainPath && c.tolerance == repaired {
		if err := r.qualifyTypes(); err != nil {
			return nil, err
		}
		text, err = r.outline.print()
		if err != nil {
			return nil, err
		}
		return c.compileText(path, text)
	}
	if path == mainPath {
		if err := c.keepText(r, text); err != nil {
			return nil, err
		}
	}
	if err := r.reduce(); err != nil && path == mainPath && !c.stored {
		return nil, err
	}
	text, err = r.outline.print()
	if err != nil {
		return nil, err
	}
	return c.linkLeniently(path, text)
}

// repair parses a text and makes the changes that keep its meaning.
func (c *compiler) repair(text string) (*resolver, error) {
	o, err := parseOutline(withMetaImport(text))
	if err != nil {
		return nil, err
	}
	if err := o.checkLabels(); err != nil {
		return nil, err
	}
	o.foldMaps("")
	o.restoreEdition()
	imported := map[string]bool{}
	o.children = slices.DeleteFunc(o.children, func(e *element) bool {
		if e.kind != importElement {
			return false
		}
		repeated := imported[e.name]
		imported[e.name] = true
		return repeated
	})
	o.walk("", func(e *element, _ string) {
		if value := e.option("default"); value != nil && e.kind == fieldElement {
			repairDefault(value, e.types[0].name)
		}
	})
	r, err := c.newResolver(o)
	if err != nil {
		return nil, err
	}
	return r, r.addImports()
}

// repairDescriptor corrects a descriptor that the Java client built from text. It
// has other names for map entries, and no import for the options (confluent.*_meta).
func repairDescriptor(file *descriptorpb.FileDescriptorProto, data []byte) {
	if bytes.Contains(data, protowire.AppendTag(nil, metaNumber, protowire.BytesType)) && !slices.Contains(file.Dependency, metaPath) {
		file.Dependency = append(file.Dependency, metaPath)
	}
	renameEntries(file.MessageType)
}

func renameEntries(messages []*descriptorpb.DescriptorProto) {
	for _, m := range messages {
		renameEntries(m.NestedType)
		entries := map[string]*descriptorpb.DescriptorProto{}
		for _, nested := range m.NestedType {
			if nested.GetOptions().GetMapEntry() {
				entries[nested.GetName()] = nested
			}
		}
		for _, f := range m.Field {
			start := strings.LastIndexByte(f.GetTypeName(), '.') + 1
			if entry := entries[f.GetTypeName()[start:]]; entry != nil {
				entry.Name = new(entryName(f.GetName()))
				f.TypeName = new(f.GetTypeName()[:start] + entry.GetName())
			}
		}
	}
}

// checkLabels refuses the labels that neither protoc nor Confluent's registry accepts.
func (o *outline) checkLabels() (err error) {
	o.walk("", func(e *element, _ string) {
		for _, f := range e.all(fieldElement) {
			unlabeled := e.kind == oneofElement || f.key != ""
			needed := !unlabeled && o.syntax != "proto3" && o.edition == ""
			if (unlabeled && f.label != "") || (needed && f.label == "") || (f.label == "required" && o.syntax == "proto3") {
				err = fmt.Errorf("line %d: the field has the wrong label", f.line)
			}
		}
	})
	return err
}

// repairDefault gives a default the quotes that its type needs.
func repairDefault(value *constant, typ string) {
	isWord := constant{kind: wordConstant, text: value.text}.isStandard()
	switch {
	case typ == "string" && value.kind == wordConstant:
		value.kind = stringConstant
	case typ != "string" && value.kind == stringConstant && isWord:
		value.kind = wordConstant
	}
	if (typ == "float" || typ == "double") && value.kind == wordConstant {
		value.text = strings.Replace(strings.ToLower(value.text), "infinity", "inf", 1)
	}
}

// qualifyTypes writes the full name of each type that exists. It fails for a
// type that has another name in its reduced file, which must not be printed.
func (r *resolver) qualifyTypes() (err error) {
	r.eachType(func(_ *element, t *typeRef, scope string) {
		full, s, ok := r.findType(t.name, scope)
		if !ok {
			return
		}
		t.name = "." + full
		if s.linked != full {
			err = fmt.Errorf("protoc refuses the values of the enum %s", limits.Quote(full))
		}
	})
	return err
}

// keepText prints both forms of a main file whose descriptor will be incomplete.
func (c *compiler) keepText(r *resolver, source string) (err error) {
	c.kept[asDeclared], err = r.outline.print()
	if err != nil {
		return err
	}
	sorted, err := c.repair(source)
	if err != nil {
		return err
	}
	sorted.normalize()
	c.kept[normalized], err = sorted.outline.print()
	return err
}

// normalize does to an outline what the normalized form does to a descriptor.
func (r *resolver) normalize() {
	r.eachType(func(_ *element, t *typeRef, scope string) {
		if full, _, ok := r.findType(t.name, scope); ok {
			t.name = "." + full
		}
	})
	r.outline.walk("", func(e *element, scope string) {
		for _, o := range e.options {
			if name, ok := extensionName(o.path[0]); ok {
				if full, ok := r.findExtension(name, scope); ok {
					o.path[0] = "(" + full + ")"
				}
			}
		}
		sorting.SortStableFunc(e.options, func(a, b option) int { return cmp.Compare(a.path[0], b.path[0]) })
		var first *element // the default value of an enum stays first
		if values := e.all(valueElement); len(values) > 0 {
			first = values[0]
		}
		for _, oneof := range e.all(oneofElement) {
			oneof.number = maxRangeEnd
			for _, f := range oneof.children {
				oneof.number = min(oneof.number, f.number)
			}
		}
		sorting.SortStableFunc(e.children, func(a, b *element) int {
			order := cmp.Or(cmp.Compare(a.kind, b.kind), rank(b == first)-rank(a == first))
			if a.kind <= reservedElement {
				order = cmp.Or(order, cmp.Compare(a.name, b.name))
			}
			return cmp.Or(order, cmp.Compare(a.number, b.number))
		})
	})
}

// linkLeniently links a reduced text, and drops the options that cannot be interpreted.
func (c *compiler) linkLeniently(path, text string) (linker.File, error) {
	parsed, tokens, err := parseText(path, text, unchecked)
	if err != nil {
		return nil, err
	}
	c.tokens += tokens
	if c.tokens > maxTokens {
		return nil, tooManyTokens()
	}
	unescapeNames(parsed.FileDescriptorProto().ProtoReflect())
	imports, err := c.imports(parsed.FileDescriptorProto(), tokens)
	if err != nil {
		return nil, err
	}
	file, err := linker.Link(parsed, imports, &c.symbols, reporter.NewHandler(nil))
	if err == nil {
		_, err = options.InterpretOptionsLenient(file)
	}
	if err != nil {
		return nil, plain(err)
	}
	clearUninterpreted(file.FileDescriptorProto().ProtoReflect())
	file.RemoveAST()
	return file, nil
}

func clearUninterpreted(m protoreflect.Message) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.IsExtension() || f.Message() == nil:
		case f.Name() == "uninterpreted_option":
			m.Clear(f)
		case f.IsList():
			for _, item := range items(v.List()) {
				clearUninterpreted(item.Message())
			}
		default:
			clearUninterpreted(v.Message())
		}
		return true
	})
}

// unknownType describes a type that cannot be resolved.
func (r *resolver) unknownType(e *element, name string) error {
	for _, i := range r.outline.all(importElement) {
		if !r.exists(i.name) {
			return faultAt(e, "unknown type %s; the import %s is neither built in nor among the references", phrase.Shorten(name, 200), limits.Quote(i.name))
		}
	}
	return faultAt(e, "unknown type %s", phrase.Shorten(name, 200))
}

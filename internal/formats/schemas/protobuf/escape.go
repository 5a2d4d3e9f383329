package protobuf

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// The compiler's parser refuses some names and field numbers with which its
// linker has no trouble. They pass through the parser in hexadecimal.
const escapePrefix = "X__escaped_"

func escape(text string) string { return escapePrefix + hex.EncodeToString([]byte(text)) }

func isIdentifier(name string) bool { return protoreflect.Name(name).IsValid() }

// escapeParts escapes the parts of a dotted name that are not identifiers.
func escapeParts(name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		if part != "" && !isIdentifier(part) {
			parts[i] = escape(part)
		}
	}
	return strings.Join(parts, ".")
}

func unescapeParts(name string) string {
	parts := strings.Split(name, ".")
	for i, part := range parts {
		digits, escaped := strings.CutPrefix(part, escapePrefix)
		if text, err := hex.DecodeString(digits); escaped && err == nil {
			parts[i] = string(text)
		}
	}
	return strings.Join(parts, ".")
}

// escapeNames prepares an outline for the compiler's parser.
func (o *outline) escapeNames() {
	o.walk("", func(e *element, _ string) {
		for i := range e.types {
			e.types[i].name = escapeParts(e.types[i].name)
		}
		switch {
		case e.kind == importElement || e.name == "":
		case e.kind == fileElement:
			e.name = escapeParts(e.name)
		case e.kind == fieldElement && e.number >= int64(protowire.FirstReservedNumber) && e.number <= int64(protowire.LastReservedNumber):
			e.name = escape(fmt.Sprint(e.name, " ", e.number))
			e.number = 1
		case !isIdentifier(e.name):
			e.name = escape(e.name)
		}
	})
}

// unescapeNames restores the names and numbers in a part of a descriptor.
func unescapeNames(m protoreflect.Message) {
	field, isField := m.Interface().(*descriptorpb.FieldDescriptorProto)
	derived := isField && field.GetJsonName() == camelCase(field.GetName())
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case f.Kind() == protoreflect.StringKind && !f.IsList() && f.Name() != "default_value":
			m.Set(f, protoreflect.ValueOfString(unescapeParts(v.String())))
		case f.Message() != nil && f.IsList():
			for _, item := range items(v.List()) {
				unescapeNames(item.Message())
			}
		}
		return true
	})
	if !isField {
		return
	}
	name, digits, _ := strings.Cut(field.GetName(), " ")
	if number, err := strconv.ParseInt(digits, 10, 32); err == nil {
		field.Name = &name
		field.Number = new(int32(number))
	}
	if derived {
		field.JsonName = new(camelCase(name))
	}
}

// Package schemas parses, prints and compares Avro, Protobuf and JSON Schema
// schemas, and converts records between their wire form and JSON.
//
// It knows nothing of subjects, ids or compatibility levels, and does no I/O:
// the caller resolves references. Every operation is bounded in time, depth and
// memory by the constants of package limits. No package in this tree does work
// at program start.
//
// Each format has its own package below this one. The rules are in
// docs/registry/schema-compatibility.md.
package schemas

import (
	"fmt"

	"barnabas/internal/formats/schemas/limits"
)

// Type is a schema format, as the registry's API names it.
type Type string

// The schema formats.
const (
	Avro     Type = "AVRO"
	Protobuf Type = "PROTOBUF"
	JSON     Type = "JSON"
)

// Source is a resolved reference: the name by which a schema refers to it, and its text.
type Source struct{ Name, Text string }

// Schema is a parsed schema. It is immutable and safe for concurrent use.
type Schema interface {
	// Type returns the format.
	Type() Type
	// Text returns the form that the registry stores and returns. It is equal
	// for texts that differ only in spacing, and keeps docs, defaults and order.
	Text() string
	// Normalized is Text for normalize=true: it also sorts what has no order.
	Normalized() string
	// Formatted returns a base64 FileDescriptorProto for "serialized" (Protobuf),
	// the schema with its references inlined for "resolved" (Avro), and
	// otherwise Text.
	Formatted(format string) (string, error)
	// Name returns the record name for subject name strategies: the full name of
	// an Avro record or of the first Protobuf message, or a JSON Schema's title.
	// It is empty if there is none.
	Name() string
	// Incompatibilities returns the reasons why this schema, the reader, cannot
	// read data of writer. Each names the field at fault. It is empty if it can.
	Incompatibilities(writer Schema) []string
	// AppendFromJSON converts JSON to the payload that follows the magic byte
	// and the schema id. On error it returns dst unchanged.
	AppendFromJSON(dst, json []byte) ([]byte, error)
	// AppendJSON converts a payload to compact JSON. A JSON Schema payload is
	// not validated. On error it returns dst unchanged.
	AppendJSON(dst, payload []byte) ([]byte, error)
}

// Parse parses and validates a schema. references holds all its direct and
// transitive references, dependencies first.
func Parse(t Type, text string, references []Source) (Schema, error) {
	return parse(t, text, references, false)
}

// ParseStored is Parse for a schema that a registry has already accepted. It
// tolerates the invalid Avro names and defaults that older registries stored.
func ParseStored(t Type, text string, references []Source) (Schema, error) {
	return parse(t, text, references, true)
}

func parse(t Type, text string, references []Source, stored bool) (Schema, error) {
	size := len(text)
	for _, r := range references {
		size += len(r.Name) + len(r.Text)
	}
	if size > limits.SchemaBytes {
		return nil, fmt.Errorf("the schema and its references have %d bytes; the limit is %d", size, limits.SchemaBytes)
	}
	if len(references) > limits.References {
		return nil, fmt.Errorf("the schema has %d references; the limit is %d", len(references), limits.References)
	}
	sources := func(yield func(name, text string) bool) {
		for _, r := range references {
			if !yield(r.Name, r.Text) {
				return
			}
		}
	}
	switch t {
	case Avro:
		return parseAvro(text, sources, stored)
	case Protobuf:
		return parseProtobuf(text, sources, stored)
	case JSON:
		return parseJSON(text, sources, stored)
	}
	return nil, fmt.Errorf("unsupported schema type %s", limits.Quote(string(t)))
}

func otherType(reader, writer Schema) []string {
	return []string{fmt.Sprintf("the reader's schema type is %s and the writer's is %s", reader.Type(), writer.Type())}
}

package protobuf

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/limits"
)

// Messages returns the full names of the messages that the file declares, each
// followed by its nested messages. Map entries and imports are left out.
func (s *Schema) Messages() []string {
	return s.indexes.root.appendNames(nil)
}

func (node *indexNode) appendNames(names []string) []string {
	for _, nested := range node.nested[protocNumbering] {
		if nested.message != nil {
			names = nested.appendNames(append(names, string(nested.message.name)))
		}
	}
	return names
}

// Descriptor returns a message of the file or its imports.
func (s *Schema) Descriptor(name string) (protoreflect.MessageDescriptor, error) {
	m, err := s.named(name)
	if err != nil {
		return nil, err
	}
	return m.descriptor, nil
}

// SplitPayload returns the full name of the message that a payload's indexes
// select, and the bytes after the indexes.
func (s *Schema) SplitPayload(payload []byte) (name string, data []byte, err error) {
	return s.SplitExpected(payload, "")
}

// SplitExpected is SplitPayload for a reader that accepts only one message. That message
// is returned if the payload could be either it or another.
func (s *Schema) SplitExpected(payload []byte, expected string) (name string, data []byte, err error) {
	m, rivals, data, err := s.indexed(payload)
	switch {
	case err != nil:
		return "", nil, err
	case len(rivals) == 0 || string(m.name) == expected:
		return string(m.name), data, nil
	case slices.ContainsFunc(rivals, func(rival *message) bool { return string(rival.name) == expected }):
		return expected, data, nil
	}
	return "", nil, undecidedError(m, rivals[0])
}

// AppendIndexes appends the indexes that select a message of the file. On error
// it returns dst unchanged.
func (s *Schema) AppendIndexes(dst []byte, name string) ([]byte, error) {
	m, err := s.named(name)
	if err != nil {
		return dst, err
	}
	node := s.indexes.nodes[m]
	if node == nil {
		return dst, fmt.Errorf("the message %s is declared in the import %s; a record can name only a message of the schema's own file",
			m.name, limits.Quote(m.descriptor.ParentFile().Path()))
	}
	n, err := s.indexes.writtenNumbering(node)
	if err != nil {
		return dst, err
	}
	return node.appendIndexes(dst, n), nil
}

// AppendFromJSONAs is AppendFromJSON for the message of the file that has a full name.
func (s *Schema) AppendFromJSONAs(dst []byte, name string, json []byte) ([]byte, error) {
	indexes, err := s.AppendIndexes(nil, name)
	if err != nil {
		return dst, err
	}
	m, err := s.named(name)
	if err != nil {
		return dst, err
	}
	return s.encode(dst, indexes, m, json, refuseUnknownAny)
}

// EncodeMessage appends json as a message of the file or its imports, without
// indexes. It accepts what DecodeTyped returns. On error it returns dst unchanged.
func (s *Schema) EncodeMessage(dst []byte, name string, json []byte) ([]byte, error) {
	m, err := s.named(name)
	if err != nil {
		return dst, err
	}
	return s.encode(dst, nil, m, json, keepUnknownAny)
}

// DecodeTyped appends the JSON of a message of the file or its imports; data
// has no indexes. unknown reports whether the JSON omits fields, at any depth,
// whose number or wire type the schema does not have. An Any of a type that the
// schema lacks is {"@type":URL,"@bytes":BASE64}. On error it returns dst unchanged.
// It also appends to typed, unless that is nil, the position in out of
// each string that stands for a 64-bit integer, a timestamp or a duration.
func (s *Schema) DecodeTyped(dst []byte, name string, data []byte, typed *[]int) (out []byte, unknown bool, err error) {
	m, err := s.named(name)
	if err != nil {
		return dst, false, err
	}
	return s.decodeTyped(dst, m, data, keepUnknownAny, typed)
}

// named returns a message of the file or its imports. The name may have a leading dot.
func (s *Schema) named(name string) (*message, error) {
	if m := s.messages[protoreflect.FullName(strings.TrimPrefix(name, "."))]; m != nil && !m.descriptor.IsMapEntry() {
		return m, nil
	}
	declared := strings.Join(s.Messages(), ", ")
	if declared == "" {
		declared = "none"
	}
	return nil, fmt.Errorf("the schema has no message %s; it declares %s", limits.Quote(name), phrase.Shorten(declared, 300))
}

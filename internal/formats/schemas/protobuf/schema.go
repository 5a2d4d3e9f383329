package protobuf

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"maps"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/formats/schemas/limits"
)

// Schema is a parsed .proto file with its imports. It is immutable.
type Schema struct {
	file           protoreflect.FileDescriptor
	messages       map[protoreflect.FullName]*message // of the file and its imports
	first          *message                           // nil if the file has no message
	indexes        *indexTable
	fromDescriptor bool
	generated      bool // a descriptor, or a text with its map entries written out
	reduced        bool

	texts, folded [2]string // by form
	withEntries   string
	keys          [keyLevels]func() string
}

// Parse parses the text of a .proto file, or a FileDescriptorProto in base64.
// references yields the import paths and texts of the files that are not built in.
func Parse(text string, references iter.Seq2[string, string]) (*Schema, error) {
	return parse(text, references, bare, false)
}

// ParseStored is Parse for a schema that a registry has accepted. It tolerates
// unknown types, and names and numbers that are invalid or used twice.
func ParseStored(text string, references iter.Seq2[string, string]) (*Schema, error) {
	return parse(text, references, bare, true)
}

// ParseAsWritten is Parse for files that no registry is involved with. It
// tolerates none of the faults that registries accept, such as a missing import.
func ParseAsWritten(text string, references iter.Seq2[string, string]) (*Schema, error) {
	return parse(text, references, asWritten, false)
}

// IsBuiltIn reports whether an import needs no reference.
func IsBuiltIn(path string) bool { return standardFile(path) != nil || builtinText(path) != "" }

func parse(text string, references iter.Seq2[string, string], most tolerance, stored bool) (s *Schema, err error) {
	// The compiler is not written for hostile input, and a schema must not stop a server.
	defer func() {
		if r := recover(); r != nil {
			s = nil
			err = fmt.Errorf("the Protobuf compiler failed on this schema: %s", limits.Quote(fmt.Sprint(r)))
		}
	}()
	sources := maps.Collect(references)
	var refusal error // protoc's reason is the most precise
	for t := asWritten; t <= most; t++ {
		c := newCompiler(sources, t)
		c.stored = stored
		c.unregistered = most == asWritten
		file, err := c.compile(mainPath, text)
		if err == nil {
			return c.newSchema(file, text)
		}
		if _, ok := errors.AsType[fault](err); ok {
			return nil, err
		}
		refusal = cmp.Or(refusal, err)
		if _, err := decodeDescriptor(text); err == nil && t == repaired {
			break // only text is reduced
		}
		if _, err := measureText(text); err != nil || c.tokens > maxTokens || c.lookups > maxLookups {
			break
		}
	}
	return nil, refusal
}

func (c *compiler) newSchema(file protoreflect.FileDescriptor, source string) (s *Schema, err error) {
	s = &Schema{file: file, messages: plan(append(c.imported, file)), folded: c.kept, reduced: c.tolerance >= reduced}
	for f := range s.folded {
		if !s.reduced {
			s.folded[f], err = c.print(file, form(f))
		}
		if err != nil {
			return nil, err
		}
	}
	spelled, err := readSpelling(source, s.folded[asDeclared])
	if err != nil {
		return nil, err
	}
	s.fromDescriptor = spelled.fromDescriptor
	s.generated = spelled.fromDescriptor || hasWrittenEntry(spelled.slots)
	if err := s.printTexts(spelled); err != nil {
		return nil, err
	}
	for level := range keyLevels {
		s.keys[level] = sync.OnceValue(func() string { return comparisonKey(s.Folded(level != sameDeclarations), level) })
	}
	if err := s.index(c, source, spelled); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Schema) printTexts(spelled spelling) (err error) {
	s.texts[asDeclared], err = spelled.storedText(s.folded[asDeclared], spelled.slots)
	if err != nil {
		return err
	}
	s.withEntries, err = spelled.storedText(s.folded[normalized], spelled.slots)
	s.texts[normalized] = s.withEntries
	// With normalize.schemas the Java client, which sends text, counts no entries.
	// The clients that send a descriptor always count them.
	if err == nil && !spelled.fromDescriptor && hasWrittenEntry(spelled.slots) {
		s.texts[normalized], err = spelled.storedText(s.folded[normalized], withoutEntries(spelled.slots))
	}
	return err
}

// index numbers the messages that records can name.
func (s *Schema) index(c *compiler, source string, spelled spelling) error {
	file := s.file
	// A file with nothing but one public import stands for that import.
	if file.Imports().Len() == 1 && file.Imports().Get(0).IsPublic && file.Messages().Len()+file.Enums().Len()+file.Services().Len()+file.Extensions().Len() == 0 {
		file = file.Imports().Get(0).FileDescriptor
		folded, err := c.print(file, asDeclared)
		if err != nil {
			return err
		}
		spelled, err = readSpelling(c.sources[file.Path()], folded)
		if err != nil {
			return err
		}
	}
	s.indexes = newIndexTable(s.messages, file.Package(), spelled.slots)
	s.weighLayout(source, c.tolerance == asWritten)
	s.first, _, _ = s.indexes.candidates([]byte{0}, s.indexes.order)
	return nil
}

// File returns the compiled file.
func (s *Schema) File() protoreflect.FileDescriptor { return s.file }

// Reduced reports whether protoc refuses the text, so that File lacks parts of it.
func (s *Schema) Reduced() bool { return s.reduced }

// Text returns the file as text without comments, in which protoc and the Java
// client count the messages alike.
func (s *Schema) Text() string { return s.texts[asDeclared] }

// Normalized is Text with full type names, and imports, fields, enum values and
// reserved ranges sorted. Messages keep their order.
func (s *Schema) Normalized() string { return s.texts[normalized] }

// NormalizedWithEntries is Normalized with the indexes of Text. It is for a client that
// has not asked for normalization, and so counts the entries that it sends.
func (s *Schema) NormalizedWithEntries() string { return s.withEntries }

// Folded returns the form that release 0.2 stored in place of Text or
// Normalized: each map is a map field, at the place of its entry.
func (s *Schema) Folded(normalize bool) string {
	if normalize {
		return s.folded[normalized]
	}
	return s.folded[asDeclared]
}

// Formatted returns a FileDescriptorProto in base64 for "serialized", and otherwise Text.
func (s *Schema) Formatted(format string) (string, error) {
	if !strings.EqualFold(format, "serialized") {
		return s.Text(), nil
	}
	descriptor := protodesc.ToFileDescriptorProto(s.file)
	s.indexes.sortMessages(&s.indexes.root, descriptor.MessageType)
	data, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(descriptor)
	if err != nil {
		return "", fmt.Errorf("serializing the descriptor: %w", err)
	}
	return base64.StdEncoding.EncodeToString(data), nil
}

// Name returns the full name of the first message, or "".
func (s *Schema) Name() string {
	if s.first == nil {
		return ""
	}
	return string(s.first.name)
}

// list is any of protoreflect's lists.
type list[T any] interface {
	Len() int
	Get(int) T
}

func items[T any](l list[T]) []T {
	all := make([]T, l.Len())
	for i := range all {
		all[i] = l.Get(i)
	}
	return all
}

// scope is a file or a message.
type scope interface {
	protoreflect.Descriptor
	Messages() protoreflect.MessageDescriptors
	Enums() protoreflect.EnumDescriptors
	Extensions() protoreflect.ExtensionDescriptors
}

// eachScope visits s and the messages declared in it, at any depth.
func eachScope(s scope, visit func(scope)) {
	visit(s)
	for _, m := range items(s.Messages()) {
		eachScope(m, visit)
	}
}

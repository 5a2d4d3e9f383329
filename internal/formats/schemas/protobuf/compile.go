package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/limits"
)

// mainPath is the file name that the registry's API gives a schema's own file.
const mainPath = "default"

// compiler links one schema with the files that it imports. It drives the
// stages of protocompile itself, on one goroutine and without a file system.
type compiler struct {
	sources  map[string]string
	files    map[string]linker.File // nil while a file is being compiled
	imported []protoreflect.FileDescriptor
	symbols  linker.Symbols

	reach   map[string]int // the paths along public imports that start at a file
	tokens  int
	lookups int

	tolerance tolerance
	stored    bool      // the main file may have faults
	declared  symbols   // of the imported files, above asWritten
	available symbols   // see unimported
	kept      [2]string // by form: the main file's text, above repaired

	unregistered bool // the imports are not from a registry
}

func newCompiler(sources map[string]string, t tolerance) *compiler {
	return &compiler{sources: sources, files: map[string]linker.File{mainPath: nil}, reach: map[string]int{}, tolerance: t, declared: symbols{}}
}

// importError is an error in an imported file. It names only the innermost one.
type importError struct{ error }

func (c *compiler) load(path string) (file linker.File, err error) {
	if file, ok := c.files[path]; ok && file == nil {
		return nil, fmt.Errorf("the imports form a cycle through %s", limits.Quote(path))
	} else if ok {
		return file, nil
	}
	c.files[path] = nil
	text, given := c.sources[path]
	if !given {
		text = builtinText(path)
	}
	switch standard := standardFile(path); {
	case standard != nil:
		file, err = c.wrapStandard(standard)
	case !given && text == "":
		return nil, fmt.Errorf("the import %s is neither built in nor among the references", limits.Quote(path))
	default:
		file, err = c.compile(path, text)
	}
	if _, named := errors.AsType[importError](err); named {
		return nil, err
	} else if err != nil {
		return nil, importError{fmt.Errorf("reference %s: %w", limits.Quote(path), err)}
	}
	c.files[path] = file
	c.imported = append(c.imported, file)
	if c.tolerance > asWritten {
		c.declared.addFile(file)
	}
	for _, i := range items(file.Imports()) {
		if i.IsPublic {
			c.reach[path] += 1 + c.reach[i.Path()]
		}
	}
	return file, nil
}

func (c *compiler) wrapStandard(file protoreflect.FileDescriptor) (linker.File, error) {
	var imports linker.Files
	for _, i := range items(file.Imports()) {
		imported, err := c.load(i.Path())
		if err != nil {
			return nil, err
		}
		imports = append(imports, imported)
	}
	return linker.NewFile(file, imports)
}

// imports loads the imports of file, and charges the work of linking it.
func (c *compiler) imports(file *descriptorpb.FileDescriptorProto, tokens int) (linker.Files, error) {
	scopes, err := measureFile(file)
	if err != nil {
		return nil, err
	}
	var imports linker.Files
	searched := 1
	for _, path := range file.Dependency {
		imported, err := c.load(path)
		if err != nil {
			return nil, err
		}
		imports = append(imports, imported)
		searched += 1 + c.reach[path]
	}
	c.lookups += (tokens + 100) * searched * scopes
	if c.lookups > maxLookups {
		return nil, errors.New("the imports are too many, or too entangled by public imports, for a schema of this size")
	}
	return imports, nil
}

// compile links a file given as text or as a descriptor. Whatever is not plain
// text is printed and compiled again, so that both forms pass the same checks
// and give the same result.
func (c *compiler) compile(path, text string) (linker.File, error) {
	// A registry's references have been accepted before.
	if !c.stored && (path == mainPath || c.unregistered) {
		if err := CheckLineEnds(text); err != nil {
			return nil, err
		}
	}
	var draft linker.File
	data, err := decodeDescriptor(text)
	switch {
	case strings.TrimSpace(text) == "":
		return nil, errors.New("the schema is empty")
	case err == nil:
		draft, err = c.linkDescriptor(path, data)
	case c.tolerance > asWritten && (path == mainPath || c.sources[path] != ""):
		return c.compileTolerantly(path, text)
	case strings.Contains(text, "map_entry"):
		draft, err = c.linkExplicitMaps(path, withMetaImport(text))
	default:
		text = withMetaImport(text)
		err = nil
	}
	if err == nil && draft != nil {
		text, err = c.print(draft, asDeclared)
	}
	if err != nil {
		return nil, err
	}
	return c.compileText(path, text)
}

// decodeDescriptor fails if a schema is .proto text.
func decodeDescriptor(text string) ([]byte, error) {
	return base64.StdEncoding.DecodeString(strings.TrimSpace(text))
}

func (c *compiler) compileText(path, text string) (linker.File, error) {
	parsed, tokens, err := parseText(path, text, strict)
	if err != nil {
		return nil, err
	}
	c.tokens += tokens
	if c.tokens > maxTokens {
		return nil, tooManyTokens()
	}
	return c.link(parsed, tokens, &c.symbols)
}

// withMetaImport adds the import for the options (confluent.*_meta), which
// Confluent's tools use without one.
func withMetaImport(text string) string {
	if strings.Contains(text, metaPath) || !strings.Contains(text, "(confluent.") {
		return text
	}
	for rest := text; rest != ""; rest = rest[tokenLength(rest):] {
		if option, ok := strings.CutPrefix(rest, "(confluent."); ok && option != "" && strings.HasSuffix(option[:tokenLength(option)], "_meta") {
			return text + "\nimport \"" + metaPath + "\";"
		}
	}
	return text
}

type validation bool

const (
	strict    validation = true
	unchecked validation = false
)

// plain makes an error of the libraries, which quote their input, short and printable.
func plain(err error) error {
	text := err.Error()
	if located, ok := errors.AsType[reporter.ErrorWithPos](err); ok {
		text = located.Unwrap().Error()
		if located.GetPosition().Line > 0 {
			text = fmt.Sprintf("line %d, column %d: %s", located.GetPosition().Line, located.GetPosition().Col, text)
		}
	}
	return errors.New(strings.Map(func(r rune) rune {
		if r < ' ' || (r >= 0x7f && r <= 0xa0) {
			return ' '
		}
		return r
	}, phrase.Shorten(text, 500)))
}

func parseText(path, text string, v validation) (parser.Result, int, error) {
	tokens, err := measureText(text)
	if err != nil {
		return nil, 0, err
	}
	handler := reporter.NewHandler(nil)
	tree, err := parser.Parse(path, strings.NewReader(text), handler)
	if err != nil {
		return nil, 0, plain(err)
	}
	parsed, err := parser.ResultFromAST(tree, bool(v), handler)
	if err != nil {
		return nil, 0, plain(err)
	}
	return parsed, tokens, nil
}

func (c *compiler) link(parsed parser.Result, tokens int, symbols *linker.Symbols) (linker.File, error) {
	imports, err := c.imports(parsed.FileDescriptorProto(), tokens)
	if err != nil {
		return nil, err
	}
	handler := reporter.NewHandler(nil)
	file, err := linker.Link(parsed, imports, symbols, handler)
	if err == nil {
		_, err = options.InterpretOptions(file, handler)
	}
	if err == nil {
		err = file.ValidateOptions(handler, symbols)
	}
	if err != nil {
		return nil, plain(err)
	}
	file.RemoveAST()
	return file, nil
}

func (c *compiler) linkDescriptor(path string, data []byte) (linker.File, error) {
	fields := countFields(data, 0)
	if fields > maxTokens {
		return nil, tooManyTokens()
	}
	var descriptor descriptorpb.FileDescriptorProto
	if err := (proto.UnmarshalOptions{RecursionLimit: maxNesting}).Unmarshal(data, &descriptor); err != nil {
		return nil, fmt.Errorf("neither .proto text nor a FileDescriptorProto in base64: %w", plain(err))
	}
	if descriptor.GetSyntax() == "editions" && descriptor.GetEdition() != descriptorpb.Edition_EDITION_2023 {
		return nil, fmt.Errorf("%s is not supported; use proto2, proto3 or edition 2023", descriptor.GetEdition())
	}
	descriptor.Name = &path
	descriptor.SourceCodeInfo = nil
	if c.tolerance > asWritten {
		repairDescriptor(&descriptor, data)
	}
	imports, err := c.imports(&descriptor, fields)
	if err != nil {
		return nil, err
	}
	file, err := protodesc.NewFile(&descriptor, imports.AsResolver())
	if err != nil {
		return nil, plain(err)
	}
	return linker.NewFile(file, imports)
}

// linkExplicitMaps links a text that spells maps as messages with "option
// map_entry = true". protoc refuses that, but Confluent's registry stores it and
// its Java serializer sends it.
func (c *compiler) linkExplicitMaps(path, text string) (linker.File, error) {
	parsed, tokens, err := parseText(path, text, unchecked)
	if err != nil {
		return nil, err
	}
	var mark func(messages []*descriptorpb.DescriptorProto)
	mark = func(messages []*descriptorpb.DescriptorProto) {
		for _, m := range messages {
			mark(m.NestedType)
			if m.Options == nil {
				continue
			}
			m.Options.UninterpretedOption = slices.DeleteFunc(m.Options.UninterpretedOption, func(o *descriptorpb.UninterpretedOption) bool {
				if len(o.Name) != 1 || o.Name[0].GetNamePart() != "map_entry" || o.Name[0].GetIsExtension() {
					return false
				}
				if o.GetIdentifierValue() == "true" && len(m.Field) == 2 {
					m.Options.MapEntry = new(true)
				}
				return true
			})
		}
	}
	mark(parsed.FileDescriptorProto().MessageType)
	return c.link(parser.ResultWithoutAST(parsed.FileDescriptorProto()), tokens, &linker.Symbols{})
}

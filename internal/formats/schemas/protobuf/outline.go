package protobuf

import (
	"slices"
	"strings"
)

// outline is the syntax of a .proto file, with nothing resolved or checked. It
// holds what a descriptor cannot: undeclared options, invalid declarations, and
// whether a map's entry is written out.
type outline struct {
	element
	syntax, edition string
}

// elementKind is also the order in which Confluent's Java client prints a block.
type elementKind uint8

const (
	importElement elementKind = iota
	reservedElement
	fieldElement
	oneofElement
	groupElement
	valueElement
	extensionsElement
	messageElement
	enumElement
	extendElement
	serviceElement
	rpcElement
	fileElement
)

// element is a declaration. The name of the file is its package, and that of an import its path.
type element struct {
	kind     elementKind
	label    string // of a field or group; "public" or "weak" for an import
	name     string
	key      string    // the key type of a map field
	types    []typeRef // of a field, an extend block, or the two sides of an rpc
	number   int64     // of a field, group or value, or the start of a range
	last     int64     // the inclusive end of a range
	options  []option
	children []*element
	line     int
}

// maxRangeEnd stands for "max" in a range.
const maxRangeEnd = 1<<63 - 1

type typeRef struct {
	name   string
	stream bool
}

// option is an option, or a member of a message literal. An extension in its
// path keeps its brackets.
type option struct {
	path  []string
	value constant
}

type constantKind uint8

const (
	wordConstant constantKind = iota // a number or an identifier
	stringConstant
	bytesConstant
	messageConstant
	listConstant
)

type constant struct {
	kind    constantKind
	text    string   // without quotes and escapes
	members []option // of a message; the items of a list have no path
}

func (o option) is(name string) bool { return o.path[0] == name }

// extensionName returns the name inside the brackets of a part of an option's path.
func extensionName(part string) (string, bool) {
	if part[0] != '(' && part[0] != '[' {
		return "", false
	}
	return part[1 : len(part)-1], true
}

// option returns the value of the last option of that name, or nil.
func (e *element) option(name string) *constant {
	for i, o := range slices.Backward(e.options) {
		if o.is(name) {
			return &e.options[i].value
		}
	}
	return nil
}

func (e *element) removeOption(name string) {
	e.options = slices.DeleteFunc(e.options, func(o option) bool { return o.is(name) })
}

// all returns the children of a kind.
func (e *element) all(kind elementKind) (found []*element) {
	for _, child := range e.children {
		if child.kind == kind {
			found = append(found, child)
		}
	}
	return found
}

// isScope reports whether e is a file or declares a message.
func (e *element) isScope() bool {
	return e.kind == fileElement || e.kind == messageElement || e.kind == groupElement
}

// members returns the children of e, and those of its oneofs and extend blocks.
func (e *element) members() (found []*element) {
	for _, child := range e.children {
		found = append(found, child)
		if child.kind == oneofElement || child.kind == extendElement {
			found = append(found, child.children...)
		}
	}
	return found
}

// walk visits e and then all that it contains. scope is the full name in which
// the visited element's type names are resolved.
func (e *element) walk(scope string, visit func(e *element, scope string)) {
	if e.isScope() {
		scope = qualify(scope, e.name)
	}
	visit(e, scope)
	for _, child := range e.children {
		child.walk(scope, visit)
	}
}

func qualify(scope, name string) string {
	if scope == "" {
		return name
	}
	return scope + "." + name
}

func isScalar(name string) bool {
	return isMapKey(name) || name == "double" || name == "float" || name == "bytes"
}

func isMapKey(name string) bool {
	switch name {
	case "int32", "int64", "uint32", "uint64", "sint32", "sint64", "fixed32", "fixed64", "sfixed32", "sfixed64", "bool", "string":
		return true
	}
	return false
}

// entryName returns the name that protoc gives the entry message of a map field.
func entryName(field string) string {
	name := camelCase(field) + "Entry"
	return strings.ToUpper(name[:1]) + name[1:]
}

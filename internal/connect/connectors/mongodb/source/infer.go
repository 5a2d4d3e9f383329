package source

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"unicode/utf16"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
)

// The cache of inferred schemas is emptied when it has this many entries, or this many bytes of signatures.
const (
	maxInferred      = 1000
	maxInferredBytes = 256 << 10
)

// rootName is the name of the outermost struct. Those within it are named by their paths.
const rootName = "default"

// inferrer gives each document a schema. Documents with the same names and types share one, so that
// converters and transforms can keep what they derive from it.
type inferrer struct {
	signature []byte
	schemas   map[string]*connect.Schema
	size      int
}

// schema returns the schema of a valid document.
func (f *inferrer) schema(document bson.Raw) (*connect.Schema, error) {
	whole := bson.RawValue{Type: bson.TypeEmbeddedDocument, Value: document}
	f.signature = appendSignature(f.signature[:0], whole)
	if schema, found := f.schemas[string(f.signature)]; found {
		return schema, nil
	}
	spec, err := shapeOf(whole).spec(rootName)
	if err != nil {
		return nil, err
	}
	spec.Optional = false
	schema, err := connect.NewSchema(spec)
	if err != nil {
		return nil, err
	}
	if f.schemas == nil || len(f.schemas) >= maxInferred || f.size >= maxInferredBytes {
		f.schemas = map[string]*connect.Schema{}
		f.size = 0
	}
	f.schemas[string(f.signature)] = schema
	f.size += len(f.signature)
	return schema, nil
}

// appendSignature appends all that the shape of a value depends on. An element of an array that is
// like the one before it is left out.
func appendSignature(dst []byte, value bson.RawValue) []byte {
	dst = append(dst, byte(value.Type))
	switch value.Type {
	case bson.TypeDecimal128:
		return binary.AppendVarint(dst, int64(scaleOf(value)))
	case bson.TypeEmbeddedDocument:
		for name, part := range elements(value.Value) {
			dst = append(append(append(dst, 1), name...), 0)
			dst = appendSignature(dst, part)
		}
		return append(dst, 0)
	case bson.TypeArray:
		previous := len(dst)
		for _, part := range elements(value.Value) {
			start := len(dst)
			dst = appendSignature(dst, part)
			if bytes.Equal(dst[previous:start], dst[start:]) {
				dst = dst[:start]
			} else {
				previous = start
			}
		}
		return append(dst, 0)
	}
	return dst
}

// scaleOf returns zero for a decimal that is not a number, whose conversion fails later.
func scaleOf(value bson.RawValue) int {
	_, exponent, _ := value.Decimal128().BigInt()
	return -exponent
}

// A shape is the type of a value. Nil is that of null, and of the elements of an empty array.
type shape struct {
	kind    bson.Type
	scale   int               // of a decimal
	fields  map[string]*shape // of a document
	element *shape            // of an array
}

func shapeOf(value bson.RawValue) *shape {
	s := &shape{kind: value.Type}
	switch value.Type {
	case bson.TypeNull:
		return nil
	case bson.TypeBoolean, bson.TypeInt32, bson.TypeInt64, bson.TypeDouble, bson.TypeBinary, bson.TypeDateTime:
	case bson.TypeTimestamp:
		s.kind = bson.TypeDateTime
	case bson.TypeDecimal128:
		s.scale = scaleOf(value)
	case bson.TypeEmbeddedDocument:
		s.fields = map[string]*shape{}
		for name, part := range elements(value.Value) {
			if _, repeated := s.fields[name]; !repeated {
				s.fields[strings.Clone(name)] = shapeOf(part)
			}
		}
	case bson.TypeArray:
		for _, part := range elements(value.Value) {
			s.element = merge(s.element, shapeOf(part))
		}
	default:
		s.kind = bson.TypeString
	}
	return s
}

// merge returns a shape that fits the values of both, and may change a. Values of different types are strings.
func merge(a, b *shape) *shape {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	case a.kind != b.kind || a.scale != b.scale:
		return &shape{kind: bson.TypeString}
	}
	a.element = merge(a.element, b.element)
	for name, part := range b.fields {
		a.fields[name] = merge(a.fields[name], part)
	}
	return a
}

func (s *shape) schema(path string) (*connect.Schema, error) {
	spec, err := s.spec(path)
	if err != nil {
		return nil, err
	}
	return connect.NewSchema(spec)
}

func (s *shape) spec(path string) (spec connect.SchemaSpec, err error) {
	kind := bson.TypeString
	if s != nil {
		kind = s.kind
	}
	switch kind {
	case bson.TypeBoolean:
		spec.Type = connect.Boolean
	case bson.TypeInt32:
		spec.Type = connect.Int32
	case bson.TypeInt64:
		spec.Type = connect.Int64
	case bson.TypeDouble:
		spec.Type = connect.Float64
	case bson.TypeBinary:
		spec.Type = connect.Bytes
	case bson.TypeDateTime:
		spec = connect.LogicalSpec(connect.Timestamp)
	case bson.TypeDecimal128:
		spec = connect.DecimalSpec(s.scale)
	case bson.TypeArray:
		spec = connect.SchemaSpec{Type: connect.Array, Name: path}
		spec.Values, err = s.element.schema(path)
	case bson.TypeEmbeddedDocument:
		spec = connect.SchemaSpec{Type: connect.Struct, Name: path}
		spec.Fields, err = s.structFields(path)
	default:
		spec.Type = connect.String
	}
	spec.Optional = true
	return spec, err
}

func (s *shape) structFields(path string) (fields []connect.Field, err error) {
	for _, name := range slices.SortedFunc(maps.Keys(s.fields), compareNames) {
		inner := path + "_" + name
		if path == rootName || name == "_id" {
			inner = name
		}
		schema, err := s.fields[name].schema(inner)
		if err != nil {
			return nil, err
		}
		fields = append(fields, connect.Field{Name: name, Schema: schema})
	}
	return fields, nil
}

// compareNames puts _id first, and the others in the order of Java's strings.
func compareNames(a, b string) int {
	switch {
	case a == b:
		return 0
	case a == "_id":
		return -1
	case b == "_id":
		return 1
	}
	return slices.Compare(utf16.Encode([]rune(a)), utf16.Encode([]rune(b)))
}

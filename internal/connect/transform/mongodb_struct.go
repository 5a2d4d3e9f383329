package transform

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/connect/convert/extjson"
)

const (
	// maxShapeBytes limits the signatures in a documentConverter's cache, and so the size of its schemas.
	maxShapeBytes = 256 << 10
	// maxDocumentValues limits the values of one converted document. Each element of an array has the
	// fields of all elements, so a small document can need many.
	maxDocumentValues = 1 << 22
	// maxNameBytes limits the names in the schema of one document. Each repeats the name of its parent.
	maxNameBytes = 64 << 20
)

// documentConverter turns BSON documents into structs. Documents of one shape get the same schema.
type documentConverter struct {
	// arrays is array.encoding, and adjustment is field.name.adjustment.mode.
	arrays, adjustment string

	shapes     map[string]*shape // by schema name and signature
	shapeBytes int
	signature  []byte
	nameBytes  int // of the schema that is being made

	arena   connect.Arena
	scratch []byte
	values  int // of the present document
}

// convert returns a required struct that shares no memory with doc.
func (c *documentConverter) convert(name string, doc members) (connect.Value, error) {
	s, err := c.rootShape(name, doc)
	if err != nil {
		return connect.Value{}, err
	}
	c.values = 0
	v := c.structOf(s, c.arena.Copy(doc))
	if c.values > maxDocumentValues {
		return connect.Value{}, fmt.Errorf("the document needs more than %d values as a struct; if the elements of an array have different fields, set array.encoding=document", maxDocumentValues)
	}
	return v, nil
}

func (c *documentConverter) rootShape(name string, doc members) (*shape, error) {
	c.signature = append(c.signature[:0], name...)
	c.signature = append(c.signature, 0)
	c.signature = c.appendSignature(c.signature, doc, bson.TypeEmbeddedDocument)
	if s, found := c.shapes[string(c.signature)]; found {
		return s, nil
	}
	s, err := c.shapeOf(doc, bson.TypeEmbeddedDocument)
	if err != nil {
		return nil, err
	}
	c.nameBytes = 0
	fields, err := c.completeFields(s, name)
	if err != nil {
		return nil, err
	}
	s.schema, err = connect.NewSchema(connect.SchemaSpec{Type: connect.Struct, Name: name, Fields: fields})
	if err != nil {
		return nil, err
	}
	if c.shapes == nil || c.shapeBytes+len(c.signature) > maxShapeBytes {
		c.shapes = map[string]*shape{}
		c.shapeBytes = 0
	}
	c.shapes[string(c.signature)] = s
	c.shapeBytes += len(c.signature)
	return s, nil
}

func (c *documentConverter) structOf(s *shape, all members) connect.Value {
	c.values += len(s.fields)
	if c.values > maxDocumentValues {
		return connect.Value{}
	}
	fields := c.arena.Values(len(s.fields))
	for i := 0; len(all) > 0; i++ {
		m := all.next()
		if i >= len(s.fields) || s.fields[i].name != string(m.name) {
			i = s.fieldIndex(connect.TextValue(m.name).Text())
		}
		// When it adjusts names, Debezium sends null for a field that is an empty array.
		omitted := c.adjustment != "none" && m.kind == bson.TypeArray && len(m.children()) == 0
		if i >= 0 && !omitted {
			fields[i] = c.value(s.fields[i].shape, m)
		}
	}
	return connect.StructValue(s.schema, fields)
}

func (c *documentConverter) arrayOf(s *shape, all members) connect.Value {
	count := 0
	for rest := all; len(rest) > 0; count++ {
		rest.next()
	}
	c.values += count
	elements := c.arena.Values(count)
	for i := range elements {
		elements[i] = c.value(s.element, all.next())
	}
	return connect.ArrayValue(s.schema, elements)
}

func (c *documentConverter) value(s *shape, m member) connect.Value {
	switch m.kind {
	case bson.TypeNull, bson.TypeUndefined:
		return connect.Value{}
	case bson.TypeEmbeddedDocument, bson.TypeArray:
		if s.element != nil {
			return c.arrayOf(s, m.children())
		}
		return c.structOf(s, m.children())
	case bson.TypeString, bson.TypeSymbol, bson.TypeJavaScript:
		return connect.TextValue(m.data[4 : len(m.data)-1])
	case bson.TypeBoolean:
		return connect.BoolValue(m.data[0] != 0)
	case bson.TypeInt32:
		return widened(int32(binary.LittleEndian.Uint32(m.data)), s.kind)
	case bson.TypeInt64, bson.TypeDateTime:
		return connect.Int64Value(int64(binary.LittleEndian.Uint64(m.data)))
	case bson.TypeTimestamp:
		return connect.Int64Value(1000 * int64(binary.LittleEndian.Uint32(m.data[4:])))
	case bson.TypeDouble:
		return connect.Float64Value(math.Float64frombits(binary.LittleEndian.Uint64(m.data)))
	case bson.TypeBinary:
		_, data := bson.RawValue{Type: m.kind, Value: m.data}.Binary()
		return connect.BytesValue(data)
	case bson.TypeRegex:
		pattern, options, _ := bytes.Cut(m.data[:len(m.data)-1], []byte{0})
		fields := c.arena.Values(2)
		fields[0] = connect.TextValue(pattern)
		fields[1] = connect.TextValue(options)
		return connect.StructValue(s.schema, fields)
	}
	c.scratch = appendAsText(c.scratch[:0], m)
	return connect.TextValue(c.arena.Copy(c.scratch))
}

func widened(n int32, kind bson.Type) connect.Value {
	switch kind {
	case bson.TypeInt64:
		return connect.Int64Value(int64(n))
	case bson.TypeDouble:
		return connect.Float64Value(float64(n))
	}
	return connect.Int32Value(n)
}

// appendAsText appends a value whose type Connect lacks.
func appendAsText(dst []byte, m member) []byte {
	switch m.kind {
	case bson.TypeObjectID:
		return hex.AppendEncode(dst, m.data)
	case bson.TypeDecimal128:
		return extjson.AppendDecimal128(dst, binary.LittleEndian.Uint64(m.data[8:]), binary.LittleEndian.Uint64(m.data))
	}
	return appendExtendedJSON(dst, m)
}

func appendExtendedJSON(dst []byte, m member) []byte {
	dst, err := extjson.Format{Mode: extjson.Extended}.AppendValue(dst, m.kind, m.data)
	if err != nil {
		panic("BUG: the parser wrote BSON that cannot be printed: " + err.Error())
	}
	return dst
}

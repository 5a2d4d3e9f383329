package transform

import (
	"bytes"
	"fmt"

	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
)

// shape is the type of a BSON value, or the common type of several. A value has a shape and a
// schema that is made from it, because the names of schemas depend on where the value stands.
type shape struct {
	// kind is one of the results of shapeKind. It is TypeNull while only nulls have been seen.
	kind bson.Type
	// fields are those of a document, or the elements of an array under array.encoding=document.
	fields []shapeField
	// element is that of an array under array.encoding=array.
	element *shape
	// numbered is set for an element of an array under array.encoding=document.
	numbered bool

	schema *connect.Schema // set by documentConverter.complete
	index  map[string]int  // of fields by their names in BSON, made on first use
}

type shapeField struct {
	name string
	*shape
}

// shapeKind returns one BSON type for all those that have the same schema.
func shapeKind(t bson.Type) bson.Type {
	switch t {
	case bson.TypeUndefined:
		return bson.TypeNull
	case bson.TypeTimestamp:
		return bson.TypeDateTime
	case bson.TypeObjectID, bson.TypeDecimal128, bson.TypeJavaScript, bson.TypeSymbol,
		bson.TypeCodeWithScope, bson.TypeDBPointer, bson.TypeMinKey, bson.TypeMaxKey:
		return bson.TypeString
	}
	return t
}

// appendSignature appends bytes that are equal only for documents of one shape. It is much cheaper
// than shapeOf.
func (c *documentConverter) appendSignature(dst []byte, all members, container bson.Type) []byte {
	uniform := container == bson.TypeArray && c.arrays == "array"
	previous := len(dst)
	for len(all) > 0 {
		m := all.next()
		start := len(dst)
		dst = append(dst, byte(m.kind))
		if !uniform {
			dst = append(dst, m.name...)
			dst = append(dst, 0)
		}
		if m.kind == bson.TypeEmbeddedDocument || m.kind == bson.TypeArray {
			dst = c.appendSignature(dst, m.children(), m.kind)
		}
		if uniform && bytes.Equal(dst[previous:start], dst[start:]) {
			dst = dst[:start]
			continue
		}
		previous = start
	}
	return append(dst, 0)
}

// shapeOf returns the shape of a document or array.
func (c *documentConverter) shapeOf(all members, container bson.Type) (*shape, error) {
	s := &shape{kind: container}
	if container == bson.TypeArray && c.arrays == "array" {
		s.element = &shape{kind: bson.TypeNull}
	}
	for len(all) > 0 {
		m := all.next()
		child := &shape{kind: shapeKind(m.kind)}
		var err error
		if m.kind == bson.TypeEmbeddedDocument || m.kind == bson.TypeArray {
			child, err = c.shapeOf(m.children(), m.kind)
		}
		switch {
		case err != nil:
		case s.element != nil:
			s.element, err = mergeShapes(s.element, child, earlierFirst)
		case m.kind != bson.TypeUndefined || container == bson.TypeArray:
			child.numbered = container == bson.TypeArray
			s.fields = append(s.fields, shapeField{name: string(m.name), shape: child})
		}
		if err != nil {
			return nil, inField(string(m.name), err)
		}
	}
	return s, nil
}

// fieldOrder tells whose fields come first when two documents are merged. Debezium orders the fields
// of an array's elements as they first occur, and those of documents within them as in the last element.
type fieldOrder uint8

const (
	earlierFirst fieldOrder = iota
	laterFirst
)

// mergeShapes returns a shape that holds the values of both, which it may alter.
func mergeShapes(earlier, later *shape, order fieldOrder) (_ *shape, err error) {
	holds := func(wide, narrow *shape) bool {
		return narrow.kind == bson.TypeNull || (narrow.kind == bson.TypeInt32 && (wide.kind == bson.TypeInt64 || wide.kind == bson.TypeDouble))
	}
	switch {
	case holds(earlier, later):
		return earlier, nil
	case holds(later, earlier):
		return later, nil
	case earlier.kind != later.kind:
		return nil, fmt.Errorf("an array mixes the types %v and %v; ExtractNewDocumentState accepts that with array.encoding=document", earlier.kind, later.kind)
	case earlier.element != nil:
		earlier.element, err = mergeShapes(earlier.element, later.element, order)
		return earlier, err
	}
	first := earlier
	second := later
	if order == laterFirst {
		first = later
		second = earlier
	}
	for _, f := range second.fields {
		i := first.fieldIndex(f.name)
		switch {
		case i < 0:
			first.index[f.name] = len(first.fields)
			first.fields = append(first.fields, f)
		case order == laterFirst:
			first.fields[i].shape, err = mergeShapes(f.shape, first.fields[i].shape, laterFirst)
		default:
			first.fields[i].shape, err = mergeShapes(first.fields[i].shape, f.shape, laterFirst)
		}
		if err != nil {
			return nil, inField(f.name, err)
		}
	}
	return first, nil
}

// fieldIndex returns the position of a field, or -1.
func (s *shape) fieldIndex(name string) int {
	if s.index == nil {
		s.index = make(map[string]int, len(s.fields))
		for i, f := range s.fields {
			s.index[f.name] = i
		}
	}
	if i, found := s.index[name]; found {
		return i
	}
	return -1
}

// complete gives a shape within a document, and all below it, their schemas. The name is for a struct.
func (c *documentConverter) complete(s *shape, name string) (err error) {
	spec := connect.SchemaSpec{Optional: true}
	switch {
	case s.element != nil:
		if s.element.element != nil {
			name = "" // Debezium does not name the structs in nested arrays
		}
		err = c.complete(s.element, name)
		spec.Type = connect.Array
		spec.Values = s.element.schema
	case s.kind == bson.TypeEmbeddedDocument, s.kind == bson.TypeArray:
		spec.Type = connect.Struct
		spec.Name = name
		spec.Fields, err = c.completeFields(s, name)
	default:
		spec = scalarSpec(s.kind)
	}
	if err != nil {
		return err
	}
	s.schema, err = connect.NewSchema(spec)
	return err
}

// completeFields returns the fields of the struct with the given name.
func (c *documentConverter) completeFields(s *shape, name string) ([]connect.Field, error) {
	if name == "" {
		name = "null" // as in Debezium; the name is part of a key's bytes if the converter writes schemas
	}
	fields := make([]connect.Field, len(s.fields))
	for i, f := range s.fields {
		fields[i].Name = "_" + f.name
		if s.kind != bson.TypeArray {
			fields[i].Name = adjustName(f.name, c.adjustment, "")
		}
		c.nameBytes += len(name)
		if c.nameBytes > maxNameBytes {
			return nil, fmt.Errorf("the names of the document's schemas need more than %d bytes", maxNameBytes)
		}
		if err := c.complete(f.shape, c.structName(s, f.shape, name+"."+fields[i].Name)); err != nil {
			return nil, inField(f.name, err)
		}
		fields[i].Schema = f.schema
	}
	return fields, nil
}

// structName returns the name for the struct of a field. It is the field's path, except that
// Debezium names empty structs in other ways.
func (c *documentConverter) structName(parent, field *shape, path string) string {
	switch {
	case len(field.fields) > 0, field.element != nil:
		return path
	case parent.numbered && parent.kind == bson.TypeEmbeddedDocument:
		return adjustName(path, c.adjustment, "")
	case field.kind == bson.TypeEmbeddedDocument:
		return ""
	}
	return path
}

func scalarSpec(kind bson.Type) connect.SchemaSpec {
	spec := connect.SchemaSpec{Type: connect.String}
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
	case bson.TypeRegex:
		text := connect.Primitive(connect.String, true)
		spec.Type = connect.Struct
		spec.Name = "io.debezium.mongodb.regex"
		spec.Fields = []connect.Field{{Name: "regex", Schema: text}, {Name: "options", Schema: text}}
	}
	spec.Optional = true
	return spec
}

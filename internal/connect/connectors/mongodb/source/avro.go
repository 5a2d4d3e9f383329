package source

import (
	"errors"
	"fmt"
	"slices"

	"barnabas/connect"
	"barnabas/internal/formats/schemas/avro"
)

func chooseSchema(key, text string, fallback func() *connect.Schema) (*connect.Schema, error) {
	if text == "" {
		return fallback(), nil
	}
	schema, err := parseSchema(text)
	if err != nil {
		return nil, connect.Invalid(key, "%v", err)
	}
	return schema, nil
}

// parseSchema converts the schema of a record. Like the Java connector it accepts any field name,
// and ignores logical types and the defaults of optional fields.
func parseSchema(text string) (*connect.Schema, error) {
	parsed, err := avro.Parse(text, func(func(string, string) bool) {}, avro.Options{Lenient: true})
	if err != nil {
		return nil, err
	}
	if parsed.Root().Kind != avro.Record {
		return nil, errors.New("the schema must be a record")
	}
	return avroRecords{}.schema(parsed.Root())
}

// avroRecords holds the fields of the records that have been converted, and nil for those in progress.
type avroRecords map[*avro.Node][]connect.Field

func (r avroRecords) schema(n *avro.Node) (*connect.Schema, error) {
	spec, err := r.spec(n)
	if err != nil {
		return nil, err
	}
	return connect.NewSchema(spec)
}

func (r avroRecords) spec(n *avro.Node) (spec connect.SchemaSpec, err error) {
	switch n.Kind {
	case avro.Boolean:
		spec.Type = connect.Boolean
	case avro.Int:
		spec.Type = connect.Int32
	case avro.Long:
		spec.Type = connect.Int64
	case avro.Float:
		spec.Type = connect.Float32
	case avro.Double:
		spec.Type = connect.Float64
	case avro.Bytes:
		spec.Type = connect.Bytes
	case avro.String:
		spec.Type = connect.String
	case avro.Array:
		spec.Type = connect.Array
		spec.Values, err = r.schema(n.Element)
	case avro.Map:
		spec.Type = connect.Map
		spec.Keys = connect.Primitive(connect.String, false)
		spec.Values, err = r.schema(n.Element)
	case avro.Record:
		spec.Type = connect.Struct
		spec.Name = n.Name
		spec.Fields, err = r.fields(n)
	case avro.Union:
		null := slices.IndexFunc(n.Branches, func(branch *avro.Node) bool { return branch.Kind == avro.Null })
		if len(n.Branches) != 2 || null < 0 {
			return spec, errors.New("a union must consist of null and one other type")
		}
		spec, err = r.spec(n.Branches[1-null])
		spec.Optional = true
	default:
		err = fmt.Errorf("the type %s is not supported; use string for an enum and bytes for a fixed", n.Kind)
	}
	return spec, err
}

func (r avroRecords) fields(n *avro.Node) ([]connect.Field, error) {
	if fields, seen := r[n]; fields != nil {
		return fields, nil
	} else if seen {
		return nil, fmt.Errorf("the record %s contains itself; use string for the recursive part", n.Name)
	}
	r[n] = nil
	fields := []connect.Field{}
	for _, f := range n.Fields {
		schema, err := r.schema(f.Type)
		if binary, has := f.DefaultBinary(); err == nil && has && f.Type.Kind != avro.Union {
			spec := schema.Spec()
			spec.Default = readDefault(&avro.Reader{Data: binary}, f.Type, schema)
			schema, err = connect.NewSchema(spec)
		}
		if err != nil {
			return nil, fmt.Errorf("the field %s: %w", f.Name, err)
		}
		fields = append(fields, connect.Field{Name: f.Name, Schema: schema})
	}
	r[n] = fields
	return fields, nil
}

// readDefault decodes a default that package avro has encoded, and which is therefore valid.
func readDefault(r *avro.Reader, n *avro.Node, s *connect.Schema) connect.Value {
	var parts []connect.Value
	switch n.Kind {
	case avro.Boolean:
		return connect.BoolValue(r.Byte() != 0)
	case avro.Int:
		return connect.Int32Value(int32(r.Long()))
	case avro.Long:
		return connect.Int64Value(r.Long())
	case avro.Float:
		return connect.Float32Value(r.Float())
	case avro.Double:
		return connect.Float64Value(r.Double())
	case avro.Bytes:
		return connect.BytesValue(r.Bytes())
	case avro.String:
		return connect.TextValue(r.Bytes())
	case avro.Union:
		return readDefault(r, n.Branches[r.Long()], s)
	case avro.Record:
		for i, f := range n.Fields {
			parts = append(parts, readDefault(r, f.Type, s.Fields()[i].Schema))
		}
		return connect.StructValue(s, parts)
	case avro.Array, avro.Map:
		for count := r.BlockCount(); count > 0; count = r.BlockCount() {
			for range count {
				if n.Kind == avro.Map {
					parts = append(parts, connect.TextValue(r.Bytes()))
				}
				parts = append(parts, readDefault(r, n.Element, s.Values()))
			}
		}
		if n.Kind == avro.Map {
			return connect.MapValue(s, parts)
		}
		return connect.ArrayValue(s, parts)
	}
	return connect.Value{}
}

func defaultKeySchema() *connect.Schema {
	id := connect.Field{Name: "_id", Schema: connect.Primitive(connect.String, false)}
	return connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Name: "keySchema", Fields: []connect.Field{id}})
}

// defaultValueSchema describes a change event.
func defaultValueSchema() *connect.Schema {
	text := func(name string) connect.Field {
		return connect.Field{Name: name, Schema: connect.Primitive(connect.String, false)}
	}
	optionalText := func(name string) connect.Field {
		return connect.Field{Name: name, Schema: connect.Primitive(connect.String, true)}
	}
	record := func(name string, fields ...connect.Field) connect.Field {
		return connect.Field{Name: name, Schema: connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Name: name, Optional: true, Fields: fields})}
	}
	array := func(name string, of *connect.Schema) connect.Field {
		return connect.Field{Name: name, Schema: connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Optional: true, Values: of})}
	}
	truncated := connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Name: "truncatedArray",
		Fields: []connect.Field{text("field"), {Name: "newSize", Schema: connect.Primitive(connect.Int32, false)}}})
	return connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Name: "ChangeStream", Fields: []connect.Field{
		text("_id"), optionalText("operationType"), optionalText("fullDocumentBeforeChange"), optionalText("fullDocument"),
		record("ns", text("db"), optionalText("coll")),
		record("to", text("db"), optionalText("coll")),
		optionalText("documentKey"),
		record("updateDescription", optionalText("updatedFields"), array("removedFields", connect.Primitive(connect.String, false)),
			array("truncatedArrays", truncated), optionalText("disambiguatedPaths")),
		optionalText("clusterTime"),
		{Name: "txnNumber", Schema: connect.Primitive(connect.Int64, true)},
		record("lsid", text("id"), text("uid")),
	}})
}

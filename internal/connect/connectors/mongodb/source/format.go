package source

import (
	"go.mongodb.org/mongo-driver/v2/bson"

	"barnabas/connect"
	"barnabas/internal/connect/convert/extjson"
)

// The values of output.format.key and output.format.value.
const (
	formatJSON   = "json"
	formatBSON   = "bson"
	formatSchema = "schema"
)

// format says what a key or a value becomes.
type format struct {
	name string
	// schema belongs to formatSchema. If it is nil, each document has its own.
	schema *connect.Schema
}

type formats struct {
	key, value format
	json       extjson.Format
}

func (f *formats) define(k *connect.Keys) {
	const formatters = javaPackage + "source.json.formatter."
	var keySchema, valueSchema, formatter string
	var infer bool
	k.Group("Records")
	k.String(&f.key.name, "output.format.key", formatJSON, "Whether a key is JSON text, the bytes of BSON, or a struct.").OneOf(formatJSON, formatBSON, formatSchema)
	k.String(&f.value.name, "output.format.value", formatJSON, "Whether a value is JSON text, the bytes of BSON, or a struct.").OneOf(formatJSON, formatBSON, formatSchema)
	k.String(&formatter, "output.json.formatter", formatters+"DefaultJson", "How JSON text writes the types that JSON lacks.").
		OneOf(formatters+"DefaultJson", formatters+"ExtendedJson", formatters+"SimplifiedJson")
	k.String(&keySchema, "output.schema.key", "", "The Avro schema of a key that is a struct. Its field names are paths in the event. The default has the resume token in _id.")
	k.String(&valueSchema, "output.schema.value", "", "The Avro schema of a value that is a struct. The default describes an event, with documents as JSON text.")
	k.Bool(&infer, "output.schema.infer.value", false, "Whether a value that is a struct gets its schema from its own fields instead.")
	k.Validate(func() (err error) {
		switch formatter {
		case formatters + "ExtendedJson":
			f.json.Mode = extjson.Extended
		case formatters + "SimplifiedJson":
			f.json.Mode = extjson.Simplified
		default:
			f.json.Mode = extjson.Strict
		}
		if f.key.name == formatSchema {
			f.key.schema, err = chooseSchema("output.schema.key", keySchema, defaultKeySchema)
		}
		if f.value.name == formatSchema && !infer && err == nil {
			f.value.schema, err = chooseSchema("output.schema.value", valueSchema, defaultValueSchema)
		}
		return err
	})
}

// encode returns a value that refers to the document and to the encoder's buffers.
func (e *encoder) encode(f format, document bson.Raw) (_ connect.Value, err error) {
	whole := bson.RawValue{Type: bson.TypeEmbeddedDocument, Value: document}
	switch f.name {
	case formatJSON:
		return e.value(connect.Primitive(connect.String, false), whole)
	case formatBSON:
		return e.value(connect.Primitive(connect.Bytes, false), whole)
	}
	if err := validate(document, 0); err != nil {
		return connect.Value{}, err
	}
	schema := f.schema
	if schema == nil {
		schema, err = e.inferred.schema(document)
		if err != nil {
			return connect.Value{}, err
		}
	}
	return e.value(schema, whole)
}

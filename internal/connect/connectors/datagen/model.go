package datagen

import (
	"errors"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/datagen/generator"
	"barnabas/internal/connect/convert/avrovalue"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/formats/schemas/avro"
)

// model makes the keys and values of one schema.
type model struct {
	generator *generator.Generator
	reader    *avrovalue.Reader
	keyIndex  int // -1 without a key
	keySchema *connect.Schema

	builder codec.Builder
	encoded []byte
}

type modelOptions struct {
	generator.Options
	// key is the configuration key that gave the schema.
	key      string
	keyField string
}

// invalid reports a parser's error, which may quote the schema.
func (o modelOptions) invalid(err error) error {
	if o.HideNames {
		return connect.Invalid(o.key, "the file does not hold a usable Avro schema; put its text into %s to see the reason", keyString)
	}
	return connect.Invalid(o.key, "%v", err)
}

func newReader(text string) (*avrovalue.Reader, error) {
	return avrovalue.NewResolvingReader(text, text, 0, avrovalue.Options{})
}

func newModel(text string, o modelOptions) (*model, error) {
	schema, err := generator.Parse(text)
	if err != nil {
		return nil, o.invalid(err)
	}
	root := schema.Root()
	if root.Kind != avro.Record {
		return nil, connect.Invalid(o.key, "the schema must be that of a record")
	}
	m := &model{keyIndex: -1, keySchema: connect.Primitive(connect.String, true)}
	// The reader comes first, because it limits the depth and the number of types.
	m.reader, err = newReader(text)
	if err != nil {
		return nil, o.invalid(err)
	}
	m.generator, err = generator.New(schema, o.Options)
	if err != nil {
		return nil, connect.Invalid(o.key, "%v", err)
	}
	if o.keyField == "" {
		return m, nil
	}
	index, found := root.Index(o.keyField)
	if !found {
		return nil, connect.Invalid(keyKeyField, "the schema has no field %q", o.keyField)
	}
	// The key has the schema of the field's type, without the field's default.
	keys, err := newReader(root.Fields[index].Type.Standalone())
	if err != nil {
		return nil, o.invalid(err)
	}
	m.keyIndex = index
	m.keySchema = keys.Schema()
	return m, nil
}

// next sets the key and the value of a record. They are valid until the next call.
func (m *model) next(record *connect.Record, random *generator.Random) error {
	m.encoded = m.generator.Append(m.encoded[:0], random)
	value, _, err := m.reader.Decode(&m.builder, m.encoded)
	if err != nil { // its text may quote an option (invariant 5)
		return errors.New("a generated value does not fit its Connect type or has too many parts; check the ranges and options of the schema")
	}
	record.Value = value
	record.Key = connect.Null(m.keySchema)
	if m.keyIndex >= 0 {
		record.Key = value.Elements()[m.keyIndex].As(m.keySchema)
	}
	return nil
}

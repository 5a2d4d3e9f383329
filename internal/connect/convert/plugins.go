package convert

import (
	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/formats/schemas"
	"barnabas/serde"
)

// The class names that messages recommend.
const (
	apache          = "org.apache.kafka.connect."
	jsonClass       = apache + "json.JsonConverter"
	stringClass     = apache + "storage.StringConverter"
	bytesClass      = apache + "converters.ByteArrayConverter"
	integerClass    = apache + "converters.IntegerConverter"
	longClass       = apache + "converters.LongConverter"
	avroClass       = "io.confluent.connect.avro.AvroConverter"
	protobufClass   = "io.confluent.connect.protobuf.ProtobufConverter"
	jsonSchemaClass = "io.confluent.connect.json.JsonSchemaConverter"
)

// Plugins returns the converters and header converters.
func Plugins() []connect.Plugin {
	fixed := func(name string, t connect.Type, size int) connect.Plugin {
		return local(apache+"converters."+name+"Converter", func() format { return fixedFormat{t: t, size: size} })
	}
	return []connect.Plugin{
		local(jsonClass, func() format { return new(jsonFormat) }),
		local(stringClass, func() format { return new(stringFormat) }),
		local(bytesClass, func() format { return bytesFormat{} }),
		fixed("Boolean", connect.Boolean, 1),
		fixed("Short", connect.Int16, 2),
		fixed("Integer", connect.Int32, 4),
		fixed("Long", connect.Int64, 8),
		fixed("Float", connect.Float32, 4),
		fixed("Double", connect.Float64, 8),
		{Name: apache + "storage.SimpleHeaderConverter", New: func() connect.Configurable { return new(simpleHeaders) }},
		registered(schemas.Avro, func() schemaFormat { return new(avroFormat) }),
		registered(schemas.Protobuf, func() schemaFormat { return new(protobufFormat) }),
		registered(schemas.JSON, func() schemaFormat { return new(jsonSchemaFormat) }),
		apicurioPlugin("AvroConverter", func() apicurioFormat { return new(apicurioAvro) }),
		apicurioPlugin("ExtJsonConverter", func() apicurioFormat { return new(apicurioJSON) }),
		binaryDataPlugin(),
	}
}

// format is an encoding that does not depend on where in a record the bytes are.
type format interface {
	define(*connect.Keys)
	append(dst []byte, v connect.Value) ([]byte, error)
	decode(b []byte) (connect.Value, error)
}

// converter makes a Converter and a HeaderConverter of a format.
type converter struct {
	confine.Harmless
	format
	class string
}

func local(class string, create func() format) connect.Plugin {
	return connect.Plugin{Name: class, New: func() connect.Configurable { return &converter{format: create(), class: class} }}
}

func (c *converter) Define(k *connect.Keys) {
	c.define(k)
	k.NoEffect("the worker tells the converter whether it converts a key, a value or a header", "converter.type")
}

func (c *converter) Append(_ *serde.Site, dst []byte, v connect.Value) ([]byte, error) {
	return c.append(dst, v)
}

func (c *converter) AppendHeader(dst []byte, _, _ string, v connect.Value) ([]byte, error) {
	return c.append(dst, v)
}

func (c *converter) Decode(at *serde.Site, b []byte) (connect.Value, error) {
	return c.decodePart(partOf(at), b)
}

func (c *converter) DecodeHeader(_, _ string, b []byte) (connect.Value, error) {
	return c.decodePart("header", b)
}

func (c *converter) decodePart(part string, b []byte) (connect.Value, error) {
	v, err := c.decode(b)
	if err != nil {
		current := setting{class: c.class}
		if json, ok := c.format.(*jsonFormat); ok {
			current.envelope = json.decoder.Envelope && json.decoder.Schema == nil
		}
		err = diagnose(err, part, current, b)
	}
	return v, err
}

func partOf(at *serde.Site) string {
	if at != nil && at.Key {
		return "key"
	}
	return "value"
}

package console

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

// defaultRegistryURL is the default of Confluent's console scripts.
const defaultRegistryURL = "http://localhost:8081"

// registryFormat has the names by which Confluent's tools select a schema format.
type registryFormat struct {
	schemaType schemas.Type
	// script precedes "producer" and "consumer", and class precedes "Reader" and "Formatter".
	script, class, deserializer string
}

func findRegistryFormat(match func(registryFormat) bool) (registryFormat, bool) {
	const formatters, serializers = "io.confluent.kafka.formatter.", "io.confluent.kafka.serializers."
	for _, f := range []registryFormat{
		{schemas.Avro, "kafka-avro-console-", formatters + "AvroMessage", serializers + "KafkaAvroDeserializer"},
		{schemas.Protobuf, "kafka-protobuf-console-", formatters + "protobuf.ProtobufMessage", serializers + "protobuf.KafkaProtobufDeserializer"},
		{schemas.JSON, "kafka-json-schema-console-", formatters + "json.JsonSchemaMessage", serializers + "json.KafkaJsonSchemaDeserializer"},
	} {
		if match(f) {
			return f, true
		}
	}
	return registryFormat{}, false
}

func registryReader(class string) (registryFormat, bool) {
	return findRegistryFormat(func(f registryFormat) bool { return class == f.class+"Reader" })
}

// RegistryScript returns the tool for the name of one of Confluent's scripts, such as
// kafka-avro-console-producer, or nil.
func RegistryScript(name string) func([]string, tool.IO) int {
	f, ok := findRegistryFormat(func(f registryFormat) bool { return name == f.script+"producer" || name == f.script+"consumer" })
	if !ok {
		return nil
	}
	run := Consumer
	option := "--formatter"
	class := f.class + "Formatter"
	if name == f.script+"producer" {
		run = Producer
		option = "--line-reader"
		class = f.class + "Reader"
	}
	return func(args []string, o tool.IO) int {
		if len(args) > 0 && !slices.ContainsFunc(args, func(arg string) bool { return arg == option || strings.HasPrefix(arg, option+"=") }) {
			args = append([]string{option, class}, args...)
		}
		return run(args, o)
	}
}

// shared returns a reader of properties that, unlike text, can read one several times. A name
// with the prefix overrides the plain one.
func (p formatProperties) shared(all formatProperties, prefix string) func(name string) string {
	return func(name string) string {
		delete(p, name)
		delete(p, prefix+name)
		if name == "schema.registry.url" {
			return cmp.Or(all[prefix+name], all[name], defaultRegistryURL)
		}
		return cmp.Or(all[prefix+name], all[name])
	}
}

// registryEncoders returns the encoders of keys and values for a reader class. It registers or
// looks up the schemas at once, so that a line can fail only for its own content.
func registryEncoders(ctx context.Context, class, topic string, props formatProperties) (keys, values encoder, err error) {
	keys = encodeVerbatim
	values = encodeVerbatim
	format, ok := registryReader(class)
	if !ok {
		return keys, values, nil
	}
	if legacy := props.text("auto.register", ""); legacy != "" {
		props["auto.register.schemas"] = cmp.Or(props["auto.register.schemas"], legacy)
	}
	property := props.shared(maps.Clone(props), "")
	config, err := registryclient.ReadConfig(property)
	if err != nil {
		return nil, nil, err
	}
	e := encoderSource{registry: registryclient.New(config), schemaType: format.schemaType, topic: topic, props: props}
	defer e.registry.Close()
	e.selection, err = registryclient.ReadSelection(property)
	if err != nil {
		return nil, nil, err
	}
	if strings.EqualFold(strings.TrimSpace(props["parse.key"]), "true") {
		switch serializer := props.text("key.serializer", ""); strings.TrimPrefix(serializer, serializationPackage) {
		case "":
			keys, err = e.encoder(ctx, "key")
		case "StringSerializer":
		default:
			err = fmt.Errorf("key.serializer %s is not supported: use %sStringSerializer or key.schema", serializer, serializationPackage)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	values, err = e.encoder(ctx, "value")
	return keys, values, err
}

// encoderSource makes encoders from the properties PART.schema, PART.schema.file, PART.schema.id,
// PART.refs and PART.schema.full.name, where PART is key or value.
type encoderSource struct {
	registry   *registryclient.Client
	selection  registryclient.Selection
	schemaType schemas.Type
	topic      string
	props      formatProperties
}

func (e encoderSource) encoder(ctx context.Context, part string) (encoder, error) {
	own, err := e.ownSchema(ctx, part)
	if err != nil {
		return nil, err
	}
	selection := e.selection
	if text := e.props.text(part+".schema.id", ""); text != "" {
		id, err := strconv.ParseInt(text, 10, 32)
		if err != nil || id <= 0 || own.Parsed != nil {
			return nil, fmt.Errorf("%s.schema.id must be a schema id, and excludes %[1]s.schema and %[1]s.schema.file", part)
		}
		selection.ID = int32(id)
	}
	if own.Parsed == nil && selection.ID == 0 && !selection.Latest {
		return nil, fmt.Errorf("set one of the reader properties %s.schema, %[1]s.schema.file, %[1]s.schema.id and use.latest.version", part)
	}
	message := ""
	if e.schemaType == schemas.Protobuf {
		message = strings.TrimPrefix(strings.TrimSpace(e.props.text(part+".schema.full.name", "")), ".")
		own.RecordName = cmp.Or(message, own.RecordName)
	}
	if own.Parsed != nil { // so that a wrong name registers nothing
		if _, err := jsonWriter(own.Parsed, part, message); err != nil {
			return nil, err
		}
	}
	schema, err := e.registry.Select(ctx, selection, registryclient.Place{Topic: e.topic, Key: part == "key"}, own)
	if err == nil && message != "" { // readers count messages in the registry's form of the file
		schema, err = e.registry.ByID(ctx, schema.ID, e.topic+"-"+part)
	}
	if err != nil {
		return nil, err
	}
	write, err := jsonWriter(schema.Schema, part, message)
	if err != nil {
		return nil, err
	}
	return func(text []byte) ([]byte, error) {
		data, err := write(registryclient.AppendHeader(make([]byte, 0, len(text)+8), schema.ID), text)
		if err != nil {
			return nil, fmt.Errorf("the %s does not fit schema %d: %w", part, schema.ID, err)
		}
		return data, nil
	}, nil
}

// jsonWriter returns the function that converts JSON to a payload. message is the full name of a
// Protobuf message, or empty for the schema's default.
func jsonWriter(schema schemas.Schema, part, message string) (func(dst, text []byte) ([]byte, error), error) {
	if message == "" {
		return schema.AppendFromJSON, nil
	}
	file := schemas.AsProtobuf(schema)
	if _, err := file.AppendIndexes(nil, message); err != nil {
		return nil, fmt.Errorf("%s.schema.full.name: %w", part, err)
	}
	return func(dst, text []byte) ([]byte, error) { return file.AppendFromJSONAs(dst, message, text) }, nil
}

func (e encoderSource) ownSchema(ctx context.Context, part string) (own registryclient.Local, err error) {
	own.Type = e.schemaType
	own.Text = e.props.text(part+".schema", "")
	if path := e.props.text(part+".schema.file", ""); path != "" {
		if own.Text != "" {
			return own, fmt.Errorf("set only one of %s.schema and %[1]s.schema.file", part)
		}
		text, err := textfile.Read(path)
		if err != nil {
			return own, fmt.Errorf("%s.schema.file: %w", part, err)
		}
		own.Text = string(text)
	}
	if own.Text == "" {
		return own, nil
	}
	if err := json.Unmarshal([]byte(e.props.text(part+".refs", "[]")), &own.References); err != nil {
		return own, fmt.Errorf(`%s.refs must be a list such as [{"name":"a.B","subject":"b","version":1}]: %w`, part, err)
	}
	parsed, err := e.registry.Parse(ctx, own.Definition)
	if err != nil {
		return own, fmt.Errorf("%s.schema: %w", part, err)
	}
	own.RecordName = parsed.Name()
	own.Parsed = parsed.Schema
	return own, nil
}

// registryColumn prints keys or values as JSON, whichever type their schema has.
type registryColumn struct {
	ctx         context.Context
	registry    *registryclient.Client
	key         bool
	printID     bool
	idSeparator string
}

// registryColumns returns the columns of keys and values, each nil unless the formatter class or
// its deserializer is one of Confluent's, and the class that prints the rest of the line.
func registryColumns(ctx context.Context, class string, props formatProperties) (columns [2]*registryColumn, lineClass string, err error) {
	_, byFormatter := findRegistryFormat(func(f registryFormat) bool { return class == f.class+"Formatter" })
	if byFormatter {
		class = defaultFormatterClass
	}
	if class != defaultFormatterClass && class != loggingFormatterClass {
		return columns, class, nil
	}
	all := maps.Clone(props)
	for i, name := range []string{"key.deserializer", "value.deserializer"} {
		deserializer := strings.TrimSpace(props[name])
		_, named := findRegistryFormat(func(f registryFormat) bool { return deserializer == f.deserializer })
		if !named && (!byFormatter || deserializer != "") {
			continue
		}
		delete(props, name)
		property := props.shared(all, name+".")
		config, err := registryclient.ReadConfig(property)
		if err != nil {
			return columns, class, err
		}
		columns[i] = &registryColumn{ctx: ctx, registry: registryclient.New(config), key: i == 0,
			printID: strings.EqualFold(strings.TrimSpace(property("print.schema.ids")), "true"), idSeparator: cmp.Or(property("schema.id.separator"), "\t")}
	}
	return columns, class, nil
}

func (c *registryColumn) appendField(dst []byte, r *client.Record, data []byte, nullLiteral string) ([]byte, error) {
	var id int32 // null has none, and neither has a schema that a GUID names
	if data == nil {
		dst = append(dst, nullLiteral...)
	} else {
		schema, payload, err := c.registry.Split(c.ctx, registryclient.Place{Topic: r.Topic, Key: c.key, Headers: r.Headers}, data)
		if err != nil {
			return nil, err
		}
		dst, err = schema.AppendJSON(dst, payload)
		if err != nil {
			return nil, err
		}
		id = schema.ID
	}
	switch {
	case !c.printID:
		return dst, nil
	case id == 0:
		return append(append(dst, c.idSeparator...), nullLiteral...), nil
	}
	return strconv.AppendInt(append(dst, c.idSeparator...), int64(id), 10), nil
}

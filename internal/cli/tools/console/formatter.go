package console

import (
	"fmt"
	"strconv"

	"barnabas/client"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/internaltopics"
	"barnabas/internal/protocol/kafka"
)

const (
	formatterPackage      = "org.apache.kafka.tools.consumer."
	defaultFormatterClass = formatterPackage + "DefaultMessageFormatter"
	loggingFormatterClass = formatterPackage + "LoggingMessageFormatter"
)

// formatterOf returns the formatter that the command line asks for.
func formatterOf(set *options.Set, o tool.IO) (formatter, error) {
	props, err := tool.ReadProperties(set.Get("formatter-config"), append(set.All("property"), set.All("formatter-property")...))
	if err != nil {
		return nil, err
	}
	for flag, name := range map[string]string{"key-deserializer": "key.deserializer", "value-deserializer": "value.deserializer"} {
		if class := set.Get(flag); class != "" {
			props[name] = class
		}
	}
	columns, class, err := registryColumns(o.Context, set.Get("formatter"), props)
	if err != nil {
		return nil, err
	}
	f, err := newFormatter(class, props)
	if err != nil {
		return nil, err
	}
	if lines, ok := f.(*lineFormatter); ok {
		lines.registryKeys = columns[0]
		lines.registryValues = columns[1]
	}
	formatProperties(props).warnUnused(o, "formatter")
	return f, nil
}

func newFormatter(class string, props formatProperties) (formatter, error) {
	switch class {
	case defaultFormatterClass, loggingFormatterClass:
		return newLineFormatter(props)
	case formatterPackage + "NoOpMessageFormatter":
		return noOpFormatter{}, nil
	case formatterPackage + "OffsetsMessageFormatter":
		return &coordinatorFormatter{types: []int16{0, 1}, key: internaltopics.GroupKey, value: internaltopics.GroupValue}, nil
	case formatterPackage + "GroupMetadataMessageFormatter":
		return &coordinatorFormatter{types: []int16{2}, key: internaltopics.GroupKey, value: internaltopics.GroupValue}, nil
	case formatterPackage + "TransactionLogMessageFormatter":
		return &coordinatorFormatter{types: []int16{0}, key: internaltopics.TransactionKey, value: internaltopics.TransactionValue}, nil
	case formatterPackage + "group.share.ShareGroupStateMessageFormatter":
		return &coordinatorFormatter{types: []int16{0, 1}, key: internaltopics.ShareStateKey, value: internaltopics.ShareStateValue}, nil
	}
	return nil, tool.WithHint(fmt.Errorf("formatter %s is not supported: Barnabas cannot load Java classes", class),
		"The built-in formatters are %s{Default,Logging,NoOp,Offsets,GroupMetadata,TransactionLog,group.share.ShareGroupState}MessageFormatter.", formatterPackage)
}

type noOpFormatter struct{}

func (noOpFormatter) appendRecord(dst []byte, _ *client.Record) ([]byte, error) { return dst, nil }

// lineFormatter prints a line for each record, as Apache Kafka's DefaultMessageFormatter does.
type lineFormatter struct {
	columns                                       []column
	keySeparator, lineSeparator, headersSeparator string
	nullLiteral                                   string
	keys, values, headerValues                    decoder
	// These replace keys and values if they are not nil.
	registryKeys, registryValues *registryColumn
	// deliveryCount is that of the next record. It is 0 outside of a share group.
	deliveryCount int
}

// column appends one field of a line.
type column func(dst []byte, r *client.Record) ([]byte, error)

func newLineFormatter(props formatProperties) (*lineFormatter, error) {
	f := &lineFormatter{keySeparator: props.text("key.separator", "\t"), lineSeparator: props.text("line.separator", "\n"),
		headersSeparator: props.text("headers.separator", ","), nullLiteral: props.text("null.literal", "null")}
	var err error
	f.keys, err = decoderOf(props, "key")
	if err != nil {
		return nil, err
	}
	f.values, err = decoderOf(props, "value")
	if err != nil {
		return nil, err
	}
	f.headerValues, err = decoderOf(props, "headers")
	if err != nil {
		return nil, err
	}
	for _, c := range []struct {
		name   string
		column column
	}{
		{"timestamp", appendTimestamp},
		{"partition", numberColumn("Partition:", func(r *client.Record) int64 { return int64(r.Partition) })},
		{"offset", numberColumn("Offset:", func(r *client.Record) int64 { return r.Offset })},
		{"delivery", f.appendDeliveryCount},
		// Apache Kafka's console consumers do not pass the epoch to their formatter.
		{"epoch", constantColumn("Epoch:NOT_PRESENT")},
		{"headers", f.appendHeaders},
		{"key", f.appendKey},
		{"value", f.appendValue},
	} {
		if props.flag("print."+c.name, c.name == "value") {
			f.columns = append(f.columns, c.column)
		}
	}
	return f, nil
}

func (f *lineFormatter) appendRecord(dst []byte, r *client.Record) (_ []byte, err error) {
	for i, column := range f.columns {
		dst, err = column(dst, r)
		if err != nil {
			return nil, err
		}
		if i < len(f.columns)-1 {
			dst = append(dst, f.keySeparator...)
		} else {
			dst = append(dst, f.lineSeparator...)
		}
	}
	return dst, nil
}

func (f *lineFormatter) appendKey(dst []byte, r *client.Record) ([]byte, error) {
	if f.registryKeys != nil {
		return f.registryKeys.appendField(dst, r, r.Key, f.nullLiteral)
	}
	return f.appendField(dst, f.keys, r.Topic, r.Key)
}

func (f *lineFormatter) appendValue(dst []byte, r *client.Record) ([]byte, error) {
	if f.registryValues != nil {
		return f.registryValues.appendField(dst, r, r.Value, f.nullLiteral)
	}
	return f.appendField(dst, f.values, r.Topic, r.Value)
}

func (f *lineFormatter) appendDeliveryCount(dst []byte, _ *client.Record) ([]byte, error) {
	if f.deliveryCount == 0 {
		return append(dst, "Delivery:NOT_PRESENT"...), nil
	}
	return strconv.AppendInt(append(dst, "Delivery:"...), int64(f.deliveryCount), 10), nil
}

func constantColumn(text string) column {
	return func(dst []byte, _ *client.Record) ([]byte, error) { return append(dst, text...), nil }
}

func numberColumn(label string, number func(*client.Record) int64) column {
	return func(dst []byte, r *client.Record) ([]byte, error) {
		return strconv.AppendInt(append(dst, label...), number(r), 10), nil
	}
}

func appendTimestamp(dst []byte, r *client.Record) ([]byte, error) {
	ms := r.Timestamp.UnixMilli()
	label := "CreateTime:"
	switch {
	case ms == kafka.NoTimestamp:
		return append(dst, "NO_TIMESTAMP"...), nil
	case r.Attrs.TimestampType() == 1:
		label = "LogAppendTime:"
	}
	return strconv.AppendInt(append(dst, label...), ms, 10), nil
}

func (f *lineFormatter) appendHeaders(dst []byte, r *client.Record) (_ []byte, err error) {
	if len(r.Headers) == 0 {
		return append(dst, "NO_HEADERS"...), nil
	}
	for i, h := range r.Headers {
		if i > 0 {
			dst = append(dst, f.headersSeparator...)
		}
		dst, err = f.appendField(append(append(dst, h.Key...), ':'), f.headerValues, r.Topic, h.Value)
		if err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// appendField prints null.literal for null. Apache Kafka deserializes that text instead,
// and so prints 1853189228 for a null integer.
func (f *lineFormatter) appendField(dst []byte, decode decoder, topic string, data []byte) ([]byte, error) {
	if data == nil {
		return append(dst, f.nullLiteral...), nil
	}
	return decode(dst, topic, data)
}

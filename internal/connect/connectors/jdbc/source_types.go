package jdbc

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/jdbc/dialect"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/drivers/dbconn"
)

// rowDecoder turns rows into structs. A struct is valid until the next row.
type rowDecoder struct {
	columns []dialect.Column
	schema  *connect.Schema
	fields  []fieldDecoder
	values  []connect.Value
	scratch []byte // holds the values that are not the server's text
	numbers dialect.Decimals
	// altered describes the values of the last row that were rounded.
	altered []string
}

type fieldDecoder func(text []byte) (connect.Value, error)

func (c *sourceConnector) newRowDecoder(name string, columns []dialect.Column) (d *rowDecoder, err error) {
	d = &rowDecoder{columns: columns, values: make([]connect.Value, len(columns))}
	spec := connect.SchemaSpec{Type: connect.Struct, Name: name}
	for _, column := range columns {
		field, decode := c.mapColumn(d, column)
		// Confluent's connector leaves out columns of other types; as optional fields they are a compatible addition.
		omittedByConfluent := column.Kind == dialect.KindOther && !c.isMoneyAsDouble(column)
		field.Optional = !column.NotNull || omittedByConfluent
		if c.db.ZeroDatesAsNull && (column.Kind == dialect.KindDate || column.Kind == dialect.KindTimestamp || column.Kind == dialect.KindYear) {
			field.Optional = true
			decode = zeroAsNull(decode)
		}
		schema, err := connect.NewSchema(field)
		if err != nil {
			return nil, connect.Fatal(fmt.Errorf("column %s: %w", column.Name, err))
		}
		spec.Fields = append(spec.Fields, connect.Field{Name: column.Name, Schema: schema})
		d.fields = append(d.fields, decode)
	}
	d.schema, err = connect.NewSchema(spec)
	return d, connect.Fatal(err)
}

func (d *rowDecoder) decode(row [][]byte) (_ connect.Value, err error) {
	d.scratch = d.scratch[:0]
	d.altered = d.altered[:0]
	for i, text := range row[:len(d.columns)] {
		if text == nil {
			d.values[i] = connect.Value{}
		} else {
			d.values[i], err = d.fields[i](text)
			if err != nil {
				return connect.Value{}, fmt.Errorf("column %s: %w", d.columns[i].Name, err)
			}
		}
	}
	return connect.StructValue(d.schema, d.values), nil
}

// keep makes grown the scratch buffer and returns what was appended to it.
func (d *rowDecoder) keep(grown []byte) []byte {
	added := grown[len(d.scratch):]
	d.scratch = grown
	return added
}

// isMoneyAsDouble applies money.mapping. Its default is text, because a double cannot hold every amount exactly.
func (c *sourceConnector) isMoneyAsDouble(column dialect.Column) bool {
	return column.Variant == dialect.VariantMoney && c.moneyMapping == "double"
}

// mapColumn follows the mapping of Confluent's connector with the vendors' drivers.
func (c *sourceConnector) mapColumn(d *rowDecoder, column dialect.Column) (connect.SchemaSpec, fieldDecoder) {
	if c.isMoneyAsDouble(column) {
		return connect.SchemaSpec{Type: connect.Float64}, d.decodeMoney(column)
	}
	switch c.numericKind(column) {
	case dialect.KindBool:
		return connect.SchemaSpec{Type: connect.Boolean}, func(text []byte) (connect.Value, error) {
			return connect.BoolValue(string(text) == "t" || string(text) == "1"), nil
		}
	case dialect.KindInt8:
		return connect.SchemaSpec{Type: connect.Int8}, integerDecoder(connect.Int8Value)
	case dialect.KindInt16:
		return connect.SchemaSpec{Type: connect.Int16}, integerDecoder(connect.Int16Value)
	case dialect.KindInt32:
		return connect.SchemaSpec{Type: connect.Int32}, integerDecoder(connect.Int32Value)
	case dialect.KindInt64:
		return connect.SchemaSpec{Type: connect.Int64}, integerDecoder(connect.Int64Value)
	case dialect.KindFloat32:
		return connect.SchemaSpec{Type: connect.Float32}, floatDecoder(connect.Float32Value, 32)
	case dialect.KindFloat64:
		if column.Kind == dialect.KindDecimal && c.numericMapping == "best_fit" {
			loss := "numeric.mapping=best_fit rounds column " + column.Name + " to a double; set numeric.mapping=none to keep all digits"
			return connect.SchemaSpec{Type: connect.Float64}, d.decodeAsDouble(loss)
		}
		return connect.SchemaSpec{Type: connect.Float64}, floatDecoder(connect.Float64Value, 64)
	case dialect.KindDecimal:
		return d.mapDecimal(column)
	case dialect.KindBits:
		if column.Precision <= 8 {
			return connect.SchemaSpec{Type: connect.Int8}, decodeByte
		}
		fallthrough
	case dialect.KindBytes:
		return connect.SchemaSpec{Type: connect.Bytes}, func(raw []byte) (connect.Value, error) { return connect.BytesValue(raw), nil }
	case dialect.KindHexBytes:
		return connect.SchemaSpec{Type: connect.Bytes}, func(text []byte) (connect.Value, error) {
			grown, err := hex.AppendDecode(d.scratch, bytes.TrimPrefix(text, []byte(`\x`)))
			return connect.BytesValue(d.keep(grown)), err
		}
	case dialect.KindYear:
		return connect.LogicalSpec(connect.Date), c.decodeYear
	case dialect.KindDate:
		return connect.LogicalSpec(connect.Date), c.decodeDate
	case dialect.KindTime:
		return connect.LogicalSpec(connect.Time), decodeTime
	case dialect.KindTimestamp, dialect.KindZonedTimestamp:
		return c.mapTimestamp(d)
	}
	return connect.SchemaSpec{Type: connect.String}, func(text []byte) (connect.Value, error) { return connect.TextValue(text), nil }
}

// numericKind applies numeric.mapping. A NUMERIC without a precision never becomes an integer.
func (c *sourceConnector) numericKind(column dialect.Column) dialect.Kind {
	digits := column.Precision - min(column.Scale, 0)
	fits := column.Precision > 0 && digits <= 18
	switch {
	case column.Kind != dialect.KindDecimal || !c.traits.MapsNumerics || c.numericMapping == "" || c.numericMapping == "none":
	case fits && (column.Scale == 0 || (column.Scale < 0 && c.numericMapping != "precision_only")):
		switch {
		case digits > 9:
			return dialect.KindInt64
		case digits > 4:
			return dialect.KindInt32
		case digits > 2:
			return dialect.KindInt16
		}
		return dialect.KindInt8
	case fits && c.numericMapping == "best_fit", c.numericMapping == "best_fit_eager_double" && (column.Scale > 0 || column.Precision == 0):
		return dialect.KindFloat64
	}
	return column.Kind
}

func integerDecoder[N int8 | int16 | int32 | int64](value func(N) connect.Value) fieldDecoder {
	return func(text []byte) (connect.Value, error) {
		n, err := strconv.ParseInt(connect.TextValue(text).Text(), 10, 64)
		if err != nil || int64(N(n)) != n {
			return connect.Value{}, fmt.Errorf("the number does not fit %v; cast it to a decimal in a view or query", value(0).Type())
		}
		return value(N(n)), nil
	}
}

func floatDecoder[F float32 | float64](value func(F) connect.Value, bits int) fieldDecoder {
	return func(text []byte) (connect.Value, error) {
		f, err := strconv.ParseFloat(connect.TextValue(text).Text(), bits)
		if err != nil {
			return connect.Value{}, fmt.Errorf("the number does not fit %v", value(0).Type())
		}
		return value(F(f)), nil
	}
}

// decodeMoney reads an amount as a double, which is its type in the Java driver.
func (d *rowDecoder) decodeMoney(column dialect.Column) fieldDecoder {
	decode := d.decodeAsDouble("an amount in column " + column.Name + " is rounded to a double; to keep all digits, cast it to numeric in a view or query")
	return func(text []byte) (connect.Value, error) {
		return decode(d.keep(dbconn.AppendMoney(d.scratch, text, column.Scale)))
	}
}

// decodeAsDouble reads a decimal number as a double, and notes the description for one that this rounds.
func (d *rowDecoder) decodeAsDouble(description string) fieldDecoder {
	decode := floatDecoder(connect.Float64Value, 64)
	return func(text []byte) (connect.Value, error) {
		if f, exact := codec.ExactFloat(connect.TextValue(text).Text(), 64); exact {
			return connect.Float64Value(f), nil
		}
		d.altered = append(d.altered, description)
		return decode(text)
	}
}

func decodeByte(raw []byte) (connect.Value, error) {
	if len(raw) != 1 {
		return connect.Value{}, errors.New("the value is not one byte")
	}
	return connect.Int8Value(int8(raw[0])), nil
}

func (d *rowDecoder) mapDecimal(column dialect.Column) (connect.SchemaSpec, fieldDecoder) {
	if column.Precision == 0 {
		column.Scale = dialect.UnlimitedScale
	}
	spec := connect.DecimalSpec(column.Scale)
	spec.Parameters = append(spec.Parameters, connect.Parameter{Key: "connect.decimal.precision", Value: strconv.Itoa(column.Precision)})
	if column.Precision == 0 { // which is not a valid precision in Avro
		spec.Parameters = spec.Parameters[:1]
	}
	return spec, func(text []byte) (connect.Value, error) {
		grown, err := d.numbers.AppendUnscaled(d.scratch, text, column.Scale)
		if err != nil {
			return connect.Value{}, err
		}
		return connect.BytesValue(d.keep(grown)), nil
	}
}

func zeroAsNull(decode fieldDecoder) fieldDecoder {
	return func(text []byte) (connect.Value, error) {
		if len(bytes.Trim(text, "0-:. ")) == 0 {
			return connect.Value{}, nil
		}
		return decode(text)
	}
}

func (c *sourceConnector) decodeYear(text []byte) (connect.Value, error) {
	year, _ := (&dialect.Scanner{B: text}).Number()
	if year == 0 {
		return connect.Value{}, dialect.ErrNoDate
	}
	return connect.Int32Value(int32(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix() / dialect.SecondsPerDay)), nil
}

func (c *sourceConnector) decodeDate(text []byte) (connect.Value, error) {
	t, err := c.calendar.Utc().Parse(text)
	return connect.Int32Value(int32(t.Unix() / dialect.SecondsPerDay)), err
}

// decodeTime converts a time with an offset to UTC, and leaves one without as it is.
func decodeTime(text []byte) (connect.Value, error) {
	s := dialect.Scanner{B: text}
	clock := s.Clock()
	if offset, zoned := s.Offset(); zoned {
		clock = (clock - time.Duration(offset)*time.Second + 24*time.Hour) % (24 * time.Hour)
	}
	if s.Bad || clock > 24*time.Hour {
		return connect.Value{}, errors.New("the time is negative or more than 24 hours, which Connect's Time cannot hold")
	}
	return connect.Int32Value(int32(clock / time.Millisecond)), nil
}

func (c *sourceConnector) mapTimestamp(d *rowDecoder) (connect.SchemaSpec, fieldDecoder) {
	unit, form, _ := strings.Cut(c.granularity, "_")
	spec := connect.SchemaSpec{Type: connect.String}
	iso := "2006-01-02T15:04:05.000000"
	switch form {
	case "logical":
		spec = connect.LogicalSpec(connect.Timestamp)
	case "long":
		spec.Type = connect.Int64
	}
	if unit == "nanos" {
		iso += "000"
	}
	return spec, func(text []byte) (connect.Value, error) {
		t, err := c.calendar.Parse(text)
		n := t.UnixMicro()
		switch {
		case err != nil || form == "logical":
			return connect.Int64Value(t.UnixMilli()), err
		case form == "iso_datetime_string":
			return connect.TextValue(d.keep(t.In(c.calendar.Zone).AppendFormat(d.scratch, iso))), nil
		case unit == "nanos" && max(n, -n) > math.MaxInt64/1000:
			return connect.Value{}, errors.New("the timestamp does not fit 64 bits of nanoseconds; use a timestamp.granularity of microseconds")
		case unit == "nanos":
			n *= 1000
		}
		if form == "long" {
			return connect.Int64Value(n), nil
		}
		return connect.TextValue(d.keep(strconv.AppendInt(d.scratch, n, 10))), nil
	}
}

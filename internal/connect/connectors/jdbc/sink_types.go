package jdbc

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/jdbc/dialect"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/unavailable"
)

func (c *sinkConnector) formatOf(name string, schema *connect.Schema) (dialect.Format, error) {
	t := schema.Type()
	if slices.Contains(c.timestampFields, name) && schema.Logical() == connect.NoLogical && (t == connect.Int64 || t == connect.String) {
		f := dialect.Format{Class: dialect.ClassTimestamp, Unit: time.Microsecond, Calendar: c.calendar, Avro: codec.AvroTimeOf(schema)}
		if c.timestampPrecision == "nanoseconds" {
			f.Unit = time.Nanosecond
		}
		return f, nil
	}
	switch schema.Logical() {
	case connect.Decimal:
		return dialect.Format{Class: dialect.ClassDecimal}, nil
	case connect.Date:
		if c.dateZone == "UTC" {
			return dialect.Format{Class: dialect.ClassDate, Calendar: c.calendar.Utc()}, nil
		}
		return dialect.Format{Class: dialect.ClassDate, Calendar: c.calendar}, nil
	case connect.Time:
		return dialect.Format{Class: dialect.ClassTime, Unit: time.Millisecond}, nil
	case connect.Timestamp:
		return dialect.Format{Class: dialect.ClassTimestamp, Unit: time.Millisecond, Calendar: c.calendar}, nil
	}
	if f, found := c.debeziumFormat(schema); found {
		return f, nil
	}
	switch {
	case t <= connect.Int64:
		return dialect.Format{Class: dialect.ClassInt, Calendar: c.calendar, Avro: codec.AvroTimeOf(schema)}, nil
	case t <= connect.Bytes:
		return dialect.Format{Class: [...]dialect.Class{connect.Float32: dialect.ClassFloat32, connect.Float64: dialect.ClassFloat64, connect.Boolean: dialect.ClassBool,
			connect.String: dialect.ClassText, connect.Bytes: dialect.ClassBytes}[t]}, nil
	case t == connect.Array && c.converts(dialect.ClassArray):
		element, err := c.formatOf("", schema.Values())
		return dialect.Format{Class: dialect.ClassArray, Element: &element}, err
	}
	return dialect.Format{}, fmt.Errorf("%v has no column type for %v; use the Flatten transform or leave the field out with fields.whitelist", c.db.Dialect, t)
}

// debeziumFormat recognizes a type by its name and shape. Debezium's timestamps without a zone
// hold the wall clock as if it were UTC, so db.timezone does not apply to them.
func (c *sinkConnector) debeziumFormat(schema *connect.Schema) (f dialect.Format, found bool) {
	name, ours := strings.CutPrefix(schema.Name(), "io.debezium.")
	if !ours {
		return f, false
	}
	t := schema.Type()
	has := func(field string, want connect.Type) bool {
		at := schema.FieldIndex(field)
		return at >= 0 && schema.Fields()[at].Schema.Type() == want
	}
	f = dialect.Format{Calendar: dialect.Calendar{Zone: time.UTC}, Unit: time.Millisecond, Debezium: true}
	if rest, micro := strings.CutPrefix(name, "time.Micro"); micro {
		name = "time." + rest
		f.Unit = time.Microsecond
	} else if rest, nano := strings.CutPrefix(name, "time.Nano"); nano {
		name = "time." + rest
		f.Unit = time.Nanosecond
	} else if t == connect.String {
		f.Unit = time.Microsecond
	}
	integer := t == connect.Int32 || t == connect.Int64
	switch name {
	case "time.Date":
		f.Class = dialect.ClassDate
		found = t == connect.Int32
	case "time.Time":
		f.Class = dialect.ClassTime
		found = integer
	case "time.Duration":
		f.Class = dialect.ClassDuration
		found = integer
	case "time.Timestamp":
		f.Class = dialect.ClassTimestamp
		found = integer
	case "time.ZonedTimestamp":
		f.Class = dialect.ClassZonedTimestamp
		f.Calendar.Zone = c.calendar.Zone
		found = t == connect.String
	case "time.IsoDate":
		f.Class = dialect.ClassISODate
		found = t == connect.String
	case "time.IsoTime":
		f.Class = dialect.ClassISOTime
		found = t == connect.String
	case "time.IsoTimestamp":
		f.Class = dialect.ClassISOTimestamp
		found = t == connect.String
	case "data.Bits":
		length, _ := schema.Parameter("length")
		f.Bits, _ = strconv.Atoi(length)
		f.Class = dialect.ClassBits
		found = t == connect.Bytes
	case "data.VariableScaleDecimal":
		f.Class = dialect.ClassVariableDecimal
		found = has("scale", connect.Int32) && has("value", connect.Bytes)
	case "data.geometry.Point":
		f.Class = dialect.ClassPoint
		found = has("x", connect.Float64) && has("y", connect.Float64)
	case "data.geometry.Geometry", "data.geometry.Geography":
		f.Class = dialect.ClassGeometry
		found = has("wkb", connect.Bytes)
	case "data.geometry.Line", "data.geometry.Circle":
		f.Class = dialect.ClassShape
		found = c.converts(dialect.ClassShape) && isLineOrCircle(schema)
	}
	return f, found
}

// unavailable reports whether v is one of the forms in which Debezium sends an unchanged TOAST value.
func (c *sinkConnector) unavailable(v connect.Value) bool {
	return unavailable.Is(v, c.placeholder)
}

// isLineOrCircle reports whether a schema of that name has the fields of a line or a circle.
func isLineOrCircle(schema *connect.Schema) bool {
	has := func(of *connect.Schema, names ...string) bool {
		return !slices.ContainsFunc(names, func(name string) bool {
			at := of.FieldIndex(name)
			return at < 0 || of.Fields()[at].Schema.Type() != connect.Float64 || of.Fields()[at].Schema.Optional()
		})
	}
	if schema.Name() == "io.debezium.data.geometry.Line" {
		return has(schema, "a", "b", "c")
	}
	at := schema.FieldIndex("center")
	return at >= 0 && has(schema, "radius") && has(schema.Fields()[at].Schema, "x", "y")
}

// debeziumFormatOf is formatOf with the types that only Debezium's sink writes. Connect's dates and timestamps
// are in UTC and in the Gregorian calendar, whatever use.time.zone is.
func (c *sinkConnector) debeziumFormatOf(schema *connect.Schema) (dialect.Format, error) {
	t := schema.Type()
	switch name := strings.TrimPrefix(schema.Name(), "io.debezium."); {
	case t == connect.Map && schema.Keys().Type() == connect.String && schema.Values().Type() <= connect.Bytes:
		return dialect.Format{Class: dialect.ClassMap}, nil
	case name == "data.Json" && t == connect.String && dialect.SourceType(schema) == "HSTORE" && c.converts(dialect.ClassHstoreJSON):
		return dialect.Format{Class: dialect.ClassHstoreJSON}, nil
	case name == "time.ZonedTime" && t == connect.String && c.converts(dialect.ClassZonedTime):
		return dialect.Format{Class: dialect.ClassZonedTime, Calendar: c.calendar, Debezium: true}, nil
	case (name == "data.FloatVector" || name == "data.DoubleVector") && t == connect.Array && isFloat(schema.Values()):
		return dialect.Format{Class: dialect.ClassVector}, nil
	case name == "data.SparseDoubleVector" && isSparseVector(schema) && c.converts(dialect.ClassSparseVector):
		return dialect.Format{Class: dialect.ClassSparseVector}, nil
	case t == connect.Int64 && name == "" && dialect.IsUnsignedBigint(schema):
		return dialect.Format{Class: dialect.ClassUnsigned}, nil
	case t == connect.Array && c.converts(dialect.ClassArray):
		element, err := c.debeziumFormatOf(schema.Values())
		return dialect.Format{Class: dialect.ClassArray, Element: &element}, err
	}
	f, err := c.formatOf("", schema)
	if schema.Logical() != connect.NoLogical {
		f.Calendar = dialect.Calendar{Zone: time.UTC}
	}
	return f, err
}

func isFloat(schema *connect.Schema) bool {
	return schema.Type() == connect.Float32 || schema.Type() == connect.Float64
}

func isSparseVector(schema *connect.Schema) bool {
	dimensions := schema.FieldIndex("dimensions")
	vector := schema.FieldIndex("vector")
	if dimensions < 0 || vector < 0 || schema.Fields()[dimensions].Schema.Type() > connect.Int64 {
		return false
	}
	entries := schema.Fields()[vector].Schema
	return entries.Type() == connect.Map && entries.Keys().Type() <= connect.Int64 && isFloat(entries.Values())
}

func (c *sinkConnector) converts(values dialect.Class) bool {
	return slices.Contains(c.traits.Classes, values)
}

func (c *sinkConnector) newEncoder(d dialect.Dialect) dialect.Encoder {
	return dialect.Encoder{Dialect: d, Zone: c.calendar.Zone, InUTC: c.debezium != nil, UntypedText: c.db.UntypedText}
}

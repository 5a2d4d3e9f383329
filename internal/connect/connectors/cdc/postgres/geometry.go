package postgres

import (
	"bytes"
	"encoding/binary"
	"math"
	"strconv"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// The geometry types of well-known binary (WKB), and the flag by which PostGIS announces an SRID.
const (
	wkbPoint      = 1
	wkbLineString = 2
	wkbPolygon    = 3
	wkbHasSRID    = 0x20000000
)

// geometryMapping covers the built-in geometric types and those of PostGIS and pgvector.
func geometryMapping(name string, _, _ int) mapping {
	point := connect.MustSchema(cdc.PointSpec())
	optional := func(name, doc string, fields ...connect.Field) connect.SchemaSpec {
		spec := cdc.Semantic("data.geometry."+name, connect.Struct)
		spec.Optional = true
		spec.Doc = doc
		spec.Fields = fields
		return spec
	}
	switch name {
	case "point":
		return numbers(cdc.PointSpec(), 2, "(0,0)", func(s *cdc.Scratch, _ *connect.Schema, n []connect.Value) connect.Value {
			return pointValue(s, point, n)
		})
	case "circle":
		spec := optional("Circle", "Geometry (CIRCLE)", connect.Field{Name: "center", Schema: point}, cdc.Required("radius", connect.Float64))
		return numbers(spec, 3, "<(0,0),0>", func(s *cdc.Scratch, schema *connect.Schema, n []connect.Value) connect.Value {
			return s.Struct(schema, pointValue(s, point, n[:2]), n[2])
		})
	case "line":
		spec := optional("Line", "Geometry (LINE)", cdc.Required("a", connect.Float64), cdc.Required("b", connect.Float64), cdc.Required("c", connect.Float64))
		return numbers(spec, 3, "{0,1,0}", func(_ *cdc.Scratch, schema *connect.Schema, n []connect.Value) connect.Value {
			return connect.StructValue(schema, n)
		})
	case "box", "lseg", "path", "polygon":
		return shapeMapping(name)
	case "geometry":
		return postgisMapping(cdc.GeometrySpec())
	case "geography":
		spec := optional("Geography", "Geography", cdc.Required("wkb", connect.Bytes), cdc.Optional("srid", connect.Int32))
		spec.Optional = false
		return postgisMapping(spec)
	case "vector":
		return vectorMapping("data.DoubleVector", connect.Float64, parseFloat64)
	case "halfvec":
		return vectorMapping("data.FloatVector", connect.Float32, parseFloat32)
	}
	return mapping{}
}

// parseNumbers returns the numbers between the brackets and commas of a text.
func parseNumbers(s *cdc.Scratch, text []byte) ([]connect.Value, error) {
	values := s.Values(bytes.Count(text, []byte(",")) + 1)[:0]
	for part := range bytes.SplitSeq(text, []byte(",")) {
		f, err := strconv.ParseFloat(view(bytes.Trim(part, "()[]{}<>")), 64)
		if err != nil {
			return nil, errSyntax
		}
		values = append(values, connect.Float64Value(f))
	}
	return values, nil
}

// numbers maps a type that consists of a fixed count of numbers.
func numbers(spec connect.SchemaSpec, count int, zero string, build func(*cdc.Scratch, *connect.Schema, []connect.Value) connect.Value) mapping {
	schema := connect.MustSchema(spec)
	return mapping{
		spec: spec,
		parse: func(s *cdc.Scratch, text []byte) (connect.Value, error) {
			n, err := parseNumbers(s, text)
			if err != nil || len(n) != count {
				return connect.Value{}, errSyntax
			}
			return build(s, schema, n), nil
		},
		zero: zero,
	}
}

// wkb returns little-endian WKB: the type and any counts, and then the coordinates.
func wkb(s *cdc.Scratch, header []uint32, coordinates ...[]connect.Value) connect.Value {
	start := len(s.Buffer)
	s.Buffer = append(s.Buffer, 1)
	for _, n := range header {
		s.Buffer = binary.LittleEndian.AppendUint32(s.Buffer, n)
	}
	for _, part := range coordinates {
		for _, c := range part {
			bits := math.Float64bits(c.Float())
			if math.IsNaN(c.Float()) {
				bits = 0x7ff8 << 48 // Java's NaN; Go's has its lowest bit set
			}
			s.Buffer = binary.LittleEndian.AppendUint64(s.Buffer, bits)
		}
	}
	return s.Bytes(start)
}

func pointValue(s *cdc.Scratch, schema *connect.Schema, n []connect.Value) connect.Value {
	return s.Struct(schema, n[0], n[1], wkb(s, []uint32{wkbPoint}, n), connect.Value{})
}

func shapeMapping(name string) mapping {
	schema := connect.MustSchema(cdc.GeometrySpec())
	// The zero of a path has no brackets, because Debezium's is neither open nor closed.
	zero := map[string]string{"box": "(0,0),(1,1)", "lseg": "[(0,0),(1,0)]", "path": "0,0,1,0", "polygon": "((0,0),(1,0),(0,1))"}[name]
	return mapping{
		spec: cdc.GeometrySpec(),
		parse: func(s *cdc.Scratch, text []byte) (connect.Value, error) {
			n, err := parseNumbers(s, text)
			if err != nil || len(n)%2 != 0 || (name == "box" && len(n) != 4) {
				return connect.Value{}, errSyntax
			}
			extensions := append(s.Values(4)[:0], connect.StringValue("type"), connect.StringValue(name))
			points := uint32(len(n) / 2)
			var shape connect.Value
			switch {
			case name == "box":
				shape = wkb(s, []uint32{wkbPolygon, 1, 5}, []connect.Value{n[0], n[1], n[0], n[3], n[2], n[3], n[2], n[1], n[0], n[1]})
			case name == "polygon" && n[0].Equal(n[len(n)-2]) && n[1].Equal(n[len(n)-1]):
				shape = wkb(s, []uint32{wkbPolygon, 1, points}, n)
			case name == "polygon":
				shape = wkb(s, []uint32{wkbPolygon, 1, points + 1}, n, n[:2])
			default:
				shape = wkb(s, []uint32{wkbLineString, points}, n)
			}
			if name == "path" && text[0] != '0' {
				extensions = append(extensions, connect.StringValue("closed"), connect.StringValue(strconv.FormatBool(text[0] == '(')))
			}
			return s.Struct(schema, shape, connect.Value{}, connect.MapValue(schema.Fields()[2].Schema, extensions)), nil
		},
		zero: zero,
	}
}

// postgisMapping passes on PostGIS's extended WKB, whose text is hexadecimal, and extracts the SRID.
func postgisMapping(spec connect.SchemaSpec) mapping {
	schema := connect.MustSchema(spec)
	const emptyCollection = "010700000000000000"
	return mapping{
		spec: spec,
		parse: func(s *cdc.Scratch, text []byte) (connect.Value, error) {
			b, err := decodeHex(s, text)
			if err != nil || len(b) < 9 {
				return connect.Value{}, errSyntax
			}
			var order binary.ByteOrder = binary.LittleEndian
			if b[0] == 0 {
				order = binary.BigEndian
			}
			fields := s.Values(len(spec.Fields))
			fields[0] = connect.BytesValue(b)
			if order.Uint32(b[1:])&wkbHasSRID != 0 {
				fields[1] = connect.Int32Value(int32(order.Uint32(b[5:])))
			}
			return connect.StructValue(schema, fields), nil
		},
		zero: emptyCollection,
	}
}

func vectorMapping(name string, element connect.Type, parse parser) mapping {
	spec := cdc.Semantic(name, connect.Array)
	spec.Values = connect.Primitive(element, false)
	schema := connect.MustSchema(spec)
	return mapping{
		spec: spec,
		parse: func(s *cdc.Scratch, text []byte) (connect.Value, error) {
			elements, err := parseItems(s, bytes.Trim(text, "[]"), parse)
			return connect.ArrayValue(schema, elements), err
		},
		zero: "[]",
	}
}

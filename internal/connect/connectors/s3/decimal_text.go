package s3

import (
	"slices"
	"strconv"

	"barnabas/connect"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/drivers/parquet"
)

// decimalText converts to strings the Decimals whose Avro type would be invalid, because readers refuse
// a whole file with such a type. A nil *decimalText changes nothing.
type decimalText struct {
	to    *connect.Schema
	scale int // of a Decimal
	// children are the fields, the element, or the key and the value. A Decimal has none.
	children []*decimalText
}

// hasAvroDecimalType reports whether the scale is between zero and the precision that Avro is given.
func hasAvroDecimalType(s *connect.Schema) bool {
	text, _ := s.Parameter(codec.PrecisionParameter)
	precision, err := strconv.Atoi(text)
	if err != nil {
		precision = parquet.AssumedPrecision
	}
	return precision > 0 && s.Scale() >= 0 && s.Scale() <= precision
}

// newDecimalText returns nil if s, which may be nil, has no such Decimal.
func newDecimalText(s *connect.Schema) (*decimalText, error) {
	if s == nil {
		return nil, nil
	}
	spec := s.Spec()
	spec.Fields = slices.Clone(spec.Fields)
	var parts []**connect.Schema
	for i := range spec.Fields {
		parts = append(parts, &spec.Fields[i].Schema)
	}
	if spec.Keys != nil {
		parts = append(parts, &spec.Keys)
	}
	if spec.Values != nil {
		parts = append(parts, &spec.Values)
	}
	d := &decimalText{}
	changed := false
	for _, part := range parts {
		child, err := newDecimalText(*part)
		if err != nil {
			return nil, err
		}
		d.children = append(d.children, child)
		if child != nil {
			*part = child.to
			changed = true
		}
	}
	if s.Logical() == connect.Decimal && !hasAvroDecimalType(s) {
		d.scale = s.Scale()
		spec = connect.SchemaSpec{Type: connect.String, Optional: s.Optional(), Doc: s.Doc()}
	} else if !changed {
		return nil, nil
	}
	// The default is converted with the schema that does not have it yet.
	spec.Default = connect.Value{}
	var err error
	d.to, err = connect.NewSchema(spec)
	if err == nil && !s.Default().IsNull() {
		spec.Default = d.apply(s.Default())
		d.to, err = connect.NewSchema(spec)
	}
	return d, err
}

func (d *decimalText) apply(v connect.Value) connect.Value {
	switch {
	case d == nil:
		return v
	case v.IsNull():
		return connect.Null(d.to)
	case d.children == nil:
		return connect.StringValue(parquet.DecimalText(parquet.Unscaled(v.Bytes()), d.scale)).As(d.to)
	}
	elements := make([]connect.Value, len(v.Elements()))
	for i, element := range v.Elements() {
		elements[i] = d.children[i%len(d.children)].apply(element)
	}
	switch d.to.Type() {
	case connect.Struct:
		return connect.StructValue(d.to, elements)
	case connect.Map:
		return connect.MapValue(d.to, elements)
	}
	return connect.ArrayValue(d.to, elements)
}

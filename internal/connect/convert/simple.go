package convert

import (
	"errors"
	"fmt"
	"math"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/codec"
	"barnabas/internal/connect/convert/textvalue"
)

// expectType refuses logical types too: Java holds them as dates and decimals.
func expectType(v connect.Value, t connect.Type) error {
	if v.Type() == t && v.Logical() == connect.NoLogical {
		return nil
	}
	found := v.Type().String()
	if v.Logical() != connect.NoLogical {
		found = "a decimal, date or time"
	}
	return fmt.Errorf("this converter writes only %v, and the record has %s; %s writes every type", t, found, jsonClass)
}

type bytesFormat struct{}

func (bytesFormat) define(*connect.Keys) {}

func (bytesFormat) append(dst []byte, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	if err := expectType(v, connect.Bytes); err != nil {
		return nil, err
	}
	return append(dst, v.Bytes()...), nil
}

func (bytesFormat) decode(b []byte) (connect.Value, error) {
	s := connect.Primitive(connect.Bytes, true)
	if b == nil {
		return connect.Null(s), nil
	}
	return connect.BytesValue(b).As(s), nil
}

// fixedFormat is a boolean or a big-endian number of size bytes.
type fixedFormat struct {
	t    connect.Type
	size int
}

func (fixedFormat) define(*connect.Keys) {}

func (f fixedFormat) append(dst []byte, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	if err := expectType(v, f.t); err != nil {
		return nil, err
	}
	var word uint64
	switch f.t {
	case connect.Boolean:
		if v.Bool() {
			word = 1
		}
	case connect.Float32:
		word = uint64(math.Float32bits(float32(v.Float())))
	case connect.Float64:
		word = math.Float64bits(v.Float())
	default:
		word = uint64(v.Int())
	}
	for i := f.size - 1; i >= 0; i-- {
		dst = append(dst, byte(word>>(8*i)))
	}
	return dst, nil
}

func (f fixedFormat) decode(b []byte) (v connect.Value, err error) {
	s := connect.Primitive(f.t, true)
	if b == nil {
		return connect.Null(s), nil
	}
	if len(b) != f.size {
		return v, fmt.Errorf("%v needs %d bytes, and there are %d", f.t, f.size, len(b))
	}
	switch n, _ := codec.SmallUnscaled(b); f.t {
	case connect.Boolean:
		v = connect.BoolValue(n == 1)
		if n != 0 && n != 1 {
			err = errors.New("a BOOLEAN is the byte 0 or 1")
		}
	case connect.Float32:
		v = connect.Float32Value(math.Float32frombits(uint32(n)))
	case connect.Float64:
		v = connect.Float64Value(math.Float64frombits(uint64(n)))
	default:
		v, err = codec.IntValue(f.t, n)
	}
	return v.As(s), err
}

// simpleHeaders is SimpleHeaderConverter, which cannot convert keys and values.
type simpleHeaders struct {
	confine.Harmless
	parser textvalue.Parser
}

func (*simpleHeaders) Define(*connect.Keys) {}

func (*simpleHeaders) AppendHeader(dst []byte, _, _ string, v connect.Value) ([]byte, error) {
	if v.IsNull() {
		return nil, nil
	}
	return textvalue.AppendLiteral(dst, v), nil
}

func (h *simpleHeaders) DecodeHeader(_, name string, b []byte) (connect.Value, error) {
	if b == nil {
		return connect.Value{}, nil
	}
	return h.parser.Parse(connect.TextValue(h.parser.Changes.ValidUTF8(b, name)).Text()), nil
}

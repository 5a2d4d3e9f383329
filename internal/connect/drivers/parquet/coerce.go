package parquet

import (
	"encoding/base64"
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"
	"uuid"

	"barnabas/connect"
	"barnabas/internal/connect/convert/codec"
)

// coerce sets c to v, which is not null. If the error is inexact, c is set too.
func (e *Encoder) coerce(c *Cell, n *node, v connect.Value) (err error) {
	var i int64
	switch n.Kind {
	case Boolean:
		i, err = toBoolean(v)
	case Int32:
		i, err = toInt(v)
		if i != int64(int32(i)) {
			err = errRange
		}
	case Int64:
		i, err = toInt(v)
	case Float, Double:
		var f float64
		f, err = toFloat(n.Kind, v)
		i = int64(math.Float64bits(f))
	case String:
		c.Bytes, err = e.toString(n, v)
	case Binary, Fixed, UUID:
		c.Bytes, err = e.toBytes(n.Kind, v)
		if err == nil && n.Kind != Binary && len(c.Bytes) != n.width {
			err = errors.New("it has another length")
		}
	case Decimal:
		return e.toDecimal(c, n, v)
	default:
		i, err = toTemporal(n.Kind, v)
	}
	c.Word = uint64(i)
	return err
}

func isInt(t connect.Type) bool { return t >= connect.Int8 && t <= connect.Int64 }

func isFloat(t connect.Type) bool { return t == connect.Float32 || t == connect.Float64 }

func toBoolean(v connect.Value) (int64, error) {
	switch t := v.Type(); {
	case t == connect.Boolean && v.Bool(), t == connect.String && strings.EqualFold(v.Text(), "true"):
		return 1, nil
	case t == connect.Boolean, t == connect.String && strings.EqualFold(v.Text(), "false"):
		return 0, nil
	case t == connect.String:
		return 0, errText
	}
	return 0, errType
}

func toInt(v connect.Value) (int64, error) {
	switch t := v.Type(); {
	case isInt(t):
		return v.Int(), nil
	case isFloat(t):
		f := v.Float()
		if math.IsNaN(f) || f < -(1<<63) || f >= 1<<63 {
			return 0, errRange
		}
		if f != math.Trunc(f) {
			return int64(f), errFraction
		}
		return int64(f), nil
	}
	r, err := toRational(v)
	if isInexact(err) || (err == nil && !r.IsInt() && v.Type() == connect.String) {
		return 0, refuse(errFraction)
	}
	if err != nil {
		return 0, err
	}
	whole := r.Num()
	if !r.IsInt() {
		whole = new(big.Int).Quo(whole, r.Denom())
		err = errFraction
	}
	if !whole.IsInt64() {
		return 0, errRange
	}
	return whole.Int64(), err
}

// toFloat returns the float that means the same as v (see codec.ExactFloat), or else the nearest one.
func toFloat(kind Kind, v connect.Value) (float64, error) {
	bits := 64
	if kind == Float {
		bits = 32
	}
	switch t := v.Type(); {
	case isFloat(t) && kind == Double:
		return v.Float(), nil
	case isFloat(t):
		if f, exact := codec.ExactFloat32(v.Float()); exact {
			return f, nil
		}
		return nearest(float64(float32(v.Float())))
	case isInt(t):
		if f, exact := codec.ExactIntFloat(v.Int(), bits); exact {
			return f, nil
		}
		return nearestToText(strconv.FormatInt(v.Int(), 10), bits)
	case t == connect.String:
		return textToFloat(v.Text(), bits)
	}
	unscaled, scale, ok := decimalOf(v)
	if !ok {
		return 0, errType
	}
	text := DecimalText(unscaled, scale)
	if f, exact := codec.ExactFloat(text, bits); exact {
		return f, nil
	}
	return nearestToText(text, bits)
}

func textToFloat(text string, bits int) (float64, error) {
	if _, err := strconv.ParseFloat(text, 64); err != nil {
		return 0, errText
	}
	// The text may be that of a float which was widened to a double.
	f, exact := codec.ExactFloat(text, 64)
	if exact && bits == 32 {
		f, exact = codec.ExactFloat32(f)
	}
	if exact {
		return f, nil
	}
	return nearestToText(text, bits)
}

func nearestToText(number string, bits int) (float64, error) {
	f, _ := strconv.ParseFloat(number, bits) // An overflow gives infinity.
	return nearest(f)
}

// nearest returns the float to which a finite number was rounded.
func nearest(f float64) (float64, error) {
	if math.IsInf(f, 0) {
		return 0, errRange
	}
	return f, errDigits
}

// keep makes grown the row's scratch space and returns what was appended to it. Earlier cells stay
// valid if it has moved, because they hold the old array.
func (e *Encoder) keep(grown []byte) []byte {
	start := len(e.row.scratch)
	e.row.scratch = grown
	return grown[start:]
}

// toString returns text as it is and anything else as JSON.
func (e *Encoder) toString(n *node, v connect.Value) ([]byte, error) {
	b := []byte(nil)
	t := v.Type()
	if t == connect.String || (t == connect.Bytes && v.Logical() == connect.NoLogical) {
		b = v.Bytes()
	} else if unscaled, scale, ok := decimalOf(v); ok && n.Padded {
		b = codec.AppendPaddedDecimal(nil, unscaled, scale)
	} else if ok {
		b = codec.AppendDecimalText(nil, unscaled, scale)
	} else {
		grown, err := e.json.Append(e.row.scratch, v)
		if err != nil {
			return nil, err
		}
		b = e.keep(grown)
	}
	if !utf8.Valid(b) { // Readers refuse a whole file with such a string.
		return nil, errors.New("it is not UTF-8")
	}
	return b, nil
}

// toBytes reads text as base64, as JSON carries bytes, or as a UUID.
func (e *Encoder) toBytes(kind Kind, v connect.Value) ([]byte, error) {
	switch {
	case v.Type() == connect.Bytes && v.Logical() != connect.Decimal: // whose bytes lack the scale
		return v.Bytes(), nil
	case v.Type() != connect.String:
		return nil, errType
	}
	b := v.Bytes()
	grown := e.row.scratch
	var err error
	switch {
	case kind != UUID:
		grown, err = base64.StdEncoding.AppendDecode(grown, b)
	case len(b) != 36:
		err = errText
	default:
		var id uuid.UUID
		err = id.UnmarshalText(b)
		grown = append(grown, id[:]...)
	}
	if err != nil {
		return nil, errText
	}
	return e.keep(grown), nil
}

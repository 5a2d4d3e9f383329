// Package msgpack converts MessagePack to and from JSON, within the bounds of package limits.
//
// It uses only those functions of tinylib/msgp that read one value in place, so a length in the
// data never causes an allocation.
package msgpack

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/tinylib/msgp/msgp"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

var errMalformed = errors.New("the data is truncated or is not MessagePack")

// BeginsWithField reports whether data begins like a map whose first key is a string. Other
// MessagePack values cannot be told from arbitrary bytes.
func BeginsWithField(data []byte) bool {
	if msgp.NextType(data) != msgp.MapType {
		return false
	}
	n, rest, err := msgp.ReadMapHeaderBytes(data)
	return err == nil && n > 0 && msgp.NextType(rest) == msgp.StrType
}

// AppendJSON appends the one value in data as compact JSON. Binary data becomes base64, a timestamp
// RFC 3339, another extension {"type":N,"data":BASE64}, and a key that is no string its JSON in a
// string. On error it returns dst unchanged.
func AppendJSON(dst, data []byte) ([]byte, error) {
	if len(data) > limits.DataBytes {
		return dst, limits.TooLarge()
	}
	d := decoder{in: data, out: dst, end: len(dst) + limits.DataBytes}
	if err := d.value(0); err != nil {
		return dst, err
	}
	if len(d.in) > 0 {
		return dst, fmt.Errorf("%d bytes follow the first MessagePack value", len(d.in))
	}
	return d.out, nil
}

type decoder struct {
	in, out []byte
	end     int // the length that out must not exceed
	values  int
	inKey   bool
}

func (d *decoder) value(depth int) (err error) {
	d.values++
	switch kind := msgp.NextType(d.in); {
	case depth > limits.Depth:
		return limits.TooDeep()
	case d.values > limits.Values:
		return limits.TooManyValues()
	case kind == msgp.MapType:
		err = d.object(depth + 1)
	case kind == msgp.ArrayType:
		err = d.array(depth + 1)
	case d.scalar(kind) != nil:
		return errMalformed
	}
	if err == nil && len(d.out) > d.end {
		return limits.TooLarge()
	}
	return err
}

func (d *decoder) array(depth int) error {
	n, rest, err := msgp.ReadArrayHeaderBytes(d.in)
	if err != nil {
		return errMalformed
	}
	d.in = rest
	d.out = append(d.out, '[')
	for i := range n {
		if i > 0 {
			d.out = append(d.out, ',')
		}
		if err := d.value(depth); err != nil {
			return err
		}
	}
	d.out = append(d.out, ']')
	return nil
}

func (d *decoder) object(depth int) error {
	// Keys within keys would double their escapes at each level.
	if d.inKey {
		return errors.New("the key of a map contains a map")
	}
	n, rest, err := msgp.ReadMapHeaderBytes(d.in)
	if err != nil {
		return errMalformed
	}
	d.in = rest
	d.out = append(d.out, '{')
	for i := range n {
		if i > 0 {
			d.out = append(d.out, ',')
		}
		if err := d.key(depth); err != nil {
			return err
		}
		if err := d.value(depth); err != nil {
			return err
		}
	}
	d.out = append(d.out, '}')
	return nil
}

func (d *decoder) key(depth int) error {
	start := len(d.out)
	d.inKey = true
	err := d.value(depth)
	d.inKey = false
	if err != nil {
		return err
	}
	if d.out[start] != '"' {
		d.out = jsonstring.Append(d.out[:start], string(d.out[start:]))
	}
	d.out = append(d.out, ':')
	return nil
}

// scalar leaves the decoder in an undefined state if it fails.
func (d *decoder) scalar(kind msgp.Type) (err error) {
	switch kind {
	case msgp.InvalidType:
		return errMalformed
	case msgp.NilType:
		d.in, err = msgp.ReadNilBytes(d.in)
		d.out = append(d.out, "null"...)
	case msgp.BoolType:
		var b bool
		b, d.in, err = msgp.ReadBoolBytes(d.in)
		d.out = strconv.AppendBool(d.out, b)
	case msgp.IntType:
		var n int64
		n, d.in, err = msgp.ReadInt64Bytes(d.in)
		d.out = strconv.AppendInt(d.out, n, 10)
	case msgp.UintType:
		var n uint64
		n, d.in, err = msgp.ReadUint64Bytes(d.in)
		d.out = strconv.AppendUint(d.out, n, 10)
	case msgp.Float32Type:
		var f float32
		f, d.in, err = msgp.ReadFloat32Bytes(d.in)
		d.out = jsontree.AppendFloat(d.out, float64(f), 32)
	case msgp.Float64Type:
		var f float64
		f, d.in, err = msgp.ReadFloat64Bytes(d.in)
		d.out = jsontree.AppendFloat(d.out, f, 64)
	case msgp.StrType:
		var text []byte
		text, d.in, err = msgp.ReadStringZC(d.in)
		d.out = jsonstring.AppendBytes(d.out, text)
	case msgp.BinType:
		var data []byte
		data, d.in, err = msgp.ReadBytesZC(d.in)
		d.binary(data)
	default:
		return d.extension()
	}
	return err
}

func (d *decoder) binary(data []byte) {
	d.out = append(base64.StdEncoding.AppendEncode(append(d.out, '"'), data), '"')
}

// extension ignores the meanings that the library gives to some of the applications' types.
func (d *decoder) extension() (err error) {
	typeAt := 1
	switch d.in[0] {
	case 0xc7: // ext 8
		typeAt += 1
	case 0xc8: // ext 16
		typeAt += 2
	case 0xc9: // ext 32
		typeAt += 4
	}
	if len(d.in) <= typeAt {
		return errMalformed
	}
	raw := msgp.RawExtension{Type: int8(d.in[typeAt])}
	if raw.Type == msgp.MsgTimeExtension {
		var t time.Time
		t, d.in, err = msgp.ReadTimeBytes(d.in)
		d.out = append(t.UTC().AppendFormat(append(d.out, '"'), time.RFC3339Nano), '"')
		return err
	}
	d.in, err = msgp.ReadExtensionBytes(d.in, &raw)
	d.out = fmt.Appendf(d.out, `{"type":%d,"data":`, raw.Type)
	d.binary(raw.Data)
	d.out = append(d.out, '}')
	return err
}

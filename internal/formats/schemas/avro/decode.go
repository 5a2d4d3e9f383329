package avro

import (
	"errors"
	"fmt"
	"strconv"

	"barnabas/internal/base/jsonstring"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// decoder converts the binary encoding to JSON. It allocates nothing on the
// word of a length or a count: types such as null take no input, so the output
// has its own bounds.
type decoder struct {
	in     Reader
	out    []byte
	end    int // the length that out must not exceed
	values int
	forms  forms // set for the readable form
	// asDefault is set for the defaults of a schema, where a union's value has no wrapper.
	asDefault bool
}

// ErrTrailingBytes is wrapped by the error for a payload that is a valid record and further bytes.
var ErrTrailingBytes = errors.New("bytes follow the end of the record")

// AppendJSON converts the binary encoding to Avro's JSON encoding.
func (s *Schema) AppendJSON(dst, payload []byte) ([]byte, error) {
	if len(payload) > limits.DataBytes {
		return dst, limits.TooLarge()
	}
	d := decoder{in: Reader{Data: payload}, out: dst, end: len(dst) + limits.DataBytes}
	if s.root.Kind == Bytes {
		d.in.Data = nil
		d.out = jsontree.AppendLatin1(dst, payload)
	} else if err := d.value(s.root, 0); err != nil {
		return dst, err
	}
	return d.finish(dst)
}

// finish returns the output, or dst if input remains or the output is too large.
func (d *decoder) finish(dst []byte) ([]byte, error) {
	if len(d.out) > d.end {
		return dst, limits.TooLarge()
	}
	if len(d.in.Data) > 0 {
		return dst, fmt.Errorf("%d %w", len(d.in.Data), ErrTrailingBytes)
	}
	return d.out, nil
}

func (d *decoder) index(n *Node, count int) (int64, error) {
	i := d.in.Long()
	if i < 0 || i >= int64(count) {
		d.in.Fail(fmt.Errorf("index %d is out of range for %s", i, n.describe()))
	}
	return i, d.in.Err
}

func (d *decoder) value(n *Node, depth int) error {
	d.values++
	if d.values > limits.Values {
		return limits.TooManyValues()
	}
	if len(d.out) > d.end {
		return limits.TooLarge()
	}
	if depth > limits.Depth {
		return limits.TooDeep()
	}
	if d.forms != nil {
		return d.readable(n, depth)
	}
	return d.plain(n, depth)
}

// plain writes the outermost level of a value in Avro's JSON encoding.
func (d *decoder) plain(n *Node, depth int) error {
	switch n.Kind {
	case Record:
		d.out = append(d.out, '{')
		for _, f := range n.Fields {
			d.out = jsontree.AppendKey(d.out, f.Name)
			if err := d.value(f.Type, depth+1); err != nil {
				return limits.At(f.Name, err)
			}
		}
		d.out = append(d.out, '}')
		return nil
	case Array, Map:
		return d.collection(n, depth+1, nil)
	case Union:
		i, err := d.index(n, len(n.Branches))
		if err != nil {
			return err
		}
		branch := n.Branches[i]
		if branch.Kind == Null {
			return d.scalar(branch)
		}
		if d.asDefault {
			return d.value(branch, depth+1)
		}
		d.out = jsontree.AppendKey(append(d.out, '{'), branch.Name)
		err = d.value(branch, depth+1)
		d.out = append(d.out, '}')
		return err
	}
	return d.scalar(n)
}

func (d *decoder) scalar(n *Node) error {
	switch n.Kind {
	case Null:
		d.out = append(d.out, "null"...)
	case Boolean:
		b := d.in.Byte()
		if b > 1 {
			return fmt.Errorf("%d is not a valid boolean", b)
		}
		d.out = strconv.AppendBool(d.out, b == 1)
	case Int, Long:
		x, err := d.integer(n)
		if err != nil {
			return err
		}
		d.out = strconv.AppendInt(d.out, x, 10)
	case Float:
		d.out = jsontree.AppendFloat(d.out, float64(d.in.Float()), 32)
	case Double:
		d.out = jsontree.AppendFloat(d.out, d.in.Double(), 64)
	case String:
		d.out = jsonstring.AppendBytes(d.out, d.in.Bytes())
	case Bytes:
		d.out = jsontree.AppendLatin1(d.out, d.in.Bytes())
	case Fixed:
		d.out = jsontree.AppendLatin1(d.out, d.in.Fixed(int64(n.Size)))
	case Enum:
		i, err := d.index(n, len(n.Symbols))
		if err != nil {
			return err
		}
		d.out = jsonstring.Append(d.out, n.Symbols[i])
	}
	return d.in.Err
}

func (d *decoder) integer(n *Node) (int64, error) {
	x := d.in.Long()
	if n.Kind == Int && x != int64(int32(x)) {
		return 0, fmt.Errorf("%d is not a valid int", x)
	}
	return x, d.in.Err
}

// collection writes an array or a map. It adds the keys of a map to keys, unless that is nil.
func (d *decoder) collection(n *Node, depth int, keys *[][]byte) error {
	brackets := "[]"
	if n.Kind == Map {
		brackets = "{}"
	}
	d.out = append(d.out, brackets[0])
	for i := 0; ; {
		count := d.in.BlockCount()
		if count > limits.Values {
			return fmt.Errorf("a block announces %w", limits.TooManyValues())
		}
		if count == 0 {
			d.out = append(d.out, brackets[1])
			return d.in.Err
		}
		for ; count > 0; count, i = count-1, i+1 {
			if i > 0 {
				d.out = append(d.out, ',')
			}
			if n.Kind == Map {
				key := d.in.Bytes()
				if d.in.Err != nil {
					return d.in.Err
				}
				if keys != nil {
					*keys = append(*keys, key)
				}
				d.out = append(jsonstring.AppendBytes(d.out, key), ':')
			}
			if err := d.value(n.Element, depth); err != nil {
				return limits.At(strconv.Itoa(i), err)
			}
		}
	}
}

package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"barnabas/internal/base/phrase"
	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// encoder converts JSON to the binary encoding.
type encoder struct {
	parser jsontree.Parser
	out    []byte
	end    int              // the length that out must not exceed
	steps  int              // values and fields visited
	slots  []jsontree.Value // a stack: the members of the open records, in field order
	forms  forms            // set for the readable form

	// inDefault is set for the defaults of a schema, where a union's value has no wrapper.
	inDefault    bool
	fit          fit
	defaultBytes int
}

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// AppendFromJSON converts Avro's JSON encoding to the binary one. A missing
// field takes its default. The payload of the schema "bytes" has no length
// prefix, as the registry's serializers write it.
func (s *Schema) AppendFromJSON(dst, json []byte) ([]byte, error) { return s.encode(dst, json, nil) }

func (s *Schema) encode(dst, json []byte, readable forms) ([]byte, error) {
	e := encoders.Get().(*encoder)
	defer func() {
		e.parser.Reset()
		clear(e.slots)
		e.out = nil
		e.forms = nil
		e.slots = e.slots[:0]
		encoders.Put(e)
	}()
	v, err := e.parser.Parse(json)
	if err != nil {
		return dst, err
	}
	e.out = dst
	e.end = len(dst) + limits.DataBytes
	e.steps = 0
	e.forms = readable
	if err := e.value(s.root, v, 0); err != nil {
		return dst, err
	}
	if s.root.Kind == Bytes {
		_, prefix := binary.Varint(e.out[len(dst):])
		e.out = slices.Delete(e.out, len(dst), len(dst)+prefix)
	}
	return e.out, nil
}

func (e *encoder) long(n int64) { e.out = binary.AppendVarint(e.out, n) }

func mismatch(n *Node, v jsontree.Value) error {
	return fmt.Errorf("expected %s, found %s", n.describe(), v.Kind())
}

// jsonKind returns the JSON type that encodes a type other than a union.
func (k Kind) jsonKind() jsontree.Kind {
	switch k {
	case Null:
		return jsontree.Null
	case Boolean:
		return jsontree.Bool
	case Int, Long, Float, Double:
		return jsontree.Number
	case Array:
		return jsontree.Array
	case Record, Map:
		return jsontree.Object
	}
	return jsontree.String
}

func (e *encoder) value(n *Node, v jsontree.Value, depth int) error {
	e.steps++
	if e.steps > 2*limits.Values {
		return limits.TooManyValues()
	}
	switch {
	case depth > 2*limits.Depth: // only defaults that hold defaults get here
		return limits.TooDeep()
	case e.forms != nil:
		return e.readable(n, v, depth)
	case e.fit != fitExactly && e.looseDefault(n, v):
		return nil
	}
	return e.plain(n, v, depth)
}

// plain reads the outermost level of a value in Avro's JSON encoding.
func (e *encoder) plain(n *Node, v jsontree.Value, depth int) error {
	switch {
	case n.Kind == Union:
		return e.union(n, v, depth)
	case n.Kind == Float || n.Kind == Double:
		return e.float(n, v)
	case v.Kind() != n.Kind.jsonKind():
		return mismatch(n, v)
	}
	switch n.Kind {
	case Boolean:
		e.out = AppendBoolean(e.out, v.True())
	case Int, Long:
		x, ok := v.Int64()
		if !ok || (n.Kind == Int && x != int64(int32(x))) {
			return fmt.Errorf("%s is not a valid %s", phrase.Shorten(v.Text(), 40), n.Name)
		}
		e.long(x)
	case String:
		e.out = AppendBytes(e.out, v.Text())
	case Bytes:
		e.long(int64(utf8.RuneCountInString(v.Text())))
		return e.codePoints(v.Text())
	case Fixed:
		if size := utf8.RuneCountInString(v.Text()); size != n.Size {
			return fmt.Errorf("%s has %d bytes, found %d", n.describe(), n.Size, size)
		}
		return e.codePoints(v.Text())
	case Enum:
		i, ok := n.index[v.Text()]
		if !ok {
			return fmt.Errorf("%s is not a symbol of %s", limits.Quote(v.Text()), n.describe())
		}
		e.long(int64(i))
	case Array, Map:
		return e.collection(n, v, depth+1)
	case Record:
		return e.record(n, v, depth+1)
	}
	return nil
}

func (e *encoder) codePoints(s string) error {
	for _, r := range s {
		if r > math.MaxUint8 {
			return fmt.Errorf("bytes are written as code points up to U+00FF, found %U", r)
		}
		e.out = append(e.out, byte(r))
	}
	return nil
}

// The NaNs that Java writes.
const (
	floatNaN  = 0x7fc00000
	doubleNaN = 0x7ff8000000000000
)

func (e *encoder) float(n *Node, v jsontree.Value) error {
	text := v.Text()
	if v.Kind() != jsontree.Number && text != "NaN" && text != "Infinity" && text != "-Infinity" {
		return mismatch(n, v)
	}
	bits := 64
	if n.Kind == Float {
		bits = 32
	}
	x, err := strconv.ParseFloat(text, bits)
	if math.IsNaN(x) {
		x = math.Float64frombits(doubleNaN)
	}
	switch {
	case err != nil:
		return fmt.Errorf("%s is out of range for a %s", phrase.Shorten(text, 40), n.Name)
	case bits == 32:
		e.out = AppendFloat(e.out, float32(x))
	default:
		e.out = AppendDouble(e.out, x)
	}
	return nil
}

func (e *encoder) collection(n *Node, v jsontree.Value, depth int) error {
	if v.Len() > 0 {
		e.long(int64(v.Len()))
	}
	for i, item := range v.Items() {
		if err := e.value(n.Element, item, depth); err != nil {
			return limits.At(strconv.Itoa(i), err)
		}
	}
	for key, member := range v.Members() {
		e.out = AppendBytes(e.out, key)
		if err := e.value(n.Element, member, depth); err != nil {
			return limits.At(key, err)
		}
	}
	e.long(0)
	return nil
}

func (e *encoder) record(n *Node, v jsontree.Value, depth int) error {
	base := len(e.slots)
	next := 0
	e.steps += len(n.Fields) + v.Len() - min(len(n.Fields), v.Len())*2
	e.slots = append(e.slots, make([]jsontree.Value, len(n.Fields))...)
	for name, member := range v.Members() {
		if next >= len(n.Fields) || n.Fields[next].Name != name {
			var ok bool
			next, ok = n.index[name]
			if !ok && e.inDefault {
				continue // Java ignores it
			} else if !ok {
				return limits.At(name, fmt.Errorf("%s has no such field", n.describe()))
			}
		}
		if e.slots[base+next] != nil {
			return limits.At(name, errors.New("given twice"))
		}
		e.slots[base+next] = member
		next++
	}
	for i, f := range n.Fields {
		var err error
		if member := e.slots[base+i]; member != nil {
			err = e.value(f.Type, member, depth)
		} else {
			err = e.useDefault(f, depth)
		}
		if err != nil {
			return limits.At(f.Name, err)
		}
	}
	clear(e.slots[base:])
	e.slots = e.slots[:base]
	return nil
}

func (e *encoder) union(n *Node, v jsontree.Value, depth int) error {
	if e.inDefault {
		return e.firstMatch(n, v, depth)
	}
	if i, ok := n.index["null"]; ok && v.Kind() == jsontree.Null {
		e.long(int64(i))
		return nil
	}
	if v.Len() == 1 {
		for name, member := range v.Members() {
			i, ok := n.index[name]
			if !ok {
				return fmt.Errorf("the union has no branch %s; it has %s", limits.Quote(name), n.branchNames())
			}
			e.long(int64(i))
			return e.value(n.Branches[i], member, depth+1)
		}
	}
	return fmt.Errorf(`a union's value is written as {"TYPE": value} with one of the types %s; found %s`, n.branchNames(), v.Kind())
}

func (n *Node) branchNames() string {
	names := ""
	for i, branch := range n.Branches {
		if i == 10 {
			return names + ", ..."
		} else if i > 0 {
			names += ", "
		}
		names += limits.Quote(branch.Name)
	}
	return names
}

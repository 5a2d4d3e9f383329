package avro

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	"barnabas/internal/formats/schemas/limits"
)

// Standalone returns the type as a schema of its own, with the types that it uses written in place.
func (n *Node) Standalone() string { return (&printer{inline: true}).print(n) }

// ForStrictParsers is Standalone for a library that is stricter than Java's parser. Each default is the
// value that a reader would fill in. It leaves out a default that no reader could use, an alias that
// names two fields, and the annotation of an invalid decimal, which the specification says to ignore.
func (n *Node) ForStrictParsers() string {
	return (&printer{inline: true, defaults: &decoder{end: limits.DataBytes, asDefault: true}}).print(n)
}

// DefaultBinary returns the binary encoding of the field's default, if it has a valid one. The
// caller must not change it.
func (f *Field) DefaultBinary() ([]byte, bool) {
	return f.defaultBinary, f.defaultState == defaultReady
}

// resolver converts the binary encoding from one schema to another.
type resolver struct {
	in     Reader
	out    []byte
	end    int // the length that out must not exceed
	values int
}

// AppendResolved converts a payload of the type writer to the type reader, by the specification's
// schema resolution. A union keeps its branch, and a time is converted to the reader's unit. It is
// an error if a number would be rounded, overflow, or get another meaning or scale. rest is the part of
// the payload after the value. On error it returns dst unchanged.
func AppendResolved(dst []byte, reader, writer *Node, payload []byte) (out, rest []byte, err error) {
	c := resolver{in: Reader{Data: payload}, out: dst, end: len(dst) + limits.DataBytes}
	if err := c.value(reader, writer, 0); err != nil {
		return dst, nil, err
	}
	return c.out, c.in.Data, nil
}

func (c *resolver) long(n int64) { c.out = binary.AppendVarint(c.out, n) }

func (c *resolver) index(n *Node, count int) (int64, error) {
	i := c.in.Long()
	if i < 0 || i >= int64(count) {
		c.in.Fail(fmt.Errorf("index %d is out of range for %s", i, n.describe()))
	}
	return i, c.in.Err
}

func (c *resolver) value(r, w *Node, depth int) error {
	c.values++
	switch {
	case c.values > 2*limits.Values:
		return limits.TooManyValues()
	case len(c.out) > c.end:
		return limits.TooLarge()
	case depth > limits.CompareDepth:
		return fmt.Errorf("nested more than %d levels deep", limits.CompareDepth)
	case w.Kind == Union:
		i, err := c.index(w, len(w.Branches))
		if err != nil {
			return err
		}
		return c.value(r, w.Branches[i], depth)
	case r.Kind == Union:
		i := branchFor(r, w)
		if i < 0 {
			return fmt.Errorf("none of the branches %s can hold a value of %s", r.branchNames(), w.describe())
		}
		c.long(int64(i))
		return c.value(r.Branches[i], w, depth)
	case !sameType(r, w) && !Promotes(r.Kind, w.Kind):
		return fmt.Errorf("%s cannot be converted to %s", w.describe(), r.describe())
	case MeaningsDiffer(r, w):
		n, err := convertUnit(r, w, c.in.Long())
		c.long(n)
		return cmp.Or(err, c.in.Err)
	case w.Kind == Record:
		return c.record(r, w, depth+1)
	case w.Element != nil:
		return c.collection(r, w, depth+1)
	case w.Kind == Enum:
		return c.enum(r, w)
	}
	return c.scalar(r, w)
}

// sameType ignores what the types contain.
func sameType(r, w *Node) bool {
	return r.Kind == w.Kind && r.Size == w.Size && new(checker).namesMatch(r, w)
}

// branchFor returns the branch of the union r for a value of w, or -1. The full name comes first,
// then an alias, then the name without its namespace, and then a promotion.
func branchFor(r, w *Node) int {
	if i, found := r.index[w.Name]; found {
		return i
	}
	if i := slices.IndexFunc(r.Branches, func(b *Node) bool { return slices.Contains(b.Aliases, w.Name) }); i >= 0 {
		return i
	}
	if i := slices.IndexFunc(r.Branches, func(b *Node) bool { return sameType(b, w) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(r.Branches, func(b *Node) bool { return Promotes(b.Kind, w.Kind) && convertible(b, w) })
}

// fieldFor returns the field of the record r for the writer's field f, or -1.
func fieldFor(r *Node, f *Field) int {
	if i, found := r.index[f.Name]; found {
		return i
	}
	return slices.IndexFunc(r.Fields, func(g *Field) bool { return slices.Contains(g.Aliases, f.Name) })
}

// record converts the fields in the writer's order, and then arranges them in the reader's.
func (c *resolver) record(r, w *Node, depth int) error {
	start := len(c.out)
	spans := make([][2]int, len(r.Fields))
	found := make([]bool, len(r.Fields))
	for _, f := range w.Fields {
		from := len(c.out)
		i := fieldFor(r, f)
		if i < 0 {
			if err := c.value(f.Type, f.Type, depth); err != nil {
				return limits.At(f.Name, err)
			}
			c.out = c.out[:from]
			continue
		}
		if found[i] {
			return limits.At(r.Fields[i].Name, errors.New("its name and aliases match several fields of the value"))
		}
		if err := c.value(r.Fields[i].annotatedType(), f.annotatedType(), depth); err != nil {
			return limits.At(f.Name, err)
		}
		spans[i] = [2]int{from, len(c.out)}
		found[i] = true
	}
	arranged := len(c.out)
	c.values += max(len(r.Fields)-len(w.Fields), 0)
	for i, f := range r.Fields {
		data, ok := f.DefaultBinary()
		if found[i] {
			data = c.out[spans[i][0]:spans[i][1]]
		} else if !ok {
			return limits.At(f.Name, errors.New("missing, and the field has no default"))
		}
		c.out = append(c.out, data...)
		if len(c.out)-(arranged-start) > c.end {
			return limits.TooLarge()
		}
	}
	c.out = slices.Delete(c.out, start, arranged)
	return nil
}

func (c *resolver) collection(r, w *Node, depth int) error {
	for {
		count := c.in.BlockCount()
		c.long(count)
		if count == 0 {
			return c.in.Err
		}
		for range count {
			if w.Kind == Map {
				c.out = AppendBytes(c.out, c.in.Bytes())
			}
			if err := c.value(r.Element, w.Element, depth); err != nil {
				return err
			}
		}
	}
}

func (c *resolver) enum(r, w *Node) error {
	i, err := c.index(w, len(w.Symbols))
	if err != nil {
		return err
	}
	symbol, found := r.index[w.Symbols[i]]
	if !found && r.hasEnumDefault() {
		symbol, found = r.index[r.Property("default")]
	}
	if !found {
		return fmt.Errorf("%s is not a symbol of %s", limits.Quote(w.Symbols[i]), r.describe())
	}
	c.long(int64(symbol))
	return nil
}

func (c *resolver) scalar(r, w *Node) error {
	switch w.Kind {
	case Boolean:
		c.out = append(c.out, c.in.Byte())
	case Int, Long:
		return c.integer(r, c.in.Long())
	case Float:
		if r.Kind == Double {
			c.out = AppendDouble(c.out, float64(c.in.Float()))
		} else {
			c.out = append(c.out, c.in.Fixed(4)...)
		}
	case Double:
		c.out = append(c.out, c.in.Fixed(8)...)
	case Bytes, String:
		c.out = AppendBytes(c.out, c.in.Bytes())
	case Fixed:
		c.out = append(c.out, c.in.Fixed(int64(w.Size))...)
	}
	return c.in.Err
}

func (c *resolver) integer(r *Node, n int64) error {
	x := float64(n)
	switch r.Kind {
	case Float:
		x = float64(float32(n))
		c.out = AppendFloat(c.out, float32(n))
	case Double:
		c.out = AppendDouble(c.out, x)
	default:
		c.long(n)
		return c.in.Err
	}
	if x >= math.MaxInt64 || int64(x) != n {
		return fmt.Errorf("%d would be rounded in a %s", n, r.Name)
	}
	return c.in.Err
}

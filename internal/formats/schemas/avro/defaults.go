package avro

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
)

// defaultState says how far the binary form of a field's default is. It changes
// only during Parse.
type defaultState uint8

const (
	defaultPending defaultState = iota
	defaultInProgress
	defaultReady
	defaultUnusable // Java's parser accepts it, and a reader that needs it fails
	defaultInvalid
)

// prepareDefault validates the default of f and stores its binary form.
func (e *encoder) prepareDefault(f *Field, depth int) error {
	switch f.defaultState {
	case defaultReady:
		return nil
	case defaultInProgress:
		return errors.New("the default contains itself")
	case defaultUnusable, defaultInvalid:
		return errors.New("the default does not match the field's type")
	}
	outer := e.out
	outerFit := e.fit
	defer func() {
		e.out = outer
		e.fit = outerFit
	}()
	e.end = limits.SchemaBytes
	e.inDefault = true
	f.defaultState = defaultInProgress
	var reason error
	for _, fit := range []fit{fitExactly, fitLoosely, fitByKind} {
		e.out = nil
		e.fit = fit
		slots := len(e.slots)
		err := e.value(f.Type, f.Default, depth)
		e.slots = e.slots[:slots]
		switch {
		case err != nil:
			reason = cmp.Or(reason, err)
		case fit == fitByKind:
			f.defaultState = defaultUnusable
			return reason
		default:
			f.defaultBinary = e.out
			f.defaultState = defaultReady
			return nil
		}
	}
	f.defaultState = defaultInvalid
	return reason
}

// fit says how closely a default must match its type.
type fit uint8

const (
	fitExactly fit = iota
	// fitLoosely adjusts a value as Java's readers do: a fixed is cut or filled with zeros, a
	// character above U+00FF is a question mark, and a number that is too large is infinite.
	fitLoosely
	// fitByKind is all that Java's parser checks: any string will do for an enum. The output is invalid.
	fitByKind
)

// looseDefault writes a default that does not have to fit exactly, if n is a type for which that matters.
func (e *encoder) looseDefault(n *Node, v jsontree.Value) bool {
	switch {
	case v.Kind() == jsontree.Number && (n.Kind == Float || n.Kind == Double):
		x, _ := strconv.ParseFloat(v.Text(), 64) // infinite if it is out of range
		if n.Kind == Float {
			e.out = AppendFloat(e.out, float32(x))
		} else {
			e.out = AppendDouble(e.out, x)
		}
		return true
	case v.Kind() != jsontree.String:
		return false
	case e.fit == fitByKind:
		return n.Kind == Enum || n.Kind == Fixed || n.Kind == Bytes
	case n.Kind != Bytes && (n.Kind != Fixed || n.Size > limits.SchemaBytes-e.defaultBytes):
		return false
	}
	if n.Kind == Bytes {
		e.out = AppendBytes(e.out, n.DefaultBytes(v.Text()))
		return true
	}
	e.defaultBytes += n.Size
	e.out = append(e.out, n.DefaultBytes(v.Text())...)
	return true
}

// DefaultBytes returns what Java's readers make of the default of bytes or a fixed. The result for a
// fixed has its size, which the caller must bound.
func (n *Node) DefaultBytes(text string) []byte {
	var content []byte
	for _, r := range toLatin1(text) {
		content = append(content, byte(r))
	}
	if n.Kind == Fixed {
		return append(content, make([]byte, n.Size)...)[:n.Size]
	}
	return content
}

func toLatin1(text string) string {
	return strings.Map(func(r rune) rune {
		if r > math.MaxUint8 {
			return '?'
		}
		return r
	}, text)
}

// floatingDefault returns the default of a float or double field as Java prints it. Java accepts a
// number in quotes, in any form of its own literals.
func floatingDefault(v jsontree.Value) jsontree.Value {
	text := strings.TrimFunc(jsontree.StringOf(v), func(r rune) bool { return r <= ' ' })
	unsigned := strings.TrimLeft(text, "+-")
	switch {
	case unsigned == "" || len(text) > len(unsigned)+1:
		return v
	case unsigned == "NaN":
		return jsontree.Literal(jsontree.String, unsigned)
	case unsigned == "Infinity":
		return jsontree.Literal(jsontree.String, strings.TrimPrefix(text, "+"))
	case !strings.ContainsAny(unsigned[:1], ".0123456789"):
		return v
	case strings.ContainsAny(text[len(text)-1:], "fFdD"):
		text = text[:len(text)-1]
	}
	x, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil && !math.IsInf(x, 0):
		return v
	case math.IsInf(x, 0):
		return jsontree.Literal(jsontree.String, strings.Trim(string(jsontree.AppendFloat(nil, x, 64)), `"`))
	}
	return jsontree.Literal(jsontree.Number, string(jsontree.AppendFloat(nil, x, 64)))
}

// useDefault writes the default of a field that a record's JSON lacks.
func (e *encoder) useDefault(f *Field, depth int) error {
	if f.Default == nil {
		return errors.New("missing, and the field has no default")
	}
	if err := e.prepareDefault(f, depth); err != nil && (f.defaultState != defaultUnusable || e.fit != fitByKind) {
		return err
	}
	// Defaults that hold defaults can double at each level.
	if e.inDefault {
		e.defaultBytes += len(f.defaultBinary)
		if e.defaultBytes > limits.SchemaBytes {
			return fmt.Errorf("the defaults expand to more than %d bytes", limits.SchemaBytes)
		}
	}
	if len(e.out)+len(f.defaultBinary) > e.end {
		return limits.TooLarge()
	}
	e.out = append(e.out, f.defaultBinary...)
	return nil
}

// firstMatch writes a union's default as the first branch that accepts it.
func (e *encoder) firstMatch(n *Node, v jsontree.Value, depth int) error {
	start := len(e.out)
	slots := len(e.slots)
	for i, branch := range n.Branches {
		e.long(int64(i))
		if e.value(branch, v, depth+1) == nil {
			return nil
		}
		// A failed attempt may have copied long strings, and costs an error.
		e.steps += 16 + (len(e.out)-start+len(v.Text()))/16
		if e.steps > 2*limits.Values {
			return errors.New("the default is too complex to match against its unions")
		}
		e.out = e.out[:start]
		e.slots = e.slots[:slots]
	}
	return fmt.Errorf("%s matches none of the union's types %s", v.Kind(), n.branchNames())
}

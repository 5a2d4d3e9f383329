package generator

import (
	"errors"

	"barnabas/internal/formats/schemas/avro"
)

const (
	// maxSize bounds the largest value of a schema: its bytes, and valueSize for each value in it.
	maxSize   = 16 << 20
	valueSize = 16
	// maxLength bounds the annotation length.
	maxLength = 1 << 20
	// maxPrecision bounds the digits of a decimal.
	maxPrecision = 1000
	// maxOptionsSize bounds all options of a schema together, counted as for maxSize.
	maxOptionsSize = 32 << 20
)

// Options adjusts New.
type Options struct {
	// ReadFile returns the content of an options file. If it is nil, such files are not checked,
	// and the Generator must not be used.
	ReadFile func(path string) ([]byte, error)
	// HideNames makes errors and warnings identify fields by their numbers.
	HideNames bool
}

// Generator makes the values of one schema.
type Generator struct {
	// Positions holds, for each iteration of the schema, how many values it has given. The caller
	// may change the elements.
	Positions []int64
	// Warnings has a line for each annotation that has no effect.
	Warnings []string

	root rule
}

// rule makes the values of one type.
type rule struct {
	append func(dst []byte, r *Random) []byte
	// size is that of the largest value, counted as for maxSize.
	size int64
}

// New returns the Generator of a schema, which must not be recursive.
func New(schema *avro.Schema, o Options) (*Generator, error) {
	if schema.Recursive() != "" {
		return nil, errors.New("a record must not contain itself")
	}
	g := new(Generator)
	c := compiler{Options: o, generator: g, rules: map[*avro.Node]rule{}}
	root, err := c.compile(schema.Root(), "")
	if err != nil {
		return nil, err
	}
	g.root = root
	return g, nil
}

// Append appends the next value.
func (g *Generator) Append(dst []byte, r *Random) []byte { return g.root.append(dst, r) }

// Parse parses a schema that has no references. Its errors may quote the text.
func Parse(text string) (*avro.Schema, error) {
	noReferences := func(func(name, text string) bool) {}
	return avro.Parse(text, noReferences, avro.Options{Lenient: true})
}

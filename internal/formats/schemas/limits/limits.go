// Package limits holds the bounds that all schema formats share, and the
// helpers that keep error messages short whatever the input.
// docs/registry/schema-compatibility.md states the main ones.
package limits

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/phrase"
)

const (
	// SchemaBytes bounds a schema's text together with all its references.
	SchemaBytes = 4 << 20
	// SchemaValues bounds the values in the JSON text of one schema.
	SchemaValues = 250_000
	// References bounds the direct and transitive references of a schema.
	References = 1000
	// Depth bounds the nesting of a schema's text and of a record.
	Depth = 200
	// DataBytes bounds one record, before and after its conversion.
	DataBytes = 32 << 20
	// Values bounds the values in one record.
	Values = 1 << 20
	// CompareSteps bounds the work of one compatibility check.
	CompareSteps = 1_000_000
	// CompareDepth bounds how many types a check follows into one another.
	CompareDepth = 1000
	// Messages bounds the reasons that one compatibility check returns.
	Messages = 50
)

// TooComplex is the reason given when a compatibility check reaches a limit.
const TooComplex = "the schemas are too complex to compare within the limits of a compatibility check"

// TooDeep returns the error for nesting beyond Depth.
func TooDeep() error { return fmt.Errorf("nested more than %d levels deep", Depth) }

// TooManyValues returns the error for more than Values values.
func TooManyValues() error { return fmt.Errorf("more than %d values", Values) }

// TooLarge returns the error for a record beyond DataBytes.
func TooLarge() error { return fmt.Errorf("the record is larger than %d bytes", DataBytes) }

// Quote makes a user's text fit for a message: short, quoted and escaped.
func Quote(s string) string { return strconv.Quote(phrase.Shorten(s, 200)) }

// pathError is an error at a place in a record or a schema.
type pathError struct {
	steps []string // innermost first
	err   error
}

func (e *pathError) Error() string {
	steps := slices.Clone(e.steps)
	slices.Reverse(steps)
	return "field " + Quote(strings.Join(steps, ".")) + ": " + e.err.Error()
}

func (e *pathError) Unwrap() error { return e.err }

// At prefixes the path of err with one field name, key or index. Paths are
// built while an error returns, so success costs nothing.
func At(step string, err error) error {
	step = strings.Clone(phrase.Shorten(step, 100))
	if p, ok := errors.AsType[*pathError](err); ok && error(p) == err {
		p.steps = append(p.steps, step)
		return p
	}
	return &pathError{steps: []string{step}, err: err}
}

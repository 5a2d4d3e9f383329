package recordline

import (
	"cmp"
	"fmt"

	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/registryclient"
)

func (r *Reader) warn(format string, args ...any) {
	if r.Warn != nil {
		r.Warn(format, args...)
	}
}

// isFirst reports whether it is called with a name for the first time. The names are constants, or those of registered subjects.
func (r *Reader) isFirst(name string) bool {
	if r.warned == nil {
		r.warned = map[string]bool{}
	}
	first := !r.warned[name]
	r.warned[name] = true
	return first
}

func (r *Reader) warnOnce(text string) {
	if r.isFirst(text) {
		r.warn("%s", text)
	}
}

// encoding is a format, with the id of its schema if the registry has one.
type encoding struct {
	format string
	id     int32
}

// noteEncoding is called for each key and value that is not null. codec is nil if it is written as it is.
func (r *Reader) noteEncoding(at registryclient.Place, codec *recordtext.Codec) {
	switch {
	case at.Key:
	case codec == nil || codec.Format == "msgpack":
		r.plain = true
	default:
		e := encoding{format: codec.Format, id: codec.Ref.ID}
		r.first = cmp.Or(r.first, e)
		r.mixed = r.mixed || e != r.first
	}
}

// Encoding says how the values so far were encoded. JSON and Avro look alike when they are read, so this is
// where a user sees that a registry was missing.
func (r *Reader) Encoding() string {
	switch {
	case r.plain && r.first.format != "":
		return "some with a schema and some without"
	case r.mixed:
		return "with several schemas"
	case r.first.id != 0:
		return fmt.Sprintf("as %s with schema %d", r.first.format, r.first.id)
	case r.first.format != "":
		return "as " + r.first.format
	case r.Registry == nil:
		return "without a schema: no registry is configured (--registry)"
	}
	return "without a schema"
}

package backend

import (
	"bytes"
	"cmp"
	"reflect"
	"sync"

	"barnabas/internal/formats/schemas/jsontree"
	"barnabas/internal/formats/schemas/limits"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/members"
)

// nodeBytes is the memory of one value in a JSON tree.
const nodeBytes = 40

var parsers = sync.Pool{New: func() any { return new(jsontree.Parser) }}

// Body reads one kind of request body. All bodies pass through it, so that none has an unknown member
// in place of a known one; package members has the rule.
type Body struct {
	shape    func() *members.Shape // computed at its first use, so that other commands do not pay for it
	matching members.Matching
	code     int
}

// BodyOf returns the reader of the bodies that the struct T declares. code is the error code for a
// mistaken member.
func BodyOf[T any](code int, options ...members.Option) Body {
	shape := sync.OnceValue(func() *members.Shape { return members.Of(reflect.TypeFor[T](), options...) })
	return Body{shape: shape, matching: members.Exact, code: code}
}

// ReadJSON decodes the request's body into a struct.
func ReadJSON[T any](r *httpd.Request, v *T, options ...members.Option) error {
	data, err := r.ReadBody()
	if err != nil {
		return err
	}
	return decode(r, data, v, options)
}

// ReadOptionalJSON is ReadJSON for a body that may be absent.
func ReadOptionalJSON[T any](r *httpd.Request, v *T, options ...members.Option) error {
	data, err := r.ReadBody()
	data = bytes.TrimSpace(data)
	if err != nil || len(data) == 0 || string(data) == "null" {
		return err
	}
	return decode(r, data, v, options)
}

func decode[T any](r *httpd.Request, data []byte, v *T, options []members.Option) error {
	// encoding/json accepts names in any case.
	body := BodyOf[T](CodeUnknownMember, options...)
	body.matching = members.AnyCase
	// The tree comes first because it returns its memory, but the decoder's limits and errors prevail.
	treeErr := body.WithTree(r, data, func(jsontree.Value) error { return nil })
	return cmp.Or(r.DecodeJSON(data, v), treeErr)
}

// WithTree parses a JSON object, checks its members and calls use with it. The tree keeps the order of
// members and the digits of numbers, and is valid only during the call. Its payloads are only for an Encoder.
func (b Body) WithTree(r *httpd.Request, data []byte, use func(jsontree.Value) error) error {
	data = bytes.TrimSpace(bytes.TrimPrefix(data, []byte("\xef\xbb\xbf")))
	if len(data) == 0 {
		return httpd.Errorf(422, "The request needs a JSON body.")
	}
	values := 1
	for _, separator := range []byte(",:[") {
		values += bytes.Count(data, []byte{separator})
	}
	reserved := int64(min(values, limits.Values)) * nodeBytes
	if err := r.Reserve(reserved); err != nil {
		return err
	}
	parser := parsers.Get().(*jsontree.Parser)
	defer func() {
		parser.Reset()
		parsers.Put(parser)
		_ = r.Reserve(-reserved) // returning memory cannot fail
	}()
	tree, err := parser.ParseEnvelope(data, b.shape().Payloads())
	switch {
	case err != nil:
		return httpd.Errorf(400, "Malformed JSON: %v.", err)
	case tree.Kind() != jsontree.Object:
		return httpd.Errorf(400, "Malformed request: expected a JSON object.")
	}
	if mistake := b.shape().Check(tree, b.matching); mistake != nil {
		return httpd.Errorf(b.code, "%s", mistake)
	}
	return use(tree)
}

// IsNull reports whether a value is absent or null.
func IsNull(v jsontree.Value) bool { return v.Kind() == jsontree.Absent || v.Kind() == jsontree.Null }

// Int32 returns an optional member that is a number of 32 bits.
func Int32(object jsontree.Value, name string) (*int32, error) {
	v := object.Get(name)
	if IsNull(v) {
		return nil, nil
	}
	if n, ok := v.Int64(); v.Kind() == jsontree.Number && ok && n == int64(int32(n)) {
		return new(int32(n)), nil
	}
	return nil, httpd.Errorf(400, "Malformed request: %s must be an integer of 32 bits.", name)
}

// Text returns a copy of an optional member that is a string, or "".
func Text(object jsontree.Value, name string) (string, error) {
	v := object.Get(name)
	if IsNull(v) {
		return "", nil
	}
	if v.Kind() != jsontree.String {
		return "", httpd.Errorf(400, "Malformed request: %s must be a string.", name)
	}
	return string([]byte(v.Text())), nil
}

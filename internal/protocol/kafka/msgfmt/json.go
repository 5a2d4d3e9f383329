package msgfmt

import (
	"encoding/base64"
	"math"
	"strconv"

	"barnabas/internal/base/java"
	"barnabas/internal/base/jsonstring"
)

// JSON appends one JSON value as Apache Kafka's converters print it: fields in
// order, no blanks, bytes in base64 with padding, ids in Kafka's text form,
// doubles as Java prints them.
type JSON struct {
	buf []byte
}

// NewJSON returns a JSON that appends to dst.
func NewJSON(dst []byte) JSON { return JSON{buf: dst} }

// Finish returns the buffer.
func (j *JSON) Finish() []byte { return j.buf }

// separate puts a comma before what follows a value.
func (j *JSON) separate() {
	if n := len(j.buf); n > 0 {
		switch j.buf[n-1] {
		case '{', '[', ':', ',':
		default:
			j.buf = append(j.buf, ',')
		}
	}
}

// BeginObject opens an object that is the value of a field or stands alone.
func (j *JSON) BeginObject() { j.buf = append(j.buf, '{') }

// BeginElement opens an object that is an element of an array.
func (j *JSON) BeginElement() {
	j.separate()
	j.buf = append(j.buf, '{')
}

// EndObject closes an object.
func (j *JSON) EndObject() { j.buf = append(j.buf, '}') }

// BeginArray opens an array.
func (j *JSON) BeginArray() { j.buf = append(j.buf, '[') }

// Element goes before each element of an array that is no object.
func (j *JSON) Element() { j.separate() }

// EndArray closes an array.
func (j *JSON) EndArray() { j.buf = append(j.buf, ']') }

// Field writes the name of a field.
//
//go:noinline
func (j *JSON) Field(name string) {
	j.separate()
	j.buf = append(j.buf, '"')
	j.buf = append(j.buf, name...)
	j.buf = append(j.buf, '"', ':')
}

// Null writes null.
func (j *JSON) Null() { j.buf = append(j.buf, "null"...) }

// Bool writes true or false.
func (j *JSON) Bool(v bool) { j.buf = strconv.AppendBool(j.buf, v) }

// Int writes a number.
func (j *JSON) Int(v int64) { j.buf = strconv.AppendInt(j.buf, v, 10) }

// Float64 writes a number as Java's Double.toString does; what JSON cannot say is
// a string.
func (j *JSON) Float64(v float64) {
	text := java.FormatDouble(v)
	if math.IsNaN(v) || math.IsInf(v, 0) {
		text = `"` + text + `"`
	}
	j.buf = append(j.buf, text...)
}

// UUID writes an id in Kafka's text form.
func (j *JSON) UUID(v [16]byte) {
	j.buf = append(j.buf, '"')
	j.buf = base64.RawURLEncoding.AppendEncode(j.buf, v[:])
	j.buf = append(j.buf, '"')
}

// Bytes writes base64.
func (j *JSON) Bytes(v []byte) {
	j.buf = append(j.buf, '"')
	j.buf = base64.StdEncoding.AppendEncode(j.buf, v)
	j.buf = append(j.buf, '"')
}

// NullString writes a string or null.
func (j *JSON) NullString(v *string) {
	if v == nil {
		j.Null()
		return
	}
	j.String(*v)
}

// String writes a string. As Java does when it decodes UTF-8, each bad sequence
// becomes a replacement character.
func (j *JSON) String(v string) { j.buf = jsonstring.Append(j.buf, v) }

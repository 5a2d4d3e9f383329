package sink

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"strings"
	"unsafe"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

const (
	idField = "_id"
	// maxDepth is the deepest nesting that MongoDB stores. Slightly deeper documents fail a whole command.
	maxDepth = 180
)

var errTooDeep = fmt.Errorf("the document is nested more than %d levels deep", maxDepth)

// document is a well-formed BSON document or array. Nil stands for none, and has no fields.
type document []byte

// value is a BSON value. The zero value stands for a missing field.
type value struct {
	kind bsoncore.Type
	data []byte
}

func (v value) missing() bool { return v.kind == 0 }

func (v value) null() bool { return v.missing() || v.kind == bsoncore.TypeNull }

func (v value) equal(w value) bool { return v.kind == w.kind && bytes.Equal(v.data, w.data) }

// document returns nil if v has another type.
func (v value) document() document {
	if v.kind != bsoncore.TypeEmbeddedDocument {
		return nil
	}
	return v.data
}

// array returns nil if v has another type.
func (v value) array() document {
	if v.kind != bsoncore.TypeArray {
		return nil
	}
	return v.data
}

// text returns a string that shares the memory of v.
func (v value) text() (text string, ok bool) {
	if v.kind != bsoncore.TypeString {
		return "", false
	}
	return view(v.data[4 : len(v.data)-1]), true
}

func (v value) core() bsoncore.Value { return bsoncore.Value{Type: v.kind, Data: v.data} }

func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (d document) value() value { return value{kind: bsoncore.TypeEmbeddedDocument, data: d} }

func (d document) empty() bool { return len(d) <= 5 }

// fields yields names that share the memory of d.
func (d document) fields() iter.Seq2[string, value] {
	return func(yield func(string, value) bool) {
		for at := 4; at < len(d)-1; {
			kind := bsoncore.Type(d[at])
			start := at + 2 + bytes.IndexByte(d[at+1:], 0)
			name := view(d[at+1 : start-1])
			at = start + valueSize(kind, d[start:])
			if !yield(name, value{kind: kind, data: d[start:at]}) {
				return
			}
		}
	}
}

func valueSize(kind bsoncore.Type, b []byte) int {
	switch kind {
	case bsoncore.TypeString:
		return 4 + int(binary.LittleEndian.Uint32(b))
	case bsoncore.TypeEmbeddedDocument, bsoncore.TypeArray:
		return int(binary.LittleEndian.Uint32(b))
	case bsoncore.TypeInt64, bsoncore.TypeDouble, bsoncore.TypeDateTime:
		return 8
	}
	v, _, _ := bsoncore.ReadValue(b, kind)
	return len(v.Data)
}

func (d document) get(name string) value {
	for other, v := range d.fields() {
		if other == name {
			return v
		}
	}
	return value{}
}

// operator returns the first name in d that begins with a dollar sign, or "".
func (d document) operator() string {
	for name := range d.fields() {
		if strings.HasPrefix(name, "$") {
			return name
		}
	}
	return ""
}

// builder appends BSON to a buffer. What it has returned stays valid until the buffer is cut.
type builder struct{ buf []byte }

// open starts a document and returns the argument for close.
func (b *builder) open() (start int) {
	b.buf = append(b.buf, 0, 0, 0, 0)
	return len(b.buf) - 4
}

func (b *builder) close(start int) document {
	b.buf = append(b.buf, 0)
	binary.LittleEndian.PutUint32(b.buf[start:], uint32(len(b.buf)-start))
	return b.buf[start:len(b.buf):len(b.buf)]
}

func (b *builder) name(kind bsoncore.Type, name string) {
	b.buf = append(b.buf, byte(kind))
	b.buf = append(b.buf, name...)
	b.buf = append(b.buf, 0)
}

func (b *builder) index(kind bsoncore.Type, i int) {
	b.buf = append(b.buf, byte(kind))
	b.buf = strconv.AppendInt(b.buf, int64(i), 10)
	b.buf = append(b.buf, 0)
}

func (b *builder) openField(name string) (start int) {
	b.name(bsoncore.TypeEmbeddedDocument, name)
	return b.open()
}

func (b *builder) openArray(name string) (start int) {
	b.name(bsoncore.TypeArray, name)
	return b.open()
}

func (b *builder) field(name string, v value) {
	b.name(v.kind, name)
	b.buf = append(b.buf, v.data...)
}

// since returns what was appended from start on as a value.
func (b *builder) since(start int, kind bsoncore.Type) value {
	return value{kind: kind, data: b.buf[start:len(b.buf):len(b.buf)]}
}

func (b *builder) text(s string) value {
	start := len(b.buf)
	b.buf = bsoncore.AppendString(b.buf, s)
	return b.since(start, bsoncore.TypeString)
}

// long returns a value of one of the types that hold 64 bits.
func (b *builder) long(kind bsoncore.Type, n int64) value {
	start := len(b.buf)
	b.buf = bsoncore.AppendInt64(b.buf, n)
	return b.since(start, kind)
}

func (b *builder) single(name string, v value) document {
	start := b.open()
	b.field(name, v)
	return b.close(start)
}

// with returns d with a field set. A new field comes last.
func (b *builder) with(d document, name string, v value) document {
	start := b.open()
	if d.get(name).missing() {
		b.buf = append(b.buf, d[4:len(d)-1]...)
		b.field(name, v)
		return b.close(start)
	}
	for other, old := range d.fields() {
		if other == name {
			old = v
		}
		b.field(other, old)
	}
	return b.close(start)
}

func (b *builder) without(d document, name string) document {
	start := b.open()
	for other, v := range d.fields() {
		if other != name {
			b.field(other, v)
		}
	}
	return b.close(start)
}

// reach says where a rule for fields applies.
type reach uint8

const (
	// asJava skips arrays within arrays. Ids use it, because they must match those that the Java connector has written.
	asJava reach = iota
	// everywhere is for rules that hide fields.
	everywhere
)

// descend appends a field. Rewrite appends the replacement of v if that is a document, and of each
// document in v if it is an array.
func (b *builder) descend(name string, v value, r reach, rewrite func(document)) {
	switch v.kind {
	case bsoncore.TypeEmbeddedDocument:
		b.name(v.kind, name)
		rewrite(v.data)
	case bsoncore.TypeArray:
		start := b.openArray(name)
		for index, element := range v.array().fields() {
			if element.document() != nil || r == everywhere {
				b.descend(index, element, r, rewrite)
			} else {
				b.field(index, element)
			}
		}
		b.close(start)
	default:
		b.field(name, v)
	}
}

var errNotBSON = errors.New("the bytes are not a BSON document")

// checkBSON checks bytes from outside at all levels. The server fails a whole command for one
// malformed document, without saying which.
func checkBSON(b []byte, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	if len(b) < 5 || int64(binary.LittleEndian.Uint32(b)) != int64(len(b)) || b[len(b)-1] != 0 {
		return errNotBSON
	}
	for rest := b[4 : len(b)-1]; len(rest) > 0; {
		end := bytes.IndexByte(rest[1:], 0)
		if end < 0 {
			return errNotBSON
		}
		size, err := checkValue(bsoncore.Type(rest[0]), rest[end+2:], depth)
		if err != nil {
			return err
		}
		rest = rest[end+2+size:]
	}
	return nil
}

// checkValue returns the size of the value with which b begins.
func checkValue(kind bsoncore.Type, b []byte, depth int) (size int, err error) {
	length := -1
	if len(b) >= 4 && int64(binary.LittleEndian.Uint32(b)) <= int64(len(b)) {
		length = int(binary.LittleEndian.Uint32(b))
	}
	var ok bool
	switch kind {
	case bsoncore.TypeEmbeddedDocument, bsoncore.TypeArray:
		return length, checkBSON(b[:max(length, 0)], depth+1)
	case bsoncore.TypeString, bsoncore.TypeJavaScript, bsoncore.TypeSymbol, bsoncore.TypeDBPointer:
		size = 4 + length
		ok = length > 0 && size <= len(b) && b[size-1] == 0
		if kind == bsoncore.TypeDBPointer {
			size += 12
		}
	case bsoncore.TypeBinary:
		size = 5 + length
		ok = length >= 0
	case bsoncore.TypeCodeWithScope:
		if length < 4 {
			return 0, errNotBSON
		}
		code, err := checkValue(bsoncore.TypeString, b[4:length], depth)
		if err != nil {
			return 0, err
		}
		return length, checkBSON(b[4+code:length], depth+1)
	case bsoncore.TypeBoolean:
		size = 1
		ok = len(b) > 0 && b[0] <= 1
	default:
		var v bsoncore.Value
		v, _, ok = bsoncore.ReadValue(b, kind)
		size = len(v.Data)
	}
	if !ok || size > len(b) {
		return 0, errNotBSON
	}
	return size, nil
}

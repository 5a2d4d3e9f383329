// Package jsontree parses JSON into a flat, ordered tree and writes it back.
//
// Unlike encoding/json it keeps the order of members and the digits of numbers,
// bounds depth and size (package limits), and parses a record without
// allocating.
package jsontree

import "maps"

import "iter"

// Kind is the JSON type of a value.
type Kind uint8

// The kinds of values. Absent is the kind of a nil Value.
const (
	Absent Kind = iota
	Null
	Bool
	Number
	String
	Array
	Object
)

// String names the kind for a message, with its article.
func (k Kind) String() string {
	return [...]string{"nothing", "null", "a boolean", "a number", "a string", "an array", "an object"}[k]
}

type node struct {
	text string
	size int32 // nodes in this value, itself included
	len  int32 // items or members
	kind Kind
}

// Value is a JSON value: its own node, then its descendants in document order.
// A member is a string node followed by a value. A nil Value is absent.
type Value []node

// Kind returns the type of v.
func (v Value) Kind() Kind {
	if len(v) == 0 {
		return Absent
	}
	return v[0].kind
}

// Text returns a string's content, or the literal of a number, boolean or null.
func (v Value) Text() string {
	if len(v) == 0 {
		return ""
	}
	return v[0].text
}

// StringOf returns a string's content, and "" for other kinds.
func StringOf(v Value) string {
	if v.Kind() != String {
		return ""
	}
	return v.Text()
}

// True reports whether v is the literal true.
func (v Value) True() bool { return v.Kind() == Bool && v[0].text == "true" }

// Len returns the number of items or members.
func (v Value) Len() int {
	if len(v) == 0 {
		return 0
	}
	return int(v[0].len)
}

// ID is comparable and identifies one value of one document.
type ID *node

// ID returns the identity of v, which must not be absent.
func (v Value) ID() ID { return &v[0] }

// Items yields the items of an array, and nothing for other kinds.
func (v Value) Items() iter.Seq2[int, Value] {
	return func(yield func(int, Value) bool) {
		if v.Kind() != Array {
			return
		}
		for i, rest := 0, v[1:]; len(rest) > 0; i, rest = i+1, rest[rest[0].size:] {
			if !yield(i, rest[:rest[0].size]) {
				return
			}
		}
	}
}

// Members yields the members of an object in order, and nothing for other kinds.
func (v Value) Members() iter.Seq2[string, Value] {
	return func(yield func(string, Value) bool) {
		if v.Kind() != Object {
			return
		}
		for rest := v[1:]; len(rest) > 0; rest = rest[1+rest[1].size:] {
			if !yield(rest[0].text, rest[1:1+rest[1].size]) {
				return
			}
		}
	}
}

// Get returns the first member of that name, or nil. It takes linear time.
func (v Value) Get(name string) Value {
	for key, member := range v.Members() {
		if key == name {
			return member
		}
	}
	return nil
}

// Literal returns a number, boolean, null or string with the given text.
func Literal(kind Kind, text string) Value { return Value{{kind: kind, text: text, size: 1}} }

// appendUnique copies v to dst with one member per name: the last value, at the
// place of the first.
func appendUnique(dst, v Value) Value {
	at := len(dst)
	dst = append(dst, v[0])
	for _, item := range v.Items() {
		dst = appendUnique(dst, item)
	}
	if v.Kind() == Object {
		last := maps.Collect(v.Members())
		dst[at].len = int32(len(last))
		for key := range v.Members() {
			if member, ok := last[key]; ok {
				delete(last, key)
				dst = appendUnique(append(dst, node{kind: String, text: key, size: 1}), member)
			}
		}
	}
	dst[at].size = int32(len(dst) - at)
	return dst
}

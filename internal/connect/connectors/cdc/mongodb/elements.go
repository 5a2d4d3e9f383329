package mongodb

import (
	"errors"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

var errMalformed = errors.New("the BSON is malformed")

// elements iterates over a document or an array without allocation.
type elements struct {
	// The current element, whole and in parts.
	raw   bsoncore.Element
	key   []byte
	value bsoncore.Value
	// err is set when next has stopped before the end.
	err error

	rest []byte
}

func elementsOf(document []byte) elements {
	if len(document) < 5 {
		return elements{err: errMalformed}
	}
	return elements{rest: document[4 : len(document)-1]}
}

func (e *elements) next() bool {
	if len(e.rest) == 0 {
		return false
	}
	raw, rest, ok := bsoncore.ReadElement(e.rest)
	key, err := raw.KeyBytesErr()
	if !ok || err != nil || len(raw) < len(key)+2 {
		e.err = errMalformed
		return false
	}
	e.raw = raw
	e.key = key
	e.value = bsoncore.Value{Type: bsoncore.Type(raw[0]), Data: raw[len(key)+2:]}
	e.rest = rest
	return true
}

// lookup returns a field of a document. Its type is zero if there is none.
func lookup(document []byte, name string) bsoncore.Value {
	for e := elementsOf(document); e.next(); {
		if string(e.key) == name {
			return e.value
		}
	}
	return bsoncore.Value{}
}

// textOf returns the bytes of a string, or nil for a value of another type.
func textOf(v bsoncore.Value) []byte {
	if v.Type != bsoncore.TypeString || len(v.Data) < 5 {
		return nil
	}
	return v.Data[4 : len(v.Data)-1]
}

// documentOf returns an embedded document, or nil for a value of another type.
func documentOf(v bsoncore.Value) []byte {
	if v.Type != bsoncore.TypeEmbeddedDocument {
		return nil
	}
	return v.Data
}

func appendHeader(dst []byte, t bsoncore.Type, key []byte) []byte {
	return append(append(append(dst, byte(t)), key...), 0)
}

// endDocument completes the document or array whose length was reserved at start.
func endDocument(dst []byte, start int32) []byte {
	return bsoncore.UpdateLength(append(dst, 0), start, int32(len(dst))+1-start)
}

// appendIDDocument appends the document {_id: id}.
func appendIDDocument(dst []byte, id bsoncore.Value) []byte {
	start, dst := bsoncore.AppendDocumentStart(dst)
	return endDocument(bsoncore.AppendValueElement(dst, "_id", id), start)
}

package source

import (
	"bytes"
	"errors"
	"iter"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/connect/convert/extjson"
)

var errDamaged = errors.New("the document is not valid BSON")

// elements yields the names and values of a document or an array without a copy. It ends at
// damage, so a caller that must see all elements validates the document first.
func elements(document []byte) iter.Seq2[string, bson.RawValue] {
	return func(yield func(string, bson.RawValue) bool) {
		for rest := document[min(4, len(document)):]; len(rest) > 1; {
			end := bytes.IndexByte(rest[1:], 0) + 1
			if end == 0 {
				return
			}
			value, after, ok := bsoncore.ReadValue(rest[end+1:], bsoncore.Type(rest[0]))
			if !ok || !yield(connect.TextValue(rest[1:end]).Text(), bson.RawValue{Type: bson.Type(value.Type), Value: value.Data}) {
				return
			}
			rest = after
		}
	}
}

// field returns the value of a name, which is zero if the document lacks it.
func field(document []byte, name string) bson.RawValue {
	for other, value := range elements(document) {
		if other == name {
			return value
		}
	}
	return bson.RawValue{}
}

// fieldAt is field for a name that may also be a path with dots.
func fieldAt(document []byte, path string) bson.RawValue {
	value := field(document, path)
	if first, rest, _ := strings.Cut(path, "."); value.IsZero() && rest != "" {
		return fieldAt(documentOf(field(document, first)), rest)
	}
	return value
}

// documentOf returns nil for a value of another type.
func documentOf(value bson.RawValue) bson.Raw {
	if value.Type != bson.TypeEmbeddedDocument {
		return nil
	}
	return value.Value
}

// textOf returns the bytes of a string without a copy, and nil for a value of another type.
func textOf(value bson.RawValue) []byte {
	if value.Type != bson.TypeString || len(value.Value) < 5 {
		return nil
	}
	return value.Value[4 : len(value.Value)-1]
}

// validate checks that elements yields all of a document and of those within it.
func validate(document []byte, depth int) error {
	size := 5
	for name, value := range elements(document) {
		size += len(name) + 2 + len(value.Value)
		if value.Type != bson.TypeEmbeddedDocument && value.Type != bson.TypeArray {
			continue
		}
		if depth >= extjson.MaxDepth {
			return errDamaged
		}
		if err := validate(value.Value, depth+1); err != nil {
			return err
		}
	}
	if size != len(document) {
		return errDamaged
	}
	return nil
}

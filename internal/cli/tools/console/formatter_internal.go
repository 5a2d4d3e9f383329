package console

import (
	"bytes"
	"fmt"
	"slices"

	"barnabas/client"
	"barnabas/internal/formats/internaltopics"
)

// coordinatorFormatter prints records of an internal topic as JSON, one document
// behind the other (class CoordinatorRecordMessageFormatter). Records of other types
// are passed over.
type coordinatorFormatter struct {
	types []int16
	key   func([]byte) (int16, []byte, error)
	value func(int16, []byte) ([]byte, error)
}

func (f *coordinatorFormatter) appendRecord(dst []byte, r *client.Record) ([]byte, error) {
	if r.Key == nil {
		return dst, nil
	}
	t, key, err := f.key(r.Key)
	if _, unknown := err.(internaltopics.UnknownTypeError); unknown || err == nil && !slices.Contains(f.types, t) {
		return dst, nil
	}
	value := []byte("null")
	if err == nil && r.Value != nil {
		value, err = f.value(t, r.Value)
	}
	if err != nil {
		return dst, err
	}
	return fmt.Appendf(dst, `{"key":%s,"value":%s}`, numbered(key), numbered(value)), nil
}

// numbered takes the quotes off the number with which a key or value begins.
func numbered(document []byte) []byte {
	head, rest, ok := bytes.Cut(document, []byte(`":"`))
	if !ok {
		return document
	}
	number, rest, _ := bytes.Cut(rest, []byte(`"`))
	return slices.Concat(head, []byte(`":`), number, rest)
}

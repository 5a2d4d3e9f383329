package sharerec

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// RecordType is the number at the start of a key.
type RecordType int16

// Message is a key or a value: a pointer to one of the generated types.
type Message interface {
	// Type is the same for a key and its value.
	Type() RecordType
	// AppendTo appends the message without its prefix.
	AppendTo(dst []byte, version int16) ([]byte, error)
	// ReadFrom decodes the message and returns the bytes after it.
	ReadFrom(src []byte, version int16) (rest []byte, err error)
	// AppendJSON appends the fields as a JSON object.
	AppendJSON(dst []byte, version int16) []byte
}

// Version is the only version of every key and value.
const Version int16 = 0

// Errors of DecodeKey and DecodeValue.
var (
	// ErrUnknownType reports a record type that Apache Kafka 4.4 does not have.
	ErrUnknownType = errors.New("unknown share state record type")
	// ErrFormat reports bytes that are not a key or a value.
	ErrFormat = errors.New("malformed share state record")
)

const prefixSize = 2

// AppendKey appends a record key.
func AppendKey(dst []byte, key Message) ([]byte, error) {
	return key.AppendTo(binary.BigEndian.AppendUint16(dst, uint16(key.Type())), Version)
}

// AppendValue appends a record value.
func AppendValue(dst []byte, value Message) ([]byte, error) {
	return value.AppendTo(binary.BigEndian.AppendUint16(dst, uint16(Version)), Version)
}

// DecodeKey decodes a record key.
func DecodeKey(src []byte) (Message, error) {
	t, err := prefix(src)
	if err != nil {
		return nil, err
	}
	key := newKey(RecordType(t))
	if key == nil {
		return nil, fmt.Errorf("%w %d", ErrUnknownType, t)
	}
	return key, decodeBody(key, src, Version)
}

// DecodeValue decodes the value of a record whose key has type t.
func DecodeValue(t RecordType, src []byte) (Message, error) {
	value := newValue(t)
	if value == nil {
		return nil, fmt.Errorf("%w %d", ErrUnknownType, t)
	}
	version, err := prefix(src)
	if err != nil {
		return nil, err
	}
	return value, decodeBody(value, src, version)
}

func prefix(src []byte) (int16, error) {
	if len(src) < prefixSize {
		return 0, fmt.Errorf("%w: %d bytes", ErrFormat, len(src))
	}
	n := int16(binary.BigEndian.Uint16(src))
	if n < 0 {
		return 0, fmt.Errorf("%w: it begins with %d", ErrFormat, n)
	}
	return n, nil
}

func decodeBody(m Message, src []byte, version int16) error {
	rest, err := m.ReadFrom(src[prefixSize:], version)
	if err == nil && len(rest) > 0 {
		return fmt.Errorf("%w: %d bytes after a message of type %d", ErrFormat, len(rest), m.Type())
	}
	return err
}

// AppendKeyJSON appends a key as Apache Kafka's tools print it.
func AppendKeyJSON(dst []byte, key Message) []byte {
	dst = fmt.Appendf(dst, `{"type":"%d","data":`, key.Type())
	return append(key.AppendJSON(dst, Version), '}')
}

// AppendValueJSON appends a value as Apache Kafka's tools print it.
func AppendValueJSON(dst []byte, value Message) []byte {
	dst = fmt.Appendf(dst, `{"version":"%d","data":`, Version)
	return append(value.AppendJSON(dst, Version), '}')
}

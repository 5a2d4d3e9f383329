package remoterec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// RecordType is the number of a record type.
type RecordType int16

// Message is a pointer to one of the generated record types.
type Message interface {
	Type() RecordType
	// AppendTo appends the message, without the frame, to dst.
	AppendTo(dst []byte, version int16) ([]byte, error)
	// ReadFrom decodes the message from src and returns the bytes after it.
	ReadFrom(src []byte, version int16) (rest []byte, err error)
}

const (
	frameVersion = 1
	// messageVersion is the only version of each message.
	messageVersion = 0
)

// Encode returns the value of a record.
func Encode(m Message) ([]byte, error) {
	value := append(make([]byte, 0, 160), frameVersion)
	value = binary.AppendUvarint(value, uint64(m.Type()))
	value = binary.AppendUvarint(value, messageVersion)
	return m.AppendTo(value, messageVersion)
}

// Decode reads the value of a record. It fails for a type or a version that Apache Kafka 4.4 does
// not have.
func Decode(value []byte) (Message, error) {
	var header [3]int16
	for i := range header {
		number, size := binary.Uvarint(value)
		if size <= 0 || number > math.MaxInt16 {
			return nil, errors.New("the header of the record is truncated or invalid")
		}
		header[i] = int16(number)
		value = value[size:]
	}
	if header[0] != frameVersion {
		return nil, fmt.Errorf("unknown frame version %d", header[0])
	}
	m := newMessage(RecordType(header[1]))
	if m == nil {
		return nil, fmt.Errorf("unknown record type %d", header[1])
	}
	rest, err := m.ReadFrom(value, header[2])
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes follow the end of a %s", len(rest), m.Type())
	}
	return m, nil
}

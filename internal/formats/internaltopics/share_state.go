package internaltopics

import (
	"encoding/binary"
	"errors"

	"barnabas/internal/protocol/sharerec"
)

// ShareStateKey decodes a key of __share_group_state.
func ShareStateKey(b []byte) (t int16, text []byte, err error) {
	m, err := sharerec.DecodeKey(b)
	if errors.Is(err, sharerec.ErrUnknownType) {
		return 0, nil, UnknownTypeError(binary.BigEndian.Uint16(b))
	}
	if err != nil {
		return 0, nil, err
	}
	return int16(m.Type()), sharerec.AppendKeyJSON(nil, m), nil
}

// ShareStateValue decodes a value of __share_group_state whose key has the type t.
func ShareStateValue(t int16, b []byte) ([]byte, error) {
	m, err := sharerec.DecodeValue(sharerec.RecordType(t), b)
	if err != nil {
		return nil, err
	}
	return sharerec.AppendValueJSON(nil, m), nil
}

package dumplog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"barnabas/internal/cli/options"
	"barnabas/internal/formats/internaltopics"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/record"
)

// decoder gives the texts of a record's key and value; nil is not printed.
type decoder func(r *record.Record) (key, value *string, err error)

// newDecoder returns what the options ask for.
func newDecoder(set *options.Set) (decoder, error) {
	switch {
	case set.Has("offsets-decoder"):
		return coordinatorRecord(internaltopics.GroupKey, internaltopics.GroupValueWithMembers), nil
	case set.Has("transaction-log-decoder"):
		return coordinatorRecord(internaltopics.TransactionKey, internaltopics.TransactionValue), nil
	case set.Has("share-group-state-decoder"):
		return coordinatorRecord(internaltopics.ShareStateKey, internaltopics.ShareStateValue), nil
	case set.Has("cluster-metadata-decoder"):
		return metadataRecord, nil
	case set.Has("remote-log-metadata-decoder"):
		return remoteLogRecord, nil
	}
	key, err := classDecoder(set.Get("key-decoder-class"))
	if err != nil {
		return nil, err
	}
	value, err := classDecoder(set.Get("value-decoder-class"))
	if err != nil {
		return nil, err
	}
	return func(r *record.Record) (k, v *string, err error) {
		if k, err = key(r.Key); err != nil {
			return nil, nil, err
		}
		v, err = value(r.Value)
		return k, v, err
	}, nil
}

// classDecoder stands for a class that implements Apache's Decoder.
func classDecoder(class string) (func([]byte) (*string, error), error) {
	switch decoders + strings.TrimPrefix(class, decoders) {
	case decoders, decoders + stringDecoder:
		return func(b []byte) (*string, error) { return notNull(b, text(b)), nil }, nil
	case decoders + "IntegerDecoder":
		return numberDecoder("IntegerDecoder", 4), nil
	case decoders + "LongDecoder":
		return numberDecoder("LongDecoder", 8), nil
	}
	return nil, fmt.Errorf("decoder %s is not supported: use StringDecoder, IntegerDecoder or LongDecoder", class)
}

func notNull(b []byte, s string) *string {
	if b == nil {
		return nil
	}
	return &s
}

// numberDecoder stands for a class that reads a number of size bytes.
func numberDecoder(class string, size int) func([]byte) (*string, error) {
	return func(b []byte) (*string, error) {
		if b != nil && len(b) != size {
			return nil, fmt.Errorf("%s needs %d bytes, but the data has %d", class, size, len(b))
		}
		return numberText(b), nil
	}
}

// numberText is the number that four or eight bytes are.
func numberText(b []byte) *string {
	var n int64
	switch len(b) {
	case 4:
		n = int64(int32(binary.BigEndian.Uint32(b)))
	case 8:
		n = int64(binary.BigEndian.Uint64(b))
	}
	return notNull(b, strconv.FormatInt(n, 10))
}

// metadataRecord decodes a record of __cluster_metadata. They have no keys.
func metadataRecord(r *record.Record) (key, value *string, err error) {
	m, version, err := metarec.Decode(r.Value)
	if err != nil {
		s := fmt.Sprintf("Error at %d, skipping. %s", r.Offset, err)
		return nil, &s, nil
	}
	s := string(metarec.AppendJSON(nil, m, version))
	return nil, &s, nil
}

// coordinatorRecord decodes records whose key names the type. key returns the
// type with the key's JSON, value the value's JSON.
func coordinatorRecord(key func([]byte) (int16, []byte, error), value func(t int16, b []byte) ([]byte, error)) decoder {
	return func(r *record.Record) (*string, *string, error) {
		if r.Key == nil {
			return nil, nil, fmt.Errorf("the record at offset %d has no key, so this decoder cannot read it", r.Offset)
		}
		t, keyJSON, err := key(r.Key)
		valueJSON := []byte("<DELETE>")
		if err == nil && r.Value != nil {
			valueJSON, err = value(t, r.Value)
		}
		var unknown internaltopics.UnknownTypeError
		switch {
		case errors.As(err, &unknown):
			s := fmt.Sprintf("Unknown record type %d at offset %d, skipping.", int16(unknown), r.Offset)
			return &s, nil, nil
		case err != nil:
			s := fmt.Sprintf("Error at offset %d, skipping. %s", r.Offset, err)
			return &s, nil, nil
		}
		k, v := string(keyJSON), string(valueJSON)
		return &k, &v, nil
	}
}
